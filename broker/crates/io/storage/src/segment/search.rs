//! Index searches that do not wait for the disk while they hold the segment's lock, which appends
//! and other readers need.

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};

use barnabas_bugs::Unpoisoned;

use super::{Boundary, Segment, SegmentState, Suffix, WalkError, file_name};
use crate::disk::{DiskError, DiskFile, OpenMode, PartitionDir, ReadMode};
use crate::index::{AbortedTxn, IndexError, OffsetEntry};
use crate::marker::Fingerprint;

impl Segment {
    /// Locks the state. [`ReadMode::Cached`] does not wait for a holder that is writing an index.
    pub(super) fn state_with(
        &self,
        mode: ReadMode,
    ) -> Result<MutexGuard<'_, SegmentState>, DiskError> {
        match mode {
            ReadMode::Cached => self.state.lock_briefly().ok_or_else(DiskError::cache_miss),
            ReadMode::Sequential | ReadMode::Exact => Ok(self.state.lock().unpoisoned()),
        }
    }

    /// Like [`Segment::file`], but [`ReadMode::Cached`] does not wait for the file to open.
    pub(super) fn file_with(&self, mode: ReadMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        if mode != ReadMode::Cached {
            return self.file();
        }
        self.touched.store(true, Ordering::Relaxed);
        let name = || file_name(self.base, Suffix::Log);
        let lease = match self.slot.lease_if_open() {
            Some(lease) => lease,
            None => {
                self.slot.open(&self.partition_dir.with_read_mode(mode), name, OpenMode::Write)?
            }
        };
        self.check_in_use().map(|()| lease.file)
    }

    /// Runs `search` under the lock. If that needs the disk, a private copy of the segment is
    /// searched first, which brings the same pages into the page cache. [`ReadMode::Sequential`],
    /// the mode of maintenance and recovery, skips that step.
    fn search<T>(
        &self,
        mode: ReadMode,
        search: impl Fn(&mut SegmentState, &PartitionDir) -> Result<T, IndexError>,
    ) -> Result<T, IndexError> {
        let dir = |mode| self.partition_dir.with_read_mode(mode);
        if mode != ReadMode::Sequential {
            let found = search(&mut *self.state_with(mode)?, &dir(ReadMode::Cached));
            if mode == ReadMode::Cached || !found.as_ref().is_err_and(IndexError::is_cache_miss) {
                return found;
            }
            let copy = Self::open(Arc::clone(&self.partition_dir), self.base, self.size(), 0);
            let _ = search(&mut *copy.state_with(mode)?, &dir(mode));
        }
        search(&mut *self.state_with(mode)?, &dir(mode))
    }

    /// Searches the offset or time index, rebuilding both if necessary. Returns `None` if they are
    /// unusable, and fails only with a cache miss.
    pub(super) fn search_sorted<T>(
        &self,
        mode: ReadMode,
        search: impl Fn(&mut SegmentState, &PartitionDir) -> Result<T, IndexError>,
    ) -> Result<Option<T>, DiskError> {
        if mode != ReadMode::Sequential {
            let found = self.search(mode, |state, dir| {
                state.offsets.try_load(dir)?;
                state.times.try_load(dir)?;
                search(state, dir)
            });
            if found.is_ok() || mode == ReadMode::Cached {
                return found.map(Some).map_err(|_| DiskError::cache_miss());
            }
        }
        let mut state = self.state.lock().unpoisoned();
        state.load_indexes(&self.partition_dir, self);
        Ok(search(&mut state, &self.partition_dir).ok())
    }

    /// Like [`Segment::scan_from`], in the given mode. Rebuilds an index that contradicts the log.
    pub(super) fn scan_from_with(&self, mode: ReadMode, offset: i64) -> Result<u64, DiskError> {
        if self.state_with(mode)?.offsets.entries.is_known_empty() {
            return Ok(0);
        }
        let lookup = |offset| {
            self.search_sorted(mode, |state, dir| state.offsets.at_or_below(dir, offset))
                .map(Option::flatten)
        };
        let Some(entry) = lookup(offset)? else { return Ok(0) };
        if self.has_batch_of(mode, entry)? {
            return Ok(entry.position.into());
        }
        if mode == ReadMode::Cached {
            return Err(DiskError::cache_miss());
        }
        let from = match lookup(entry.offset - 1)? {
            Some(earlier) if self.has_batch_of(mode, earlier)? => earlier.position.into(),
            _ => 0,
        };
        // If the batch is damaged instead, a rebuild would lose the entries of all later ones.
        if self.is_intact_around(from, entry.position.into())? {
            let reason = "an entry of the offset index does not match its batch";
            self.state.lock().unpoisoned().rebuild_or_warn(&self.partition_dir, self, &reason);
        }
        Ok(from)
    }

    /// Whether the headers are valid and in order from `from` to the first batch after `position`.
    fn is_intact_around(&self, from: u64, position: u64) -> Result<bool, DiskError> {
        let file = self.file()?;
        let (mut walk, mut next) = (self.walk(file.as_ref(), from), self.base);
        loop {
            match walk.next() {
                Ok(Some(placed)) if placed.header.base_offset < next => return Ok(false),
                Ok(Some(placed)) if placed.position <= position => {
                    next = placed.header.next_offset();
                }
                Ok(_) => return Ok(true),
                Err(WalkError::Invalid { .. }) => return Ok(false),
                Err(WalkError::Disk(error)) => return Err(error),
            }
        }
    }

    /// Whether a batch starts at the entry's position, no later than its offset. Apache Kafka
    /// indexes the last offset of an append at the position of its first batch.
    pub(super) fn has_batch_of(
        &self,
        mode: ReadMode,
        entry: OffsetEntry,
    ) -> Result<bool, DiskError> {
        let file = self.file_with(mode)?;
        let mut walk = self.walk(file.as_ref(), entry.position.into()).with_mode(mode);
        let batch = walk.next_valid()?;
        Ok(batch.is_some_and(|it| (self.base..=entry.offset).contains(&it.header.base_offset)))
    }

    /// An offset above those of all batches that start below `position`, if one is indexed.
    pub(crate) fn offset_above(
        &self,
        mode: ReadMode,
        position: u64,
    ) -> Result<Option<i64>, DiskError> {
        let found =
            self.search_sorted(mode, |state, dir| state.offsets.offset_above(dir, position));
        Ok(found?.flatten())
    }

    /// The last known place between batches below `position`, or at it if damage ends there.
    pub(crate) fn boundary_before(&self, position: u64) -> Result<Boundary, DiskError> {
        let indexed = self.search_sorted(ReadMode::Exact, |state, dir| {
            state.offsets.position_below(dir, position)
        })?;
        let indexed = Boundary { position: indexed.flatten().unwrap_or(0), ..self.start() };
        let intact_from = self.integrity.last_damage_end(|end| end.position <= position);
        Ok(intact_from.filter(|it| it.position >= indexed.position).unwrap_or(indexed))
    }

    /// Collects the aborted transactions with records in `start..upper`. Returns whether later
    /// segments can be skipped.
    pub(crate) fn aborted(
        &self,
        mode: ReadMode,
        start: i64,
        upper: i64,
        aborted: &mut Vec<AbortedTxn>,
    ) -> Result<bool, IndexError> {
        let collected = self.search(mode, |state, dir| {
            let mut found = Vec::new();
            Ok((state.txns.collect(dir, start, upper, &mut found)?, found))
        });
        self.check_in_use()?;
        let (is_complete, found) = collected?;
        aborted.extend(found);
        Ok(is_complete)
    }

    /// Has reads compare the transaction index of a closed segment with `fingerprint`.
    pub(crate) fn set_txn_fingerprint(&self, fingerprint: Fingerprint) {
        self.state.lock().unpoisoned().txns.set_fingerprint(fingerprint);
    }

    /// Durably replaces the transaction index of a closed segment.
    pub(crate) fn replace_aborted(&self, aborted: &[AbortedTxn]) -> Result<(), DiskError> {
        self.state.lock().unpoisoned().txns.replace(&self.partition_dir, aborted)
    }
}
