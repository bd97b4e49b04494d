//! The offsets that groups committed, by topic and partition.

mod pending;
mod uncommitted;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};

use crate::committed_offset::CommittedOffset;
use crate::record::{self, Record, RecordError};
use pending::PendingOffsets;
use uncommitted::Uncommitted;

type Partitions = BTreeMap<i32, CommittedOffset>;
type Topics = BTreeMap<String, Partitions>;

/// All offsets of one coordinator.
#[derive(Debug, Default)]
pub(crate) struct Offsets {
    groups: BTreeMap<String, Topics>,
    count: usize,
    pending: PendingOffsets,
    uncommitted: Uncommitted,
}

impl Offsets {
    pub(crate) fn get(&self, group: &str, topic: &str, partition: i32) -> Option<&CommittedOffset> {
        self.groups.get(group)?.get(topic)?.get(&partition)
    }

    pub(crate) fn topics(&self, group: &str) -> impl Iterator<Item = (&String, &Partitions)> {
        self.groups.get(group).into_iter().flatten()
    }

    pub(crate) fn committed(
        &self,
        group: &str,
    ) -> impl Iterator<Item = (&String, i32, &CommittedOffset)> {
        self.topics(group).flat_map(|(topic, partitions)| {
            partitions.iter().map(move |(partition, offset)| (topic, *partition, offset))
        })
    }

    pub(crate) fn committed_and_pending(
        &self,
        group: &str,
    ) -> impl Iterator<Item = (&String, i32, &CommittedOffset)> {
        self.committed(group).chain(self.pending.offsets(group))
    }

    pub(crate) fn has_any(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    pub(crate) fn len(&self) -> usize {
        self.count
    }

    pub(crate) fn put(
        &mut self,
        group: &str,
        topic: &str,
        partition: i32,
        committed: CommittedOffset,
    ) {
        self.pending.supersede(group, topic, partition);
        self.insert(group, topic, partition, committed);
    }

    /// Stores an offset as pending until the producer's transaction ends.
    pub(crate) fn put_pending(
        &mut self,
        producer_id: i64,
        group: &str,
        topic: &str,
        partition: i32,
        committed: CommittedOffset,
    ) {
        let key = (group.to_owned(), topic.to_owned(), partition);
        self.pending.put(producer_id, key, committed);
    }

    /// Applies a producer's pending offsets on commit, or discards them on abort.
    pub(crate) fn end_transaction(&mut self, producer_id: i64, is_committed: bool) {
        let is_committed = is_committed || is_seeded(Bug::CommitAbortedOffsets);
        for ((group, topic, partition), committed) in self.pending.end(producer_id, is_committed) {
            self.insert(&group, &topic, partition, committed);
        }
    }

    /// The partitions for which the group has pending transactional offsets.
    pub(crate) fn pending(&self, group: &str) -> Vec<(String, i32)> {
        self.pending.partitions(group).collect()
    }

    fn insert(&mut self, group: &str, topic: &str, partition: i32, committed: CommittedOffset) {
        let topics = self.groups.entry(group.to_owned()).or_default();
        let before = topics.entry(topic.to_owned()).or_default().insert(partition, committed);
        self.count += usize::from(before.is_none());
        self.uncommitted.push(group, topic, partition, before);
    }

    /// Removes the committed offset and those of open transactions. Returns whether there were any:
    /// the log then needs a tombstone.
    pub(crate) fn remove(&mut self, group: &str, topic: &str, partition: i32) -> bool {
        let was_pending = self.pending.supersede(group, topic, partition);
        self.remove_committed(group, topic, partition) || was_pending
    }

    fn remove_committed(&mut self, group: &str, topic: &str, partition: i32) -> bool {
        let Some(topics) = self.groups.get_mut(group) else { return false };
        let Some(partitions) = topics.get_mut(topic) else { return false };
        let before = partitions.remove(&partition);
        let removed = before.is_some();
        self.count -= usize::from(removed);
        if partitions.is_empty() {
            topics.remove(topic);
        }
        if topics.is_empty() {
            self.groups.remove(group);
        }
        if removed {
            self.uncommitted.push(group, topic, partition, before);
        }
        removed
    }

    /// The values at `high_watermark` of the offsets that have changed since.
    pub(crate) fn values_at(
        &self,
        group: &str,
        high_watermark: i64,
    ) -> Option<BTreeMap<(&str, i32), Option<&CommittedOffset>>> {
        self.uncommitted.values_at(group, high_watermark)
    }

    /// Marks the end of log replay.
    pub(crate) fn loaded(&mut self) {
        self.uncommitted.loaded();
    }

    /// Notes that all changes so far have been appended, up to `end_offset`.
    pub(crate) fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        self.uncommitted.appended(end_offset, high_watermark);
    }

    /// Removes the partitions of `group` with a committed or pending offset that matches
    /// `predicate`. Returns their tombstones.
    pub(crate) fn remove_where(
        &mut self,
        group: &str,
        mut predicate: impl FnMut(&str, i32, &CommittedOffset) -> bool,
    ) -> Result<Vec<Record>, RecordError> {
        let chosen: BTreeSet<(String, i32)> = self
            .committed_and_pending(group)
            .filter(|(topic, partition, offset)| predicate(topic, *partition, offset))
            .map(|(topic, partition, _)| (topic.clone(), partition))
            .collect();
        let mut tombstones = Vec::with_capacity(chosen.len());
        for (topic, partition) in chosen {
            self.remove(group, &topic, partition);
            tombstones.push(record::offset(group, &topic, partition, None)?);
        }
        Ok(tombstones)
    }

    /// The groups with committed or pending offsets.
    pub(crate) fn groups_with_offsets(&self) -> BTreeSet<String> {
        self.groups.keys().chain(self.pending.groups()).cloned().collect()
    }
}
