//! Re-validation after an unclean shutdown (`LogSegment.recover`).

use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;
use barnabas_records::{BatchError, BatchHeader};

use super::{
    MaxTimestamp, OUT_OF_ORDER, PositionedBatch, RecentBatches, Segment, SegmentState, Walk,
    WalkError,
};
use crate::config::LogConfig;
use crate::disk::{FileLease, ReadMode};
use crate::index::{IndexError, TimeEntry};

/// The result of recovering a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Recovered {
    /// Offset after the last valid batch.
    pub(crate) end_offset: i64,
    /// Bytes truncated.
    pub(crate) truncated: u64,
}

/// Why a segment cannot be recovered.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecoverError {
    #[error(transparent)]
    Walk(#[from] WalkError),
    /// Synced data is corrupt. Truncating it like a torn tail would lose more records.
    #[error("corruption below the recovery point, after offset {offset}: {reason} at {position}")]
    Corrupt { offset: i64, position: u64, reason: BatchError },
    #[error("an invalid batch at offset {0}, which was durable")]
    Incomplete(i64),
}

impl Segment {
    /// Validates and reindexes the batches from the recovery point on, and truncates at the first
    /// incomplete or invalid batch.
    ///
    /// Data below the recovery point is trusted, so that a bad sector is never mistaken for a torn
    /// tail. Nothing is truncated below `required_end`. From `durable_end` on, the page cache is
    /// not trusted, because the previous process may have ended with a failed sync.
    pub(crate) fn recover(
        &self,
        recovery_point: i64,
        required_end: i64,
        durable_end: i64,
        config: &LogConfig,
        on_batch: &mut dyn FnMut(&BatchHeader),
    ) -> Result<Recovered, RecoverError> {
        let FileLease { file, handle } = self.opened().map_err(WalkError::from)?;
        let file_size = file.size().map_err(WalkError::from)?;
        self.size.store(file_size, Ordering::Release);
        let mut state = self.state.lock().unpoisoned();
        let mut position = state.truncate_indexes(self, recovery_point)?;
        let (mut next, index_interval) = (self.base, config.index_interval_bytes);
        // Where the last batch was expected to start.
        let mut before = next;
        let mut is_evicted = false;
        let mut walk = Walk::new(file.as_ref(), position, file_size);
        loop {
            if !is_evicted && next >= durable_end && position < file_size {
                file.drop_cache(position).map_err(WalkError::from)?;
                // What the walk has read ahead came from the page cache.
                walk = Walk::new(file.as_ref(), position, file_size);
                is_evicted = true;
            }
            match self.check_next(&mut walk, next, recovery_point, config) {
                Ok(Some(placed)) => {
                    on_batch(&placed.header);
                    state.record(&self.partition_dir, &placed.header, position, index_interval);
                    position = placed.end();
                    before = next;
                    next = placed.header.next_offset();
                }
                Err(WalkError::Disk(error)) => return Err(WalkError::Disk(error).into()),
                Err(WalkError::Invalid { position, reason }) => {
                    // A batch that starts too low shows that its predecessor's offsets are wrong.
                    let offset = if reason == OUT_OF_ORDER { before } else { next };
                    if offset < recovery_point {
                        return Err(RecoverError::Corrupt { offset, position, reason });
                    }
                    if next < required_end {
                        return Err(RecoverError::Incomplete(next));
                    }
                    break;
                }
                Ok(None) => break,
            }
        }
        let truncated = file_size - position;
        if truncated > 0 {
            // Sync now, or old bytes could reappear behind new ones after another crash.
            file.truncate(position).and_then(|()| file.sync()).map_err(WalkError::from)?;
        }
        state.unsynced.record(&self.partition_dir, handle);
        self.size.store(position, Ordering::Release);
        self.integrity.truncate(position);
        Ok(Recovered { end_offset: next, truncated })
    }

    fn check_next(
        &self,
        walk: &mut Walk<'_>,
        next: i64,
        recovery_point: i64,
        config: &LogConfig,
    ) -> Result<Option<PositionedBatch>, WalkError> {
        let Some(placed) = walk.next()? else {
            return Ok(None);
        };
        let PositionedBatch { position, header } = placed;
        let relative = header.last_offset().saturating_sub(self.base);
        // Releases up to 0.3.0 did not split an append at a large compaction gap. Such batches are
        // readable without index entries. Synced ones must end at or below the recovery point.
        let may_follow_gap =
            header.next_offset() <= recovery_point || (config.compact && next >= recovery_point);
        if relative > i64::from(i32::MAX) && !may_follow_gap {
            let reason = BatchError::MalformedRecord("offset too far from the segment's base");
            return Err(WalkError::Invalid { position, reason });
        }
        if header.base_offset < next {
            return Err(WalkError::Invalid { position, reason: OUT_OF_ORDER });
        }
        // Also check the last batch below the recovery point, whose length locates the next batch.
        if header.next_offset() >= recovery_point {
            walk.check_crc(&placed)?;
        }
        Ok(Some(placed))
    }
}

impl SegmentState {
    /// Drops index entries from `offset` or the first invalid entry on. Returns the position of the
    /// last indexed batch.
    fn truncate_indexes(&mut self, segment: &Segment, offset: i64) -> Result<u64, WalkError> {
        let partition_dir = &segment.partition_dir;
        let result = self
            .offsets
            .keep_below(partition_dir, offset)
            .and_then(|()| self.times.keep_below(partition_dir, offset))
            .and_then(|()| self.txns.keep_below(partition_dir, offset));
        if let Err(IndexError::Disk(error)) = result {
            return Err(error.into());
        }
        self.since_entry = 0;
        self.recent = RecentBatches::default();
        let last = self.offsets.last();
        let position = last.map_or(0, |last| u64::from(last.position));
        // Apache Kafka zero-fills its active index. Only the batches distinguish that from a real
        // timestamp of 0.
        let zeros = TimeEntry { timestamp: 0, offset: segment.base };
        let is_wrong = match last {
            Some(last) => !segment.has_batch_of(ReadMode::Sequential, last)?,
            None => segment.size() == 0,
        };
        if is_wrong || self.times.last() == Some(zeros) {
            self.offsets.entries.reset(partition_dir)?;
            self.times.entries.reset(partition_dir)?;
            self.largest = MaxTimestamp::Known(None);
            return Ok(0);
        }
        self.largest = MaxTimestamp::Known(self.times.last());
        Ok(position)
    }
}
