//! OffsetFetch (`OffsetMetadataManager.fetchOffsets`).
//!
//! Requests with `require_stable`, and consumers that resume from the offsets, read the latest
//! state; the caller holds the response until all earlier appends are committed. Other requests
//! read the state as of the high watermark.

use std::collections::BTreeMap;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequestTopics, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::committed_offset::CommittedOffset;
use crate::coordinator::Coordinator;
use crate::error::GroupError;
use crate::offsets::Offsets;

const NO_OFFSET: i64 = -1;
const NO_EPOCH: i32 = -1;

/// A point-in-time view of a group's offsets.
#[derive(Debug)]
pub struct GroupOffsets<'a> {
    group: &'a str,
    latest: &'a Offsets,
    /// Earlier values of the offsets that have changed since, by topic and partition.
    before: BTreeMap<(&'a str, i32), Option<&'a CommittedOffset>>,
}

impl Coordinator {
    /// Validates the member id and epoch of an OffsetFetch (KIP-848).
    ///
    /// # Errors
    ///
    /// Fails with UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH or ILLEGAL_GENERATION.
    pub fn check_fetch(
        &self,
        group: &str,
        member_id: Option<&str>,
        epoch: i32,
    ) -> Result<(), GroupError> {
        self.group(group).map_or(Ok(()), |group| group.check_fetch(member_id, epoch))
    }

    /// The latest offsets of a group, including changes above the high watermark.
    #[must_use]
    pub fn latest_offsets<'a>(&'a self, group: &'a str) -> GroupOffsets<'a> {
        GroupOffsets { group, latest: self.offsets(), before: BTreeMap::new() }
    }

    /// The offsets of a group as of `high_watermark`, or `None` if that state is unknown.
    #[must_use]
    pub fn offsets_at<'a>(
        &'a self,
        group: &'a str,
        high_watermark: i64,
    ) -> Option<GroupOffsets<'a>> {
        let before = self.offsets().values_at(group, high_watermark)?;
        Some(GroupOffsets { group, latest: self.offsets(), before })
    }
}

impl GroupOffsets<'_> {
    /// Returns the offsets of the given partitions, -1 where there is none. Topics must have a
    /// name. If they also have an id, offsets committed under another id are ignored.
    #[must_use]
    pub fn fetch(&self, topics: &[OffsetFetchRequestTopics]) -> Vec<OffsetFetchResponseTopics> {
        let topic_response = |topic: &OffsetFetchRequestTopics| {
            let partitions = topic.partition_indexes.iter().map(|partition| {
                let committed = self.get(&topic.name, *partition);
                let is_same = |entry: &&CommittedOffset| same_topic(entry.topic_id, topic.topic_id);
                partition_response(*partition, committed.filter(is_same))
            });
            OffsetFetchResponseTopics {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
            }
        };
        topics.iter().map(topic_response).collect()
    }

    /// Returns all offsets, except those of an earlier topic with the same name. `id_of` returns
    /// the id of a topic, or zero if it does not exist.
    #[must_use]
    pub fn fetch_all(&self, id_of: impl Fn(&str) -> Uuid) -> Vec<OffsetFetchResponseTopics> {
        let mut topics: BTreeMap<&str, BTreeMap<i32, &CommittedOffset>> = BTreeMap::new();
        for (topic, partitions) in self.latest.topics(self.group) {
            topics.insert(topic, partitions.iter().map(|(index, entry)| (*index, entry)).collect());
        }
        for ((topic, partition), before) in &self.before {
            let partitions = topics.entry(topic).or_default();
            match before {
                Some(committed) => partitions.insert(*partition, committed),
                None => partitions.remove(partition),
            };
        }
        let topic_response = |(name, partitions): (&str, BTreeMap<i32, &CommittedOffset>)| {
            let topic_id = id_of(name);
            let partitions: Vec<_> = partitions
                .into_iter()
                .filter(|(_, committed)| same_topic(committed.topic_id, topic_id))
                .map(|(partition, committed)| partition_response(partition, Some(committed)))
                .collect();
            let has_offsets = !partitions.is_empty();
            has_offsets.then(|| OffsetFetchResponseTopics {
                name: name.to_owned(),
                topic_id,
                partitions,
            })
        };
        topics.into_iter().filter_map(topic_response).collect()
    }

    fn get(&self, topic: &str, partition: i32) -> Option<&CommittedOffset> {
        match self.before.get(&(topic, partition)) {
            Some(before) => *before,
            None => self.latest.get(self.group, topic, partition),
        }
    }

    /// Sets UNSTABLE_OFFSET_COMMIT for partitions with a pending transactional commit
    /// (`require_stable`), so that the client retries.
    pub fn withhold_unstable(&self, topics: &mut [OffsetFetchResponseTopics]) {
        let pending = self.latest.pending(self.group).into_iter();
        for (name, partition) in pending.filter(|_| !is_seeded(Bug::ShowUnstableOffsets)) {
            for topic in topics.iter_mut().filter(|topic| topic.name == name) {
                let matching =
                    topic.partitions.iter_mut().filter(|it| it.partition_index == partition);
                matching.for_each(|unstable| {
                    let error_code = ErrorCode::UNSTABLE_OFFSET_COMMIT;
                    *unstable = OffsetFetchResponsePartitions {
                        error_code,
                        ..partition_response(partition, None)
                    };
                });
            }
        }
    }
}

/// Whether two topic ids match. Zero means unknown and matches any id.
fn same_topic(committed: Uuid, requested: Uuid) -> bool {
    committed == Uuid::ZERO || requested == Uuid::ZERO || committed == requested
}

fn partition_response(
    partition: i32,
    committed: Option<&CommittedOffset>,
) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index: partition,
        committed_offset: committed.map_or(NO_OFFSET, |committed| committed.offset),
        committed_leader_epoch: committed.map_or(NO_EPOCH, |committed| committed.leader_epoch),
        metadata: Some(committed.map_or_else(String::new, |committed| committed.metadata.clone())),
        error_code: ErrorCode::NONE,
    }
}
