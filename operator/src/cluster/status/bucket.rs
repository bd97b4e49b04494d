//! Adds the bucket, the last backup and a restore to the status, and sets its `Warning`. No I/O.

mod warnings;

use barnabas_crds::cluster::{
    BackupStatus, PartialBackupStatus, RestorePhase, RestoreStatus, TieredStorageStatus,
    VerifiedBackupStatus,
};
use barnabas_crds::condition::WARNING;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use barnabas_tiering::restore_status::RestorePhase as NodePhase;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::{machines, racks};
use crate::cluster::state::ClusterState;
use crate::cluster::state::bucket::NodeReport;
use crate::cluster::state::holds::Held;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;
use crate::tenant::warn;

/// Completes a status. What the nodes do not report now is kept from the status of `cluster`.
pub(crate) fn report(
    mut status: KafkaClusterStatus,
    mut health: Health,
    cluster: &KafkaCluster,
    target: &Target,
    state: &ClusterState,
) -> (KafkaClusterStatus, Health) {
    if state.holds.has(Held::Bucket) {
        status.tiered_storage = Some(TieredStorageStatus::default());
    }
    let (nodes, now) = (&state.bucket.nodes, state.observed.at);
    let before = cluster.status.clone().unwrap_or_default();
    status.critical_racks = racks::critical(target, state).unwrap_or(before.critical_racks);
    let of_layout = racks::warning(&status).into_iter().chain(machines::warning(target, state));
    let of_layout: Vec<_> = of_layout.collect();
    let Some(settings) = &target.bucket else {
        warn(&mut status.conditions, &of_layout, &before.conditions, now);
        return (status, health);
    };
    let url = Some(settings.storage.url.clone());
    let known = TieredStorageStatus { url, ..before.tiered_storage.unwrap_or_default() };
    status.tiered_storage = Some(backups(known, nodes));
    if settings.source.is_some() {
        let restore = restore(before.restore.unwrap_or_default(), nodes);
        health = explain_restore(health, restore.phase, nodes);
        status.restore = Some(restore);
    }
    let mut warnings = warnings::all(settings, &status, nodes, now);
    let is_unknown = warnings.is_empty() && nodes.iter().all(|node| node.tiering.is_none());
    let last = before.conditions.iter().find(|it| it.type_ == WARNING);
    let layout_reasons = [Reason::RackLossNotTolerated, Reason::ReplicasShareNode];
    match last.filter(|last| is_unknown && layout_reasons.iter().all(|it| last.reason != *it)) {
        Some(last) => status.conditions.push(last.clone()),
        None => warnings.extend(of_layout),
    }
    warn(&mut status.conditions, &warnings, &before.conditions, now);
    (status, health)
}

/// Brokers learn of a backup at different times, so the newest report wins.
fn backups(known: TieredStorageStatus, nodes: &[NodeReport]) -> TieredStorageStatus {
    let complete = known.last_backup.into_iter().chain(nodes.iter().filter_map(last_backup));
    let complete = complete.max_by_key(|it| it.generation);
    let partial =
        known.last_partial_backup.into_iter().chain(nodes.iter().filter_map(last_partial));
    let partial = partial
        .max_by_key(|it| it.generation)
        .filter(|it| complete.as_ref().is_none_or(|last| last.generation < it.generation));
    let verified = known.last_verified.into_iter().chain(nodes.iter().filter_map(last_verified));
    TieredStorageStatus {
        url: known.url,
        last_backup: complete,
        last_partial_backup: partial,
        last_verified: verified.max_by_key(|it| it.time.0),
    }
}

fn last_partial(node: &NodeReport) -> Option<PartialBackupStatus> {
    let last = node.backup.as_ref()?.last_partial.as_ref()?;
    Some(PartialBackupStatus {
        generation: last.generation.try_into().ok()?,
        time: time(last.started_ms)?,
        stale_count: last.stale_count.try_into().ok()?,
        stale_partitions: last.stale_partitions.clone(),
    })
}

fn last_verified(node: &NodeReport) -> Option<VerifiedBackupStatus> {
    let last = node.backup.as_ref()?.last_verified?;
    Some(VerifiedBackupStatus {
        generation: last.generation.try_into().ok()?,
        time: time(last.verified_ms)?,
    })
}

fn last_backup(node: &NodeReport) -> Option<BackupStatus> {
    let last = node.backup.as_ref()?.last_complete?;
    Some(BackupStatus {
        generation: last.generation.try_into().ok()?,
        time: time(last.started_ms)?,
        includes_credentials: last.has_credentials,
    })
}

/// A phase is reached once every ready node reports it. Otherwise the user worker could ask a
/// broker that lacks the restored ACLs, and find nothing to revoke.
fn restore(before: RestoreStatus, nodes: &[NodeReport]) -> RestoreStatus {
    let reports = nodes.iter().map(|node| node.restore.as_ref());
    let Some(slowest) = reports.min_by_key(|report| report.map(|it| it.phase)).flatten() else {
        return before;
    };
    let phase = match slowest.phase {
        NodePhase::Pending | NodePhase::Metadata => RestorePhase::Restoring,
        NodePhase::Held => RestorePhase::ReconcilingUsers,
        NodePhase::Serving => RestorePhase::Copying,
        NodePhase::Independent => RestorePhase::Independent,
        NodePhase::Refused => RestorePhase::Refused,
    };
    RestoreStatus {
        phase,
        generation: slowest.generation.and_then(|number| number.try_into().ok()),
        backup_time: slowest.backup_time_ms.and_then(time),
        includes_credentials: slowest.generation.map(|_| slowest.credentials_restored),
    }
}

/// A cluster is not ready while its listeners are closed or partitions are loading.
fn explain_restore(mut health: Health, phase: RestorePhase, nodes: &[NodeReport]) -> Health {
    let loading = nodes.iter().filter_map(|it| Some(it.restore.as_ref()?.loading_partitions)).max();
    let silent = nodes.iter().find(|node| node.restore.is_none());
    let message = match (phase, loading, silent) {
        (RestorePhase::Independent | RestorePhase::Refused, ..) => return health,
        (RestorePhase::Copying, Some(count @ 1..), _) => format!("{count} partitions are loading"),
        (RestorePhase::Copying, ..) => {
            health.message.push_str("; the restore still needs its source");
            return health;
        }
        (_, _, Some(node)) => format!("node {} does not report its restore on port 8080", node.id),
        (RestorePhase::Restoring, ..) => "the brokers are restoring topics and users".to_owned(),
        (RestorePhase::ReconcilingUsers, ..) => {
            "client listeners open once the KafkaUsers are reconciled".to_owned()
        }
    };
    if health.stalled.is_some() || nodes.is_empty() {
        return Health { ready: (false, health.ready.1), ..health };
    }
    Health::reconciling(Reason::Restoring, message)
}

/// Kubernetes stores whole seconds. A fraction would differ from the stored status forever.
fn time(epoch_ms: i64) -> Option<Time> {
    Timestamp::from_second(epoch_ms / 1000).ok().map(Time)
}

#[cfg(test)]
mod tests;
