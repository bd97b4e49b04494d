//! Which records stay (`Cleaner.cleanInto`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_records::{
    BatchError, BatchHeader, ControlType, EncodedBatch, Filtered, Horizon, MAX_COMPACTED_BYTES,
    Record, RecordBatch, emptied, filter,
};

use super::{Ended, OffsetMap, Transactions};
use crate::index::AbortedTxn;
use crate::producer::ProducerEntry;

/// Walks over a log from its first batch on and decides what is left of each.
#[derive(Clone, Debug)]
pub(crate) struct Sieve {
    /// Newest offsets of the keys below `covered`.
    pub(crate) newest: Arc<OffsetMap>,
    /// Records at and above it stay.
    pub(crate) covered: i64,
    pub(crate) transactions: Transactions,
    pub(crate) lasting: Arc<Lasting>,
    pub(crate) now_ms: i64,
    /// `delete.retention.ms`.
    pub(crate) delete_retention_ms: i64,
    /// Tombstones and markers at and above this offset stay, even after their delete horizon.
    pub(crate) removal_bound: i64,
    /// Offset of the first one that stayed only for that reason.
    pub(crate) held: Option<i64>,
    /// Leader epoch of the last batch.
    pub(crate) epoch: i32,
}

/// Batches of which at least the header stays, because it is the last that is known of a producer.
///
/// Apache Kafka keeps the last batch of each. This keeps all that a log remembers: after a crash, a
/// producer that sends several again is answered as before.
#[derive(Debug, Default)]
pub(crate) struct Lasting {
    /// Last offsets of data batches.
    offsets: BTreeSet<i64>,
    /// Epochs of producers that have written nothing but markers.
    epochs: BTreeMap<i64, i16>,
}

/// What is left of a batch.
#[derive(Clone, Debug)]
pub(crate) struct Sifted {
    /// None: it goes, or nothing but its absence was left.
    pub(crate) batch: Option<EncodedBatch>,
    /// It is as it was.
    pub(crate) unchanged: bool,
    /// To be indexed: readers have to leave records of this transaction out.
    pub(crate) aborted: Option<AbortedTxn>,
}

impl Lasting {
    pub(crate) fn new<'a>(producers: impl Iterator<Item = &'a ProducerEntry>) -> Self {
        let mut lasting = Self::default();
        for producer in producers {
            if producer.batches().is_empty() {
                lasting.epochs.insert(producer.producer_id, producer.producer_epoch);
            }
            lasting.offsets.extend(producer.batches().iter().map(|batch| batch.last_offset));
        }
        lasting
    }

    fn has_batch(&self, header: &BatchHeader) -> bool {
        header.has_producer()
            && !header.is_control()
            && self.offsets.contains(&header.last_offset())
    }

    fn has_marker(&self, header: &BatchHeader) -> bool {
        self.epochs.get(&header.producer_id) == Some(&header.producer_epoch)
    }
}

impl Sieve {
    /// Decides over the next batch. `is_last` says that it ends a segment: then at least its header
    /// stays, so that no segment ends before the next one begins. For the same reason the first
    /// batch of each leader epoch does: whoever copies the log learns from it where the epoch
    /// began.
    pub(crate) fn sift(
        &mut self,
        batch: &RecordBatch,
        is_last: bool,
    ) -> Result<Sifted, BatchError> {
        let header = &batch.header;
        let begins_epoch = header.partition_leader_epoch > self.epoch;
        self.epoch = self.epoch.max(header.partition_leader_epoch);
        let (filtered, aborted) = if header.is_control() {
            self.sift_marker(batch)?
        } else if self.transactions.is_aborted(header) && header.base_offset < self.covered {
            (Filtered::Nothing, None)
        } else {
            (self.sift_records(batch)?, None)
        };
        let (left, unchanged) = match filtered {
            Filtered::Unchanged => (Some(EncodedBatch::from(batch)), true),
            Filtered::Rewritten(rewritten) => (Some(rewritten), false),
            Filtered::Nothing if is_last || begins_epoch || self.lasting.has_batch(header) => {
                (Some(emptied(header)), header.records_count == 0)
            }
            Filtered::Nothing => (None, false),
        };
        Ok(Sifted { batch: left, unchanged, aborted })
    }

    fn sift_records(&mut self, batch: &RecordBatch) -> Result<Filtered, BatchError> {
        let header = &batch.header;
        if header.base_offset >= self.covered {
            return Ok(Filtered::Unchanged);
        }
        let horizon = header.delete_horizon_ms();
        let forgets_deletions = horizon.is_some_and(|horizon| self.now_ms >= horizon);
        let plain = batch.decompress(MAX_COMPACTED_BYTES)?;
        filter(header, &plain, self.horizon(false), |record: &Record<'_>| {
            if record.offset >= self.covered {
                return true;
            }
            // Without a key it can neither replace nor be replaced.
            let Some(key) = record.key else { return false };
            let is_newest = self.newest.get(key).is_none_or(|newest| record.offset >= newest);
            is_newest && (record.value.is_some() || !forgets_deletions || self.hold(record.offset))
        })
    }

    /// A marker stays as long as records of its transaction do, and for the time that a tombstone
    /// stays from then on.
    fn sift_marker(
        &mut self,
        batch: &RecordBatch,
    ) -> Result<(Filtered, Option<AbortedTxn>), BatchError> {
        let header = &batch.header;
        let plain = batch.decompress(MAX_COMPACTED_BYTES)?;
        let kind = control_type(batch, &plain)?;
        let ended = self.transactions.end(header, kind);
        let ends_nothing = ended == Ended::Nothing;
        let is_over = header.delete_horizon_ms().is_some_and(|horizon| self.now_ms >= horizon);
        let is_expired = ends_nothing && is_over && !self.lasting.has_marker(header);
        if is_expired && !self.hold(header.base_offset) {
            return Ok((Filtered::Nothing, None));
        }
        let filtered = filter(header, &plain, self.horizon(ends_nothing), |_| true)?;
        let aborted = if let Ended::Records(aborted) = ended { aborted } else { None };
        Ok((filtered, aborted))
    }

    /// Whether an expired tombstone or marker must stay. Records the first that does.
    fn hold(&mut self, offset: i64) -> bool {
        let is_held = offset >= self.removal_bound;
        if is_held {
            self.held.get_or_insert(offset);
        }
        is_held
    }

    fn horizon(&self, always: bool) -> Horizon {
        Horizon { at_ms: self.now_ms.saturating_add(self.delete_retention_ms), always }
    }
}

/// What the first record of a control batch says; none in one without records.
pub(crate) fn control_type(
    batch: &RecordBatch,
    plain: &[u8],
) -> Result<Option<ControlType>, BatchError> {
    let Some(record) = batch.records(plain).next() else { return Ok(None) };
    Ok(record?.key.and_then(ControlType::from_key))
}
