//! The offsets of deleted topics, which return if the topic is restored under its name.
//!
//! Until then they belong to no group, and no request shows them.

use std::collections::BTreeMap;

use barnabas_wire::Uuid;

use crate::committed_offset::{CommittedOffset, OffsetOrigin};
use crate::coordinator::Coordinator;
use crate::group::Group;
use crate::output::GroupOutput;
use crate::record::{self, RetainedKey};

/// Maximum retained offsets per coordinator. Those of the earliest deletions are dropped first.
const RETAINED_MAX: usize = 100_000;
/// The partition of an entry which records only that a share group read the topic. Its start
/// offsets belong to the share coordinator, which deletes them.
const SHARE_MARK: i32 = -1;

impl Coordinator {
    /// Deletes the offsets of deleted topics, but not of recreated topics with the same name.
    /// Retains them if the cluster has backups.
    pub fn topics_deleted(
        &mut self,
        topics: &BTreeMap<Uuid, String>,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let has_backups = self.cluster.has_backups();
        for (id, topic) in topics {
            let deleted_id = |it: &CommittedOffset| match it.topic_id {
                Uuid::ZERO => Some(*id),
                own => topics.contains_key(&own).then_some(own),
            };
            for group in self.offsets.groups_of(topic) {
                let offsets = self.offsets.committed_in(&group, topic).filter(|_| has_backups);
                let offsets = offsets.filter_map(|(partition, it)| {
                    Some((key(&group, topic, deleted_id(it)?, partition), it.clone()))
                });
                for (key, committed) in offsets.collect::<Vec<_>>() {
                    self.put_retained(key, self.renewed(committed, Uuid::ZERO, now_ms), output);
                }
                let tombstones =
                    self.offsets.remove_in_topic(&group, topic, |it| deleted_id(it).is_some());
                output.records.extend(tombstones.unwrap_or_default());
            }
        }
        if has_backups {
            self.mark_share_groups(topics, now_ms, output);
        }
        self.remove_retained(self.retained.excess(RETAINED_MAX), output);
    }

    fn mark_share_groups(
        &mut self,
        topics: &BTreeMap<Uuid, String>,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let keys = self.all_share_groups().flat_map(|(name, group)| {
            let read = group.states().initialized.keys();
            read.filter_map(move |id| Some(key(name, topics.get(id)?, *id, SHARE_MARK)))
        });
        for key in Vec::from_iter(keys) {
            let mark = CommittedOffset {
                offset: 0,
                leader_epoch: -1,
                metadata: String::new(),
                committed_ms: now_ms + self.config.wall_ahead_ms,
                expires_ms: None,
                topic_id: Uuid::ZERO,
                origin: OffsetOrigin::Local,
            };
            self.put_retained(key, mark, output);
        }
    }

    /// Whether a share group read the topic from which a partition was restored.
    pub(in crate::coordinator) fn has_shared(&self, group: &str, id: Uuid, partition: i32) -> bool {
        let restored = self.cluster.topic(id).zip(self.cluster.restored_from(id, partition));
        restored.is_some_and(|(topic, (source, _))| {
            // A coordinator that was not loaded during the deletion has no mark.
            self.has_share_state(group, source)
                || self.retained.contains_key(&key(group, &topic.name, source, SHARE_MARK))
        })
    }

    fn has_share_state(&self, group: &str, topic: Uuid) -> bool {
        let group = self.group(group).and_then(Group::as_share);
        group.is_some_and(|it| it.states().initialized.contains_key(&topic))
    }

    /// Whether an entry is the mark of a share group that has yet to read the restored topic.
    fn is_awaited_mark(&self, key: &RetainedKey) -> bool {
        let is_awaited =
            |id: Uuid| self.has_shared(&key.group, id, 0) && !self.has_share_state(&key.group, id);
        key.partition == SHARE_MARK
            && self.is_share_group(&key.group)
            && self.cluster.topic_by_name(&key.topic).is_some_and(|it| is_awaited(it.id))
    }

    /// Whether [`Self::restore_offsets`] has work for the group.
    #[must_use]
    pub fn awaits_offsets(&self, group: &str) -> bool {
        !self.returning(Some(group)).is_empty()
    }

    /// Gives one group, or all, their offsets in restored topics, up to the restored ends. An
    /// offset that was committed since the restore stays.
    pub fn restore_offsets(&mut self, group: Option<&str>, now_ms: i64, output: &mut GroupOutput) {
        for (key, committed) in self.returning(group) {
            let RetainedKey { group, topic, partition, .. } = &key;
            let (topic_id, partition) = (committed.topic_id, *partition);
            if self.group(group).is_none() && self.create_simple_group(group).is_err() {
                continue;
            }
            let is_in_topic = |it: &CommittedOffset| [topic_id, Uuid::ZERO].contains(&it.topic_id);
            let committed = self.renewed(committed, topic_id, now_ms);
            if !self.offsets.get(group, topic, partition).is_some_and(is_in_topic) {
                output.records.extend(record::offset(group, topic, partition, Some(&committed)));
                self.offsets.put(group, topic, partition, committed.clone());
            }
            // The entry stays, because a restore is cancelled by deleting the topic again.
            let before = self.retained.get(&key).cloned().unwrap_or(committed);
            self.put_retained(key, CommittedOffset { topic_id, ..before }, output);
        }
    }

    /// The offsets that are due, with the id of the restored topic and capped at its end.
    fn returning(&self, group: Option<&str>) -> Vec<(RetainedKey, CommittedOffset)> {
        let due = |key: RetainedKey, it: &CommittedOffset, topic_id: Uuid| {
            let (source, end) = self.cluster.restored_from(topic_id, key.partition)?;
            let is_share = matches!(self.group(&key.group), Some(Group::Share(_)));
            (source == key.topic_id && !is_share).then(|| {
                (key, CommittedOffset { topic_id, offset: it.offset.min(end), ..it.clone() })
            })
        };
        let id_of = |topic: &str| self.cluster.topic_by_name(topic).map(|topic| topic.id);
        let first = key(group.unwrap_or_default(), "", Uuid::ZERO, 0);
        let retained = self.retained.range(first..);
        let retained = retained.take_while(|(key, _)| group.is_none_or(|it| it == key.group));
        let retained = retained.filter_map(|(key, it)| {
            let id = id_of(&key.topic);
            let id = id.filter(|id| *id != it.topic_id && key.partition != SHARE_MARK)?;
            due(key.clone(), it, id)
        });
        let mut all: Vec<_> = retained.collect();
        // A coordinator that was not loaded during the deletion still has the old offsets.
        for group in group.map_or_else(|| self.group_names(), |it| vec![it.to_owned()]) {
            for (topic, partitions) in self.offsets.topics(&group) {
                let Some(id) = id_of(topic) else { continue };
                let stale = partitions.iter().filter(|(_, it)| it.topic_id != id);
                all.extend(
                    stale.filter_map(|(at, it)| due(key(&group, topic, it.topic_id, *at), it, id)),
                );
            }
        }
        all
    }

    /// Drops the leader epoch, which a consumer would validate against another log.
    fn renewed(&self, committed: CommittedOffset, topic_id: Uuid, now_ms: i64) -> CommittedOffset {
        CommittedOffset {
            leader_epoch: -1,
            committed_ms: now_ms + self.config.wall_ahead_ms,
            expires_ms: None,
            topic_id,
            origin: OffsetOrigin::Local,
            ..committed
        }
    }

    fn put_retained(
        &mut self,
        key: RetainedKey,
        committed: CommittedOffset,
        output: &mut GroupOutput,
    ) {
        output.records.extend(record::retained(&key, Some(&committed)));
        self.retained.insert(key, committed);
    }

    pub(super) fn drop_retained(
        &mut self,
        output: &mut GroupOutput,
        is_dropped: impl Fn(&CommittedOffset) -> bool,
    ) {
        let dropped = self.retained.iter().filter(|(_, it)| is_dropped(it)).map(|(key, _)| key);
        let dropped = dropped.filter(|key| !self.is_awaited_mark(key)).cloned().collect();
        self.remove_retained(dropped, output);
    }

    fn remove_retained(&mut self, keys: Vec<RetainedKey>, output: &mut GroupOutput) {
        for key in keys {
            output.records.extend(record::retained(&key, None));
            self.retained.remove(&key);
        }
    }
}

fn key(group: &str, topic: &str, topic_id: Uuid, partition: i32) -> RetainedKey {
    RetainedKey { group: group.to_owned(), topic: topic.to_owned(), topic_id, partition }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::fixture::{Fixture, GROUP, Topics, commit, id};

    const OLD: Uuid = Uuid([1; 16]);
    const DAY_MS: i64 = 86_400_000;

    /// The topic `t` is restored from [`OLD`] with this end offset, or deleted.
    fn set_end(fixture: &mut Fixture, end: Option<i64>) {
        let topics = Vec::from_iter(end.map(|_| ("t", 1)));
        let restored = Some((OLD, end.unwrap_or_default()));
        fixture.coordinator.set_cluster(Arc::new(Topics { version: 0, topics, restored }));
    }

    fn commit_in(fixture: &mut Fixture, topic_id: Uuid, offset: i64) {
        let mut request = commit("", -1, offset);
        request.topics[0].topic_id = topic_id;
        fixture.send_commit(&request, 9);
    }

    fn delete(fixture: &mut Fixture, topic_id: Uuid) {
        set_end(fixture, None);
        let (topics, mut output) = ([(topic_id, "t".to_owned())].into(), GroupOutput::default());
        fixture.coordinator.topics_deleted(&topics, fixture.now_ms, &mut output);
        fixture.collect_output(output);
    }

    fn deleted_at(offset: i64) -> Fixture {
        let mut fixture = Fixture::new();
        commit_in(&mut fixture, OLD, offset);
        delete(&mut fixture, OLD);
        fixture
    }

    /// Returns the group's offset after a restore by the next coordinator.
    fn restore(fixture: &mut Fixture, end: i64) -> Option<i64> {
        fixture.coordinator = fixture.replayed();
        set_end(fixture, Some(end));
        let mut output = GroupOutput::default();
        fixture.coordinator.restore_offsets(None, fixture.now_ms, &mut output);
        fixture.collect_output(output);
        assert!(!fixture.coordinator.awaits_offsets(GROUP));
        let replayed = fixture.replayed();
        replayed.offsets.get(GROUP, "t", 0).filter(|it| it.topic_id == id("t")).map(|it| it.offset)
    }

    #[test]
    fn returns_offsets_up_to_restored_end_until_they_expire() {
        for (days, end, expected) in [(6, 100, Some(40)), (6, 30, Some(30)), (8, 100, None)] {
            let mut fixture = deleted_at(40);
            fixture.advance(days * DAY_MS);
            assert_eq!(fixture.coordinator.groups_len(), 0);
            assert_eq!(restore(&mut fixture, end), expected);
        }
    }

    #[test]
    fn survives_recreated_topic_and_missed_deletion() {
        let (mut recreated, mut missed) = (deleted_at(40), Fixture::new());
        commit_in(&mut recreated, Uuid([2; 16]), 0);
        delete(&mut recreated, Uuid([2; 16]));
        commit_in(&mut missed, OLD, 40);
        assert_eq!([restore(&mut recreated, 100), restore(&mut missed, 100)], [Some(40); 2]);
    }

    #[test]
    fn neither_replaces_later_commit_nor_returns_twice() {
        let mut fixture = deleted_at(40);
        commit_in(&mut fixture, id("t"), 7);
        assert_eq!(restore(&mut fixture, 100), Some(7));
        fixture.log.extend(record::offset(GROUP, "t", 0, None));
        assert_eq!(restore(&mut fixture, 100), None);
    }

    #[test]
    fn drops_earliest_deletions_at_limit() {
        for (bytes, limit) in [(0, RETAINED_MAX), (4_000, RETAINED_MAX / 16)] {
            let mut fixture = deleted_at(40);
            let (_, committed) = fixture.coordinator.retained.first_key_value().unwrap();
            let metadata = "m".repeat(bytes);
            let later = CommittedOffset { committed_ms: 1, metadata, ..committed.clone() };
            let others = (0..).take(limit + 1).map(|it| (key("h", "u", OLD, it), later.clone()));
            others.for_each(|(key, it)| fixture.coordinator.retained.insert(key, it));
            delete(&mut fixture, OLD);
            assert_eq!(fixture.coordinator.retained.len(), limit);
            assert_eq!(restore(&mut fixture, 100), None);
        }
    }
}
