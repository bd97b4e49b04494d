//! Detects segments that were removed from a closed log.

use std::collections::BTreeSet;

use super::{Log, OpenOptions, ScannedDir, remote_file};
use crate::disk::{Disk, DiskError};
use crate::epoch;
use crate::segment::{Stage, Suffix, parse_file_name};

impl Log {
    /// Returns the base offset of the first segment that has an index but no `.log` file. Call
    /// before [`Log::open`], which removes orphaned indexes. A missing last segment is detected
    /// from the log end offset instead.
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
            let remote = remote_file::load(disk, &options.dir, scanned)?;
            let local_start = remote.map(|remote| remote.end_offset);
            let is_deleted = local_start.is_some_and(|start| base < start);
            let is_missing = if is_deleted || next <= options.log_start_offset {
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
}

/// Retention moves the first leader epoch up to the log start, so an earlier epoch shows that
/// retention did not delete the segment.
fn has_epoch_below(disk: &dyn Disk, options: &OpenOptions, offset: i64) -> Result<bool, DiskError> {
    let epochs = epoch::load(disk, &options.dir)?.unwrap_or_default();
    Ok(epochs.entries().first().is_some_and(|first| first.start_offset < offset))
}
