//! Replays an internal topic partition into its state machine.

use std::ops::Range;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_records::{BatchError, Batches, ControlType, RecordBatch};
use barnabas_storage::{DiskError, Log, ReadError, ReadRequest};
use bytes::Bytes;

use crate::state_machine::{Core, LogRecord};

/// Maximum decompressed size of a batch.
pub(super) const BATCH_MAX_BYTES: usize = 100 << 20;

/// Why a partition cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub(super) enum LoadError {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("unexpected end of log at offset {0}")]
    Gap(i64),
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl LoadError {
    /// The underlying disk error, if any.
    pub(super) fn disk(&self) -> Option<&DiskError> {
        match self {
            Self::Disk(error) | Self::Read(ReadError::Disk(error)) => Some(error),
            Self::Batch(_) | Self::Gap(_) | Self::Read(_) => None,
        }
    }
}

/// A state machine replayed up to `end_offset`.
pub(super) struct Loaded<C: Core> {
    pub(super) core: C,
    pub(super) stats: C::ReplayStats,
    pub(super) end_offset: i64,
}

impl<C: Core> Loaded<C> {
    pub(super) fn new(config: &C::Config) -> Self {
        Self { core: C::new(config), stats: C::ReplayStats::default(), end_offset: 0 }
    }

    /// Replays the rest of the log, up to its current end.
    pub(super) fn load(mut self, log: &Log, buffer_bytes: usize) -> Result<Self, LoadError> {
        let (start, end) = (log.start_offset(), log.end_offset());
        for_each_batch(log, self.end_offset.max(start)..end, buffer_bytes, |batch| {
            let is_skipped = is_seeded(Bug::LoadOffsetsInPart) && batch.header.next_offset() == end;
            if batch.header.is_control() {
                end_transaction(&mut self.core, batch)?;
            } else if !is_skipped {
                replay(&mut self.core, &mut self.stats, batch, start)?;
            }
            Ok(())
        })?;
        self.end_offset = end;
        Ok(self)
    }
}

/// Visits every batch that overlaps `offsets`, reading `buffer_bytes` at a time.
pub(super) fn for_each_batch(
    log: &Log,
    offsets: Range<i64>,
    buffer_bytes: usize,
    mut visit: impl FnMut(&RecordBatch) -> Result<(), LoadError>,
) -> Result<(), LoadError> {
    let Range { start: mut offset, end } = offsets;
    while offset < end {
        let Some(bytes) = read(log, offset, end, buffer_bytes)? else {
            // Compaction by Apache Kafka may have removed all remaining batches.
            break;
        };
        let before = offset;
        for batch in Batches::new(bytes) {
            let batch = batch?;
            offset = batch.header.next_offset();
            visit(&batch)?;
        }
        if offset <= before {
            return Err(LoadError::Gap(offset));
        }
    }
    Ok(())
}

/// Reads verified batches from `offset`. Returns `None` if there are none below `end`.
fn read(log: &Log, offset: i64, end: i64, max_bytes: usize) -> Result<Option<Bytes>, LoadError> {
    let request = ReadRequest { offset, max_bytes, upper: end, min_one: true, aborted: false };
    let range = log.read(&request)?.range;
    Ok(range.map(|range| log.load(&range)).transpose()?)
}

/// Applies the transaction markers of a control batch.
fn end_transaction<C: Core>(core: &mut C, batch: &RecordBatch) -> Result<(), LoadError> {
    let payload = batch.decompress(BATCH_MAX_BYTES)?;
    for record in batch.records(&payload) {
        match record?.key.and_then(ControlType::from_key) {
            Some(ControlType::Commit) => core.end_transaction(batch.header.producer_id, true),
            Some(ControlType::Abort) => core.end_transaction(batch.header.producer_id, false),
            _ => {}
        }
    }
    Ok(())
}

fn replay<C: Core>(
    core: &mut C,
    stats: &mut C::ReplayStats,
    batch: &RecordBatch,
    start: i64,
) -> Result<(), LoadError> {
    let payload = batch.decompress(BATCH_MAX_BYTES)?;
    let transaction_of = batch.header.is_transactional().then_some(batch.header.producer_id);
    for record in batch.records(&payload) {
        let record = record?;
        let Some(key) = record.key.filter(|_| record.offset >= start) else { continue };
        let key = Bytes::copy_from_slice(key);
        let value = record.value.map(Bytes::copy_from_slice);
        core.replay(
            LogRecord { offset: record.offset, txn_producer_id: transaction_of, key, value },
            stats,
        );
    }
    Ok(())
}
