//! The leaders' task: copies the source's segments into the cluster's own prefix.

use std::collections::BTreeMap;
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
    // By leader epoch, because loading a partition again can add references to the source.
    let mut done = BTreeMap::new();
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
        due.retain(|replica| {
            done.get(&replica.key).copied() != replica.leading_epoch().map(|it| it.0)
        });
        let copies = stream::iter(due).map(|replica| copy(context, progress, replica));
        let finished: Vec<_> = copies.buffer_unordered(CONCURRENT_COPIES).collect().await;
        done.extend(finished.into_iter().flatten());
        sleep(progress.end_round()).await;
    }
}

/// The partition's manifest, if it references the source. Reuses the pages of `previous`.
pub(crate) async fn foreign_manifest(
    bucket: &ClusterBucket,
    id: PartitionId,
    previous: Option<&Manifest>,
) -> Result<Option<Manifest>, BucketError> {
    let manifest = bucket.manifest(id, previous).await?;
    Ok(manifest.filter(|manifest| next_foreign(bucket, manifest).is_some()))
}

/// Returns the replica's key and epoch if it leads and nothing is left to copy.
async fn copy(
    context: &RestoreContext,
    progress: &Progress,
    replica: Arc<Replica>,
) -> Option<(PartitionKey, i32)> {
    let epoch = replica.leading_epoch()?.0;
    match copy_segments(&context.bucket, &replica, epoch).await {
        Ok(true) => return Some((replica.key, epoch)),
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
    if foreign_manifest(bucket, id, None).await?.is_none() {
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
