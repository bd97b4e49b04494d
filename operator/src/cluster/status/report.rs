//! Builds the status at the end of a reconciliation. No I/O.

use std::slice;

use barnabas_crds::KafkaClusterStatus;

use super::{StatusInputs, drains, moves, peers};
use crate::cluster::conflict::Conflict;
use crate::cluster::plan::ClusterPlan;
use crate::cluster::plan::desired::DesiredState;
use crate::cluster::plan::schedule::Operation;
use crate::cluster::plan::{
    addresses, dynamic_config, extensions, healing, metadata_version, quorum, racks, resize, voters,
};
use crate::cluster::state::ClusterState;
use crate::condition::Health;
use crate::reason::Reason;

/// Returns the status and the health that determines its conditions. `blocking` is the failure of a
/// step, if any.
#[must_use]
pub(crate) fn report(
    desired: &DesiredState,
    state: &ClusterState,
    plan: &ClusterPlan,
    blocking: Option<&Health>,
) -> (KafkaClusterStatus, Health) {
    let target = &desired.target;
    let inputs =
        StatusInputs { observed: &state.observed, nodes: &plan.nodes, live: state.live.as_ref() };
    let health = match &plan.conflict {
        Some(conflict) => Health::stalled(conflict.reason(), conflict.to_string()),
        None => super::health(target, &inputs, &plan.steps, &plan.next),
    };
    let health = match blocking {
        Some(blocking) => health.with_failure(blocking.clone()),
        None => health,
    };
    let health = peers::explain(explain(health, desired, &inputs), target, state);
    let mut health = add_blocked_changes(health, desired, state);
    health = moves::explain(health, state, plan.started == Some(Operation::Balance));
    for note in healing::status_notes(target, state) {
        health.message = format!("{}; {note}", health.message);
    }
    let status = KafkaClusterStatus {
        plan: plan.review.status.clone(),
        unclean_elections: state.has_unclean_topic,
        ..super::status(target, &inputs)
    };
    (status, drains::explain(super::plan::explain(health, target, plan), target, state))
}

/// Adds cluster-wide diagnostics to `health`.
fn explain(health: Health, desired: &DesiredState, inputs: &StatusInputs<'_>) -> Health {
    let target = &desired.target;
    let mut health = voters::explain(health, target, inputs.live);
    if let Some(why) = quorum::metadata_loss(target, inputs.observed, inputs.nodes, inputs.live) {
        return Health::stalled(Reason::MetadataLost, why);
    }
    let absent = [
        racks::missing_label_message(target, inputs.observed),
        addresses::pending_load_balancer(target, inputs.observed),
    ];
    for note in absent.into_iter().flatten().chain(moves::drained_note(target)) {
        health.message = format!("{}; {note}", health.message);
    }
    health
}

/// Adds blocked changes to `health`: brokers with replicas, waiting nodes, excluded pools, volume
/// sizes and addresses.
fn add_blocked_changes(mut health: Health, desired: &DesiredState, state: &ClusterState) -> Health {
    let mut waits = desired.waits.clone();
    waits.extend(moves::drain_progress(&desired.target, state));
    if let Some((reason, why)) = moves::blocked(state).or(desired.blocked.as_ref()) {
        health = health.or_stalled(*reason, [slice::from_ref(why), &waits].concat().join("; "));
    } else if !waits.is_empty() {
        health = health.or_reconciling(Reason::ChangingBrokers, waits.join("; "));
    }
    if let Some(conflict) = &desired.excluded {
        // Missing nodes explain an outage, which would otherwise look like progress.
        if matches!(conflict, Conflict::Abandoned { .. }) && !health.ready.0 {
            health.message = format!("{conflict}; {}", health.message);
            health.stalled = Some(conflict.reason());
        }

        return health.or_stalled(conflict.reason(), conflict.to_string());
    }
    let (target, observed) = (&desired.target, &state.observed);
    if let Some(why) = super::rejected_template(observed) {
        health = health.or_stalled(Reason::PodRefused, why);
    }
    if let Some(why) = dynamic_config::rejection(target, state) {
        health = health.or_stalled(Reason::ConfigRejected, why);
    }
    health = metadata_version::explain(health, target, state.live.as_ref());
    health = extensions::explain(health, target, state.live.as_ref());
    if let Some(live) = state.live.as_ref().filter(|live| !live.ignoring_crls.is_empty()) {
        let why = format!(
            "brokers {:?} do not enforce ca.crl, and accept revoked certificates: upgrade them",
            Vec::from_iter(&live.ignoring_crls)
        );
        // The rollout may be that upgrade.
        if health.reconciling.is_some() {
            health.message = format!("{}; {why}", health.message);
        } else {
            health = health.or_stalled(Reason::CertificateUnusable, why);
        }
    }
    match resize::size_error(target, observed).or_else(|| addresses::error(target, observed)) {
        Some((reason, why)) => health.or_stalled(reason, why),
        None => health,
    }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaCluster;
    use barnabas_crds::cluster::DRAIN;

    use super::*;
    use crate::cluster::fixtures::{running, spec, three_node_cluster};
    use crate::cluster::plan::admission::Admitted;
    use crate::cluster::plan::moves::simulation;
    use crate::cluster::plan::roll::tests::healthy;
    use crate::cluster::state::live::KafkaState;
    use crate::usage::{BrokerUsage, Usage};

    /// Returns the `Stalled` reason of three fully replicated brokers after a spec change.
    fn stalled(edit: impl FnOnce(&mut KafkaCluster)) -> Option<Reason> {
        let brokers = (0..3).map(|id| (id, BrokerUsage::default())).collect();
        let mut state = ClusterState {
            observed: running(&three_node_cluster()),
            live: Some(healthy()),
            usage: Usage { brokers, ..Usage::default() }.into(),
            ..ClusterState::default()
        };
        let desired = Admitted::unchecked(&spec(edit)).desired_state(&state).unwrap();
        state.moves.requirements = Some(Default::default());
        simulation::observe(&desired.target, &mut state);
        add_blocked_changes(Health::ready(Reason::BrokersReady, ""), &desired, &state).stalled
    }

    #[test]
    fn reports_brokers_that_ignore_crls() {
        let target = three_node_cluster();
        let live = KafkaState { ignoring_crls: [0, 2].into(), ..healthy() };
        let state =
            ClusterState { observed: running(&target), live: Some(live), ..Default::default() };
        let desired = Admitted::unchecked(&target).desired_state(&state).unwrap();
        let ready = Health::ready(Reason::BrokersReady, "");
        let health = add_blocked_changes(ready, &desired, &state);
        assert_eq!(health.stalled, Some(Reason::CertificateUnusable));
        assert!(health.message.contains("brokers [0, 2] do not enforce ca.crl"), "{health:?}");
    }

    #[test]
    fn reports_distinct_reason_for_impossible_drain() {
        let drained = |raw: &mut KafkaCluster| {
            raw.spec.node_pools[0].replicas = 3;
            raw.metadata.annotations = Some([(format!("{DRAIN}1"), "true".to_owned())].into());
        };
        // `barnabas drain --wait` exits on this reason.
        assert_eq!(stalled(drained), Some(Reason::DrainImpossible));
        let fewer = |raw: &mut KafkaCluster| raw.spec.node_pools[0].replicas = 1;
        assert_eq!(stalled(fewer), Some(Reason::BrokersHoldReplicas));
    }
}
