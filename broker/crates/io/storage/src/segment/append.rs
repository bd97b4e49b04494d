//! Adding batches at the end of the active segment.

use std::io::IoSlice;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;
use barnabas_records::{BatchHeader, HEADER_LEN};

use super::{MaxTimestamp, Segment, SegmentState, warn_on_index_error};
use crate::config::LogConfig;
use crate::disk::{DiskError, FileLease, PartitionDir};
use crate::index::{AbortedTxn, IndexError, OffsetEntry, TimeEntry};

/// A batch to append: its header and borrowed payload.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PendingBatch<'a> {
    pub(crate) header: BatchHeader,
    pub(crate) payload: &'a [u8],
}

impl Segment {
    /// Writes the batches in one vectored write and indexes them. On failure, rolls back the write;
    /// [`AppendFailure::clean`] is false if the rollback fails too. `now_ms` is -1 for copies of
    /// old batches.
    pub(crate) fn append(
        &self,
        batches: &[PendingBatch<'_>],
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<(), AppendFailure> {
        if let [only] = batches {
            let head = only.header.encode();
            let slices = [IoSlice::new(&head), IoSlice::new(only.payload)];
            return self.append_encoded(batches, &slices, config, now_ms);
        }
        let heads: Vec<[u8; HEADER_LEN]> = batches.iter().map(|b| b.header.encode()).collect();
        let mut slices = Vec::with_capacity(2 * batches.len());
        for (head, batch) in heads.iter().zip(batches) {
            slices.push(IoSlice::new(head));
            slices.push(IoSlice::new(batch.payload));
        }
        self.append_encoded(batches, &slices, config, now_ms)
    }

    fn append_encoded(
        &self,
        batches: &[PendingBatch<'_>],
        slices: &[IoSlice<'_>],
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<(), AppendFailure> {
        let FileLease { file, handle } = self.opened()?;
        let position = self.size();
        if let Err(error) = file.write_at(slices, position) {
            let clean = file.truncate(position).is_ok();
            self.state.lock().unpoisoned().unsynced.record(&self.partition_dir, handle);
            return Err(AppendFailure { error, clean });
        }
        let mut state = self.state.lock().unpoisoned();
        state.unsynced.record(&self.partition_dir, handle);
        state.recent.written(slices, position);
        let mut end = position;
        for batch in batches {
            state.record(&self.partition_dir, &batch.header, end, config.index_interval_bytes);
            end += batch.header.size() as u64;
        }
        state.recent.stamp(batches.len(), now_ms);
        // Under the lock, so that a rebuild of the indexes sees every recorded batch.
        self.size.store(end, Ordering::Release);
        Ok(())
    }

    /// Loads the transaction index, so that [`Segment::add_aborted`] cannot lose an entry to a read
    /// error.
    pub(crate) fn load_aborted(&self) -> Result<(), DiskError> {
        match self.state.lock().unpoisoned().txns.entries.load(&self.partition_dir) {
            Err(IndexError::Disk(error)) => Err(error),
            // Readers get an error from such an index.
            Ok(()) | Err(IndexError::Corrupt { .. }) => Ok(()),
        }
    }

    /// Whether the transaction index had entries when it was last loaded.
    pub(crate) fn has_aborted(&self) -> bool {
        self.state.lock().unpoisoned().txns.entries.last().is_some()
    }

    /// Indexes an aborted transaction.
    pub(crate) fn add_aborted(&self, txn: AbortedTxn) {
        let pushed = self.state.lock().unpoisoned().txns.push(&self.partition_dir, txn);
        warn_on_index_error(&pushed);
    }

    /// Makes the aborted transactions durable.
    pub(crate) fn sync_aborted(&self) -> Result<(), DiskError> {
        self.state.lock().unpoisoned().txns.entries.sync(&self.partition_dir)
    }

    /// Whether the segment must be closed before a batch of `bytes` with this largest timestamp
    /// and last offset is appended.
    pub(crate) fn should_roll(
        &self,
        bytes: u64,
        max_timestamp: i64,
        last_offset: i64,
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<bool, DiskError> {
        let size = self.size();
        if !can_hold(self.base, last_offset) {
            return Ok(true);
        }
        if size + bytes > config.segment_bytes {
            return Ok(size > 0);
        }
        let first = self.first_timestamp()?;
        let mut state = self.state.lock().unpoisoned();
        state.load_indexes(&self.partition_dir, self);
        let full = state.offsets.is_full(config.segment_index_bytes)
            || state.times.is_full(config.segment_index_bytes);
        let age_ms = match first {
            Some(first) if max_timestamp >= 0 => max_timestamp.saturating_sub(first),
            _ => now_ms.saturating_sub(state.created_ms),
        };
        Ok(size > 0 && (full || age_ms > config.segment_ms))
    }
}

/// Whether a segment at `base` can hold `offset`. Its indexes store 32-bit relative offsets.
pub(crate) fn can_hold(base: i64, offset: i64) -> bool {
    i32::try_from(offset.saturating_sub(base)).is_ok_and(|relative| relative >= 0)
}

/// A failed write.
#[derive(Debug)]
pub(crate) struct AppendFailure {
    pub(crate) error: DiskError,
    /// Whether the write was rolled back completely.
    pub(crate) clean: bool,
}

impl From<DiskError> for AppendFailure {
    fn from(error: DiskError) -> Self {
        Self { error, clean: true }
    }
}

impl SegmentState {
    /// Updates the indexes and timestamps for a batch at `position`.
    pub(super) fn record(
        &mut self,
        partition_dir: &PartitionDir,
        header: &BatchHeader,
        position: u64,
        index_interval: u64,
    ) {
        let last_offset = header.last_offset();
        if position == 0 {
            self.first_timestamp = Some(header.max_timestamp).filter(|ms| *ms >= 0);
        }
        let previous = match self.largest {
            MaxTimestamp::Known(previous) => previous,
            MaxTimestamp::Unread => self.times.last(),
        };
        let grown = previous.is_none_or(|previous| header.max_timestamp > previous.timestamp);
        let largest = if grown && header.max_timestamp >= 0 {
            Some(TimeEntry { timestamp: header.max_timestamp, offset: last_offset })
        } else {
            previous
        };
        self.largest = MaxTimestamp::Known(largest);
        if self.since_entry > index_interval {
            let position = u32::try_from(position).unwrap_or(u32::MAX);
            let pushed =
                self.offsets.push(partition_dir, OffsetEntry { offset: last_offset, position });
            warn_on_index_error(&pushed);
            if let Some(largest) = largest {
                let pushed = self.times.push(partition_dir, largest);
                warn_on_index_error(&pushed);
            }
            self.since_entry = 0;
        }
        self.since_entry += header.size() as u64;
        self.recent.push(header, position);
    }
}
