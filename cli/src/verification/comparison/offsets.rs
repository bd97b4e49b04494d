//! Aligns a copy that keeps the source's offsets, as that of a cluster link does.

use super::{Comparison, SOURCE, TARGET};

/// Maximum ranges in one list. The last range takes all further records.
pub(super) const RANGES_MAX: usize = 100;

/// The extent of a copy at the same offsets.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CopyEnd {
    pub offset: i64,
    /// Whether copying has ended, so that later records are each side's own.
    pub is_cutover: bool,
}

/// Source records that the target lacks. Both offsets are inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RecordRange {
    pub first: i64,
    pub last: i64,
    pub records: u64,
}

impl CopyEnd {
    /// Whether the source has deleted offsets that were never copied. A new copy starts anywhere.
    pub(crate) fn is_overtaken(self, source_start: i64) -> bool {
        (1..source_start).contains(&self.offset)
    }
}

impl Comparison {
    /// Classifies one offset. Returns `None` if only source records beyond the copy are left.
    pub(super) fn align_offsets(&mut self, end: CopyEnd) -> Option<()> {
        let fronts = [SOURCE, TARGET].map(|it| self.windows[it].front());
        match fronts.map(|front| front.filter(|it| it.offset < end.offset)) {
            [Some(source), Some(target)] if source == target => self.pair(source, target),
            // Neither retention nor compaction replaces a record.
            [Some(source), Some(target)] if source.offset == target.offset => {
                self.windows[SOURCE].pop();
                self.windows[TARGET].pop();
                self.count_missing(source.offset);
                self.tally.extra += 1;
            }
            [Some(source), target] if target.is_none_or(|it| source.offset < it.offset) => {
                self.skip(SOURCE);
            }
            [_, Some(_)] => self.skip(TARGET),
            [_, None] => {
                let local = self.windows[TARGET].pop()?;
                self.compaction.supersede(SOURCE, &local);
            }
        }
        Some(())
    }
}

/// Adds an offset that is above all earlier ones.
pub(super) fn add_offset(ranges: &mut Vec<RecordRange>, offset: i64, ranges_max: usize) {
    let is_full = ranges.len() >= ranges_max;
    if let Some(range) = ranges.last_mut().filter(|it| is_full || it.last + 1 == offset) {
        range.last = offset;
        range.records += 1;
    } else {
        ranges.push(RecordRange { first: offset, last: offset, records: 1 });
    }
}
