//! A local replica in the terms of `barnabas_tiering`.

use std::sync::Arc;

use barnabas_partitions::{PartitionKey, Replica};
use barnabas_storage::{EpochEntry, Log};
use barnabas_tiering::plan::{self, LocalSegment, Thresholds};
use barnabas_tiering::{EpochStart, Lineage, PartitionId, RemoteSegment};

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

/// The segments above `uploaded_offset` that a leader should upload. May block on the disk.
pub(crate) fn due_segments(
    replica: &Replica,
    uploaded_offset: i64,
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
    let from = uploaded_offset.max(log.start_offset());
    plan::due_segments(&segments, from, replica.last_stable_offset(), lag, age_ms).to_vec()
}
