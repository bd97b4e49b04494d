//! Detects segments that were removed from a closed log, or shortened.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Log, OpenOptions, ScannedDir, remote_file};
use crate::disk::{Disk, DiskError, PartitionDir};
use crate::epoch;
use crate::segment::{Segment, Stage, Suffix, parse_file_name};

impl Log {
    /// Returns the base offset of the first segment that is missing or shorter than the segment
    /// list says, or else of one that has an index but no `.log` file. Call before [`Log::open`],
    /// which removes this evidence. A missing last segment is detected from the log end offset
    /// instead.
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
        for (base, end) in incomplete_listed(scanned).filter(|(_, end)| *end > start) {
            if remote()?.is_none_or(|remote| end > remote.end_offset) {
                return Ok(Some(base));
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
            let is_missing = if is_deleted || next <= start {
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

/// The base and end offsets of the listed segments that are missing or too short.
fn incomplete_listed(scanned: &ScannedDir) -> impl Iterator<Item = (i64, i64)> {
    let listed = scanned.segment_list().map_or(&[][..], |list| &list.segments);
    let sizes = if listed.is_empty() { BTreeMap::new() } else { segment_sizes(scanned) };
    let incomplete = listed.iter().filter(move |it| sizes.get(&it.base) < Some(&it.size));
    incomplete.map(|it| (it.base, it.end))
}

/// Retention moves the first leader epoch up to the log start, so an earlier epoch shows that
/// retention did not delete the segment.
fn has_epoch_below(disk: &dyn Disk, options: &OpenOptions, offset: i64) -> Result<bool, DiskError> {
    let epochs = epoch::load(disk, &options.dir)?.unwrap_or_default();
    Ok(epochs.entries().first().is_some_and(|first| first.start_offset < offset))
}
