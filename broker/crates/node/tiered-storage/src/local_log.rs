//! A local replica in the terms of `barnabas_tiering`.

use std::ops::Range;
use std::sync::Arc;

use barnabas_partitions::{PartitionKey, Replica};
use barnabas_records::{BatchHeader, HEADER_LEN};
use barnabas_storage::{EpochEntry, Log, ReadRequest};
use barnabas_tiering::plan::{self, LocalSegment, Thresholds};
use barnabas_tiering::{EpochStart, Lineage, Manifest, PartitionId, RemoteSegment};

use crate::bucket::ClusterBucket;
use crate::error::BucketError;

/// The name of a partition in the bucket.
pub fn partition_id(key: PartitionKey) -> PartitionId {
    PartitionId { topic_id: key.topic, partition: key.partition }
}

/// The current history of a log.
pub fn lineage(log: &Log) -> Lineage {
    // Read the end first, so that the epochs cover it.
    let end_offset = log.end_offset();
    Lineage { epochs: epoch_starts(&log.epochs()), end_offset }
}

/// Like [`lineage`], with the epoch of `last` if compaction has left no record of it in this log.
/// Blocks on the disk.
pub(crate) fn lineage_up_to(log: &Log, last: &RemoteSegment) -> Result<Lineage, BucketError> {
    let mut lineage = lineage(log);
    let epoch = last.epochs.last().filter(|_| !lineage.contains(last));
    if let Some(epoch) = epoch.filter(|it| it.start_offset >= log.local_start_offset())
        && let Some(batch) = batch_from(log, epoch.start_offset, lineage.end_offset)?
    {
        let (epoch, start_offset) = (batch.partition_leader_epoch, batch.base_offset);
        lineage.fill_gap(last, EpochStart { epoch, start_offset });
    }
    Ok(lineage)
}

/// The first stable batch boundary at or after `end` that follows a record. In a compaction gap,
/// replicas can disagree on the leader epoch. Blocks on the disk.
pub(crate) fn end_after_record(replica: &Replica, end: i64) -> Result<Option<i64>, BucketError> {
    let batch = batch_from(&replica.log, end - 1, replica.last_stable_offset())?;
    Ok(batch.map(|batch| batch.next_offset()))
}

/// The first batch that has offsets in `offset..upper`.
pub(crate) fn batch_from(
    log: &Log,
    offset: i64,
    upper: i64,
) -> Result<Option<BatchHeader>, BucketError> {
    if offset >= upper {
        return Ok(None);
    }
    let request = ReadRequest { offset, upper, max_bytes: 0, min_one: true, aborted: false };
    let Some(range) = log.read(&request).map_err(BucketError::local)?.range else {
        return Ok(None);
    };
    let bytes = range.slice(0, HEADER_LEN).read().map_err(BucketError::local)?;
    BatchHeader::parse(&bytes).map(Some).map_err(BucketError::local)
}

/// Lets an empty replica serve clients if `manifest`, read in `epoch`, has nothing that it lacks.
pub(crate) fn confirm(replica: &Replica, epoch: i32, manifest: &Manifest) {
    if manifest.next_offset() <= replica.log.end_offset() {
        replica.confirm(epoch);
    }
}

pub(crate) fn epoch_starts(epochs: &[EpochEntry]) -> Vec<EpochStart> {
    epochs.iter().map(|it| EpochStart { epoch: it.epoch, start_offset: it.start_offset }).collect()
}

/// Lets local retention delete the records of `segments`, which must be committed and contiguous.
pub(crate) async fn release_uploaded(
    bucket: &ClusterBucket,
    replica: &Arc<Replica>,
    segments: &[RemoteSegment],
) -> Result<(), BucketError> {
    let log = &replica.log;
    let before = log.uploaded_offset();
    match segments.first().zip(segments.last()) {
        Some((first, last)) if first.base_offset <= log.start_offset() => {
            log.set_uploaded(last.end_offset, last.last_epoch().unwrap_or(-1));
        }
        // Everything uploaded has expired. As in Kafka, ListOffsets still reports its last offset.
        None if before <= Some(log.start_offset()) => {}
        _ => log.forget_uploaded(),
    }
    if log.uploaded_offset() > before {
        let (replica, now_ms) = (Arc::clone(replica), bucket.clock.wall_ms());
        bucket
            .blocking(move || replica.delete_uploaded(now_ms))
            .await?
            .map_err(BucketError::local)?;
    }
    Ok(())
}

/// The segments within `offsets` that a leader should upload. May block on the disk.
pub(crate) fn due_segments(
    replica: &Replica,
    offsets: Range<i64>,
    now_ms: i64,
) -> Vec<LocalSegment> {
    let (settings, log) = (replica.settings(), &replica.log);
    if settings.log.local_retention.is_none() {
        return Vec::new();
    }
    let segments = log.segments().into_iter().map(|it| LocalSegment {
        base_offset: it.base_offset,
        end_offset: it.end_offset,
        bytes: it.size,
    });
    let segments: Vec<_> = segments.collect();
    let tiering = settings.tiering;
    let lag = Thresholds { ms: tiering.copy_lag_ms, bytes: tiering.copy_lag_bytes };
    // An unreadable segment is due, so that its upload reports the error.
    let age_ms = |segment: &LocalSegment| {
        log.segment_newest_ms(segment.base_offset).map_or(i64::MAX, |ms| now_ms.saturating_sub(ms))
    };
    let from = offsets.start.max(log.start_offset());
    plan::due_segments(&segments, from, offsets.end, lag, age_ms).to_vec()
}
