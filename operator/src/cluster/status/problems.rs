//! Adds the cluster's problems to its `Warning` condition. No I/O.

use barnabas_client::cluster::problems::{Facts, Kind, PartitionFacts, Problem, find};
use barnabas_crds::condition::{READY, WARNING};
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::cluster::last_known::LastKnown;
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::condition::Health;
use crate::kafka::Partition;
use crate::reason::Reason;
use crate::tenant::{Warning, warn};

/// The problems that precede the bucket's warnings. Under-replication is not reported: every
/// restart causes it, and `Reconciling` has it.
const URGENT: [(Kind, Reason); 5] = [
    (Kind::VolumeFull, Reason::VolumeFull),
    (Kind::PartitionsOffline, Reason::PartitionsOffline),
    (Kind::PartitionsUnderMinIsr, Reason::PartitionsUnderMinIsr),
    (Kind::RecordsLost, Reason::RecordsLost),
    (Kind::ReplicasDamaged, Reason::ReplicasDamaged),
];
/// The problems that follow the bucket's warnings.
const MILD: [(Kind, Reason); 4] = [
    (Kind::BackupFailing, Reason::BackupFailing),
    (Kind::TenantAtLimit, Reason::TenantAtLimit),
    (Kind::VolumeNearlyFull, Reason::VolumeNearlyFull),
    (Kind::StorageOvercommitted, Reason::StorageOvercommitted),
];
/// The warnings that come last, because they can stay for good and would hide the others.
const OF_LAYOUT: [Reason; 3] =
    [Reason::RackLossNotTolerated, Reason::ReplicasShareNode, Reason::ConsoleUnreachable];
/// The work during which partitions with few replicas are expected to be unavailable.
const PLANNED: [Reason; 3] = [Reason::RollingUpdate, Reason::Verifying, Reason::Restoring];
/// For how long such work may keep a cluster unready without a warning.
const PLANNED_SECONDS: i64 = 300;

/// Merges the problems with the warnings that `status` has. A problem whose facts are unknown stays
/// as it is in the status of `cluster`.
pub(crate) fn report(
    status: &mut KafkaClusterStatus,
    health: &Health,
    cluster: &KafkaCluster,
    spec: &Spec,
    state: &ClusterState,
    known: &LastKnown,
) {
    let before = cluster.status.as_ref().map_or_default(|it| it.conditions.as_slice());
    let (previous, now) = (Warning::all_in(before), state.observed.at);
    let was_nearly_full = previous
        .iter()
        .any(|it| [Reason::VolumeFull, Reason::VolumeNearlyFull].contains(&it.reason));
    let facts = Facts { was_nearly_full, ..facts(spec, state, known) };
    let partitions = state.live.iter().flat_map(|live| &live.partitions).map(partition_facts);
    let problems = find(partitions, &facts);
    let is_planned = is_planned(health, before, now);
    let current = |&(kind, reason): &(Kind, Reason)| {
        if !is_known(kind, spec, state, known, is_planned) {
            return previous.iter().find(|it| it.reason == reason).cloned();
        }
        let message = problems.iter().find(|it| it.kind == kind).map(Problem::to_string)?;
        Some(Warning { reason, message })
    };
    // `status` may carry the previous problems.
    let mut others = Warning::all_in(&status.conditions);
    others.retain(|it| URGENT.iter().chain(&MILD).all(|(_, reason)| *reason != it.reason));
    let (of_layout, of_bucket): (Vec<Warning>, Vec<Warning>) =
        others.into_iter().partition(|it| OF_LAYOUT.contains(&it.reason));
    let mut warnings: Vec<Warning> = URGENT.iter().filter_map(current).collect();
    warnings.extend(of_bucket);
    warnings.extend(MILD.iter().filter_map(current));
    warnings.extend(of_layout);
    status.conditions.retain(|it| it.type_ != WARNING);
    warn(&mut status.conditions, &warnings, before, now);
}

fn facts(spec: &Spec, state: &ClusterState, known: &LastKnown) -> Facts {
    let backup_errors = known.backup_errors(state.observed.at).filter(|_| spec.bucket.is_some());
    let mut facts = Facts {
        brokers: spec.nodes().filter(|(_, pool)| pool.broker).map(|(id, _)| id).collect(),
        min_isr: state.live.as_ref().map_or_default(|it| it.min_isr.clone()),
        volumes: known.volumes.values().cloned().collect(),
        tenants: known.tenants().unwrap_or_default().to_vec(),
        lacks_bucket: spec.bucket.is_none(),
        backup_errors: backup_errors.unwrap_or_default(),
        ..Facts::default()
    };
    for (topic, index, broker, it) in state.usage.damage.iter().filter(|it| it.3.is_damaged) {
        facts.damage.entry(topic.to_owned()).or_default().insert((index, broker), it.is_lost);
    }
    facts
}

fn partition_facts(partition: &Partition) -> PartitionFacts<'_> {
    PartitionFacts {
        topic: &partition.topic,
        index: partition.index,
        has_leader: partition.leader.is_some(),
        replicas: &partition.replicas,
        isr: &partition.isr,
        adding: &partition.adding,
        replication_factor: partition.replicas.len().saturating_sub(partition.adding.len()),
    }
}

/// Whether the facts can tell if the cluster has a kind of problem.
fn is_known(
    kind: Kind,
    spec: &Spec,
    state: &ClusterState,
    known: &LastKnown,
    is_planned: bool,
) -> bool {
    match kind {
        // Leaders and ISRs do not change without an active controller.
        Kind::PartitionsOffline | Kind::PartitionsUnderMinIsr | Kind::PartitionsUnderReplicated => {
            !is_planned && state.live.as_ref().is_some_and(|it| it.quorum.leader.is_some())
        }
        Kind::RecordsLost | Kind::ReplicasDamaged => {
            state.live.is_some() && state.usage.at.is_some()
        }
        Kind::VolumeFull | Kind::VolumeNearlyFull => !known.volumes.is_empty(),
        Kind::TenantAtLimit => known.tenants().is_some(),
        Kind::StorageOvercommitted => {
            !known.volumes.is_empty() && known.tenants().is_some() && state.live.is_some()
        }
        Kind::BackupFailing => {
            let is_reported = state.bucket.nodes.iter().any(|node| node.backup.is_some());
            let is_settled = known.backup_errors(state.observed.at).is_some();
            spec.bucket.is_none() || (is_reported && is_settled && !is_planned)
        }
    }
}

/// Whether the operator's own work explains unavailable partitions.
fn is_planned(health: &Health, before: &[Condition], now: Timestamp) -> bool {
    let unready = before.iter().find(|it| it.type_ == READY && it.status != "True");
    let seconds = unready.map_or(0, |it| now.as_second() - it.last_transition_time.0.as_second());
    health.reconciling.is_some_and(|it| PLANNED.contains(&it)) && seconds < PLANNED_SECONDS
}

#[cfg(test)]
mod tests;
