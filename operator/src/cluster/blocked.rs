//! Reconciliations that apply no edit: the cluster has a conflict, is suspended or hibernates.

use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use kube::runtime::controller::Action as Next;
use tokio::time::Instant;

use super::apply::certificates::update_ca_owner;
use super::apply::{StepFailures, execute};
use super::client_hold::release_clients;
use super::observe::brokers::query_brokers;
use super::plan::admission::Admitted;
use super::plan::nodes::nodes;
use super::plan::quorum::formed_before;
use super::plan::step::PlanStep;
use super::plan::{client_hold, hibernation, objects};
use super::retry::with_backoff;
use super::state::ClusterState;
use super::state::holds::Held;
use super::status::store::store_status;
use super::status::{self, StatusInputs};
use super::{Context, Error, REQUEUE_WAITING, key_of, observe, problems};
use crate::condition::Health;

/// Reports the holds and the `earlier` failures. Readiness and the disruption budget keep following
/// the running nodes.
pub(super) async fn report(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Admitted,
    state: &mut ClusterState,
    earlier: StepFailures,
) -> Result<Next, Error> {
    let causes = state.holds.problem().into_iter().chain(earlier.non_blocking);
    let cause = causes.reduce(Health::or_failure).unwrap_or_else(Health::last_known);
    let key = key_of(cluster);
    // The cause may be a foreign object or a Secret, which are not watched.
    context.cache.invalidate(&key);
    // A restored KafkaCluster has running nodes, but no status.
    let is_running = state.observed.has_any_nodes(spec) && formed_before(&state.observed);
    if !state.remembered.quorum_formed && !is_running {
        let mut status = cluster.status.clone().unwrap_or_default();
        if state.holds.has(Held::Bucket) {
            status.tiered_storage.get_or_insert_default();
        }
        return store(context, cluster, status, &Health::last_known().with_failure(cause)).await;
    }
    let admin = context.admins.get(&key);
    query_brokers(&admin, spec, state).await;
    state.released_hold = Box::pin(release_clients(context, cluster, spec, state)).await;
    state.healing = context.cordoned.get();
    let target = spec.as_observed(state);
    let budget = objects::budget_change(&target, &target.budget, &state.observed);
    let steps = Vec::from_iter(budget.map(PlanStep::Kubernetes));
    execute(context, cluster, &steps, spec, &state.observed).await?;
    state.usage = observe::usage::snapshot(context, cluster, spec, state);
    let (mut status, mut health) = availability(cluster, spec, state);
    Box::pin(problems::report(context, cluster, &target, state, &mut status, &health)).await;
    health.unobserved = health.unobserved.map(|_| admin.unresponsive_for());
    let problem = (!health.ready.0).then(|| format!("; {}", health.message));
    let mut health = health.with_failure(cause);
    health.message.extend(problem);
    let health = status::drains::explain(health, &target, state);
    store(context, cluster, status, &health).await
}

pub(super) async fn hibernate(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Admitted,
    state: &ClusterState,
    earlier: StepFailures,
) -> Result<Next, Error> {
    update_ca_owner(&context.client, spec).await?;
    let steps = hibernation::steps(spec, &state.observed);
    let failures = execute(context, cluster, &steps, spec, &state.observed).await?.or(earlier);
    let failures =
        failures.blocking.into_iter().chain(failures.non_blocking).chain(state.holds.problem());
    let health = failures.fold(hibernation::health(&state.observed), Health::or_failure);
    let status = KafkaClusterStatus { plan: None, ..availability(cluster, spec, state).0 };
    store(context, cluster, status, &health).await
}

/// Updates the parts of the stored status that do not depend on the spec.
fn availability(
    cluster: &KafkaCluster,
    spec: &Admitted,
    state: &ClusterState,
) -> (KafkaClusterStatus, Health) {
    let (target, observed) = (spec.as_observed(state), &state.observed);
    let inputs =
        StatusInputs { observed, nodes: &nodes(&target, observed), live: state.live.as_ref() };
    let now = status::status(&target, &inputs);
    let mut status = cluster.status.clone().unwrap_or_default();
    status.unclean_elections = state.has_unclean_topic.or(status.unclean_elections);
    for pool in &mut status.node_pools {
        if let Some(now) = now.node_pools.iter().find(|it| it.name == pool.name) {
            (pool.replicas, pool.ready_replicas, pool.updated_replicas) =
                (now.replicas, now.ready_replicas, now.updated_replicas);
        }
    }
    let KafkaClusterStatus { brokers, nodes, partitions, quorum, .. } = now;
    (
        KafkaClusterStatus { brokers, nodes, partitions, quorum, ..status },
        client_hold::explain(status::availability(&target, &inputs), spec, state),
    )
}

async fn store(
    context: &Context,
    cluster: &KafkaCluster,
    status: KafkaClusterStatus,
    health: &Health,
) -> Result<Next, Error> {
    store_status(context, cluster, status, health).await?;
    let unchanged = context.admins.unchanged_for(&key_of(cluster), &health.message, Instant::now());
    Ok(Next::requeue(with_backoff(REQUEUE_WAITING, unchanged)))
}
