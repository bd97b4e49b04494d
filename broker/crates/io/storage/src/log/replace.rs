//! Replaces segments with their cleaned version (`LocalLog.replaceSegments`).
//!
//! The new files end in `.cleaned` until they are complete and synced, then in `.swap`. After a
//! crash, the replacement is completed if all were renamed to `.swap`, and rolled back otherwise.

use std::sync::Arc;

use barnabas_bugs::Unpoisoned;

use super::{CleanError, Log, Writer};
use crate::disk::{DiskError, PartitionDir};
use crate::segment::{Segment, Stage, Suffix, file_name, parse_file_name};

/// The log file is first, because indexes without it are ignored.
const SUFFIXES: [Suffix; 4] =
    [Suffix::Log, Suffix::OffsetIndex, Suffix::TimeIndex, Suffix::TxnIndex];

/// A replacement segment being written.
#[derive(Debug)]
pub(super) struct StagedSegment {
    partition_dir: Arc<PartitionDir>,
    pub(super) segment: Segment,
}

impl StagedSegment {
    pub(super) fn create(
        partition_dir: &Arc<PartitionDir>,
        base: i64,
        now_ms: i64,
    ) -> Result<Self, DiskError> {
        let staged = Arc::new(partition_dir.staged(Stage::Cleaned.ending()));
        let segment = Segment::create(staged, base, now_ms)?;
        Ok(Self { partition_dir: Arc::clone(partition_dir), segment })
    }

    /// Finishes and syncs the segment.
    pub(super) fn finish(&self) -> Result<(), DiskError> {
        self.segment.finish_writes()?;
        self.segment.sync()?;
        self.segment.release()
    }

    /// Removes the staged files.
    pub(super) fn discard(&self) -> Result<(), DiskError> {
        self.segment.close();
        remove_staged_files(&self.partition_dir)
    }

    /// Durably replaces one segment of a log being opened. After a crash, the next start completes
    /// or repeats the replacement.
    pub(super) fn replace_segment(&self, old: &Segment) -> Result<(), DiskError> {
        self.rename(Stage::Cleaned, Stage::Swap)?;
        let retired = old.retire()?;
        self.rename(Stage::Swap, Stage::InUse)?;
        self.partition_dir.sync()?;
        retired.iter().try_for_each(|path| self.partition_dir.disk().remove_file(path))
    }

    fn rename(&self, from: Stage, to: Stage) -> Result<(), DiskError> {
        for suffix in SUFFIXES {
            let path = |stage| self.partition_dir.path(&self.name(suffix, stage));
            match self.partition_dir.disk().rename(&path(from), &path(to)) {
                // A segment without aborted transactions has no transaction index.
                Err(error) if !error.is_not_found() || suffix != Suffix::TxnIndex => {
                    return Err(error);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn name(&self, suffix: Suffix, stage: Stage) -> String {
        format!("{}{}", file_name(self.segment.base(), suffix), stage.ending())
    }
}

/// Removes leftovers of interrupted cleanings. Required before a replacement, which recovery would
/// otherwise treat as incomplete and roll back.
pub(super) fn remove_staged_files(partition_dir: &PartitionDir) -> Result<(), DiskError> {
    let mut left = Vec::new();
    for entry in partition_dir.disk().list(&partition_dir.dir())? {
        match parse_file_name(&entry.name).map(|file| file.stage) {
            // Remove `.swap` files first: recovery ignores them only while `.cleaned` files exist.
            Some(Stage::Swap) => {
                partition_dir.disk().remove_file(&partition_dir.path(&entry.name))?;
            }
            Some(Stage::Cleaned) => left.push(entry.name),
            _ => {}
        }
    }
    left.iter().try_for_each(|name| partition_dir.disk().remove_file(&partition_dir.path(name)))
}

impl Log {
    /// Durably replaces `old` with `staged`, unless the log was truncated or any of `old` was
    /// removed meanwhile. A partial failure fails the log. The staged files may then be the only
    /// copy, and the next start completes the replacement.
    ///
    /// If it `is_repair`, the old segment stays in the list, which may be the only evidence of its
    /// damage. A start tolerates that entry, since the new segment has the same offsets.
    pub(super) fn replace(
        &self,
        old: &[Arc<Segment>],
        staged: &StagedSegment,
        truncations: u64,
        is_repair: bool,
        now_ms: i64,
    ) -> Result<bool, CleanError> {
        let mut listing = self.listing();
        let view = self.view.lock().unpoisoned().clone();
        let first = view.floor(old[0].base());
        let now = view.segments.get(first..first + old.len()).unwrap_or_default();
        let is_same = now.len() == old.len() && now.iter().zip(old).all(|(a, b)| Arc::ptr_eq(a, b));
        let is_usable = !self.is_deleted() && !self.has_failed();
        if !is_same || !is_usable || self.truncations() != truncations {
            return Err(CleanError::Interrupted);
        }
        let offsets = old[0].base()..view.end_of(first + old.len() - 1);
        if !is_repair {
            self.unlist_replaced(&mut listing, offsets.clone())?;
        }
        let mut writer = self.writer.lock().unpoisoned();
        staged.rename(Stage::Cleaned, Stage::Swap)?;
        if let Err(error) = self.swap_in(&mut writer, old, staged, now_ms) {
            // Some of the old files are gone.
            self.fail();
            return Err(error.into());
        }
        let created_ms = old[old.len() - 1].created_ms();
        let (base, size) = (staged.segment.base(), staged.segment.size());
        let cleaned =
            Arc::new(Segment::open(Arc::clone(&staged.partition_dir), base, size, created_ms));
        Arc::make_mut(&mut self.view.lock().unpoisoned().segments)
            .splice(first..first + old.len(), [cleaned]);
        let pruned = self.prune_snapshots(&writer, old.iter().map(|segment| segment.base()));
        drop(writer);
        self.partition_dir().sync().inspect_err(|_| self.fail())?;
        if is_repair {
            self.unlist_replaced(&mut listing, offsets)?;
        }
        pruned?;
        Ok(true)
    }

    fn swap_in(
        &self,
        writer: &mut Writer,
        old: &[Arc<Segment>],
        staged: &StagedSegment,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        for segment in old {
            self.retire(writer, segment, now_ms)?;
        }
        staged.rename(Stage::Swap, Stage::InUse)
    }
}
