//! What offsets were before changes that the other replicas do not have yet.

use std::collections::{BTreeMap, VecDeque};

use crate::committed_offset::CommittedOffset;

/// Changes remembered at most: what one partition takes in while a replica is waited for.
const CHANGES_MAX: usize = 10_000;
/// Stands for a log end offset that is not known yet.
const UNKNOWN_END: i64 = i64::MAX;

/// The latest changes, the oldest first.
#[derive(Debug)]
pub(super) struct Uncommitted {
    changes: VecDeque<Change>,
    /// Where the log ended after changes that are not remembered.
    forgotten_until: i64,
    /// Whether the log has been replayed.
    is_loaded: bool,
}

#[derive(Debug)]
struct Change {
    group: String,
    topic: String,
    partition: i32,
    before: Option<CommittedOffset>,
    /// Where the log ends with this change in it.
    end_offset: i64,
}

impl Default for Uncommitted {
    fn default() -> Self {
        Self { changes: VecDeque::new(), forgotten_until: UNKNOWN_END, is_loaded: false }
    }
}

impl Uncommitted {
    pub(super) fn loaded(&mut self) {
        self.is_loaded = true;
    }

    pub(super) fn push(
        &mut self,
        (group, topic, partition): (&str, &str, i32),
        before: Option<CommittedOffset>,
    ) {
        if !self.is_loaded {
            return;
        }
        if self.changes.len() >= CHANGES_MAX {
            self.changes.clear();
            self.forgotten_until = UNKNOWN_END;
        }
        let (group, topic) = (group.to_owned(), topic.to_owned());
        self.changes.push_back(Change { group, topic, partition, before, end_offset: UNKNOWN_END });
    }

    /// All changes so far are in the log, which ends at `end_offset`.
    pub(super) fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        if self.forgotten_until == UNKNOWN_END {
            self.forgotten_until = end_offset;
        }
        let new = self.changes.iter_mut().rev();
        for change in new.take_while(|change| change.end_offset == UNKNOWN_END) {
            change.end_offset = end_offset;
        }
        while self.changes.front().is_some_and(|change| change.end_offset <= high_watermark) {
            self.changes.pop_front();
        }
    }

    /// What the offsets of a group were when the log ended at the high watermark, where that
    /// differs from now; none if it is not known.
    pub(super) fn before(
        &self,
        group: &str,
        high_watermark: i64,
    ) -> Option<BTreeMap<(&str, i32), Option<&CommittedOffset>>> {
        if high_watermark < self.forgotten_until {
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
