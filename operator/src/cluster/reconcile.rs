//! One pass over a cluster: reads, decides, acts and reports, in this order.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use kube::Client;
use kube::runtime::controller::Action as Next;
use kube::runtime::events::EventType;
use tokio::time::Instant;

use super::apply::{Refusals, carry_out, still_rolling};
use super::conflict::Conflict;
use super::observe::brokers::ask_brokers;
use super::plan::desired::{first, target};
use super::plan::plan;
use super::plan::tls_migration::{Progress, are_certified, does_without, progress};
use super::plan::{addresses, drain};
use super::spec::{Cluster, Spec, validate};
use super::state::Facts;
use super::state::live::Live;
use super::state::observed::Observed;
use super::status::report::report;
use super::status::store::{rolls, store_status};
use super::{
    AGAIN, AT_REST, CHANGING, Context, Error, LATER, SOON, forget, key_of, observe, retry,
};
use crate::condition::Health;

/// One pass over one cluster.
///
/// # Errors
/// The API server refused or did not answer.
pub(super) async fn reconcile(
    cluster: Arc<KafkaCluster>,
    context: Arc<Context>,
) -> Result<Next, Error> {
    // Children go by their owner references; disks stay or go as the StatefulSet says.
    if cluster.metadata.deletion_timestamp.is_some() {
        forget(&context, &key_of(&cluster));
        return Ok(Next::await_change());
    }
    if let Some(rest) = context.failures.too_early(&key_of(&cluster), cluster.metadata.generation) {
        return Ok(Next::requeue(rest));
    }
    let id = cluster_id(&context.client, &cluster).await?;
    let spec = match validate(&cluster, &id, &context.defaults) {
        Ok(spec) => spec,
        Err(invalid) => {
            let stalled = Health::stalled(invalid.reason(), invalid.to_string());
            let health = Health::last_known().but_halted(stalled);
            let status = cluster.status.clone().unwrap_or_default();
            store_status(&context, &cluster, status, &health).await?;
            return Ok(Next::await_change());
        }
    };
    if cluster.status.as_ref().and_then(|status| status.cluster_id.as_ref()) != Some(&id) {
        // The id must never be lost, nor made twice: it is written down before anything carries it,
        // and only where the resource is still as it was when it had none.
        let status = KafkaClusterStatus {
            cluster_id: Some(id.clone()),
            ..cluster.status.clone().unwrap_or_default()
        };
        let health = Health::reconciling("Starting", "creating the cluster's objects");
        let Some(cluster) = store_status(&context, &cluster, status, &health).await? else {
            return Ok(Next::requeue(SOON));
        };
        return converge(&context, &cluster, &spec).await;
    }
    converge(&context, &cluster, &spec).await
}

/// Brings what there is closer to a valid spec, and says how far it is.
async fn converge(context: &Context, cluster: &KafkaCluster, spec: &Spec) -> Result<Next, Error> {
    let observed = observe::look(context, cluster, spec).await?;
    let mut facts = Facts { observed, rolling: rolls(cluster), ..Facts::default() };
    let conflict = match certify(context, (cluster, spec), &mut facts).await? {
        Err(conflict) if !are_certified(&facts.observed) => {
            return stop_at(context, cluster, &conflict).await;
        }
        // Nodes that run have what they need: nothing else has to wait.
        Err(conflict) => Some(conflict),
        Ok(conflict) => conflict,
    };
    let first = match first(spec, &facts.observed) {
        Ok(first) => first,
        Err(conflict) => return stop_at(context, cluster, &conflict).await,
    };
    if !first.is_empty() && is_outdated(context, cluster, &facts.observed) {
        return Ok(Next::requeue(Duration::ZERO));
    }
    let begun = carry_out(context, cluster, &first, (spec.cluster(), &facts.observed)).await?;
    if !first.is_empty() && begun.aside.is_none() {
        return Ok(Next::requeue(CHANGING));
    }
    ask_brokers(&context.admins.of(&key_of(cluster)), spec, &mut facts).await;
    if drain::is_due(spec.cluster(), facts.live.as_ref()) {
        facts.placements =
            observe::placements(&context.client, cluster, &context.namespaces).await?;
    }
    let conflict = conflict.or(certify_open(context, (cluster, spec), &mut facts).await?);
    let stalled = |conflict: Conflict| Health::stalled(conflict.reason(), conflict.to_string());
    let uncertified = Refusals { aside: conflict.map(stalled), ..Refusals::default() };
    let target = match target(spec, &facts) {
        Ok(target) => target,
        Err(conflict) => return stop_at(context, cluster, &conflict).await,
    };
    observe::settle(&context.client, &target, &mut facts.observed).await?;
    let plan = plan(&target, &facts);
    if !plan.steps.is_empty() && is_outdated(context, cluster, &facts.observed) {
        return Ok(Next::requeue(Duration::ZERO));
    }
    let seen = (&target.cluster, &facts.observed);
    let refusals = carry_out(context, cluster, &plan.steps, seen).await?.or(begun).or(uncertified);
    let report = report(&target, &facts, &plan, refusals.halted.as_ref());
    finish(context, cluster, &target.cluster, report, refusals).await
}

/// Makes and renews the certificates that the nodes need, and answers with what is in the way: of
/// everything, or of something that nothing else waits for. Reports what people have to do about
/// certificates.
async fn certify(
    context: &Context,
    (cluster, spec): (&KafkaCluster, &Spec),
    facts: &mut Facts,
) -> Result<Result<Option<Conflict>, Conflict>, Error> {
    let (valid, observed) = (spec.cluster(), &facts.observed);
    let (client, reach) = (&context.client, context.admins.reach());
    let progress = progress(valid, observed, facts.live.as_ref());
    let nodes = (valid, progress, addresses::hosts(valid, observed));
    let settled = match context.certificates.settle(client, reach, nodes).await? {
        Err(conflict) if does_without(valid, observed) => {
            let as_before = (valid, Progress::OPEN, BTreeSet::new());
            let settled = context.certificates.settle(client, reach, as_before).await?;
            facts.uncertified = true;
            settled.map(|_| Some(conflict))
        }
        settled => settled,
    };
    for (reason, note) in context.certificates.notices(&key_of(cluster)) {
        context.events.publish(cluster, EventType::Warning, reason, &note).await;
    }
    Ok(settled)
}

/// Makes certificates for open nodes that have just said that they know TLS: they need them before
/// they are configured to use it.
async fn certify_open(
    context: &Context,
    (cluster, spec): (&KafkaCluster, &Spec),
    facts: &mut Facts,
) -> Result<Option<Conflict>, Error> {
    let progress = |live: Option<&Live>| progress(spec.cluster(), &facts.observed, live);
    if facts.uncertified || progress(facts.live.as_ref()) == progress(None) {
        return Ok(None);
    }
    Ok(certify(context, (cluster, spec), facts).await?.unwrap_or_else(Some))
}

/// Has the cluster read again in the next pass, since this one is to change something. Answers
/// whether it has to be read before that, too.
fn is_outdated(context: &Context, cluster: &KafkaCluster, observed: &Observed) -> bool {
    context.views.outdate(&key_of(cluster));
    observed.is_kept
}

/// Writes down how a cluster stands, and says when to look at it again.
async fn finish(
    context: &Context,
    cluster: &KafkaCluster,
    valid: &Cluster,
    (mut status, mut health): (KafkaClusterStatus, Health),
    refusals: Refusals,
) -> Result<Next, Error> {
    let key = key_of(cluster);
    let expires = context.certificates.expires(&key);
    context.metrics.note_certificate(&key, expires.nodes);
    context.metrics.resources.note_authorities(&key, expires.authorities);
    status.certificate_expires = expires.nodes.map(|at| at.to_string());
    for listener in &mut status.listeners {
        let expires = expires.listeners.get(&listener.name);
        listener.certificate_expires = expires.map(ToString::to_string);
    }
    let has_aside = refusals.aside.is_some();
    health = refusals.aside.into_iter().fold(health, and_aside);
    if let Some(more) = expires.succession
        && health.reconciling.is_none()
        && health.stalled.is_none()
    {
        health.message = format!("{}; {more}", health.message);
    }
    health.unseen = health.unseen.map(|_| context.admins.of(&key).silence());
    let description = format!("{status:?}{:?}", Health { unseen: None, ..health.clone() });
    let unchanged = context.admins.unchanged(&key, &description, Instant::now());
    let again = patient(again(valid, &health), unchanged);
    if health.stalled.is_some() {
        // Objects of others may be in the way, and no watch covers those.
        context.views.outdate(&key);
    }
    if store_status(context, cluster, status, &health).await?.is_none() {
        return Ok(Next::requeue(CHANGING));
    }
    if refusals.by_kubernetes {
        return Ok(Next::requeue(context.failures.pause(&key, cluster.metadata.generation)));
    }
    if !has_aside {
        context.failures.end(&key);
    }
    Ok(Next::requeue(again))
}

/// Says why nothing at all is done.
async fn stop_at(
    context: &Context,
    cluster: &KafkaCluster,
    conflict: &Conflict,
) -> Result<Next, Error> {
    let stalled = Health::stalled(conflict.reason(), conflict.to_string());
    let health = Health::last_known().but_halted(stalled);
    let key = key_of(cluster);
    context.views.outdate(&key);
    store_status(context, cluster, cluster.status.clone().unwrap_or_default(), &health).await?;
    // What an earlier cluster of this name left goes in a moment, and Secrets are not watched.
    let unchanged = context.admins.unchanged(&key, &conflict.to_string(), Instant::now());
    Ok(Next::requeue(patient(SOON, unchanged)))
}

/// Adds to a health a refusal that holds up nothing else.
fn and_aside(mut health: Health, aside: Health) -> Health {
    if health.reconciling.is_none() && health.stalled.is_none() {
        return health.but_halted(aside);
    }
    health.message = format!("{}; {}", health.message, aside.message);
    health
}

/// Writes down why passes fail, once that repeats. What is known of the cluster stays.
pub(super) async fn report_failure(context: &Context, cluster: &KafkaCluster, error: &Error) {
    let Error::Kube(kube::Error::Api(answer)) = error else { return };
    let lasting = context.failures.note(&key_of(cluster), answer);
    if !retry::repeats(lasting) {
        return;
    }
    let message = format!("cannot look after the cluster: {}", answer.message);
    let halted = still_rolling(cluster, retry::health(answer, &message, lasting));
    let health = Health::last_known().but_halted(halted);
    let status = cluster.status.clone().unwrap_or_default();
    if let Err(error) = store_status(context, cluster, status, &health).await {
        tracing::debug!(%error, "nor does the API server take the status");
    }
}

/// When to look again without being woken: Kubernetes does not report what the brokers do.
fn again(cluster: &Cluster, health: &Health) -> Duration {
    let many = cluster.nodes().count() > 1;
    match (&health.reconciling, &health.stalled) {
        (Some(_), _) => SOON,
        _ if many => AT_REST,
        (_, Some(_)) => LATER,
        _ => AGAIN,
    }
}

/// A longer pause where nothing has changed for long: what is waited for is noticed a tenth later
/// at most, and a broker that never comes does not keep the API server busy.
fn patient(pause: Duration, unchanged: Duration) -> Duration {
    if unchanged.is_zero() { CHANGING } else { pause.max((unchanged / 10).min(AT_REST)) }
}

/// The cluster's id: from the status, from disks that outlived an earlier resource of the same
/// name, or a new one.
async fn cluster_id(client: &Client, cluster: &KafkaCluster) -> Result<String, Error> {
    if let Some(id) = cluster.status.as_ref().and_then(|status| status.cluster_id.clone()) {
        return Ok(id);
    }
    if let Some(id) = observe::id_on_disks(client, cluster).await? {
        return Ok(id);
    }
    Ok(new_id())
}

fn new_id() -> String {
    loop {
        if let Some(id) = barnabas_wire::Uuid::from_random(rand::random()) {
            return id.to_string();
        }
    }
}

#[cfg(test)]
mod tests;
