//! Decides whether compaction explains a record that only one side has. It does if both sides end
//! up with the same record for the key, or with none.

use std::collections::{BTreeSet, HashMap};

use super::{Entry, SOURCE};

/// The unmatched records of a key that nothing has superseded yet.
#[derive(Default)]
struct Unmatched {
    counts: [u64; 2],
    last_source_offset: i64,
}

pub(super) struct Compaction {
    keys_max: usize,
    /// By key, the digest of the latest matched record, unless that is a tombstone.
    values: HashMap<u64, u64>,
    /// Whether `values` lacks keys because of the limit.
    is_incomplete: bool,
    open: HashMap<u64, Unmatched>,
    pub explained: u64,
    pub unchecked: u64,
}

impl Compaction {
    pub(super) fn new(keys_max: usize) -> Self {
        let (values, open) = (HashMap::new(), HashMap::new());
        Self { keys_max, values, is_incomplete: false, open, explained: 0, unchecked: 0 }
    }

    pub(super) fn on_match(&mut self, entry: &Entry) {
        let Some(key) = entry.key else { return };
        self.explained += self.open.remove(&key).map_or(0, |it| it.counts[0] + it.counts[1]);
        if entry.is_tombstone {
            self.values.remove(&key);
        } else if self.values.len() < self.keys_max || self.values.contains_key(&key) {
            self.values.insert(key, entry.digest);
        } else {
            self.is_incomplete = true;
        }
    }

    pub(super) fn on_unmatched(&mut self, side: usize, key: u64, entry: &Entry) {
        let shared = self.values.get(&key).copied();
        if shared == (!entry.is_tombstone).then_some(entry.digest) {
            self.supersede(side, entry);
            // The other side may hold an untracked value that this tombstone should have deleted.
            let is_doubtful = shared.is_none() && self.is_incomplete;
            *(if is_doubtful { &mut self.unchecked } else { &mut self.explained }) += 1;
        } else if self.open.len() < self.keys_max || self.open.contains_key(&key) {
            let open = self.open.entry(key).or_default();
            open.counts[side] += 1;
            if side == SOURCE {
                open.last_source_offset = entry.offset;
            }
        } else {
            self.unchecked += 1;
        }
    }

    /// Accepts the unmatched records of `side` that have the key of the later record `entry`.
    pub(super) fn supersede(&mut self, side: usize, entry: &Entry) {
        let Some(key) = entry.key else { return };
        let Some(Unmatched { counts, .. }) = self.open.get_mut(&key) else { return };
        self.explained += std::mem::take(&mut counts[side]);
        if *counts == [0, 0] {
            self.open.remove(&key);
        }
    }

    /// The unmatched records of each side that compaction cannot have removed from the other.
    pub(super) fn unexplained(&self) -> [u64; 2] {
        self.open.values().fold([0, 0], |sum, it| [sum[0] + it.counts[0], sum[1] + it.counts[1]])
    }

    /// The offset of each key's latest unexplained source record.
    pub(super) fn missing_offsets(&self) -> BTreeSet<i64> {
        let missing = self.open.values().filter(|it| it.counts[SOURCE] > 0);
        missing.map(|it| it.last_source_offset).collect()
    }
}
