//! Aligns the records of a source partition with those of its copy. No I/O.
//!
//! A mirror changes offsets, so its records are matched by digest and order. After a mismatch,
//! the comparison looks ahead by a bounded window. Beyond the window, it assumes that the older
//! record is the one that the other side lacks. A wrong guess can misclassify or overstate a
//! difference, but cannot hide one. A link's records are matched by offset.

mod compaction;
mod groups;
mod offsets;
mod window;

pub(super) use groups::GroupPosition;
pub(super) use offsets::{CopyEnd, RecordRange};

use self::compaction::Compaction;
use self::offsets::{RANGES_MAX, add_offset};
use self::window::{History, Origin, Window};

/// Index of the source in a pair.
pub(super) const SOURCE: usize = 0;
/// Index of the target in a pair.
pub(super) const TARGET: usize = 1;

/// A committed record, without its content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub offset: i64,
    pub timestamp: i64,
    /// Covers the key, value, headers and timestamp.
    pub digest: u64,
    /// The digest of the key, unless the key is null.
    pub key: Option<u64>,
    pub is_tombstone: bool,
}

/// What a log may have removed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cleanup {
    /// The log start offset, which is an upper bound of the records that retention deleted.
    pub start: i64,
    /// The latest timestamp of a record that retention can have deleted.
    pub expiry_ms: i64,
    pub is_compacted: bool,
}

/// Memory limits of one comparison.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// Records to look ahead on each side, and to remember for detecting duplicates.
    pub window: usize,
    /// Keys to track in a compacted partition.
    pub keys: usize,
}

/// Record counts of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub matched: u64,
    /// Only in the source, although later records were copied.
    pub missing: u64,
    /// Only in the source, after the last copied record.
    pub pending: u64,
    /// Copied again.
    pub duplicates: u64,
    /// Only in the target.
    pub extra: u64,
    /// Removed from one side by retention or compaction.
    pub trimmed: u64,
    /// Only on one side of a compacted partition that exceeds [`Limits::keys`].
    pub unchecked: u64,
}

/// Whether an unmatched record can still precede the other log's start.
#[derive(Clone, Copy)]
enum Alignment {
    None,
    /// All matches have this digest. Retention may have cut a run of identical records.
    Run(u64),
    Complete,
}

/// The state of comparing one partition. Pairs are indexed by [`SOURCE`] and [`TARGET`].
pub(super) struct Comparison {
    windows: [Window; 2],
    cleanup: [Cleanup; 2],
    /// Source records before this offset must be in the target.
    goal: i64,
    limits: Limits,
    history: History,
    compaction: Compaction,
    alignment: Alignment,
    /// Records that precede the other side's log start.
    leading: [u64; 2],
    tally: Tally,
    groups: Vec<GroupPosition>,
    /// Set if the target keeps the source's offsets.
    pub copy_end: Option<CopyEnd>,
    /// The missing records before the end of such a copy.
    gaps: Vec<RecordRange>,
    /// The source's records after the cut-over, as at most one range.
    tail: Vec<RecordRange>,
}

impl Comparison {
    pub(super) fn new(
        cleanup: [Cleanup; 2],
        goal: i64,
        groups: Vec<GroupPosition>,
        limits: Limits,
    ) -> Self {
        Self {
            windows: Default::default(),
            cleanup,
            goal,
            limits,
            history: History::new(limits.window),
            compaction: Compaction::new(limits.keys),
            alignment: Alignment::None,
            leading: [0; 2],
            tally: Tally::default(),
            groups,
            copy_end: None,
            gaps: Vec::new(),
            tail: Vec::new(),
        }
    }

    /// Appends the next records of a side.
    pub(super) fn extend(&mut self, side: usize, entries: impl IntoIterator<Item = Entry>) {
        entries.into_iter().for_each(|entry| self.windows[side].push(entry));
    }

    /// Updates a log start offset that has advanced during the comparison.
    pub(super) fn set_start(&mut self, side: usize, start: i64) {
        self.cleanup[side].start = start;
    }

    /// Compares until a side needs more records, and returns that side. Returns `None` once all
    /// target records are classified. The source's end must be looked up after the target's.
    pub(super) fn advance(&mut self, has_more: [bool; 2]) -> Option<usize> {
        loop {
            if let Some(side) = self.side_below(1, has_more) {
                return Some(side);
            }
            if let Some(end) = self.copy_end {
                self.align_offsets(end)?;
                continue;
            }
            let target = self.windows[TARGET].front()?;
            match self.windows[SOURCE].front() {
                Some(source) if source.digest == target.digest => self.pair(source, target),
                Some(source) if self.history.origin(target.digest).is_none() => {
                    if let Some(side) = self.side_below(self.limits.window, has_more) {
                        return Some(side);
                    }
                    let (side, count) = self.unmatched(source, target, has_more[SOURCE]);
                    (0..count).for_each(|_| self.skip(side));
                }
                _ => self.skip(TARGET),
            }
        }
    }

    /// After [`Self::advance`] returned `None`: whether the target has yet to reach the goal.
    pub(super) fn is_behind(&self) -> bool {
        self.windows[SOURCE].front().is_some_and(|next| next.offset < self.goal)
    }

    /// Counts the buffered source records as not copied yet. The target must not grow afterwards.
    pub(super) fn drain_source(&mut self) {
        while let Some(entry) = self.windows[SOURCE].pop() {
            if self.copy_end.is_some_and(|it| it.is_cutover) {
                self.tally.missing += 1;
                add_offset(&mut self.tail, entry.offset, 1);
            } else {
                self.tally.pending += u64::from(entry.offset < self.goal);
            }
            self.compaction.supersede(TARGET, &entry);
            self.groups.iter_mut().for_each(|group| group.on_pending(entry.offset));
        }
    }

    /// The missing records of a copy at the same offsets. Of a compacted key, only the latest.
    pub(super) fn only_in_source(&self) -> Vec<RecordRange> {
        let mut ranges = Vec::new();
        for offset in self.compaction.missing_offsets() {
            add_offset(&mut ranges, offset, RANGES_MAX);
        }
        ranges.extend(self.gaps.iter().chain(&self.tail));
        ranges.sort_unstable();
        ranges
    }

    pub(super) fn finish(self) -> (Tally, Vec<GroupPosition>) {
        let mut tally = self.tally;
        let mut unexplained = self.compaction.unexplained();
        // Retention removes a prefix, so it explains the leading records of only one side. Those of
        // a link were checked by offset.
        if self.leading.contains(&0) || self.is_compacted() || self.copy_end.is_some() {
            tally.trimmed += self.leading[SOURCE] + self.leading[TARGET];
        } else {
            unexplained = self.leading;
        }
        tally.missing += unexplained[SOURCE];
        tally.extra += unexplained[TARGET];
        tally.trimmed += self.compaction.explained;
        tally.unchecked = self.compaction.unchecked;
        (tally, self.groups)
    }

    fn count_missing(&mut self, offset: i64) {
        self.tally.missing += 1;
        add_offset(&mut self.gaps, offset, RANGES_MAX);
    }

    /// Keeps a source record for detecting duplicates, which only a mirror can create.
    fn remember(&mut self, digest: u64, origin: Origin) {
        if self.copy_end.is_none() {
            self.history.push(digest, origin);
        }
    }

    fn is_compacted(&self) -> bool {
        self.cleanup.iter().any(|it| it.is_compacted)
    }

    fn side_below(&self, records: usize, has_more: [bool; 2]) -> Option<usize> {
        [SOURCE, TARGET].into_iter().find(|it| has_more[*it] && self.windows[*it].len() < records)
    }

    fn pair(&mut self, source: Entry, target: Entry) {
        for window in &mut self.windows {
            window.pop();
        }
        let origin = Origin { offset: source.offset, rank: self.tally.matched };
        self.remember(source.digest, origin);
        self.tally.matched += 1;
        self.alignment = match self.alignment {
            Alignment::None => Alignment::Run(source.digest),
            Alignment::Run(digest) if digest == source.digest => Alignment::Run(digest),
            _ => Alignment::Complete,
        };
        if self.is_compacted() {
            self.compaction.on_match(&source);
        }
        self.groups.iter_mut().for_each(|group| group.on_match(origin, target.offset));
    }

    /// Given different first records, returns the side that has unmatched records, and how many.
    fn unmatched(&self, source: Entry, target: Entry, has_more_source: bool) -> (usize, usize) {
        let [sources, targets] = &self.windows;
        match (sources.contains(target.digest), targets.contains(source.digest)) {
            (true, true) => {
                let within = sources.position(target.digest, usize::MAX).unwrap_or(1);
                targets.position(source.digest, within).map_or((SOURCE, within), |it| (TARGET, it))
            }
            (true, false) => (SOURCE, 1),
            (false, true) => (TARGET, 1),
            (false, false) => {
                let is_tie = target.timestamp == source.timestamp;
                let is_older = target.timestamp < source.timestamp
                    || is_tie && self.is_leading(TARGET, &target);
                (if is_older || !has_more_source { TARGET } else { SOURCE }, 1)
            }
        }
    }

    /// Whether retention may have deleted the record from the other side.
    fn is_leading(&self, side: usize, entry: &Entry) -> bool {
        let is_at_start = match self.alignment {
            Alignment::None => true,
            Alignment::Run(digest) => digest == entry.digest,
            Alignment::Complete => false,
        };
        let Cleanup { start, expiry_ms, .. } = self.cleanup[1 - side];
        let is_before_start = match self.copy_end {
            Some(_) => entry.offset < start,
            None => is_at_start && self.leading[side] < start.unsigned_abs(),
        };
        is_before_start && entry.timestamp <= expiry_ms
    }

    /// Classifies the first record of a side as one that has no match.
    fn skip(&mut self, side: usize) {
        let Some(entry) = self.windows[side].pop() else { return };
        let is_leading = self.is_leading(side, &entry);
        if side == SOURCE {
            let origin = Origin { offset: entry.offset, rank: self.tally.matched };
            self.remember(entry.digest, origin);
            if is_leading {
                self.groups.iter_mut().for_each(|group| group.on_expired(entry.offset));
            }
        } else if let Some(origin) = self.history.origin(entry.digest).filter(|_| !is_leading) {
            self.groups.iter_mut().for_each(|group| group.on_copy(origin, entry.offset));
            self.tally.duplicates += 1;
            return;
        } else {
            let next = self.windows[SOURCE].front().map(|it| it.offset);
            self.groups.iter_mut().for_each(|group| group.on_target_only(next, entry.offset));
        }
        if is_leading {
            self.leading[side] += 1;
        } else if let Some(key) = entry.key.filter(|_| self.cleanup[1 - side].is_compacted) {
            self.compaction.on_unmatched(side, key, &entry);
        } else if side == SOURCE {
            self.count_missing(entry.offset);
        } else {
            self.tally.extra += 1;
        }
    }
}

#[cfg(test)]
mod tests;
