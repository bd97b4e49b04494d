//! The leaders' task: copies the source's segments into the cluster's own prefix.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::restore::RestorePhase;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_storage::{AbortedTxn, EpochEntry, LogSlice, SliceIndex};
use barnabas_tiered_storage::{BucketError, ClusterBucket, leads, partition_id};
use barnabas_tiering::{Manifest, PartitionId, RemoteSegment};
use futures::{StreamExt, stream};
use tokio::time::sleep;

use crate::context::RestoreContext;
use crate::progress::{Progress, ROUND_BYTES};

/// Each copy holds one part of an upload in memory.
const CONCURRENT_COPIES: usize = 4;

/// The progress of one partition.
#[derive(Clone, Copy, Default)]
struct Cursor {
    /// The leader epoch in which nothing was left to copy. Loading a partition again can add
    /// references to the source.
    done_in: Option<i32>,
    /// The base offset of the last segment that failed. The older ones come before its retry.
    failed_at: Option<i64>,
}

/// Runs until the restore has ended.
pub(crate) async fn run(context: &RestoreContext, progress: &Progress) {
    let mut cursors = BTreeMap::<PartitionKey, Cursor>::new();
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
        let cursor = |key| cursors.get(&key).copied().unwrap_or_default();
        due.retain(|replica| cursor(replica.key).done_in != replica.leading_epoch().map(|it| it.0));
        let copies = stream::iter(due).map(|it| copy(context, progress, cursor(it.key), it));
        let finished: Vec<_> = copies.buffer_unordered(CONCURRENT_COPIES).collect().await;
        cursors.extend(finished.into_iter().flatten());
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
    Ok(manifest.filter(|manifest| next_foreign(bucket, manifest, None).is_some()))
}

/// Returns the replica's key and new cursor if it leads.
async fn copy(
    context: &RestoreContext,
    progress: &Progress,
    mut cursor: Cursor,
    replica: Arc<Replica>,
) -> Option<(PartitionKey, Cursor)> {
    let epoch = replica.leading_epoch()?.0;
    match copy_segments(context, &replica, epoch, &mut cursor).await {
        Ok(true) => cursor.done_in = Some(epoch),
        Ok(false) => progress.hurry(),
        Err(error) => {
            let (topic, partition) = (replica.topic(), replica.key.partition);
            progress.fail(format!("cannot copy {topic}-{partition}: {error}"));
        }
    }
    Some((replica.key, cursor))
}

/// Copies one round's share, and returns whether that was all.
async fn copy_segments(
    context: &RestoreContext,
    replica: &Replica,
    epoch: i32,
    cursor: &mut Cursor,
) -> Result<bool, BucketError> {
    let (bucket, id) = (&context.bucket, partition_id(replica.key));
    // `edit` would create a manifest for a partition that has none.
    if foreign_manifest(bucket, id, None).await?.is_none() {
        return Ok(true);
    }
    let mut copied = 0;
    while copied < ROUND_BYTES && leads(replica, epoch) {
        // Uploads of new segments get the manifest between two copies.
        let mut writer = bucket.edit(id, replica.topic(), epoch).await?;
        let mut next = writer.manifest().clone();
        let Some(foreign) = next_foreign(bucket, &next, cursor.failed_at) else { return Ok(true) };
        let own = bucket.copy(foreign, id, next.next_committer()).await;
        let own = copy_or_gap(context, foreign, own, &next).await;
        let own = own.inspect_err(|_| cursor.failed_at = Some(foreign.base_offset))?;
        copied += own.log_bytes;
        next.replace(own);
        writer.commit(next).await?;
    }
    Ok(false)
}

/// Returns the `copy` of a `segment` that follows `manifest`. If the segment is damaged and the
/// user accepts its loss, returns one without records instead, which readers skip.
pub(crate) async fn copy_or_gap(
    context: &RestoreContext,
    segment: &RemoteSegment,
    copy: Result<RemoteSegment, BucketError>,
    manifest: &Manifest,
) -> Result<RemoteSegment, BucketError> {
    let (bucket, id, committer) = (&context.bucket, manifest.id(), manifest.next_committer());
    match copy {
        Err(error) if error.is_damage() && context.is_given_up(segment) => {
            let index = match bucket.index(segment).await {
                Err(error) if segment.pack.is_some() && error.is_damage() => {
                    substitute_index(bucket, segment, manifest).await?
                }
                index => SliceIndex { size: 0, chunks: Vec::new(), ..index? },
            };
            let (topic, offsets) = (manifest.topic(), index.base_offset..index.end_offset);
            tracing::warn!(topic, id.partition, ?offsets, %error, "skipping lost records");
            bucket.upload(id, committer, &Arc::new(LogSlice::empty(index, 0))).await
        }
        result => result,
    }
}

/// An index for a `lost` segment that follows `manifest`, with the state of its predecessor. The
/// transactions that were open count as aborted, because the segment may have had their markers.
async fn substitute_index(
    bucket: &ClusterBucket,
    lost: &RemoteSegment,
    manifest: &Manifest,
) -> Result<SliceIndex, BucketError> {
    let SliceIndex { mut epochs, producers, .. } = match manifest.segments().last() {
        Some(last) => bucket.index(last).await?,
        None => SliceIndex::default(),
    };
    for it in &lost.epochs {
        if epochs.last().is_none_or(|last| last.epoch < it.epoch) {
            epochs.push(EpochEntry { epoch: it.epoch, start_offset: it.start_offset });
        }
    }
    let (base_offset, end_offset) = (lost.base_offset, lost.end_offset);
    let open = || producers.iter().filter_map(|it| Some((it.producer_id, it.txn_first_offset?)));
    let last_stable_offset = open().map(|(_, first)| first).min().unwrap_or(base_offset);
    let last_offset = end_offset - 1;
    let abort = |(producer_id, first_offset)| AbortedTxn {
        producer_id,
        first_offset,
        last_offset,
        last_stable_offset,
    };
    let aborted = open().map(abort).collect();
    Ok(SliceIndex { base_offset, end_offset, aborted, epochs, producers, ..SliceIndex::default() })
}

/// The newest segment comes first, because retention may remove the oldest meanwhile.
fn next_foreign<'a>(
    bucket: &ClusterBucket,
    manifest: &'a Manifest,
    failed_at: Option<i64>,
) -> Option<&'a RemoteSegment> {
    let foreign = || manifest.segments().iter().filter(|it| it.is_foreign(bucket.cluster_id()));
    let older = failed_at.and_then(|offset| foreign().rfind(|it| it.base_offset < offset));
    older.or_else(|| foreign().next_back())
}
