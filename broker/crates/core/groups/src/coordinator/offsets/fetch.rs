//! OffsetFetch (`OffsetMetadataManager.fetchOffsets`).
//!
//! With `require_stable`, and for consumers that go on from them, offsets are those of now: the
//! answer leaves the shell only when everything appended before is committed. Without, they are
//! those that are committed already.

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

/// The offsets of one group at one time.
#[derive(Debug)]
pub struct GroupOffsets<'a> {
    group: &'a str,
    now: &'a Offsets,
    /// What differed at that time, by topic and partition.
    before: BTreeMap<(&'a str, i32), Option<&'a CommittedOffset>>,
}

impl Coordinator {
    /// Whether an OffsetFetch is answered that names a member, by its id and epoch (KIP-848).
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH, ILLEGAL_GENERATION.
    pub fn check_fetch(
        &self,
        group: &str,
        member_id: Option<&str>,
        epoch: i32,
    ) -> Result<(), GroupError> {
        self.group(group).map_or(Ok(()), |group| group.check_fetch(member_id, epoch))
    }

    /// The offsets of a group as they are, with changes that may not be committed yet.
    #[must_use]
    pub fn offsets_now<'a>(&'a self, group: &'a str) -> GroupOffsets<'a> {
        GroupOffsets { group, now: self.offsets(), before: BTreeMap::new() }
    }

    /// The offsets of a group when the log ended at the high watermark; none if it is not known
    /// what they were then.
    #[must_use]
    pub fn offsets_at<'a>(
        &'a self,
        group: &'a str,
        high_watermark: i64,
    ) -> Option<GroupOffsets<'a>> {
        let before = self.offsets().before(group, high_watermark)?;
        Some(GroupOffsets { group, now: self.offsets(), before })
    }
}

impl GroupOffsets<'_> {
    /// Those of the given partitions, -1 where there is none. Topics must carry their name; with an
    /// id as well, an offset committed for another id is none.
    #[must_use]
    pub fn of(&self, topics: &[OffsetFetchRequestTopics]) -> Vec<OffsetFetchResponseTopics> {
        let of_topic = |topic: &OffsetFetchRequestTopics| {
            let partitions = topic.partition_indexes.iter().map(|partition| {
                let committed = self.get(&topic.name, *partition);
                let is_same = |known: &&CommittedOffset| same_topic(known.topic_id, topic.topic_id);
                answer(*partition, committed.filter(is_same))
            });
            OffsetFetchResponseTopics {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
            }
        };
        topics.iter().map(of_topic).collect()
    }

    /// All of them. `id_of` returns the id of a topic, zero if there is none: offsets of an earlier
    /// topic of that name are left out.
    #[must_use]
    pub fn all(&self, id_of: impl Fn(&str) -> Uuid) -> Vec<OffsetFetchResponseTopics> {
        let mut topics: BTreeMap<&str, BTreeMap<i32, &CommittedOffset>> = BTreeMap::new();
        for (topic, partitions) in self.now.topics(self.group) {
            topics.insert(topic, partitions.iter().map(|(index, known)| (*index, known)).collect());
        }
        for ((topic, partition), before) in &self.before {
            let partitions = topics.entry(topic).or_default();
            match before {
                Some(committed) => partitions.insert(*partition, committed),
                None => partitions.remove(partition),
            };
        }
        let of_topic = |(name, partitions): (&str, BTreeMap<i32, &CommittedOffset>)| {
            let topic_id = id_of(name);
            let partitions: Vec<_> = partitions
                .into_iter()
                .filter(|(_, committed)| same_topic(committed.topic_id, topic_id))
                .map(|(partition, committed)| answer(partition, Some(committed)))
                .collect();
            let is_any = !partitions.is_empty();
            is_any.then(|| OffsetFetchResponseTopics {
                name: name.to_owned(),
                topic_id,
                partitions,
            })
        };
        topics.into_iter().filter_map(of_topic).collect()
    }

    fn get(&self, topic: &str, partition: i32) -> Option<&CommittedOffset> {
        match self.before.get(&(topic, partition)) {
            Some(before) => *before,
            None => self.now.get(self.group, topic, partition),
        }
    }

    /// Takes back the answers for partitions for which a transaction that is open may yet commit
    /// another offset (`require_stable`): the client asks again.
    pub fn withhold_unstable(&self, topics: &mut [OffsetFetchResponseTopics]) {
        let pending = self.now.pending(self.group).into_iter();
        for (name, partition) in pending.filter(|_| !is_seeded(Bug::ShowUnstableOffsets)) {
            for topic in topics.iter_mut().filter(|topic| topic.name == name) {
                let of_it =
                    topic.partitions.iter_mut().filter(|it| it.partition_index == partition);
                of_it.for_each(|unstable| {
                    let error_code = ErrorCode::UNSTABLE_OFFSET_COMMIT;
                    *unstable =
                        OffsetFetchResponsePartitions { error_code, ..answer(partition, None) };
                });
            }
        }
    }
}

/// Whether an offset committed for one id answers a question for another; zero is "not known".
fn same_topic(committed: Uuid, asked: Uuid) -> bool {
    committed == Uuid::ZERO || asked == Uuid::ZERO || committed == asked
}

fn answer(partition: i32, committed: Option<&CommittedOffset>) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index: partition,
        committed_offset: committed.map_or(NO_OFFSET, |committed| committed.offset),
        committed_leader_epoch: committed.map_or(NO_EPOCH, |committed| committed.leader_epoch),
        metadata: Some(committed.map_or_else(String::new, |committed| committed.metadata.clone())),
        error_code: ErrorCode::NONE,
    }
}
