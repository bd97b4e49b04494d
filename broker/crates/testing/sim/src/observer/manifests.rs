//! Checks that manifests lose only the segments that a disruption explains.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_partitions::Replica;
use barnabas_tiering::{Manifest, PartitionId, RemoteSegment};

use super::Finding;
use super::tiers::{find_gap, lineage, replicas};
use crate::cluster::Cluster;
use crate::history::{History, Partition, ViolationKind};
use crate::store::AuditedBucket;

/// The records that a manifest may lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AllowedLoss {
    /// None.
    Nothing,
    /// All that were uploaded, because tiering may be disabled.
    Uploaded,
    /// Those that one of this many replicas lacks, because any replica may be elected.
    Unreplicated(usize),
}

/// Follows the manifests of topics without retention.
#[derive(Debug, Default)]
pub struct ManifestChecker {
    /// `None` for topics whose manifests also shrink by retention and DeleteRecords.
    pub allowed_loss: Option<AllowedLoss>,
    /// The segments that have to stay.
    kept: BTreeMap<PartitionId, Vec<RemoteSegment>>,
}

impl ManifestChecker {
    /// Finds records that are missing from the bucket.
    pub fn observe(
        &mut self,
        cluster: &Cluster,
        bucket: &AuditedBucket,
        history: &History,
    ) -> Option<Finding> {
        let Some(allowed_loss) = self.allowed_loss else {
            return find_gap(cluster, bucket, history);
        };
        for (id, manifest) in bucket.manifests() {
            let partition = Partition::new(manifest.topic(), id.partition);
            let highest_end = bucket.highest_end(*id);
            if allowed_loss == AllowedLoss::Uploaded && highest_end > history.start(&partition) {
                history.deleting(&partition, highest_end);
            }
            let kept = self.kept.entry(*id).or_default();
            let lost = if let AllowedLoss::Unreplicated(count) = allowed_loss {
                let copies = replicas(cluster).filter(|it| it.1 == partition).map(|it| it.2);
                follow_replicated(kept, manifest, &copies.collect::<Vec<_>>(), count)
            } else {
                follow_all(kept, manifest, history.start(&partition))
            };
            if let Some(lost) = lost {
                let text = format!("the manifest of {partition} has lost offset {lost}");
                return Some((ViolationKind::Vanished, text));
            }
        }
        // A deposed leader still refers to the segments that an unclean leader has dropped.
        let is_unclean = matches!(allowed_loss, AllowedLoss::Unreplicated(_));
        if is_unclean { None } else { find_gap(cluster, bucket, history) }
    }
}

/// Keeps all segments above `start`. Returns an offset that is gone.
fn follow_all(kept: &mut Vec<RemoteSegment>, manifest: &Manifest, start: i64) -> Option<i64> {
    kept.retain(|segment| segment.end_offset > start);
    let lost = first_lost(kept, manifest);
    *kept = manifest.segments().to_vec();
    lost.or((manifest.log_start_offset() > start).then_some(start))
}

/// Keeps the segments that all `count` replicas have. Returns an offset that is gone.
fn follow_replicated(
    kept: &mut Vec<RemoteSegment>,
    manifest: &Manifest,
    running: &[Arc<Replica>],
    count: usize,
) -> Option<i64> {
    let keep_shared = |kept: &mut Vec<RemoteSegment>| {
        for replica in running {
            kept.truncate(lineage(replica).common_prefix(kept).len());
        }
    };
    // A follower empties its log if it has to truncate below its local start.
    keep_shared(kept);
    let lost = first_lost(kept, manifest);
    // Until the manifest is fenced, the write of an earlier leader can still arrive.
    let is_settled = |replica: &Arc<Replica>| {
        replica.inspect(|it| it.leader_epoch().0) == manifest.leader_epoch()
            && replica.log.start_offset() <= manifest.log_start_offset()
    };
    if running.len() == count && running.iter().all(is_settled) {
        let synced = running.iter().map(|it| it.log.recovery_point()).min();
        *kept = manifest.segments().to_vec();
        kept.retain(|segment| Some(segment.end_offset) <= synced);
        keep_shared(kept);
    }
    lost
}

fn first_lost(kept: &[RemoteSegment], manifest: &Manifest) -> Option<i64> {
    let lost = kept.iter().find(|it| manifest.segment_at(it.base_offset) != Some(it))?;
    Some(lost.base_offset)
}
