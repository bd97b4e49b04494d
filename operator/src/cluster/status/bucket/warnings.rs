//! The causes of a cluster's `Warning` condition. No I/O.
//!
//! Messages contain no durations, which would rewrite the status at every reconciliation.

use barnabas_backup_core::Omission;
use barnabas_backup_core::status::overdue_after_ms;
use barnabas_crds::KafkaClusterStatus;
use barnabas_crds::cluster::RestorePhase;
use barnabas_tiering::status::BucketState;
use jiff::Timestamp;

use crate::cluster::spec::bucket::BucketSettings;
use crate::cluster::state::bucket::NodeReport;
use crate::condition::truncate;
use crate::reason::Reason;
use crate::tenant::Warning;

/// Maximum number of partitions named in a message.
const PARTITIONS_MAX: usize = 5;
/// The default of `backup.intervalSeconds`.
const INTERVAL_SECONDS: i32 = 300;

/// Returns the warnings, most urgent first.
pub(super) fn all(
    settings: &BucketSettings,
    status: &KafkaClusterStatus,
    nodes: &[NodeReport],
    now: Timestamp,
) -> Vec<Warning> {
    let phase = status.restore.as_ref().map(|restore| restore.phase);
    let refusal = "nothing was restored, because the volumes already have topics: remove \
                   restoreFrom, or restore into a cluster with new volumes";
    // The first backup of a restored cluster waits until it is independent.
    let can_back_up = phase.is_none_or(|phase| phase >= RestorePhase::Independent);
    let omissions = phase.and_then(|_| first(nodes, |node| node.restore.as_ref()?.warning.clone()));
    let expiring = first(nodes, |node| node.restore.as_ref()?.retention_warning.clone());
    let rewound = nodes.iter().find_map(|node| node.backup.as_ref()?.rewind_warning.clone());
    let claimed = bucket_in_state(nodes, BucketState::ClaimedByOtherCluster);
    let causes = [
        (Reason::PrefixInUse, claimed.map(|it| format!("{it}. {}", settings.restore_advice(true)))),
        (Reason::UploadsStalled, stalled_uploads(nodes)),
        (Reason::BucketUnavailable, bucket_in_state(nodes, BucketState::Unavailable)),
        (Reason::RestoreDelayed, first(nodes, |node| node.restore.as_ref()?.error.clone())),
        (
            Reason::RestoreRefused,
            (phase == Some(RestorePhase::Refused)).then(|| refusal.to_owned()),
        ),
        (
            Reason::BackupOverdue,
            overdue_backup(settings, status, nodes, now).filter(|_| can_back_up),
        ),
        (Reason::SweepFailed, first(nodes, |node| node.backup.as_ref()?.sweep_error.clone())),
        (Reason::BackupUnverified, first(nodes, |node| node.backup.as_ref()?.verify_error.clone())),
        (Reason::BackupPartial, settings.backup().and_then(|_| partial_backup(status))),
        (omission_reason(nodes), omissions),
        (Reason::RestoredRecordsExpire, phase.and(expiring)),
        (Reason::LogsRewound, rewound.filter(|_| settings.backup().is_some())),
        (Reason::UnknownTopics, first(nodes, unknown_topics)),
    ];
    let warning = |(reason, message): (_, Option<String>)| {
        Some(Warning { reason, message: truncate(&message?) })
    };
    causes.into_iter().filter_map(warning).collect()
}

fn first(nodes: &[NodeReport], error: impl Fn(&NodeReport) -> Option<String>) -> Option<String> {
    nodes.iter().find_map(|node| Some(format!("node {}: {}", node.id, error(node)?)))
}

fn bucket_in_state(nodes: &[NodeReport], state: BucketState) -> Option<String> {
    first(nodes, |node| {
        let tiering = node.tiering.as_ref().filter(|tiering| tiering.bucket == state)?;
        Some(tiering.message.clone().unwrap_or_default())
    })
}

fn stalled_uploads(nodes: &[NodeReport]) -> Option<String> {
    let reports = || nodes.iter().filter_map(|node| node.tiering.as_ref());
    let mut stalled: Vec<_> = reports().flat_map(|report| &report.stalled).collect();
    stalled.sort_by_key(|it| (&it.topic, it.partition));
    stalled.truncate(PARTITIONS_MAX);
    let cause = stalled.first()?.error.as_deref().unwrap_or("the store does not respond");
    let mut names: Vec<String> =
        stalled.iter().map(|it| format!("{}-{}", it.topic, it.partition)).collect();
    let count = reports().fold(0_usize, |sum, it| sum.saturating_add(it.stalled_partitions));
    names.extend((count > stalled.len()).then(|| format!("and {} more", count - stalled.len())));
    let names = names.join(", ");
    Some(format!("uploads of {names} make no progress, so their local data grows: {cause}"))
}

fn omission_reason(nodes: &[NodeReport]) -> Reason {
    let stored = nodes.iter().find_map(|node| node.restore.as_ref()?.warning.as_deref());
    match stored.map(Omission::decode) {
        Some(Omission::StalePartitions) => Reason::PartialRestore,
        Some(Omission::NewerPartialBackup) => Reason::PartialBackupSkipped,
        Some(Omission::DeletedTopics) | None => Reason::TopicsNotRestored,
    }
}

fn partial_backup(status: &KafkaClusterStatus) -> Option<String> {
    let partial = status.tiered_storage.as_ref()?.last_partial_backup.as_ref()?;
    Some(format!(
        "backups are partial until you recover these partitions or delete their topics: {} ({} in \
         all)",
        partial.stale_partitions.join(", "),
        partial.stale_count
    ))
}

fn unknown_topics(node: &NodeReport) -> Option<String> {
    let ids = &node.backup.as_ref()?.unknown_topics;
    let problem = "the bucket has topics that the metadata lacks; restore or purge them";
    (!ids.is_empty()).then(|| format!("{problem}: {}", ids.join(", ")))
}

fn overdue_backup(
    settings: &BucketSettings,
    status: &KafkaClusterStatus,
    nodes: &[NodeReport],
    now: Timestamp,
) -> Option<String> {
    let interval = i64::from(settings.backup()?.interval_seconds.unwrap_or(INTERVAL_SECONDS));
    let due_since = now.as_second() - overdue_after_ms(interval * 1000) / 1000;
    let reports = || nodes.iter().filter_map(|node| node.backup.as_ref());
    let error = first(nodes, |node| node.backup.as_ref()?.error.clone());
    let mut running = reports().filter_map(|report| report.running.as_ref());
    let problem = match &status.tiered_storage.as_ref()?.last_backup {
        Some(last) if last.time.0.as_second() < due_since => {
            format!("the last complete backup is from {}", last.time.0)
        }
        None if error.is_some() || running.any(|it| it.started_ms / 1000 < due_since) => {
            "no backup is complete yet".to_owned()
        }
        _ => return None,
    };
    let awaited = reports().find(|report| !report.waiting_for.is_empty());
    let awaited = awaited.map(|report| format!("waiting for {}", report.waiting_for.join(", ")));
    Some([Some(problem), awaited, error].into_iter().flatten().collect::<Vec<_>>().join("; "))
}
