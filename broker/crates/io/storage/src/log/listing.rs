//! Keeps the [segment list](crate::marker) true: a segment enters it once it is closed and synced,
//! and leaves it durably before it is deleted, replaced or truncated.

use std::ops::Range;
use std::sync::MutexGuard;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};

use super::durable::{Durable, Tail};
use super::{Log, LogError, View};
use crate::disk::{DiskError, OpenMode, stage, write_atomically};
use crate::file_names::{Suffix, file_name};
use crate::marker::{Fingerprint, FoundMarker, HEADER_BYTES, ListedSegment, Marker, SegmentList};

/// The state of the marker file. Its lock is held while closed segments change.
#[derive(Debug, Default)]
pub(super) struct Listing {
    /// `None` if the log keeps no list.
    marker: Option<Marker>,
    /// False only if the volume was too full to create the file.
    has_file: bool,
    /// Recovery starts the log at or above this offset.
    start: i64,
    /// See [`SegmentList::synced`].
    synced: i64,
    /// Segments below `synced` may be missing from the list.
    is_partial: bool,
}

impl Listing {
    /// The marker, if its file exists.
    pub(super) fn marker(&self) -> Option<Marker> {
        self.marker.filter(|_| self.has_file)
    }

    pub(super) fn start(&self) -> i64 {
        self.start
    }
}

impl Log {
    /// Makes the log start offset durable, and lists the segments that were flushed since the last
    /// call.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. A failed sync fails the log.
    pub fn store_list(&self) -> Result<(), LogError> {
        Ok(self.update_list(&mut self.listing())?)
    }

    /// Like [`Log::store_list`], but leaves the list for a later call if the volume is full.
    ///
    /// # Errors
    ///
    /// See [`Log::store_list`].
    pub fn store_list_unless_full(&self) -> Result<(), LogError> {
        match self.store_list() {
            Err(LogError::Disk(error)) if error.is_full() && !self.has_failed() => Ok(()),
            stored => stored,
        }
    }

    /// Makes the journal's entries stale, for a log that was opened although it has lost records.
    ///
    /// # Errors
    ///
    /// See [`Log::flush`].
    pub fn accept_loss(&self) -> Result<(), LogError> {
        self.sync_records()?;
        Ok(self.renew_marker(&mut self.listing())?)
    }

    pub(super) fn listing(&self) -> MutexGuard<'_, Listing> {
        self.stored.listing.lock().unpoisoned()
    }

    pub(super) fn update_list(&self, listing: &mut Listing) -> Result<(), DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        let synced = listing.synced.max(synced_base(&view, self.recovery_point()));
        let is_current = view.start <= listing.start && synced == listing.synced;
        if is_current && listing.has_file && !listing.is_partial {
            return Ok(());
        }
        self.write_list(listing, &view, listing.start.max(view.start), synced, 0..0)
    }

    /// Stores the start even if the name of the first segment has implied it so far.
    pub(super) fn rewrite_list(&self, listing: &mut Listing) -> Result<(), DiskError> {
        listing.is_partial = true;
        self.update_list(listing)
    }

    /// Announces that the segments below `first_kept` will be deleted, and that the log then starts
    /// at `start`. Succeeds on a full volume, since deletion frees space.
    pub(super) fn unlist_deleted(
        &self,
        listing: &mut Listing,
        first_kept: i64,
        start: i64,
    ) -> Result<(), DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        let start = listing.start.max(view.start).max(start);
        match self.write_list(listing, &view, start, listing.synced, 0..first_kept) {
            Err(error) if error.is_full() => self.unlist_all(listing),
            written => written,
        }
    }

    /// Announces that compaction will replace the synced segments with these offsets.
    pub(super) fn unlist_replaced(
        &self,
        listing: &mut Listing,
        offsets: Range<i64>,
    ) -> Result<(), DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        let (start, synced) = (listing.start.max(view.start), listing.synced.max(offsets.end));
        self.write_list(listing, &view, start, synced, offsets)?;
        listing.is_partial = true;
        Ok(())
    }

    /// Announces that the segments from the base offset `from` on will be truncated or removed, and
    /// that the log may then end at `end` and start as low as `start`. The caller holds the writer
    /// lock, and has synced the records that stay.
    pub(super) fn unlist_truncated(
        &self,
        listing: &mut Listing,
        from: i64,
        start: i64,
        end: i64,
    ) -> Result<(), DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        if self.durable_start() > listing.start {
            // Only the journal has the start.
            self.update_list(listing).or_else(|it| if it.is_full() { Ok(()) } else { Err(it) })?;
        }
        self.renew_marker(listing)?;
        let (start, synced) = (listing.start.min(start), listing.synced.min(from));
        if (listing.start, listing.synced) != (start, synced) {
            match self.write_list(listing, &view, start, synced, 0..0) {
                // The truncation frees space.
                Err(error) if error.is_full() => self.remove_list(listing, start, synced),
                written => written,
            }?;
        }
        let end = self.durable_end().min(end);
        *self.durable() = Durable { start: listing.start, end, journaled_end: 0, tail: None };
        Ok(())
    }

    /// Durably renames the marker, so that no earlier entry of the journal is replayed.
    fn renew_marker(&self, listing: &mut Listing) -> Result<(), DiskError> {
        self.durable().tail = None;
        let Some(old) = listing.marker.filter(|_| !is_seeded(Bug::ReplayTruncated)) else {
            return Ok(());
        };
        let (dir, new) = (self.partition_dir(), old.next());
        if listing.has_file {
            match dir.disk().rename(&dir.path(&old.file_name()), &dir.path(&new.file_name())) {
                Err(error) if error.is_not_found() => listing.has_file = false,
                renamed => renamed?,
            }
        }
        listing.marker = Some(new);
        self.sync_for_append(|| dir.sync())
    }

    /// Takes over the marker that the log was opened with, or creates `new`. Then lists the
    /// segments that the log has now, with new checksums if indexes `were_rebuilt`.
    pub(super) fn open_list(
        &self,
        found: Option<&FoundMarker>,
        new: Option<Marker>,
        were_rebuilt: bool,
        is_clean: bool,
    ) -> Result<(), DiskError> {
        let Some(new) = new else { return Ok(()) };
        let view = self.view.lock().unpoisoned().clone();
        let mut listing = self.listing();
        let stored = found.and_then(|found| found.list.as_ref());
        let first_unsynced = view.segments[view.floor(self.recovery_point())].base();
        let kept = stored.map(|list| list.synced).filter(|synced| *synced <= first_unsynced);
        let synced = synced_base(&view, self.recovery_point()).max(kept.unwrap_or(0));
        let is_start_implied = !self.start_needs_checkpoint();
        *listing = Listing {
            marker: Some(found.map_or(new, |found| found.marker)),
            has_file: found.is_some(),
            start: stored.map_or(0, |list| list.start),
            synced: stored.map_or(0, |list| list.synced),
            is_partial: true,
        };
        let is_unchanged = |list: &SegmentList| {
            let listed = list.segments.iter().map(|it| (it.base, it.size));
            let closed = view.segments[..view.floor(synced)].iter();
            (list.start == view.start || is_start_implied)
                && list.synced == synced
                && listed.eq(closed.map(|it| (it.base(), it.size())))
        };
        if were_rebuilt {
            self.unlist_all(&mut listing)?;
        }
        let written = if let Some(list) = stored.filter(|it| is_unchanged(it) && !were_rebuilt) {
            for (listed, segment) in list.segments.iter().zip(view.segments.iter()) {
                segment.set_txn_fingerprint(listed.txn_index);
            }
            Ok(())
        } else if found.is_none() && is_start_implied {
            self.create_list(&view, new, synced)
        } else {
            self.write_list(&mut listing, &view, view.start, synced, 0..0)
        };
        match written {
            Ok(()) => {
                (listing.start, listing.synced) = (view.start, synced);
                (listing.has_file, listing.is_partial) = (true, false);
            }
            // A list that claims more than the log has would count as a loss at the next start.
            Err(error) if error.is_full() && listing.synced <= synced => {
                self.unlist_all(&mut listing)?;
            }
            Err(error) if error.is_full() => self.remove_list(&mut listing, 0, synced)?,
            Err(error) => return Err(error),
        }
        let (segment, position) = (view.active().base(), view.active().size());
        let marker = listing.marker().filter(|_| is_clean && found.is_some());
        let tail = marker.map(|marker| Tail { marker, segment, position });
        *self.durable() = Durable { start: listing.start, end: 0, journaled_end: view.end, tail };
        Ok(())
    }

    /// Creates the file without a sync, so that the first start with many logs stays quick. If a
    /// crash tears the content, the next start lists the segments again.
    fn create_list(&self, view: &View, marker: Marker, synced: i64) -> Result<(), DiskError> {
        let dir = self.partition_dir();
        let path = dir.path(&marker.file_name());
        if synced == 0 {
            return dir.disk().open(&path, OpenMode::Create).map(drop);
        }
        let segments = self.listed_segments(view, synced, &(0..0), &SegmentList::default())?;
        let list = SegmentList { start: view.start, synced, segments };
        write_atomically(dir.disk(), &path, &list.encode(), false)
    }

    /// Durably replaces the list, leaving out the segments whose base offset is in `without`.
    fn write_list(
        &self,
        listing: &mut Listing,
        view: &View,
        start: i64,
        synced: i64,
        without: Range<i64>,
    ) -> Result<(), DiskError> {
        let Some(marker) = listing.marker else { return Ok(()) };
        let dir = self.partition_dir();
        let path = dir.path(&marker.file_name());
        let old = SegmentList::load(dir.disk(), &path)?.unwrap_or_default();
        let segments = self.listed_segments(view, synced, &without, &old)?;
        let content = SegmentList { start, synced, segments }.encode();
        self.sync_for_append(|| {
            dir.disk().rename(&stage(dir.disk(), &path, &content)?, &path)?;
            dir.sync()
        })?;
        *listing = Listing { has_file: true, start, synced, is_partial: false, ..*listing };
        let mut durable = self.durable();
        durable.start = durable.start.max(start);
        Ok(())
    }

    /// Keeps the entries of `old`, so that damage since then is still noticed.
    fn listed_segments(
        &self,
        view: &View,
        synced: i64,
        without: &Range<i64>,
        old: &SegmentList,
    ) -> Result<Vec<ListedSegment>, DiskError> {
        let dir = self.partition_dir();
        let closed = view.segments[..view.floor(synced)].iter().enumerate();
        let listed = closed.filter(|(_, it)| !without.contains(&it.base())).map(|(at, segment)| {
            let (base, end, size) = (segment.base(), view.end_of(at), segment.size());
            let txn_index = match old.segment(base).filter(|old| old.size == size) {
                Some(old) => old.txn_index,
                None => Fingerprint::of(dir.disk(), &dir.path(&file_name(base, Suffix::TxnIndex)))?,
            };
            segment.set_txn_fingerprint(txn_index);
            Ok(ListedSegment { base, end, size, txn_index })
        });
        listed.collect()
    }

    /// Drops the segments from the list, which needs no space.
    fn unlist_all(&self, listing: &mut Listing) -> Result<(), DiskError> {
        listing.is_partial = true;
        let Some(marker) = listing.marker() else { return Ok(()) };
        let dir = self.partition_dir();
        let file = dir.disk().open(&dir.path(&marker.file_name()), OpenMode::Create)?;
        file.truncate(file.size()?.min(HEADER_BYTES as u64))?;
        self.sync_for_append(|| file.sync())
    }

    /// Leaves the log without a list until there is space for one.
    fn remove_list(&self, listing: &mut Listing, start: i64, synced: i64) -> Result<(), DiskError> {
        let dir = self.partition_dir();
        if let Some(marker) = listing.marker() {
            dir.disk().remove_file(&dir.path(&marker.file_name()))?;
        }
        *listing = Listing { has_file: false, start: listing.start.min(start), synced, ..*listing };
        self.sync_for_append(|| dir.sync())
    }
}

/// The end of the closed segments that lie below `offset`; 0 if there are none.
fn synced_base(view: &View, offset: i64) -> i64 {
    match view.floor(offset) {
        0 => 0,
        first_unsynced => view.segments[first_unsynced].base(),
    }
}
