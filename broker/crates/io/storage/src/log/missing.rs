//! Detects segments that were removed from a closed log.

use std::collections::BTreeSet;

use super::{Log, OpenOptions};
use crate::disk::{Disk, DiskError};
use crate::epoch;
use crate::segment::{Stage, Suffix, parse_file_name};

impl Log {
    /// Returns the base offset of the first segment, other than the last, whose `.log` file is
    /// missing while one of its indexes exists. Changes nothing. Call it before [`Log::open`],
    /// which removes such indexes. A missing last segment shows in the log end offset instead.
    ///
    /// A crash during retention or compaction leaves indexes behind, too. Unless `is_settled`
    /// rules that out, only a gap in the synced part of an uncompacted log counts.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn missing_segment(
        disk: &dyn Disk,
        options: &OpenOptions,
        is_settled: bool,
    ) -> Result<Option<i64>, DiskError> {
        let (mut logs, mut indexes) = (BTreeSet::new(), BTreeSet::new());
        for file in disk.list(&options.dir)?.iter().filter_map(|it| parse_file_name(&it.name)) {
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
            let is_missing = if next <= options.log_start_offset {
                false
            } else if is_first {
                is_settled && !options.config.is_tiered && has_epoch_below(disk, options, next)?
            } else {
                is_settled || (!options.config.compact && next <= options.recovery_point)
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
