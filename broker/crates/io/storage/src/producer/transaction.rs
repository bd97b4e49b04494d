//! Transactions with records in the partition.

use barnabas_records::control::end_txn_batch;
use barnabas_records::{ControlType, EncodedBatch};

/// The coordinator epoch of an [`OpenTransaction::sealing_marker`]. No coordinator has it.
pub(crate) const SEALING_EPOCH: i32 = -0x4242;

/// A transaction whose marker is being appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CompletedTxn {
    pub(crate) producer_id: i64,
    pub(crate) first_offset: i64,
    /// Offset of the marker.
    pub(crate) last_offset: i64,
    pub(crate) is_aborted: bool,
}

/// A transaction without a marker in this partition yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenTransaction {
    /// The producer that began the transaction.
    pub producer_id: i64,
    /// The producer's epoch.
    pub producer_epoch: i16,
    /// Epoch of the coordinator that wrote the producer's last marker, or -1 if there is none.
    pub coordinator_epoch: i32,
    /// Offset of the first record.
    pub first_offset: i64,
    /// Estimated time of the last append, in milliseconds. Taken from the segment file, because
    /// clients control record timestamps.
    pub last_write_ms: i64,
}

impl OpenTransaction {
    /// The marker that aborts a transaction whose coordinator is in another cluster. Its next
    /// producer epoch fences a producer that has outlived that cluster.
    #[must_use]
    pub fn abort_marker(&self, timestamp_ms: i64) -> EncodedBatch {
        self.marker(self.coordinator_epoch.max(0), timestamp_ms)
    }

    /// Like [`Self::abort_marker`]. If it ends the last open transaction, the log also forgets its
    /// producers.
    #[must_use]
    pub fn sealing_marker(&self, timestamp_ms: i64) -> EncodedBatch {
        self.marker(SEALING_EPOCH, timestamp_ms)
    }

    fn marker(&self, coordinator_epoch: i32, timestamp_ms: i64) -> EncodedBatch {
        let epoch = self.producer_epoch.saturating_add(1);
        end_txn_batch(ControlType::Abort, self.producer_id, epoch, coordinator_epoch, timestamp_ms)
    }
}
