//! Offsets by time and by epoch: ListOffsets and OffsetForLeaderEpoch.

use barnabas_replication::LeaderEpoch;
use barnabas_storage::{EpochEnd, TimestampOffset};

use crate::{PartitionError, ReadKind, Replica};

/// The result of an offset lookup; all -1 if nothing matched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundOffset {
    /// The record's timestamp, in milliseconds; -1 for the earliest and latest offsets.
    pub timestamp: i64,
    /// The matching offset; -1 if there is none.
    pub offset: i64,
    /// Epoch of the leader that appended it.
    pub leader_epoch: i32,
}

impl FoundOffset {
    /// There is no such record.
    pub const NONE: Self = Self { timestamp: -1, offset: -1, leader_epoch: -1 };
}

impl Replica {
    /// Checks leadership and the client's leader epoch.
    ///
    /// # Errors
    ///
    /// Fails with `Offline`, `Epoch`, `NotLeader` or `AwaitsManifest`.
    pub fn check_leader(&self, current_leader_epoch: i32) -> Result<(), PartitionError> {
        self.check_online()?;
        let core = self.core();
        core.check_epoch(LeaderEpoch(current_leader_epoch))?;
        if core.is_leader() { self.check_history(&core) } else { Err(PartitionError::NotLeader) }
    }

    /// The first offset.
    #[must_use]
    pub fn earliest(&self) -> FoundOffset {
        self.at_offset(self.log.start_offset())
    }

    /// The first offset on this broker's disk (KIP-405).
    #[must_use]
    pub fn earliest_local(&self) -> FoundOffset {
        self.at_offset(self.log.local_start_offset())
    }

    /// The last offset that is known to be in the bucket (KIP-1005).
    #[must_use]
    pub fn latest_tiered(&self) -> FoundOffset {
        self.tiered_end().map_or(FoundOffset::NONE, |end| self.at_offset(end - 1))
    }

    /// The first offset that is not in the bucket (KIP-1023). A new leader of a log with remote
    /// records knows none until it has read the manifest. As in Kafka, an offset that a reader of
    /// `kind` does not see is hidden; `None` as with [`Replica::latest`].
    #[must_use]
    pub fn earliest_pending_upload(&self, kind: ReadKind) -> Option<FoundOffset> {
        let may_upload = self.is_tiered() && self.settings().tiering.is_available;
        let FoundOffset { timestamp, offset, leader_epoch } = match self.tiered_end() {
            Some(end) => self.at_offset(end.max(self.log.start_offset())),
            None if may_upload && !self.log.has_remote() => self.earliest(),
            None => return Some(FoundOffset::NONE),
        };
        self.below_latest(Some(TimestampOffset { timestamp, offset, leader_epoch }), kind)
    }

    fn tiered_end(&self) -> Option<i64> {
        self.log.uploaded_offset().filter(|_| self.is_tiered())
    }

    fn is_tiered(&self) -> bool {
        self.settings().log.is_tiered
    }

    fn at_offset(&self, offset: i64) -> FoundOffset {
        let leader_epoch = self.log.epoch_of(offset).unwrap_or(-1);
        FoundOffset { timestamp: -1, offset, leader_epoch }
    }

    /// The end that a consumer sees; `None` until the high watermark has reached this leader's
    /// epoch (KIP-207).
    #[must_use]
    pub fn latest(&self, kind: ReadKind) -> Option<FoundOffset> {
        let core = self.core();
        if kind != ReadKind::Replica && !core.is_caught_up_with_epoch() {
            return None;
        }
        let bounds = self.bounds(&core);
        let offset = match kind {
            ReadKind::Committed => bounds.last_stable,
            ReadKind::Uncommitted => bounds.ends.high_watermark,
            ReadKind::Replica => bounds.ends.end_offset,
        };
        Some(FoundOffset { timestamp: -1, offset, leader_epoch: bounds.leader_epoch.0 })
    }

    /// Like [`Replica::latest`], with the source's epoch for an unsealed copy. librdkafka orders
    /// positions by epoch first, so it would not commit past one with the local epoch.
    #[must_use]
    pub fn listed_latest(&self, kind: ReadKind) -> Option<FoundOffset> {
        let latest = self.latest(kind)?;
        Some(if self.is_unsealed_copy() { self.at_offset(latest.offset) } else { latest })
    }

    /// The largest epoch up to `epoch` and its end offset.
    ///
    /// # Errors
    ///
    /// See [`Replica::check_leader`].
    pub fn epoch_end(
        &self,
        current_leader_epoch: i32,
        epoch: i32,
    ) -> Result<EpochEnd, PartitionError> {
        self.check_leader(current_leader_epoch)?;
        Ok(self.end_of_epoch(epoch))
    }

    /// Hides a record that a reader of `kind` does not see; `None` as with [`Replica::latest`].
    pub(crate) fn below_latest(
        &self,
        found: Option<TimestampOffset>,
        kind: ReadKind,
    ) -> Option<FoundOffset> {
        let core = self.core();
        let is_known = kind == ReadKind::Replica || core.is_caught_up_with_epoch();
        let bounds = self.bounds(&core);
        drop(core);
        let limit = match kind {
            ReadKind::Committed => bounds.last_stable,
            ReadKind::Uncommitted => bounds.ends.high_watermark,
            ReadKind::Replica => bounds.ends.end_offset,
        };
        match found {
            Some(TimestampOffset { timestamp, offset, leader_epoch }) if offset < limit => {
                Some(FoundOffset { timestamp, offset, leader_epoch })
            }
            // Visibility is unknown until the high watermark reaches this epoch.
            Some(_) if !is_known => None,
            _ => Some(FoundOffset::NONE),
        }
    }
}
