//! Queues of records that can be searched by digest.

use std::collections::hash_map::Entry as Slot;
use std::collections::{HashMap, VecDeque};

use super::Entry;

/// The records of one side that are read but not classified.
#[derive(Default)]
pub(super) struct Window {
    entries: VecDeque<Entry>,
    counts: HashMap<u64, usize>,
}

/// The position of a record in the source.
#[derive(Clone, Copy, Debug)]
pub(super) struct Origin {
    pub offset: i64,
    /// The number of matched records before it.
    pub rank: u64,
}

/// The most recently classified source records.
pub(super) struct History {
    capacity: usize,
    /// Digests and offsets, oldest first.
    order: VecDeque<(u64, i64)>,
    latest: HashMap<u64, Origin>,
}

impl Window {
    pub(super) fn push(&mut self, entry: Entry) {
        *self.counts.entry(entry.digest).or_default() += 1;
        self.entries.push_back(entry);
    }

    pub(super) fn pop(&mut self) -> Option<Entry> {
        let entry = self.entries.pop_front()?;
        if let Slot::Occupied(mut count) = self.counts.entry(entry.digest) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        Some(entry)
    }

    pub(super) fn front(&self) -> Option<Entry> {
        self.entries.front().copied()
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn contains(&self, digest: u64) -> bool {
        self.counts.contains_key(&digest)
    }

    /// Searches the first `within` records.
    pub(super) fn position(&self, digest: u64, within: usize) -> Option<usize> {
        self.entries.iter().take(within).position(|it| it.digest == digest)
    }
}

impl History {
    pub(super) fn new(capacity: usize) -> Self {
        Self { capacity, order: VecDeque::new(), latest: HashMap::new() }
    }

    pub(super) fn push(&mut self, digest: u64, origin: Origin) {
        if self.order.len() >= self.capacity
            && let Some((oldest, offset)) = self.order.pop_front()
            && self.latest.get(&oldest).is_some_and(|it| it.offset == offset)
        {
            self.latest.remove(&oldest);
        }
        self.order.push_back((digest, origin.offset));
        self.latest.insert(digest, origin);
    }

    /// Finds the latest record with this digest.
    pub(super) fn origin(&self, digest: u64) -> Option<Origin> {
        self.latest.get(&digest).copied()
    }
}
