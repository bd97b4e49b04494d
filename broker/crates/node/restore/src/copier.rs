//! The leaders' task: copies the source's segments into the cluster's own prefix.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_metadata::restore::RestorePhase;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_tiered_storage::{BucketError, ClusterBucket, leads, partition_id};
use barnabas_tiering::{Manifest, PartitionId, RemoteSegment};
use futures::{StreamExt, stream};
use tokio::time::sleep;

use crate::context::RestoreContext;
use crate::progress::{Progress, ROUND_BYTES};

/// Each copy holds one part of an upload in memory.
const CONCURRENT_COPIES: usize = 4;

/// Runs until the restore has ended.
pub(crate) async fn run(context: &RestoreContext, progress: &Progress) {
    let mut done = BTreeSet::new();
    loop {
        let phase = RestorePhase::stored(&context.image.load());
        if phase >= Some(RestorePhase::Independent) {
            progress.end_round();
            return;
        }
        if phase.is_none() {
            progress.idle().await;
            continue;
        }
        let mut due = context.partitions.all();
        due.retain(|replica| !done.contains(&replica.key));
        let copies = stream::iter(due).map(|replica| copy(context, progress, replica));
        let finished: Vec<_> = copies.buffer_unordered(CONCURRENT_COPIES).collect().await;
        done.extend(finished.into_iter().flatten());
        sleep(progress.end_round()).await;
    }
}

/// Whether the partition's manifest references the source.
pub(crate) async fn needs_source(
    bucket: &ClusterBucket,
    id: PartitionId,
) -> Result<bool, BucketError> {
    let manifest = bucket.manifest(id, None).await?;
    Ok(manifest.is_some_and(|manifest| next_foreign(bucket, &manifest).is_some()))
}

/// Returns the replica's key if it leads and nothing is left to copy.
async fn copy(
    context: &RestoreContext,
    progress: &Progress,
    replica: Arc<Replica>,
) -> Option<PartitionKey> {
    let epoch = replica.leading_epoch()?.0;
    match copy_segments(&context.bucket, &replica, epoch).await {
        Ok(true) => return Some(replica.key),
        Ok(false) => progress.hurry(),
        Err(error) => {
            let (topic, partition) = (replica.topic(), replica.key.partition);
            progress.fail(format!("cannot copy {topic}-{partition}: {error}"));
        }
    }
    None
}

/// Copies one round's share, and returns whether that was all.
async fn copy_segments(
    bucket: &ClusterBucket,
    replica: &Replica,
    epoch: i32,
) -> Result<bool, BucketError> {
    let id = partition_id(replica.key);
    // `edit` would create a manifest for a partition that has none.
    if !needs_source(bucket, id).await? {
        return Ok(true);
    }
    let mut copied = 0;
    while copied < ROUND_BYTES && leads(replica, epoch) {
        // Uploads of new segments get the manifest between two copies.
        let mut writer = bucket.edit(id, replica.topic(), epoch).await?;
        let mut next = writer.manifest().clone();
        let Some(foreign) = next_foreign(bucket, &next) else { return Ok(true) };
        let own = bucket.copy(foreign, id, next.next_committer()).await?;
        copied += own.log_bytes;
        next.replace(own);
        writer.commit(next).await?;
    }
    Ok(false)
}

/// The newest segment comes first, because retention may remove the oldest meanwhile.
fn next_foreign<'a>(bucket: &ClusterBucket, manifest: &'a Manifest) -> Option<&'a RemoteSegment> {
    manifest.segments().iter().rfind(|segment| segment.is_foreign(bucket.cluster_id()))
}
