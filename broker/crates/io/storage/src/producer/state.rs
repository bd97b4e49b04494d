//! All producers of a partition and the transactions that hold back its last stable offset.

use std::collections::{BTreeMap, BTreeSet};

use super::append::ProducerAppend;
use super::entry::ProducerEntry;
use super::transaction::CompletedTxn;

/// Maximum producer ids per partition, since clients can allocate ids freely. The least recently
/// active are evicted as if expired.
const PRODUCERS_MAX: usize = 65_536;

/// State up to (excluding) an offset.
#[derive(Clone, Debug, Default)]
pub(crate) struct Producers {
    /// Boxed, because a tree node has room for 11 values and many partitions have one producer.
    entries: BTreeMap<i64, Box<ProducerEntry>>,
    /// Open transactions: first offset → producer id.
    ongoing: BTreeMap<i64, i64>,
    /// Ended transactions whose marker is not known to be replicated: first offset → marker's.
    unreplicated: BTreeMap<i64, i64>,
    /// Producers that appended since the expired ones were last removed.
    active: BTreeSet<i64>,
    end: i64,
}

impl Producers {
    pub(crate) fn starting_at(end: i64) -> Self {
        Self { end, ..Self::default() }
    }

    /// State as of a snapshot; producers that expired without an open transaction are left out.
    pub(crate) fn restore(
        snapshot: Vec<ProducerEntry>,
        end: i64,
        now_ms: i64,
        expiration_ms: i64,
    ) -> Self {
        let mut state = Self::starting_at(end);
        for entry in snapshot {
            if let Some(first) = entry.txn_first_offset {
                state.ongoing.insert(first, entry.producer_id);
            } else if has_expired(&entry, now_ms, expiration_ms) {
                continue;
            }
            state.entries.insert(entry.producer_id, Box::new(entry));
        }
        state
    }

    /// Like [`Producers::restore`], without expiration.
    pub(crate) fn restore_all(snapshot: Vec<ProducerEntry>, end: i64) -> Self {
        Self::restore(snapshot, end, 0, i64::MAX)
    }

    pub(crate) fn get(&self, producer_id: i64) -> Option<&ProducerEntry> {
        self.entries.get(&producer_id).map(Box::as_ref)
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = &ProducerEntry> {
        self.entries.values().map(Box::as_ref)
    }

    pub(crate) fn count(&self) -> usize {
        self.entries.len()
    }

    /// Forgets the producers without an open transaction. Ended transactions stay unstable until
    /// their markers are replicated.
    pub(crate) fn reset(&mut self) {
        self.entries.retain(|_, entry| entry.txn_first_offset.is_some());
        self.active.clear();
    }

    /// Offset up to which batches are accounted for.
    pub(crate) fn end(&self) -> i64 {
        self.end
    }

    pub(crate) fn set_end(&mut self, end: i64) {
        self.end = end;
    }

    /// Applies a validated append after it was written.
    pub(crate) fn update(&mut self, append: ProducerAppend) {
        let producer_id = append.updated.producer_id;
        for first in append.started {
            self.ongoing.insert(first, producer_id);
        }
        self.entries.insert(producer_id, Box::new(append.updated));
        self.active.insert(producer_id);
        if self.entries.len() > PRODUCERS_MAX {
            self.evict_least_recent();
        }
    }

    /// Ends a transaction; it still counts as unstable until its marker is replicated.
    pub(crate) fn complete(&mut self, txn: CompletedTxn) {
        if self.ongoing.remove(&txn.first_offset).is_some() {
            self.unreplicated.insert(txn.first_offset, txn.last_offset);
        }
    }

    /// The last stable offset once this transaction's marker is replicated. Ignores transactions
    /// that start after the marker, which a follower may append together with it.
    pub(crate) fn last_stable_after(&self, txn: CompletedTxn) -> i64 {
        let mut earlier = self.ongoing.range(..txn.last_offset);
        let other = earlier.find(|(_, id)| **id != txn.producer_id);
        other.map_or(txn.last_offset.saturating_add(1), |(first, _)| *first)
    }

    /// The producers with an open transaction.
    pub(crate) fn in_transaction(&self) -> impl Iterator<Item = &ProducerEntry> {
        self.ongoing.values().filter_map(|id| self.get(*id))
    }

    /// First offset of a transaction that is open, or whose marker is not replicated.
    pub(crate) fn first_unstable(&self) -> Option<i64> {
        let ongoing = self.ongoing.keys().next();
        let unreplicated = self.unreplicated.keys().next();
        ongoing.into_iter().chain(unreplicated).min().copied()
    }

    pub(crate) fn on_high_watermark(&mut self, high_watermark: i64) {
        self.unreplicated.retain(|_, last| *last >= high_watermark);
    }

    /// Removes expired producers without an open transaction. Keeps those that appended since the
    /// last call, regardless of record timestamps. Apache Kafka uses only the timestamps and so
    /// misses duplicates of old records.
    pub(crate) fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        let active = std::mem::take(&mut self.active);
        self.entries.retain(|id, entry| {
            entry.txn_first_offset.is_some()
                || active.contains(id)
                || !has_expired(entry, now_ms, expiration_ms)
        });
    }

    /// Drops completed transactions below a new log start. Keeps producers and open transactions.
    pub(crate) fn truncate_head(&mut self, log_start: i64) {
        self.unreplicated.retain(|_, last| *last >= log_start);
    }

    fn evict_least_recent(&mut self) {
        let mut idle: Vec<(i64, i64)> = self
            .entries
            .values()
            .filter(|entry| entry.txn_first_offset.is_none())
            .map(|entry| (entry.last_timestamp, entry.producer_id))
            .collect();
        idle.sort_unstable();
        // A snapshot written by Apache Kafka can far exceed the limit.
        let excess = self.entries.len() - PRODUCERS_MAX;
        for (_, producer_id) in idle.iter().take(excess.max(PRODUCERS_MAX / 8)) {
            self.entries.remove(producer_id);
            self.active.remove(producer_id);
        }
    }
}

fn has_expired(entry: &ProducerEntry, now_ms: i64, expiration_ms: i64) -> bool {
    now_ms.saturating_sub(entry.last_timestamp) >= expiration_ms
}
