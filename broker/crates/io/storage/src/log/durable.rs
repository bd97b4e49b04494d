//! How far a log would survive a power loss, through its own files or the
//! [journal](crate::journal). Unlike the recovery point, this does not cover the indexes.

use std::sync::{Arc, MutexGuard};

use barnabas_bugs::Unpoisoned;

use super::{Log, LogError};
use crate::disk::{DiskError, Severity};
use crate::journal::{Bounds, Extent, JournalEntry};
use crate::marker::Marker;
use crate::segment::Segment;

/// From this size on, records are synced in place, so that they are written only once.
const JOURNALED_BYTES_MAX: u64 = 128 << 10;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Durable {
    pub(super) start: i64,
    /// May be below the recovery point, which then counts.
    pub(super) end: i64,
    /// The highest end offset in the journal.
    pub(super) journaled_end: i64,
    /// `None` unless the names of the marker and that segment are durable.
    pub(super) tail: Option<Tail>,
}

/// Where the durable bytes of a log end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tail {
    pub(super) marker: Marker,
    pub(super) segment: i64,
    pub(super) position: u64,
}

/// What makes the current state of a log durable.
#[derive(Debug)]
pub struct SyncPlan {
    /// To be added to the journal, and then passed to [`Log::set_journaled`].
    pub entry: Option<JournalEntry>,
    /// Whether [`Log::sync_records`] is needed as well.
    pub needs_sync: bool,
    /// Whether that is only because of a new file, or few records would be synced.
    pub is_small: bool,
}

impl Log {
    /// The offset below which records survive a power loss. Does not block.
    #[must_use]
    pub fn durable_end(&self) -> i64 {
        self.durable().end.max(self.recovery_point())
    }

    /// The log start offset after a power loss, at the least. Does not block.
    #[must_use]
    pub fn durable_start(&self) -> i64 {
        self.durable().start
    }

    /// Declares that a log which was just opened had been synced with its volume.
    pub fn assume_synced(&self) {
        let end = self.end_offset();
        self.durable().end = end;
    }

    /// Does not block.
    #[must_use]
    pub fn sync_plan(&self) -> SyncPlan {
        // A truncation retires the marker before it changes the view or a file.
        let durable = *self.durable();
        let view = self.view.lock().unpoisoned().clone();
        let (active, synced) = (view.active(), durable.end.max(self.recovery_point()));
        let tail = durable.tail.filter(|tail| tail.segment == active.base());
        let position = tail.map_or(0, |tail| tail.position);
        let unsynced = active.size().saturating_sub(position);
        let (has_records, is_small) = (view.end > synced, unsynced < JOURNALED_BYTES_MAX);
        let is_journaled = has_records && is_small && tail.is_some();
        let end = if is_journaled { view.end } else { synced };
        let is_new = view.start > durable.start || end > durable.journaled_end;
        let entry =
            durable.tail.filter(|_| is_new || is_journaled).map(|Tail { marker, .. }| {
                // A segment has less than 4 GiB.
                let (position, len) = (position as u32, unsynced as u32);
                let records = Extent { segment: active.base(), position, len };
                JournalEntry {
                    bounds: Bounds { marker, start: view.start, end },
                    extent: if is_journaled { records } else { Extent::default() },
                    segment: Arc::clone(active),
                }
            });
        let needs_sync =
            (has_records && !is_journaled) || (entry.is_none() && view.start > durable.start);
        SyncPlan { entry, needs_sync, is_small: is_small || tail.is_none() }
    }

    /// Records that an entry of this log is durable in the journal. Does not block.
    pub fn set_journaled(&self, JournalEntry { bounds, extent, .. }: &JournalEntry) {
        let durable = &mut *self.durable();
        let Some(tail) = durable.tail.as_mut().filter(|it| it.marker == bounds.marker) else {
            return;
        };
        if tail.segment == extent.segment {
            tail.position = tail.position.max(u64::from(extent.position) + u64::from(extent.len));
        }
        durable.start = durable.start.max(bounds.start);
        durable.end = durable.end.max(bounds.end);
        durable.journaled_end = durable.journaled_end.max(bounds.end);
    }

    /// Syncs the `.log` files, and their names if necessary. Does not block appends or reads.
    ///
    /// # Errors
    ///
    /// See [`Log::flush`].
    pub fn sync_records(&self) -> Result<(), LogError> {
        // Of two concurrent syncs of one file, only one reports an error.
        let _flushing = self.flushing.lock().unpoisoned();
        let listing = self.listing();
        if self.has_failed() {
            return Err(LogError::Offline);
        }
        let view = self.view.lock().unpoisoned().clone();
        let (segment, position) = (view.active().base(), view.active().size());
        let has_new_names = self.durable().tail.is_none_or(|tail| tail.segment != segment);
        let unflushed = &view.segments[view.floor(self.recovery_point())..];
        let synced = unflushed.iter().try_for_each(|segment| segment.sync_records(false));
        synced
            .and_then(|()| if has_new_names { self.partition_dir().sync() } else { Ok(()) })
            .map_err(|error| self.sync_failed(error))?;
        let mut durable = self.durable();
        // The journal may have advanced meanwhile.
        let journaled = durable.tail.filter(|tail| tail.segment == segment);
        let position = journaled.map_or(position, |tail| tail.position.max(position));
        durable.end = durable.end.max(view.end);
        durable.tail = listing.marker().map(|marker| Tail { marker, segment, position });
        Ok(())
    }

    /// The bounds that the journal must keep when it drops this log's entries, if the files and the
    /// checkpointed `recovery_point` do not show them. Waits for a running truncation.
    #[must_use]
    pub fn unstored_bounds(&self, recovery_point: i64) -> Option<Bounds> {
        let listing = self.listing();
        let (start, end) = (self.durable_start(), self.durable_end());
        let is_stored = start <= listing.start() && end <= recovery_point;
        listing.marker().filter(|_| !is_stored).map(|marker| Bounds { marker, start, end })
    }

    /// Makes the records that a truncation keeps independent of the journal.
    pub(super) fn sync_kept(&self, kept: &[Arc<Segment>]) -> Result<(), LogError> {
        let first = kept.partition_point(|it| it.base() <= self.recovery_point()).saturating_sub(1);
        let synced = kept[first..].iter().try_for_each(|segment| segment.sync_records(true));
        synced.map_err(|error| self.sync_failed(error))
    }

    /// Fails the log, unless nothing was synced and the attempt can be repeated.
    pub(super) fn sync_failed(&self, error: DiskError) -> LogError {
        if self.is_deleted() {
            return LogError::Offline;
        }
        if !matches!(error.severity(), Severity::Full | Severity::Transient) {
            self.fail();
        }
        error.into()
    }

    pub(super) fn durable(&self) -> MutexGuard<'_, Durable> {
        self.stored.durable.lock().unpoisoned()
    }
}
