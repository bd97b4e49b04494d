//! Offsets of open transactions, which take effect on commit
//! (`OffsetMetadataManager.OpenTransactions`).

use std::collections::{BTreeMap, BTreeSet};

use crate::committed_offset::CommittedOffset;

/// Group, topic and partition.
type Key = (String, String, i32);

/// Pending offsets, indexed by key and by producer.
#[derive(Debug, Default)]
pub(crate) struct PendingOffsets {
    /// Entries are in log order, with at most one per producer.
    by_key: BTreeMap<Key, Vec<(i64, CommittedOffset)>>,
    /// Invariant: has exactly the producers and keys of `by_key`.
    by_producer: BTreeMap<i64, BTreeSet<Key>>,
}

impl PendingOffsets {
    /// Adds a pending offset, replacing the producer's earlier offset for the key.
    pub(crate) fn put(&mut self, producer_id: i64, key: Key, committed: CommittedOffset) {
        let offsets = self.by_key.entry(key.clone()).or_default();
        offsets.retain(|(producer, _)| *producer != producer_id);
        offsets.push((producer_id, committed));
        self.by_producer.entry(producer_id).or_default().insert(key);
    }

    /// Discards the pending offsets of a partition after a non-transactional commit or a deletion,
    /// which is later in the log and so wins. Returns whether there were any.
    pub(crate) fn supersede(&mut self, group: &str, topic: &str, partition: i32) -> bool {
        if self.by_key.is_empty() {
            return false;
        }
        let key = (group.to_owned(), topic.to_owned(), partition);
        let Some(offsets) = self.by_key.remove(&key) else { return false };
        self.unindex(&key, offsets);
        true
    }

    /// Ends a transaction. On commit, returns its offsets that no later record has superseded.
    pub(crate) fn end(
        &mut self,
        producer_id: i64,
        is_committed: bool,
    ) -> Vec<(Key, CommittedOffset)> {
        let mut ended = Vec::new();
        for key in self.by_producer.remove(&producer_id).unwrap_or_default() {
            let Some(mut offsets) = self.by_key.remove(&key) else { continue };
            let Some(at) = offsets.iter().position(|(producer, _)| *producer == producer_id) else {
                continue;
            };
            let later = offsets.split_off(at + 1);
            let committed = offsets.pop().map(|(_, committed)| committed);
            if is_committed {
                self.unindex(&key, offsets);
                offsets = later;
            } else {
                offsets.extend(later);
            }
            if !offsets.is_empty() {
                self.by_key.insert(key.clone(), offsets);
            }
            ended.extend(committed.filter(|_| is_committed).map(|committed| (key, committed)));
        }
        ended
    }

    /// Topics and partitions for which a transaction may still commit an offset of the group.
    pub(crate) fn partitions(&self, group: &str) -> impl Iterator<Item = (String, i32)> {
        let first = (group.to_owned(), String::new(), i32::MIN);
        let entries = self.by_key.range(first..).take_while(move |((id, ..), _)| id == group);
        entries.map(|((_, topic, partition), _)| (topic.clone(), *partition))
    }

    /// The pending offsets of a group, with their topics and partitions.
    pub(crate) fn offsets(
        &self,
        group: &str,
    ) -> impl Iterator<Item = (&String, i32, &CommittedOffset)> {
        let first = (group.to_owned(), String::new(), i32::MIN);
        let entries = self.by_key.range(first..).take_while(move |((id, ..), _)| id == group);
        entries.flat_map(|((_, topic, partition), offsets)| {
            offsets.iter().map(move |(_, offset)| (topic, *partition, offset))
        })
    }

    /// The groups with pending offsets in a topic, once for each partition.
    pub(crate) fn groups_of(&self, topic: &str) -> impl Iterator<Item = &str> {
        self.by_key.keys().filter(move |key| key.1 == topic).map(|(group, ..)| group.as_str())
    }

    fn unindex(&mut self, key: &Key, offsets: Vec<(i64, CommittedOffset)>) {
        for (producer_id, _) in offsets {
            if let Some(keys) = self.by_producer.get_mut(&producer_id) {
                keys.remove(key);
                if keys.is_empty() {
                    self.by_producer.remove(&producer_id);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
