//! One reconciliation of a cluster: observe, plan, apply, report.

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use kube::Client;
use kube::runtime::controller::Action as Next;
use kube::runtime::events::EventType;
use tokio::time::Instant;

use super::apply::{StepFailures, execute, still_rolling};
use super::checks::check_and_admit;
use super::client_hold::release_clients;
use super::history::History;
use super::observe::brokers::query_brokers;
use super::plan::admission::{Admitted, Requested};
use super::plan::desired::DesiredState;
use super::plan::removal::removed_pools;
use super::plan::step::PlanStep;
use super::plan::{budget, claims, client_hold, plan, recovery};
use super::remembered::Remembered;
use super::retry::with_backoff;
use super::rollout::{Rollout, discard_probe_topic};
use super::spec::{Spec, parse, with_removed_pools};
use super::state::ClusterState;
use super::state::holds::{Blocks, Held, Hold};
use super::state::observed::Observed;
use super::status::report::report;
use super::status::store::store_status;
use super::status::{bucket, console, damage, moves};
use super::{
    Context, Error, REQUEUE_CHANGING, REQUEUE_IDLE, REQUEUE_STALLED, REQUEUE_WAITING, adoption,
    blocked, evict, key_of, observe, problems, retry, serving,
};
use crate::condition::Health;
use crate::k8s::apply::apply_object;
use crate::reason::Reason;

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
            stall(&context, &cluster, Health::stalled(invalid.reason(), invalid.to_string()))
                .await?;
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
        let health = Health::reconciling(Reason::Starting, "creating the cluster's objects");
        let Some(cluster) = store_status(&context, &cluster, status, &health).await? else {
            return Ok(Next::requeue(REQUEUE_WAITING));
        };
        return Box::pin(converge(&context, &cluster, &spec)).await;
    }
    Box::pin(converge(&context, &cluster, &spec)).await
}

/// Reports a problem that rules out every step.
async fn stall(context: &Context, cluster: &KafkaCluster, cause: Health) -> Result<(), Error> {
    let (status, health) = (cluster.status.clone(), Health::last_known().with_failure(cause));
    store_status(context, cluster, status.unwrap_or_default(), &health).await.map(drop)
}

/// Reads the Kubernetes state, and applies the settings that are admitted.
async fn converge(context: &Context, cluster: &KafkaCluster, spec: &Spec) -> Result<Next, Error> {
    let Some(mut observed) = observe::load(context, cluster, spec).await? else {
        return Ok(Next::requeue(REQUEUE_CHANGING));
    };
    if let Some(tenants) = &context.tenants {
        observed.metrics_peers = Box::pin(tenants.metrics_peers(Some(&key_of(cluster)))).await;
    }
    let spec =
        &with_removed_pools(spec, cluster, &removed_pools(spec, &observed), &context.defaults);
    if let Some(conflict) = recovery::check_layout(spec, &observed) {
        context.cache.invalidate(&key_of(cluster));
        stall(context, cluster, conflict.health(cluster, observed.at)).await?;
        return Ok(Next::requeue(REQUEUE_STALLED));
    }
    let history = Box::new(History::read(spec, &observed));
    // Before any check loads the trust, which lets the workers act.
    let served = serving::served(spec, &history, &observed);
    context.admins.connections().set_served(&key_of(cluster), served);
    let steps = claims::steps(spec, &observed);
    let failures = execute(context, cluster, &steps, spec, &observed).await?;
    let mut state =
        ClusterState { observed, remembered: Remembered::of(cluster), ..ClusterState::default() };
    let requested = Requested { resource: cluster, spec };
    let admitted = &Box::pin(check_and_admit(context, &requested, &history, &mut state)).await?;
    match state.holds.blocks() {
        Blocks::Nothing if admitted.adoption.is_some() => {
            Box::pin(adoption::advance(context, cluster, admitted, &mut state)).await
        }
        Blocks::Nothing if admitted.hibernates => {
            Box::pin(blocked::hibernate(context, cluster, admitted, &state, failures)).await
        }
        Blocks::Nothing => {
            let mut rollout = Rollout::load(admitted, *history, &state.observed);
            rollout.constrain(&mut state.remembered);
            Box::pin(advance(context, cluster, admitted, &mut state, &mut rollout, failures)).await
        }
        Blocks::Edits => {
            let steps = admitted.startup_steps(&state);
            execute(context, cluster, &steps, admitted, &state.observed).await?;
            Box::pin(blocked::report(context, cluster, admitted, &mut state, failures)).await
        }
        Blocks::Nodes => {
            Box::pin(blocked::report(context, cluster, admitted, &mut state, failures)).await
        }
    }
}

/// Reads the Kafka state, and applies what it can of `admitted`.
async fn advance(
    context: &Context,
    cluster: &KafkaCluster,
    admitted: &Admitted,
    state: &mut ClusterState,
    rollout: &mut Rollout,
    earlier: StepFailures,
) -> Result<Next, Error> {
    let first = admitted.early_steps(state);
    if !first.is_empty() && is_outdated(context, cluster, &state.observed) {
        return Ok(Next::requeue(Duration::ZERO));
    }
    let early_failures = execute(context, cluster, &first, admitted, &state.observed).await?;
    if !first.is_empty() && early_failures.non_blocking.is_none() {
        return Ok(Next::requeue(REQUEUE_CHANGING));
    }
    let failures = early_failures.or(earlier);
    let admin = context.admins.get(&key_of(cluster));
    state.observed.unresolved = observe::dns::unresolved(&*context.io, admitted, state).await;
    query_brokers(&admin, admitted, state).await;
    state.released_hold = Box::pin(release_clients(context, cluster, admitted, state)).await;
    state.healing = observe::healing::read(context, admitted, &state.observed).await;
    discard_probe_topic(&admin, state).await;
    state.usage = observe::usage::snapshot(context, cluster, admitted, state);
    let desired = match admitted.desired_state(state) {
        Ok(desired) => desired,
        Err(conflict) => {
            let hold = Hold::problem(Held::Spec, conflict.health(cluster, state.observed.at));
            state.holds.extend([hold.blocking(Blocks::Nodes)]);
            return Box::pin(blocked::report(context, cluster, admitted, state, failures)).await;
        }
    };
    if rollout.advance(context, cluster, &desired, state).await?.is_break() {
        return Ok(Next::requeue(Duration::ZERO));
    }
    Box::pin(plan_and_apply(context, cluster, &desired, std::mem::take(state), rollout, failures))
        .await
}

/// Runs the steps towards `desired` and updates the status.
async fn plan_and_apply(
    context: &Context,
    cluster: &KafkaCluster,
    desired: &DesiredState,
    mut state: ClusterState,
    rollout: &mut Rollout,
    early_failures: StepFailures,
) -> Result<Next, Error> {
    let target = &desired.target;
    observe::moves::load(context, cluster, target, &mut state).await;
    observe::mark_converged(&context.client, desired, &mut state.observed).await?;
    let mut plan = plan(desired, &state);
    if !plan.steps.is_empty() && is_outdated(context, cluster, &state.observed) {
        return Ok(Next::requeue(Duration::ZERO));
    }
    if rollout.prepare(context, cluster, target, &plan).await?.is_break() {
        return Ok(Next::requeue(Duration::ZERO));
    }
    let mut failures =
        execute(context, cluster, &plan.steps, target, &state.observed).await?.or(early_failures);
    if failures.is_stale {
        return Ok(Next::requeue(Duration::ZERO));
    }
    reopen_budget(context, desired, &plan.steps, &state.observed, &mut failures).await;
    state.peers = observe::peers::query(&*context.io, &state).await;
    state.bucket.nodes = observe::bucket::query(&*context.io, target, &state.observed).await;
    // A rejected step is not work in progress, which would hide `Stalled`.
    plan.steps.retain(|step| !failures.independent.contains(step));
    let causes = failures.non_blocking.take().into_iter().chain(state.holds.problem());
    failures.non_blocking = causes.reduce(Health::or_failure);
    let (mut status, health) = report(desired, &state, &plan, failures.blocking.as_ref());
    moves::fill(&mut status, cluster.status.as_ref(), target, &state);
    let (status, health) = rollout.report(status, health, failures.non_blocking.is_some());
    let (mut status, health) = bucket::report(status, health, cluster, target, &state);
    publish_repairs(context, cluster, &state).await;
    console::report(&mut status, cluster, target, state.observed.at);
    Box::pin(problems::report(context, cluster, target, &state, &mut status, &health)).await;
    let health = client_hold::explain(health, target, &state);
    finish(context, cluster, status, health, failures).await
}

/// The first sample is only the baseline, so that a new operator does not repeat old Events.
async fn publish_repairs(context: &Context, cluster: &KafkaCluster, state: &ClusterState) {
    let now = &state.usage.damage;
    if !state.usage.brokers.is_empty()
        && let Some(before) = context.admins.replace_damage(&key_of(cluster), now.clone())
        && let Some(note) = damage::repairs(&before, now)
    {
        Box::pin(context.events.publish(cluster, EventType::Normal, "ReplicasRepaired", &note))
            .await;
    }
}

/// Lets drains proceed between the attempts of a restart that a failure holds up.
async fn reopen_budget(
    context: &Context,
    desired: &DesiredState,
    steps: &[PlanStep],
    observed: &Observed,
    failures: &mut StepFailures,
) {
    if failures.blocking.is_none() || failures.has_restarted {
        return;
    }
    let Some(budget) = budget::reopening(steps, &desired.objects, observed) else { return };
    // The write triggers a reconciliation, which would close the budget again at once.
    failures.backs_off = true;
    if let Err(error) = apply_object(&context.client, &desired.target.namespace, budget).await {
        tracing::warn!(%error, "failed to reopen the PodDisruptionBudget");
    }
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
    mut status: KafkaClusterStatus,
    mut health: Health,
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
    let requeue_after = with_backoff(requeue_interval(&health), unchanged);
    if health.stalled.is_some() {
        // The cause may be a foreign object, which is not watched.
        context.cache.invalidate(&key);
    }
    if store_status(context, cluster, status, &health).await?.is_none() {
        return Ok(Next::requeue(REQUEUE_CHANGING));
    }
    if failures.backs_off {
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
fn requeue_interval(health: &Health) -> Duration {
    if health.reconciling.is_some() { REQUEUE_WAITING } else { REQUEUE_IDLE }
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
