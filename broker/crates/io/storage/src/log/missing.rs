//! Detects segments that were removed from a closed log, or shortened.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_bugs::Unpoisoned;

use super::files::can_be_repaired;
use super::{Log, LogError, OpenOptions, ScannedDir, remote_file};
use crate::disk::{Disk, DiskError, OpenMode, PartitionDir};
use crate::epoch;
use crate::segment::{Damage, Segment, Stage, Suffix, file_name, parse_file_name};

impl Log {
    /// Returns the base offset of the first segment that is missing or shorter than the segment
    /// list says, or else of one that has an index but no `.log` file. Skips those that the log
    /// opens as damaged. Call before [`Log::open`], which removes this evidence. See also
    /// [`Log::missing_last_segment`].
    ///
    /// A crash during retention or compaction also leaves orphaned indexes. Unless `is_strict`
    /// rules out such a crash, only gaps in the synced part of an uncompacted log are reported.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn missing_segment(
        disk: &dyn Disk,
        options: &OpenOptions,
        scanned: &ScannedDir,
        is_strict: bool,
    ) -> Result<Option<i64>, DiskError> {
        let start = scanned.start_offset(options);
        let remote = || remote_file::load(disk, &options.dir, scanned);
        let listed = scanned.segment_list().map_or(&[][..], |list| &list.segments);
        let sizes = if listed.is_empty() { BTreeMap::new() } else { segment_sizes(scanned) };
        let last = sizes.last_key_value().map_or(-1, |(base, _)| *base);
        for it in listed.iter().filter(|it| it.end > start && sizes.get(&it.base) < Some(&it.size))
        {
            // Recovery completes the swap of an interrupted repair.
            let swap = file_name(it.base, Suffix::Log) + Stage::Swap.ending();
            if scanned.entries.iter().all(|entry| entry.name != swap)
                && remote()?.is_none_or(|remote| it.end > remote.end_offset)
                && !can_be_repaired(disk, &options.dir, it, last)?
            {
                return Ok(Some(it.base));
            }
        }
        let (mut logs, mut indexes) = (BTreeSet::new(), BTreeSet::new());
        for file in scanned.entries.iter().filter_map(|it| parse_file_name(&it.name)) {
            match (file.stage, file.suffix) {
                // Recovery completes the swap, which replaces segments.
                (Stage::Swap, _) => return Ok(None),
                (Stage::InUse, Suffix::Log) => logs.insert(file.offset),
                (Stage::InUse, Suffix::OffsetIndex | Suffix::TimeIndex) => {
                    indexes.insert(file.offset)
                }
                _ => continue,
            };
        }
        for &base in indexes.difference(&logs) {
            let Some(&next) = logs.range(base..).next() else { break };
            let is_first = logs.range(..base).next().is_none();
            let local_start = remote()?.map(|remote| remote.end_offset);
            let is_deleted = local_start.is_some_and(|start| base < start);
            let is_listed = listed.iter().any(|it| (it.base..it.end).contains(&base));
            let is_missing = if is_deleted || is_listed || next <= start {
                false
            } else if is_first && local_start.is_some() {
                is_strict
            } else if is_first {
                is_strict
                    && !options.config.keeps_old_epochs()
                    && has_epoch_below(disk, options, next)?
            } else {
                is_strict || (!options.config.compact && next <= options.recovery_point)
            };
            if is_missing {
                return Ok(Some(base));
            }
        }
        Ok(None)
    }

    /// Returns the base offset of a last segment that has only its indexes. It may have had records
    /// that nothing else shows, or a crash may have interrupted a truncation. If the log's end is
    /// known, it opens as damaged instead.
    #[must_use]
    pub fn missing_last_segment(options: &OpenOptions, scanned: &ScannedDir) -> Option<i64> {
        let files = scanned.entries.iter().filter_map(|it| parse_file_name(&it.name));
        let segments = files.filter(|it| it.stage == Stage::InUse && it.suffix != Suffix::Snapshot);
        let last = segments.max_by_key(|it| (it.offset, it.suffix == Suffix::Log))?;
        let is_known = || scanned.clean_end(options).is_some_and(|end| last.offset <= end);
        (last.suffix != Suffix::Log && !is_known()).then_some(last.offset)
    }

    /// Leaves an index without a segment inside each closed segment whose end is damaged. Releases
    /// that do not know the segment list then take the log for incomplete.
    pub(super) fn mark_short_segments(&self) -> Result<(), DiskError> {
        let (dir, view) = (self.partition_dir(), self.view.lock().unpoisoned().clone());
        for (segment, next) in view.segments.iter().zip(&view.segments[1..]) {
            let is_short = |it: &Damage| it.end.position == segment.size();
            let last = next.base() - 1;
            if last > segment.base() && segment.integrity.first_damage(is_short).is_some() {
                dir.disk()
                    .open(&dir.path(&file_name(last, Suffix::TimeIndex)), OpenMode::Create)?;
            }
        }
        Ok(())
    }

    /// Extends a log that was just opened to the `end` that it once had. The missing offsets become
    /// damage, so that they are neither skipped nor used again.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. The log must then be opened again.
    pub fn keep_end(&self, end: i64, now_ms: i64) -> Result<(), LogError> {
        let mut writer = self.writer.lock().unpoisoned();
        let last = Arc::clone(self.view.lock().unpoisoned().active());
        let intact = last.size();
        last.pad()?;
        self.producers.lock().unpoisoned().set_end(end);
        self.roll_locked(&mut writer, end, now_ms)?;
        drop(writer);
        self.flush_all()?;
        self.store_list()?;
        Ok(self.find_known_damage(&[(last, intact)], std::iter::empty())?)
    }

    /// Puts an empty segment in the place of a [missing](Log::missing_segment) first one, so that
    /// the loss does not raise the log start offset: followers would delete their records below it.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn keep_start(
        disk: &Arc<dyn Disk>,
        options: &OpenOptions,
        scanned: &mut ScannedDir,
        missing: i64,
    ) -> Result<(), DiskError> {
        // The remote file has the start of a tiered log, and the bucket may have the records.
        if segment_sizes(scanned).range(..=missing).next().is_some()
            || remote_file::load(disk.as_ref(), &options.dir, scanned)?.is_some()
        {
            return Ok(());
        }
        let dir = Arc::new(PartitionDir::new(Arc::clone(disk), options.dir.clone()));
        Segment::create(Arc::clone(&dir), missing, options.now_ms)?;
        dir.sync()?;
        *scanned = ScannedDir::list(disk.as_ref(), &options.dir, scanned.metadata)?;
        Ok(())
    }
}

/// The sizes of the `.log` files by base offset.
fn segment_sizes(scanned: &ScannedDir) -> BTreeMap<i64, u64> {
    let files = scanned.entries.iter().filter_map(|it| Some((parse_file_name(&it.name)?, it)));
    let logs = files.filter(|(file, _)| (file.stage, file.suffix) == (Stage::InUse, Suffix::Log));
    logs.map(|(file, entry)| (file.offset, entry.metadata.size)).collect()
}

/// Retention moves the first leader epoch up to the log start, so an earlier epoch shows that
/// retention did not delete the segment.
fn has_epoch_below(disk: &dyn Disk, options: &OpenOptions, offset: i64) -> Result<bool, DiskError> {
    let epochs = epoch::load(disk, &options.dir)?.unwrap_or_default();
    Ok(epochs.entries().first().is_some_and(|first| first.start_offset < offset))
}
