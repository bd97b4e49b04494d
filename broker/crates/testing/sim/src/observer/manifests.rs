//! Checks that manifests lose only the segments that a disruption explains.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::Replica;
use barnabas_tiering::{Manifest, PartitionId, RemoteSegment};

use super::Finding;
use super::stale_leaders::{StaleLeaders, epoch_at};
use super::tiers::{find_gap, lineage, partition_id, replicas};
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
    /// Those that an out-of-sync leader lacks, unless its log was empty.
    Diverged,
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
    stale_leaders: StaleLeaders,
    /// The latest leader epoch in which a manifest lost segments by [`AllowedLoss::Diverged`].
    diverged: BTreeMap<PartitionId, i32>,
}

impl ManifestChecker {
    /// Finds records that are missing from the bucket.
    pub fn observe(
        &mut self,
        cluster: &Cluster,
        image: &Arc<Image>,
        bucket: &AuditedBucket,
        history: &History,
    ) -> Option<Finding> {
        let Some(allowed_loss) = self.allowed_loss else {
            return find_gap(replicas(cluster), bucket, history);
        };
        if allowed_loss == AllowedLoss::Diverged {
            self.observe_leaders(cluster, image);
            bucket.manifests().values().for_each(|manifest| self.forget_diverged(manifest));
        }
        for (id, manifest) in bucket.manifests() {
            let partition = Partition::new(manifest.topic(), id.partition);
            let highest_end = bucket.highest_end(*id);
            if allowed_loss == AllowedLoss::Uploaded && highest_end > history.start(&partition) {
                history.deleting(&partition, highest_end);
            }
            if allowed_loss == AllowedLoss::Uploaded && manifest.next_offset() < highest_end {
                history.deleted_remote(&partition, highest_end);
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
        let current = replicas(cluster).filter(|it| !is_unclean && !self.may_be_outdated(&it.2));
        find_gap(current, bucket, history)
    }

    /// Whether a manifest has lost segments by [`AllowedLoss::Diverged`].
    #[must_use]
    pub fn has_diverged(&self, id: PartitionId) -> bool {
        self.diverged.contains_key(&id)
    }

    fn observe_leaders(&mut self, cluster: &Cluster, image: &Arc<Image>) {
        self.stale_leaders.observe_image(image);
        for (broker, _, replica) in replicas(cluster) {
            if let Some(epoch) = replica.leading_epoch() {
                let (id, start) = (partition_id(&replica), replica.log.start_offset());
                self.stale_leaders.observe_leader(id, broker, epoch.0, start, lineage(&replica));
            }
        }
    }

    /// Stops requiring the segments that are gone because a stale leader lacked their last record.
    fn forget_diverged(&mut self, manifest: &Manifest) {
        let id = manifest.id();
        self.kept.entry(id).or_default().retain(|segment| {
            let lacks = |epoch| self.stale_leaders.lack(id, segment.end_offset - 1, epoch);
            let is_dropped = manifest.segment_at(segment.base_offset) != Some(segment)
                && segment.last_epoch().is_some_and(lacks);
            if is_dropped {
                self.diverged.insert(id, manifest.leader_epoch());
            }
            !is_dropped
        });
    }

    /// Whether the replica's remote records all predate a stale leader that dropped segments.
    fn may_be_outdated(&self, replica: &Replica) -> bool {
        self.diverged.get(&partition_id(replica)).is_some_and(|dropped_in| {
            let last_remote = epoch_at(&lineage(replica), replica.log.local_start_offset() - 1);
            last_remote.is_some_and(|epoch| epoch < *dropped_in)
        })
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
        let synced = running.iter().map(|it| it.log.durable_end()).min();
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
