//! Undo history for offset changes above the high watermark.

use std::collections::{BTreeMap, VecDeque};

use crate::committed_offset::CommittedOffset;

/// Maximum history length, sized for the commits that one partition receives while waiting for a
/// replica.
const CHANGES_MAX: usize = 10_000;
/// Placeholder for a log end offset that is not known yet.
const UNKNOWN_END: i64 = i64::MAX;

/// The latest changes, the oldest first.
#[derive(Debug)]
pub(super) struct Uncommitted {
    changes: VecDeque<OffsetChange>,
    /// The log offset before which no history is available.
    history_start: i64,
    /// Whether the log has been replayed.
    is_loaded: bool,
}

#[derive(Debug)]
struct OffsetChange {
    group: String,
    topic: String,
    partition: i32,
    before: Option<CommittedOffset>,
    /// The log end offset after this change.
    end_offset: i64,
}

impl Default for Uncommitted {
    fn default() -> Self {
        Self { changes: VecDeque::new(), history_start: UNKNOWN_END, is_loaded: false }
    }
}

impl Uncommitted {
    pub(super) fn loaded(&mut self) {
        self.is_loaded = true;
    }

    pub(super) fn push(
        &mut self,
        group: &str,
        topic: &str,
        partition: i32,
        before: Option<CommittedOffset>,
    ) {
        if !self.is_loaded {
            return;
        }
        if self.changes.len() >= CHANGES_MAX {
            self.changes.clear();
            self.history_start = UNKNOWN_END;
        }
        let (group, topic) = (group.to_owned(), topic.to_owned());
        self.changes.push_back(OffsetChange {
            group,
            topic,
            partition,
            before,
            end_offset: UNKNOWN_END,
        });
    }

    /// Notes that all changes so far have been appended, up to `end_offset`.
    pub(super) fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        if self.history_start == UNKNOWN_END {
            self.history_start = end_offset;
        }
        let new = self.changes.iter_mut().rev();
        for change in new.take_while(|change| change.end_offset == UNKNOWN_END) {
            change.end_offset = end_offset;
        }
        while self.changes.front().is_some_and(|change| change.end_offset <= high_watermark) {
            self.changes.pop_front();
        }
    }

    /// The values at `high_watermark` of the group's offsets that have changed since, or `None` if
    /// the history does not reach that far.
    pub(super) fn values_at(
        &self,
        group: &str,
        high_watermark: i64,
    ) -> Option<BTreeMap<(&str, i32), Option<&CommittedOffset>>> {
        if high_watermark < self.history_start {
            return None;
        }
        let mut before = BTreeMap::new();
        let changes = self.changes.iter().filter(|change| change.end_offset > high_watermark);
        for change in changes.filter(|change| change.group == group) {
            let key = (change.topic.as_str(), change.partition);
            before.entry(key).or_insert(change.before.as_ref());
        }
        Some(before)
    }
}
