//! Which segments the backup of a partition reuses, and which offsets it uploads.

use std::ops::Range;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_tiering::{Lineage, RemoteSegment};

use crate::generation::PartitionBackup;

/// Smaller segments at the end of a backup may be uploaded again together with the new records.
const MERGE_BYTES: u64 = 32 << 20;

/// A leader's log at the moment of its backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The log start offset.
    pub start_offset: i64,
    /// The first offset on the local disk.
    pub local_start_offset: i64,
    /// The high watermark.
    pub end_offset: i64,
    /// The log's leader epochs.
    pub lineage: Lineage,
    /// Whether the cleaner may have removed records since the previous backup.
    pub is_compacted: bool,
}

/// A range of a partition's backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupStep {
    /// The bucket already has these records.
    Reuse(RemoteSegment),
    /// These offsets must be uploaded.
    Upload(Range<i64>),
}

/// The backup of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupPlan {
    /// The log start offset and the end offset.
    pub offsets: Range<i64>,
    /// Contiguous ranges that cover the offsets.
    pub steps: Vec<BackupStep>,
}

impl Cut {
    /// Covers the log with the segments of its manifest, those of the `previous` backup, and
    /// uploads, in this order of preference. `local_bytes` measures a range of the local log.
    pub fn plan<E>(
        &self,
        tiered: &[RemoteSegment],
        previous: &[RemoteSegment],
        local_bytes: impl Fn(Range<i64>) -> Result<u64, E>,
    ) -> Result<BackupPlan, E> {
        let tiered = if self.is_compacted { &[][..] } else { self.usable(tiered) };
        // A crash can lower the log start offset below that of the manifest.
        let start = self.start_offset.max(tiered.first().map_or(0, |first| first.base_offset));
        let tiered_end = tiered.last().map_or(0, |last| last.end_offset);
        let mut reused: Vec<_> = tiered.iter().collect();
        for (position, segment) in self.usable(previous).iter().enumerate() {
            // An earlier log start offset may be inside a batch, where no upload can end.
            let follows_gap = position == 0 && segment.base_offset > start;
            // Deleted records must leave the bucket with the last generation that needs them.
            let has_deleted = segment.base_offset < start && self.local_start_offset <= start;
            if segment.base_offset >= tiered_end
                && !follows_gap
                && !has_deleted
                && self.lineage.contains(segment)
                && self.is_unchanged(segment, &local_bytes)?
            {
                reused.push(segment);
            }
        }
        let mut end = self.end_offset;
        if is_seeded(Bug::SkipBackupTail) {
            end = reused.last().map_or(end, |last| last.end_offset);
        }
        // As in a binary counter, this leaves a logarithmic number of small segments, and uploads a
        // record a logarithmic number of times.
        while let Some(last) = reused.last()
            && last.end_offset < end
            && last.base_offset >= self.local_start_offset.max(tiered_end)
            && last.log_bytes < MERGE_BYTES
            && last.log_bytes < 2 * local_bytes(last.end_offset..end)?
        {
            reused.pop();
        }
        Ok(BackupPlan { offsets: start..end, steps: fill_gaps(start..end, &reused) })
    }

    /// Whether the log still has every record of the `previous` backup.
    pub fn keeps<E>(
        &self,
        previous: &PartitionBackup,
        local_bytes: impl Fn(Range<i64>) -> Result<u64, E>,
    ) -> Result<bool, E> {
        let PartitionBackup { log_start_offset: start, end_offset: end, .. } = *previous;
        let bytes = previous.segments.iter().map(|it| it.log_bytes).fold(0, u64::saturating_add);
        Ok(self.start_offset <= start
            && self.end_offset >= end
            && previous.segments.last().is_none_or(|last| self.lineage.contains(last))
            && (!self.is_compacted || local_bytes(start..end)? == bytes))
    }

    /// The segments that belong to this log, and end within the cut.
    fn usable<'a>(&self, segments: &'a [RemoteSegment]) -> &'a [RemoteSegment] {
        let committed =
            &segments[..segments.partition_point(|it| it.end_offset <= self.end_offset)];
        let expired = committed.partition_point(|it| it.end_offset <= self.start_offset);
        self.lineage.common_prefix(&committed[expired..])
    }

    /// A compacted log is backed up exactly as it is. An old segment next to a newly cleaned one
    /// could bring back a key whose tombstone is gone.
    fn is_unchanged<E>(
        &self,
        segment: &RemoteSegment,
        local_bytes: impl Fn(Range<i64>) -> Result<u64, E>,
    ) -> Result<bool, E> {
        Ok(!self.is_compacted
            || (segment.base_offset >= self.start_offset
                && local_bytes(segment.base_offset..segment.end_offset)? == segment.log_bytes))
    }
}

fn fill_gaps(offsets: Range<i64>, reused: &[&RemoteSegment]) -> Vec<BackupStep> {
    let (mut steps, mut next) = (Vec::new(), offsets.start);
    for &segment in reused {
        if next < segment.base_offset {
            steps.push(BackupStep::Upload(next..segment.base_offset));
        }
        steps.push(BackupStep::Reuse(segment.clone()));
        next = segment.end_offset;
    }
    if next < offsets.end {
        steps.push(BackupStep::Upload(next..offsets.end));
    }
    steps
}
