//! The offsets that groups committed, by topic and partition.

mod pending;
mod retained;
mod uncommitted;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};

use crate::committed_offset::CommittedOffset;
use crate::record::{self, Record, RecordError};
use pending::PendingOffsets;
pub(crate) use retained::RetainedOffsets;
use uncommitted::Uncommitted;

type Partitions = BTreeMap<i32, CommittedOffset>;
type Topics = BTreeMap<String, Partitions>;

/// All offsets of one coordinator.
#[derive(Debug, Default)]
pub(crate) struct Offsets {
    groups: BTreeMap<Arc<str>, Topics>,
    /// Invariant: has exactly the pairs of topic and group in `groups`.
    by_topic: BTreeMap<String, BTreeSet<Arc<str>>>,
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

    pub(crate) fn committed_in(
        &self,
        group: &str,
        topic: &str,
    ) -> impl Iterator<Item = (i32, &CommittedOffset)> {
        let partitions = self.groups.get(group).and_then(|topics| topics.get(topic));
        partitions.into_iter().flatten().map(|(partition, offset)| (*partition, offset))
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
        let entry = self.groups.entry(group.into());
        let name = Arc::clone(entry.key());
        let partitions = entry.or_default().entry(topic.to_owned()).or_insert_with(|| {
            self.by_topic.entry(topic.to_owned()).or_default().insert(name);
            Partitions::new()
        });
        let before = partitions.insert(partition, committed);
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
            if let Some(groups) = self.by_topic.get_mut(topic)
                && groups.remove(group)
                && groups.is_empty()
            {
                self.by_topic.remove(topic);
            }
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
        self.remove_all(group, chosen)
    }

    /// Like [`Self::remove_where`], without visiting the committed offsets of other topics.
    pub(crate) fn remove_in_topic(
        &mut self,
        group: &str,
        topic: &str,
        predicate: impl Fn(&CommittedOffset) -> bool,
    ) -> Result<Vec<Record>, RecordError> {
        let pending = self.pending.offsets(group).filter(|(name, ..)| *name == topic);
        let chosen = self
            .committed_in(group, topic)
            .chain(pending.map(|(_, partition, offset)| (partition, offset)))
            .filter(|(_, offset)| predicate(offset))
            .map(|(partition, _)| (topic.to_owned(), partition))
            .collect();
        self.remove_all(group, chosen)
    }

    fn remove_all(
        &mut self,
        group: &str,
        partitions: BTreeSet<(String, i32)>,
    ) -> Result<Vec<Record>, RecordError> {
        let mut tombstones = Vec::with_capacity(partitions.len());
        for (topic, partition) in partitions {
            self.remove(group, &topic, partition);
            tombstones.push(record::offset(group, &topic, partition, None)?);
        }
        Ok(tombstones)
    }

    /// The groups with committed or pending offsets in a topic.
    pub(crate) fn groups_of(&self, topic: &str) -> BTreeSet<Arc<str>> {
        let committed = self.by_topic.get(topic).into_iter().flatten().cloned();
        committed.chain(self.pending.groups_of(topic).map(Arc::from)).collect()
    }
}
