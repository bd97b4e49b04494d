//! Where a log passes from another cluster's batches to its own, at
//! [`LogConfig::epoch_floor`](crate::LogConfig::epoch_floor).
//!
//! Both clusters use the same producer ids, so the log forgets its producers there. No record shows
//! this. An empty file, whose name has the offset, lets a replay repeat it.

use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use super::offset_marker::{ABSENT, LOCAL_FROM};
use super::producers::{Reset, reset_if_idle};
use super::{Log, Writer};
use crate::disk::DiskError;
use crate::segment::PendingBatch;

/// The offset of a log that got local batches elsewhere: from the bucket, or under other software.
/// Its marker only tells, once the log is empty, that the producers are local.
pub(super) const UNKNOWN: i64 = -1;

impl Log {
    /// Whether the last batch is or was at or above the epoch floor, if there is one. Does not
    /// block.
    #[must_use]
    pub fn has_local_batch(&self) -> bool {
        let Some(floor) = self.config().epoch_floor else { return true };
        let (start, end) = (self.start_offset(), self.end_offset());
        if start < end { self.epoch_of(end - 1) >= Some(floor) } else { self.local_from() < end }
    }

    /// The offset of the marker.
    pub(super) fn local_from(&self) -> i64 {
        self.local_from.load(Ordering::Acquire)
    }

    /// Forgets the producers if `next` is the first local batch. Leaves that to a [`Reset`]
    /// if `next` is one, or if transactions are open. Returns whether the log rolled.
    pub(super) fn cross_floor(
        &self,
        writer: &mut Writer,
        next: &PendingBatch<'_>,
        floor: i32,
        now_ms: i64,
    ) -> Result<bool, DiskError> {
        if next.header.partition_leader_epoch < floor {
            // A truncation may have removed the local batches.
            return self.remove_crossing().map(|()| false);
        }
        if self.has_local_batch() {
            return self.mark_if_local().map(|()| false);
        }
        let view = self.view.lock().unpoisoned().clone();
        if self.local_from() != view.end {
            self.remove_crossing()?;
            self.create_crossing(view.end)?;
        }
        if Reset::of(&next.header, next.payload).is_some()
            || !reset_if_idle(&mut self.producers.lock().unpoisoned())
        {
            return Ok(false);
        }
        // Apache Kafka and earlier releases start from a snapshot, and keep those at segment bases.
        if writer.snapshot == Some(view.end) {
            self.write_snapshot(writer)?;
        }
        let rolls = view.active().size() > 0;
        if rolls {
            // Directory changes become durable in order, so the new segment implies the marker.
            self.roll_locked(writer, view.end, now_ms)?;
        } else {
            self.sync_for_append(|| self.partition_dir().sync())?;
        }
        Ok(rolls)
    }

    /// Adds the marker that a log with local batches lacks. The caller holds the writer lock.
    pub(super) fn mark_if_local(&self) -> Result<(), DiskError> {
        let is_unmarked = self.local_from() == ABSENT && self.config().epoch_floor.is_some();
        if is_unmarked && self.has_local_batch() { self.create_crossing(UNKNOWN) } else { Ok(()) }
    }

    fn create_crossing(&self, offset: i64) -> Result<(), DiskError> {
        LOCAL_FROM.create(&self.partition_dir(), offset)?;
        self.local_from.store(offset, Ordering::Release);
        Ok(())
    }

    /// The caller holds the writer lock.
    pub(super) fn remove_crossing(&self) -> Result<(), DiskError> {
        if self.local_from() == ABSENT {
            return Ok(());
        }
        let dir = self.partition_dir();
        LOCAL_FROM.remove(&dir, self.local_from())?;
        self.local_from.store(ABSENT, Ordering::Release);
        self.sync_for_append(|| dir.sync())
    }
}
