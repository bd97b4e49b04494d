//! The offsets of deleted topics, and their total size.

use std::collections::BTreeMap;
use std::ops::Deref;

use crate::committed_offset::CommittedOffset;
use crate::record::RetainedKey;

/// An offset counts once more for each such length of its names and metadata.
const TEXT_BYTES_PER_OFFSET: usize = 256;

/// A value has the time of the deletion, and the id of the last restored topic that got the offset.
#[derive(Debug, Default)]
pub(crate) struct RetainedOffsets {
    entries: BTreeMap<RetainedKey, CommittedOffset>,
    weight: usize,
}

impl RetainedOffsets {
    pub(crate) fn insert(&mut self, key: RetainedKey, committed: CommittedOffset) {
        self.remove(&key);
        self.weight += weight(&key, &committed);
        self.entries.insert(key, committed);
    }

    pub(crate) fn remove(&mut self, key: &RetainedKey) {
        self.weight -= self.entries.remove(key).map_or(0, |it| weight(key, &it));
    }

    /// The keys of the earliest deletions, without which at most `max` offsets are left.
    pub(crate) fn excess(&self, max: usize) -> Vec<RetainedKey> {
        if self.weight <= max {
            return Vec::new();
        }
        let (mut all, mut left) = (Vec::from_iter(&self.entries), self.weight);
        all.sort_by_key(|(_, it)| it.committed_ms);
        let dropped = all.into_iter().take_while(|(key, it)| {
            let is_over = left > max;
            left -= weight(key, it);
            is_over
        });
        dropped.map(|(key, _)| key.clone()).collect()
    }
}

impl Deref for RetainedOffsets {
    type Target = BTreeMap<RetainedKey, CommittedOffset>;

    fn deref(&self) -> &Self::Target {
        &self.entries
    }
}

fn weight(key: &RetainedKey, committed: &CommittedOffset) -> usize {
    1 + (key.group.len() + key.topic.len() + committed.metadata.len()) / TEXT_BYTES_PER_OFFSET
}
