//! Reconciles a cluster while `spec.adoption` is set. See [`plan`].

use barnabas_crds::KafkaCluster;
use kube::runtime::controller::Action as Next;

use super::apply::execute;
use super::observe::brokers::query_brokers;
use super::plan::admission::Admitted;
use super::plan::adoption::{AdoptionPlan, plan};
use super::state::ClusterState;
use super::status::store::store_status;
use super::status::{self, StatusInputs};
use super::{Context, Error, REQUEUE_IDLE, REQUEUE_WAITING, key_of, observe};
use crate::condition::Health;
use crate::reason::Reason;

/// Runs the operator's nodes, and reports the health of all.
pub(super) async fn advance(
    context: &Context,
    cluster: &KafkaCluster,
    admitted: &Admitted,
    state: &mut ClusterState,
) -> Result<Next, Error> {
    let key = key_of(cluster);
    // Strimzi's pods are not watched.
    context.cache.invalidate(&key);
    let startup = admitted.startup_steps(state);
    let early = execute(context, cluster, &startup, admitted, &state.observed).await?;
    state.observed.unresolved = observe::dns::unresolved(&*context.io, admitted, state).await;
    query_brokers(&context.admins.get(&key), admitted, state).await;
    let mut status = cluster.status.clone().unwrap_or_default();
    let planned = match admitted.desired_state(state) {
        Ok(desired) => {
            observe::mark_converged(&context.client, &desired, &mut state.observed).await?;
            desired
                .excluded
                .clone()
                .map_or_else(|| plan(&desired, state), Err)
                .map(|it| (desired, it))
        }
        Err(conflict) => Err(conflict),
    };
    let health = match planned {
        Ok((desired, AdoptionPlan { steps, nodes, progress: (reason, message) })) => {
            let (target, observed) = (&desired.target, &state.observed);
            let failures = execute(context, cluster, &steps, target, observed).await?.or(early);
            let inputs = StatusInputs { observed, nodes: &nodes, live: state.live.as_ref() };
            status = status::status(target, &inputs);
            let health = status::availability(target, &inputs);
            // A failing node may stop, which is how it goes back.
            let health = if health.stalled.is_some() && reason != Reason::NodeMayStop {
                health
            } else {
                Health { reconciling: Some(reason), stalled: None, message, ..health }
            };
            let problems = failures.blocking.into_iter().chain(failures.non_blocking);
            let problems = problems.chain(state.holds.problem());
            problems.filter(|_| reason != Reason::NodeMayStop).fold(health, Health::with_failure)
        }
        Err(conflict) => {
            Health::last_known().with_failure(conflict.health(cluster, state.observed.at))
        }
    };
    store_status(context, cluster, status, &health).await?;
    let is_idle = health.reconciling == Some(Reason::Adopting);
    Ok(Next::requeue(if is_idle { REQUEUE_IDLE } else { REQUEUE_WAITING }))
}
