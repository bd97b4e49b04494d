//! Decides which records compaction retains (`Cleaner.cleanInto`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_records::{
    BatchError, BatchHeader, ControlType, DeleteHorizon, EncodedBatch, Filtered,
    MAX_COMPACTED_BYTES, Record, RecordBatch, emptied, filter,
};

use super::{EndedTxn, OffsetMap, Transactions};
use crate::index::AbortedTxn;
use crate::producer::ProducerEntry;

/// Filters a log's batches in order, starting from the first.
#[derive(Clone, Debug)]
pub(crate) struct BatchFilter {
    /// Newest offsets of the keys below `covered`.
    pub(crate) offset_map: Arc<OffsetMap>,
    /// End of the offset map's range. Later records are retained.
    pub(crate) map_end_offset: i64,
    pub(crate) transactions: Transactions,
    pub(crate) producer_batches: Arc<ProducerBatches>,
    pub(crate) now_ms: i64,
    /// `delete.retention.ms`.
    pub(crate) delete_retention_ms: i64,
    /// Tombstones and markers at and above this offset stay, even after their delete horizon.
    pub(crate) removal_bound: i64,
    /// Offset of the first record retained only because of `removal_bound`.
    pub(crate) first_deferred_offset: Option<i64>,
    /// Leader epoch of the last batch.
    pub(crate) epoch: i32,
}

/// Batches whose headers are retained to preserve producer state.
///
/// Apache Kafka keeps each producer's last batch. This keeps all cached batches, so that duplicates
/// of any of them are still detected after a crash.
#[derive(Debug, Default)]
pub(crate) struct ProducerBatches {
    /// Last offsets of data batches.
    offsets: BTreeSet<i64>,
    /// Epochs of producers that have written nothing but markers.
    epochs: BTreeMap<i64, i16>,
}

#[derive(Clone, Debug)]
pub(crate) struct FilteredBatch {
    /// `None` if the batch is removed.
    pub(crate) batch: Option<EncodedBatch>,
    pub(crate) unchanged: bool,
    /// An aborted transaction to add to the transaction index.
    pub(crate) aborted: Option<AbortedTxn>,
}

impl ProducerBatches {
    pub(crate) fn new<'a>(producers: impl Iterator<Item = &'a ProducerEntry>) -> Self {
        let mut producer_batches = Self::default();
        for producer in producers {
            if producer.batches().is_empty() {
                producer_batches.epochs.insert(producer.producer_id, producer.producer_epoch);
            }
            producer_batches
                .offsets
                .extend(producer.batches().iter().map(|batch| batch.last_offset));
        }
        producer_batches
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

impl BatchFilter {
    /// Filters the next batch. The header of a segment's last batch (`is_last`) is always retained,
    /// so that segments stay contiguous. So is that of each leader epoch's first batch, from which
    /// replicas derive the epoch's start.
    pub(crate) fn filter_batch(
        &mut self,
        batch: &RecordBatch,
        is_last: bool,
    ) -> Result<FilteredBatch, BatchError> {
        let header = &batch.header;
        let begins_epoch = header.partition_leader_epoch > self.epoch;
        self.epoch = self.epoch.max(header.partition_leader_epoch);
        let (filtered, aborted) = if header.is_control() {
            self.filter_marker(batch)?
        } else if self.transactions.is_aborted(header) && header.base_offset < self.map_end_offset {
            (Filtered::Nothing, None)
        } else {
            (self.filter_records(batch)?, None)
        };
        let (left, unchanged) = match filtered {
            Filtered::Unchanged => (Some(EncodedBatch::from(batch)), true),
            Filtered::Rewritten(rewritten) => (Some(rewritten), false),
            Filtered::Nothing
                if is_last || begins_epoch || self.producer_batches.has_batch(header) =>
            {
                (Some(emptied(header)), header.records_count == 0)
            }
            Filtered::Nothing => (None, false),
        };
        Ok(FilteredBatch { batch: left, unchanged, aborted })
    }

    fn filter_records(&mut self, batch: &RecordBatch) -> Result<Filtered, BatchError> {
        let header = &batch.header;
        if header.base_offset >= self.map_end_offset {
            return Ok(Filtered::Unchanged);
        }
        if self.offset_map.is_batch_superseded(header) {
            return Ok(Filtered::Nothing);
        }
        let horizon = header.delete_horizon_ms();
        let horizon_passed = horizon.is_some_and(|horizon| self.now_ms >= horizon);
        let plain = batch.decompress(MAX_COMPACTED_BYTES)?;
        filter(header, &plain, self.horizon(false), |record: &Record<'_>| {
            if record.offset >= self.map_end_offset {
                return true;
            }
            // Records without a key are discarded.
            let Some(key) = record.key else { return false };
            !self.offset_map.is_superseded(header, key, record.offset)
                && (record.value.is_some() || !horizon_passed || self.defer_removal(record.offset))
        })
    }

    /// Retains a marker while its transaction has records, and then for `delete.retention.ms`.
    fn filter_marker(
        &mut self,
        batch: &RecordBatch,
    ) -> Result<(Filtered, Option<AbortedTxn>), BatchError> {
        let header = &batch.header;
        let plain = batch.decompress(MAX_COMPACTED_BYTES)?;
        let kind = control_type(batch, &plain)?;
        let ended = self.transactions.end(header, kind);
        let is_empty_txn = ended == EndedTxn::Nothing;
        let horizon_passed =
            header.delete_horizon_ms().is_some_and(|horizon| self.now_ms >= horizon);
        let is_expired =
            is_empty_txn && horizon_passed && !self.producer_batches.has_marker(header);
        if is_expired && !self.defer_removal(header.base_offset) {
            return Ok((Filtered::Nothing, None));
        }
        let filtered = filter(header, &plain, self.horizon(is_empty_txn), |_| true)?;
        let aborted = if let EndedTxn::Records(aborted) = ended { aborted } else { None };
        Ok((filtered, aborted))
    }

    /// Whether an expired tombstone or marker must stay. Records the first that does.
    fn defer_removal(&mut self, offset: i64) -> bool {
        let is_deferred = offset >= self.removal_bound;
        if is_deferred {
            self.first_deferred_offset.get_or_insert(offset);
        }
        is_deferred
    }

    fn horizon(&self, always: bool) -> DeleteHorizon {
        DeleteHorizon { at_ms: self.now_ms.saturating_add(self.delete_retention_ms), always }
    }
}

/// The type of a control batch's first record; `None` for an empty batch.
pub(crate) fn control_type(
    batch: &RecordBatch,
    plain: &[u8],
) -> Result<Option<ControlType>, BatchError> {
    let Some(record) = batch.records(plain).next() else { return Ok(None) };
    Ok(record?.key.and_then(ControlType::from_key))
}
