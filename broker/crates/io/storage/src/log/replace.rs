//! A cleaned segment takes the place of those that it was made from (`LocalLog.replaceSegments`).
//!
//! Its files end in `.cleaned` until they are whole and synced, then in `.swap`. When the last one
//! has that name, the next start would complete the exchange; before, it would undo it.

use std::sync::Arc;

use barnabas_bugs::Unpoisoned;

use super::{CleanError, Log, Writer};
use crate::disk::{DiskError, PartitionDir};
use crate::segment::{Segment, Stage, Suffix, file_name, parse_file_name};

/// The log first: without one of that name the others count for nothing.
const SUFFIXES: [Suffix; 4] =
    [Suffix::Log, Suffix::OffsetIndex, Suffix::TimeIndex, Suffix::TxnIndex];

/// A segment in the making, beside those in use.
pub(super) struct Staged {
    partition_dir: Arc<PartitionDir>,
    pub(super) segment: Segment,
}

impl Staged {
    pub(super) fn create(
        partition_dir: &Arc<PartitionDir>,
        base: i64,
        now_ms: i64,
    ) -> Result<Self, DiskError> {
        let staged = Arc::new(partition_dir.staged(Stage::Cleaned.ending()));
        let segment = Segment::create(staged, base, now_ms)?;
        Ok(Self { partition_dir: Arc::clone(partition_dir), segment })
    }

    /// Makes it whole and durable.
    pub(super) fn finish(&self) -> Result<(), DiskError> {
        self.segment.seal()?;
        self.segment.sync()?;
        self.segment.release()
    }

    /// Removes what there is of it.
    pub(super) fn discard(&self) -> Result<(), DiskError> {
        self.segment.close();
        sweep(&self.partition_dir)
    }

    /// Puts it in the place of one segment of a log that is being opened. Durable on return; after
    /// a crash the next start finishes it or begins anew.
    pub(super) fn take_place_of(&self, old: &Segment) -> Result<(), DiskError> {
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
                // Without aborted transactions there is no index of them.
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

/// Removes what cleanings left that did not end. No exchange may begin beside it: the next start
/// would take that for one of them, and undo it.
pub(super) fn sweep(partition_dir: &PartitionDir) -> Result<(), DiskError> {
    let mut left = Vec::new();
    for entry in partition_dir.disk().list(&partition_dir.dir())? {
        match parse_file_name(&entry.name).map(|file| file.stage) {
            // These first: beside the others, they count for nothing.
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
    /// Puts a finished segment in the place of neighbours, unless the log has changed since `cuts`
    /// was read or has lost some of them. The exchange is durable on return. If it fails half way,
    /// the log has failed, and what was staged may be all that there is: the next start goes on
    /// with it.
    pub(super) fn replace(
        &self,
        old: &[Arc<Segment>],
        staged: &Staged,
        cuts: u64,
        now_ms: i64,
    ) -> Result<bool, CleanError> {
        let mut writer = self.writer.lock().unpoisoned();
        let view = self.view.lock().unpoisoned().clone();
        let first = view.floor(old[0].base());
        let now = view.segments.get(first..first + old.len()).unwrap_or_default();
        let is_same = now.len() == old.len() && now.iter().zip(old).all(|(a, b)| Arc::ptr_eq(a, b));
        let is_usable = !self.is_deleted() && !self.has_failed();
        if !is_same || !is_usable || self.cuts() != cuts {
            return Err(CleanError::Interrupted);
        }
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
        drop(writer);
        self.partition_dir().sync().inspect_err(|_| self.fail())?;
        Ok(true)
    }

    fn swap_in(
        &self,
        writer: &mut Writer,
        old: &[Arc<Segment>],
        staged: &Staged,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        for segment in old {
            self.retire(writer, segment, now_ms)?;
        }
        staged.rename(Stage::Swap, Stage::InUse)
    }
}
