//! The task of a follower: learning which local segments it may delete.

use std::sync::Arc;

use barnabas_partitions::Replica;
use barnabas_tiering::Manifest;

use crate::bucket::ClusterBucket;
use crate::content::replaced_from;
use crate::error::BucketError;
use crate::local_log::{confirm, lineage, partition_id, release_uploaded};
use crate::schedule::{Blocker, StepOutcome};

/// Whether a follower has a reason to read the manifest.
pub(crate) fn awaits_manifest(replica: &Replica) -> bool {
    replica.log.awaits_upload() || awaits_deletion(replica) || replica.is_unconfirmed()
}

/// Whether the leader may delete records that this replica has only in the bucket (KIP-950). The
/// leader's new log start offset does not cover them if its local log starts earlier.
fn awaits_deletion(replica: &Replica) -> bool {
    let settings = replica.settings();
    !settings.log.is_tiered && settings.tiering.deletes_on_disable && replica.log.has_remote()
}

/// Reads the manifest, and applies local retention to the segments that it has.
pub(crate) async fn follow(
    bucket: &ClusterBucket,
    replica: &Arc<Replica>,
) -> Result<StepOutcome, BucketError> {
    let leader_epoch = || replica.inspect(|partition| partition.leader_epoch().0);
    let epoch = leader_epoch();
    let manifest = bucket.manifest(partition_id(replica.key), None).await?.map(Arc::new);
    if let Some(manifest) = &manifest {
        bucket.set_recent(manifest);
        confirm(replica, epoch, manifest);
    }
    // Until the current leader has fenced the manifest, an earlier leader can still drop segments.
    let manifest = manifest.filter(|it| it.leader_epoch() == epoch && leader_epoch() == epoch);
    let segments = manifest.as_deref().map_or_default(Manifest::segments);
    let is_emptied = segments.is_empty() && manifest.as_deref().is_some_and(Manifest::was_tiered);
    if is_emptied && awaits_deletion(replica) {
        let replica = Arc::clone(replica);
        bucket.blocking(move || replica.forget_remote(epoch)).await?.map_err(BucketError::local)?;
    }
    let mut lineage = lineage(&replica.log);
    // The leader fences the manifest before it drops the segments whose records were replaced.
    if let Some(manifest) = manifest.clone() {
        let replica = Arc::clone(replica);
        let replaced = bucket.blocking(move || replaced_from(&replica.log, manifest.segments()));
        lineage.end_offset = lineage.end_offset.min(replaced.await??.unwrap_or(i64::MAX));
    }
    release_uploaded(bucket, replica, lineage.common_prefix(segments)).await?;
    let has_leader = replica.following().is_some();
    let blocker = (manifest.is_none() && has_leader).then_some(Blocker::Leader);
    Ok(StepOutcome { blocker, ..StepOutcome::default() })
}
