//! One reconciliation of a cluster: observe, plan, apply, report.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use kube::Client;
use kube::runtime::controller::Action as Next;
use kube::runtime::events::EventType;
use tokio::time::Instant;

use super::apply::certificates::discard_leftover_cas;
use super::apply::{StepFailures, execute, still_rolling};
use super::client_hold::release_clients;
use super::conflict::Conflict;
use super::observe::brokers::query_brokers;
use super::plan::desired::{DesiredState, desired_state, early_steps, startup_steps};
use super::plan::http_apis::may_read_old_console_entries;
use super::plan::removal::removed_pools;
use super::plan::tls_migration::{
    MigrationState, can_run_without_certificates, have_certificates, progress,
};
use super::plan::{
    addresses, admission, claims, client_hold, hibernation, missing_inputs, plan, recovery,
};
use super::remembered::Remembered;
use super::retry::with_backoff;
use super::rollout::{Rollout, discard_probe_topic};
use super::settings::NodeSettings;
use super::spec::{Spec, check, parse, with_removed_pools};
use super::state::ClusterState;
use super::state::live::KafkaState;
use super::state::observed::Observed;
use super::status::report::report;
use super::status::store::store_status;
use super::status::{bucket, console, moves};
use super::target::Target;
use super::{
    Context, Error, REQUEUE_CHANGING, REQUEUE_IDLE, REQUEUE_STALLED, REQUEUE_WAITING,
    RESYNC_INTERVAL, blocked, evict, key_of, observe, preflight, retry,
};
use crate::condition::Health;

/// Reconciles one cluster.
///
/// # Errors
///
/// Fails if an API request fails.
pub(super) async fn reconcile(
    cluster: Arc<KafkaCluster>,
    context: Arc<Context>,
) -> Result<Next, Error> {
    // Owned objects are garbage-collected.
    if cluster.metadata.deletion_timestamp.is_some() {
        evict(&context, &key_of(&cluster));
        return Ok(Next::await_change());
    }
    if let Some(rest) = context.failures.too_early(&key_of(&cluster), cluster.metadata.generation) {
        return Ok(Next::requeue(rest));
    }
    let id = cluster_id(&context.client, &cluster).await?;
    let spec = match parse(&cluster, &id, &context.defaults) {
        Ok(spec) => spec,
        Err(invalid) => {
            let stalled = Health::stalled(invalid.reason(), invalid.to_string());
            let health = Health::last_known().with_failure(stalled);
            let status = cluster.status.clone().unwrap_or_default();
            store_status(&context, &cluster, status, &health).await?;
            return Ok(Next::await_change());
        }
    };
    let stored = cluster.status.as_ref().and_then(|status| status.cluster_id.as_ref());
    if stored != Some(&id) && spec.requested_id.is_none() {
        // The ID must never be lost or generated twice. Store it before use, conditional on the
        // resource version.
        let status = KafkaClusterStatus {
            cluster_id: Some(id.clone()),
            ..cluster.status.clone().unwrap_or_default()
        };
        let health = Health::reconciling("Starting", "creating the cluster's objects");
        let Some(cluster) = store_status(&context, &cluster, status, &health).await? else {
            return Ok(Next::requeue(REQUEUE_WAITING));
        };
        return Box::pin(converge(&context, &cluster, &spec)).await;
    }
    Box::pin(converge(&context, &cluster, &spec)).await
}

/// Reads the Kubernetes state, and decides which settings to apply.
async fn converge(context: &Context, cluster: &KafkaCluster, spec: &Spec) -> Result<Next, Error> {
    let Some(observed) = observe::load(context, cluster, spec).await? else {
        return Ok(Next::requeue(REQUEUE_CHANGING));
    };
    let scope = (context, cluster);
    let mut spec =
        with_removed_pools(spec, cluster, &removed_pools(spec, &observed), &context.defaults);
    let steps = claims::steps(&spec, &observed);
    let mut failures = execute(context, cluster, &steps, (&spec, &observed)).await?;
    let mut state =
        ClusterState { observed, remembered: Remembered::of(cluster), ..ClusterState::default() };
    match screen(cluster, &mut spec, &state) {
        Ok(rejection) => failures.non_blocking = failures.non_blocking.or(rejection),
        Err(cause) => {
            let cause = failures.non_blocking.into_iter().fold(cause, Health::or_failure);
            return Box::pin(sustain(scope, &spec, &mut state, cause)).await;
        }
    }
    if cluster.spec.hibernate {
        match hibernation::withhold(cluster, &spec, &state) {
            Ok(None) => {
                return Box::pin(blocked::hibernate(scope, &spec, &state, failures)).await;
            }
            Ok(Some(action)) => state.withheld.push(action),
            Err(rejection) => {
                let earlier = failures.non_blocking.take();
                failures.non_blocking =
                    Some(earlier.into_iter().fold(rejection, Health::or_failure));
            }
        }
    }
    let held = Box::pin(preflight::image::hold(scope, &mut spec, &state.observed)).await?;
    failures.non_blocking = failures.non_blocking.or_else(|| held.clone());
    // The check must not use an image that was rolled back.
    let restored = Rollout::load(cluster, &spec, &state.observed).restore(&spec);
    let (checked, pending_check) =
        Box::pin(preflight::resolve(&context.client, (cluster, &restored), &state.observed))
            .await?;
    (spec.bucket, spec.account_annotations) = (checked.bucket, checked.account_annotations);
    state.bucket.pending_check.clone_from(&pending_check);
    // Only a new cluster waits. Others restart with their last image, which may end the hold.
    let held = held.filter(|it| it.stalled.is_none() && state.observed.admitted(&spec).is_none());
    let cause = match pending_check.or(held) {
        _ if preflight::has_nodes(&spec, &state.observed) => None,
        None if recovery::is_new(&spec, &state) => {
            let has_claims =
                !state.observed.claims.is_empty() || !state.observed.unbound.is_empty();
            Box::pin(discard_leftover_cas(&context.client, &spec, has_claims)).await?
        }
        pending => pending,
    };
    if let Some(cause) = cause {
        return Box::pin(blocked::report(scope, &spec, &mut state, cause)).await;
    }
    if let Some((admitted, actions)) = admission::withhold(&spec, &state) {
        spec = admitted;
        state.withheld.extend(actions);
    }
    state.remembered.admitted = Some(NodeSettings::of(&spec));
    let mut rollout = Rollout::load(cluster, &spec, &state.observed);
    rollout.constrain(&mut state.remembered);
    let effective = rollout.restore(&spec);
    match Box::pin(advance(scope, &effective, &mut state, &mut rollout, failures)).await? {
        Ok(next) => Ok(next),
        Err(conflict) => {
            let cause = conflict.health(cluster, state.observed.at);
            Box::pin(blocked::report(scope, &spec, &mut state, cause)).await
        }
    }
}

/// Fails if no part of the spec may be applied. A running cluster ignores invalid configs and a
/// wrong `clusterId` instead, so that they hold no revocation. Returns that rejection.
fn screen(
    cluster: &KafkaCluster,
    spec: &mut Spec,
    state: &ClusterState,
) -> Result<Option<Health>, Health> {
    if cluster.spec.suspend {
        let message = "reconciliation is suspended: unset spec.suspend to resume";
        return Err(Health::reconciling("Suspended", message));
    }
    let invalid = check(spec).err().map(|it| Health::stalled(it.reason(), it.to_string()));
    if let Some(invalid) = &invalid {
        let valid = admission::with_admitted_configs(spec, &state.observed);
        check(&valid).map_err(|_| invalid.clone())?;
        *spec = valid;
    }
    let wrong_id = recovery::check_id(spec, state).map(|it| it.health(cluster, state.observed.at));
    match invalid.or(wrong_id) {
        Some(cause) if !state.remembered.quorum_formed => Err(cause),
        rejection => Ok(rejection),
    }
}

/// Gives the existing nodes their certificates, racks and addresses, and reports `cause`. The user
/// worker also needs the certificates, in order to revoke access.
async fn sustain(
    (context, cluster): (&Context, &KafkaCluster),
    spec: &Spec,
    state: &mut ClusterState,
    mut cause: Health,
) -> Result<Next, Error> {
    let spec = &admission::last_admitted(spec, &state.observed);
    if preflight::has_nodes(spec, &state.observed) {
        if let Some(conflict) =
            reconcile_certificates(context, (cluster, spec), state).await?.unwrap_or_else(Some)
        {
            cause = cause.or_failure(conflict.health(cluster, state.observed.at));
        }
        let missing = context.certificates.missing(&key_of(cluster));
        let usable = missing_inputs::withhold(spec, &missing, &state.observed);
        execute(context, cluster, &startup_steps(&usable, state), (spec, &state.observed)).await?;
    }
    blocked::report((context, cluster), spec, state, cause).await
}

/// Reads the Kafka state, and applies what it can of `requested`. An inner `Err` blocks all steps.
async fn advance(
    (context, cluster): (&Context, &KafkaCluster),
    requested: &Spec,
    state: &mut ClusterState,
    rollout: &mut Rollout,
    earlier: StepFailures,
) -> Result<Result<Next, Conflict>, Error> {
    let conflict = match reconcile_certificates(context, (cluster, requested), state).await? {
        Err(conflict) if !have_certificates(&state.observed) => return Ok(Err(conflict)),
        // Running nodes already have certificates, so nothing else is blocked.
        Err(conflict) => Some(conflict),
        Ok(conflict) => conflict,
    };
    let missing = context.certificates.missing(&key_of(cluster));
    let usable = missing_inputs::withhold(requested, &missing, &state.observed);
    let spec = &*usable;
    let first = early_steps(spec, state);
    if !first.is_empty() && is_outdated(context, cluster, &state.observed) {
        return Ok(Ok(Next::requeue(Duration::ZERO)));
    }
    let early_failures = execute(context, cluster, &first, (spec, &state.observed)).await?;
    if !first.is_empty() && early_failures.non_blocking.is_none() {
        return Ok(Ok(Next::requeue(REQUEUE_CHANGING)));
    }
    let admin = context.admins.get(&key_of(cluster));
    state.observed.unresolved = observe::dns::unresolved(&*context.io, spec, state).await;
    query_brokers(&admin, spec, state).await;
    state.released_hold = Box::pin(release_clients((context, cluster), spec, state)).await;
    state.healing = observe::healing::read(context, spec, &state.observed).await;
    discard_probe_topic(&admin, state).await;
    state.usage = observe::usage::snapshot(context, cluster, spec, state);
    let conflict =
        conflict.or(issue_first_certificates(context, (cluster, requested), state).await?);
    let non_blocking = conflict.map(|it| it.health(cluster, state.observed.at));
    let target = match desired_state(spec, state) {
        Ok(target) => target,
        Err(conflict) => return Ok(Err(conflict)),
    };
    if rollout.advance((context, cluster), &target, state).await?.is_break() {
        return Ok(Ok(Next::requeue(Duration::ZERO)));
    }
    let failures =
        early_failures.or(StepFailures { non_blocking, ..StepFailures::default() }).or(earlier);
    Box::pin(plan_and_apply((context, cluster), &target, std::mem::take(state), rollout, failures))
        .await
        .map(Ok)
}

/// Runs the steps towards `target` and updates the status.
async fn plan_and_apply(
    (context, cluster): (&Context, &KafkaCluster),
    target: &DesiredState,
    mut cluster_state: ClusterState,
    rollout: &mut Rollout,
    early_failures: StepFailures,
) -> Result<Next, Error> {
    observe::moves::load(context, (cluster, &target.cluster), &mut cluster_state).await;
    observe::mark_converged(&context.client, target, &mut cluster_state.observed).await?;
    let mut plan = plan(target, &cluster_state);
    if !plan.steps.is_empty() && is_outdated(context, cluster, &cluster_state.observed) {
        return Ok(Next::requeue(Duration::ZERO));
    }
    if rollout.prepare((context, cluster), &target.cluster, &plan).await?.is_break() {
        return Ok(Next::requeue(Duration::ZERO));
    }
    let inputs = (&target.cluster.spec, &cluster_state.observed);
    let failures = execute(context, cluster, &plan.steps, inputs).await?.or(early_failures);
    if failures.is_stale {
        return Ok(Next::requeue(Duration::ZERO));
    }
    cluster_state.peers = observe::peers::query(&*context.io, &cluster_state).await;
    cluster_state.bucket.nodes =
        observe::bucket::query(&*context.io, &target.cluster, &cluster_state.observed).await;
    // A rejected step is not work in progress, which would hide `Stalled`.
    plan.steps.retain(|step| !failures.independent.contains(step));
    let mut report = report(target, &cluster_state, &plan, failures.blocking.as_ref());
    moves::fill(&mut report.0, cluster.status.as_ref(), (&target.cluster, &cluster_state));
    let report = rollout.report(report, failures.non_blocking.is_some());
    let (mut status, health) = bucket::report(report, cluster, (&target.cluster, &cluster_state));
    console::report(&mut status, cluster, &target.cluster, cluster_state.observed.at);
    let report = (status, client_hold::explain(health, &target.cluster, &cluster_state));
    finish(context, cluster, &target.cluster, report, failures).await
}

/// Issues and renews node certificates and publishes certificate warnings. An inner `Err` is a
/// blocking conflict, and `Some` a non-blocking one.
async fn reconcile_certificates(
    context: &Context,
    (cluster, spec): (&KafkaCluster, &Spec),
    cluster_state: &mut ClusterState,
) -> Result<Result<Option<Conflict>, Conflict>, Error> {
    let (validated, observed) = (spec, &cluster_state.observed);
    let (client, reach) = (&context.client, context.admins.connections());
    let now = observed.at.as_second();
    let progress = progress(validated, observed, cluster_state.live.as_ref());
    let keeps_old = may_read_old_console_entries(validated, observed);
    let nodes = (validated, progress, addresses::hosts(validated, observed), keeps_old);
    let result = match context.certificates.reconcile(client, reach, nodes, now).await? {
        Err(conflict) if can_run_without_certificates(validated, observed) => {
            let as_before = (validated, MigrationState::PLAINTEXT, BTreeSet::new(), keeps_old);
            let result = context.certificates.reconcile(client, reach, as_before, now).await?;
            cluster_state.lacks_certificates = true;
            result.map(|_| Some(conflict))
        }
        result => result,
    };
    cluster_state.has_stale_certificates = result.is_err();
    for (reason, note) in context.certificates.notices(&key_of(cluster)) {
        context.events.publish(cluster, EventType::Warning, reason, &note).await;
    }
    Ok(result)
}

/// Issues certificates for plaintext nodes that just reported TLS support, before their configs
/// require them.
async fn issue_first_certificates(
    context: &Context,
    (cluster, spec): (&KafkaCluster, &Spec),
    cluster_state: &mut ClusterState,
) -> Result<Option<Conflict>, Error> {
    let progress = |live: Option<&KafkaState>| progress(spec, &cluster_state.observed, live);
    if cluster_state.lacks_certificates || progress(cluster_state.live.as_ref()) == progress(None) {
        return Ok(None);
    }
    Ok(reconcile_certificates(context, (cluster, spec), cluster_state).await?.unwrap_or_else(Some))
}

/// Invalidates the cache ahead of a change. Returns whether `observed` came from the cache and must
/// be reread first.
fn is_outdated(context: &Context, cluster: &KafkaCluster, observed: &Observed) -> bool {
    context.cache.invalidate(&key_of(cluster));
    observed.is_cached
}

/// Stores the status and returns the requeue action.
async fn finish(
    context: &Context,
    cluster: &KafkaCluster,
    validated: &Target,
    (mut status, mut health): (KafkaClusterStatus, Health),
    failures: StepFailures,
) -> Result<Next, Error> {
    let key = key_of(cluster);
    let expires = context.certificates.expires(&key);
    context.metrics.record_certificate(&key, expires.nodes);
    context.metrics.resources.record_cas(&key, expires.cas);
    status.certificate_expires = expires.nodes.map(|at| at.to_string());
    for listener in &mut status.listeners {
        let expires = expires.listeners.get(&listener.name);
        listener.certificate_expires = expires.map(ToString::to_string);
    }
    let has_non_blocking = failures.non_blocking.is_some();
    health = failures.non_blocking.into_iter().fold(health, Health::or_failure);
    if let Some(notice) = expires.ca_rollover
        && health.reconciling.is_none()
        && health.stalled.is_none()
    {
        health.message = format!("{}; {notice}", health.message);
    }
    health.unobserved = health.unobserved.map(|_| context.admins.get(&key).unresponsive_for());
    let description = format!("{status:?}{:?}", Health { unobserved: None, ..health.clone() });
    let unchanged = context.admins.unchanged_for(&key, &description, Instant::now());
    let requeue_after = with_backoff(requeue_interval(validated, &health), unchanged);
    if health.stalled.is_some() {
        // The cause may be a foreign object, which is not watched.
        context.cache.invalidate(&key);
    }
    if store_status(context, cluster, status, &health).await?.is_none() {
        return Ok(Next::requeue(REQUEUE_CHANGING));
    }
    if failures.by_kubernetes {
        return Ok(Next::requeue(context.failures.next_delay(&key, cluster.metadata.generation)));
    }
    if !has_non_blocking {
        context.failures.reset(&key);
    }
    Ok(Next::requeue(requeue_after))
}

/// Reports a repeated reconciliation failure in the conditions, keeping the rest of the status.
pub(super) async fn report_failure(context: &Context, cluster: &KafkaCluster, error: &Error) {
    let Error::Kube(kube::Error::Api(response)) = error else { return };
    let failing_for = context.failures.record(&key_of(cluster), response);
    if !retry::repeats(failing_for) {
        return;
    }
    let message = format!("failed to reconcile the cluster: {}", response.message);
    let blocking = still_rolling(cluster, retry::health(response, &message, failing_for));
    let health = Health::last_known().with_failure(blocking);
    let status = cluster.status.clone().unwrap_or_default();
    if let Err(error) = store_status(context, cluster, status, &health).await {
        tracing::debug!(%error, "failed to report the error in the status");
    }
}

/// Returns the polling interval. Kafka state changes trigger no watch events.
fn requeue_interval(cluster: &Target, health: &Health) -> Duration {
    let is_multi_node = cluster.nodes().count() > 1;
    match (&health.reconciling, &health.stalled) {
        (Some(_), _) => REQUEUE_WAITING,
        _ if is_multi_node
            || cluster.bucket.is_some()
            || cluster.pools.iter().any(|it| it.auto_expand.is_some()) =>
        {
            REQUEUE_IDLE
        }
        (_, Some(_)) => REQUEUE_STALLED,
        _ => RESYNC_INTERVAL,
    }
}

/// Returns the cluster ID from the status or from retained PVCs, or generates one. `spec.clusterId`
/// wins over an ID with which no quorum has formed.
async fn cluster_id(client: &Client, cluster: &KafkaCluster) -> Result<String, Error> {
    let requested = cluster.spec.cluster_id.clone();
    let status = cluster.status.as_ref().filter(|it| it.quorum_formed || requested.is_none());
    if let Some(id) = status.and_then(|status| status.cluster_id.clone()) {
        return Ok(id);
    }
    Ok(observe::id_from_claims(client, cluster).await?.or(requested).unwrap_or_else(new_id))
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
