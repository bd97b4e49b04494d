//! The topics of a backup.

use std::collections::BTreeMap;

use barnabas_tiering::format::text;
use barnabas_tiering::{PartitionId, RemoteSegment};
use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

/// The topics of one generation. Deleted topics are retained in the same format.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Generation {
    /// The topics, by name.
    pub topics: Vec<TopicBackup>,
}

/// Everything that is needed to restore one topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicBackup {
    /// The topic name.
    pub name: String,
    /// The topic id.
    #[serde(with = "text")]
    pub id: Uuid,
    /// The config overrides.
    pub configs: BTreeMap<String, String>,
    /// The number of replicas of the first partition.
    pub replication_factor: usize,
    /// All partitions, ascending.
    pub partitions: Vec<PartitionBackup>,
}

/// The log of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionBackup {
    /// The index within the topic.
    pub partition: i32,
    /// The epoch of the leader that made the backup. No batch has a higher one.
    pub leader_epoch: i32,
    /// The log start offset. It may be inside the first segment.
    pub log_start_offset: i64,
    /// The high watermark.
    pub end_offset: i64,
    /// Contiguous segments from the log start offset to exactly the end offset, all in the
    /// cluster's own prefix. Empty if the two offsets are equal.
    pub segments: Vec<RemoteSegment>,
    /// Set if the partition was unavailable and kept an earlier entry: the recovery point of that
    /// entry, or 0 if there was none and the partition is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale_since_ms: Option<i64>,
    /// By the nonce of their pack, the bytes of replaced segments whose records all still exist.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub superseded: BTreeMap<u64, u64>,
    /// Whether a cluster link was copying the log, so its producers may be of another cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_foreign_producers: bool,
    /// Whether the leader found other records than the previous generation has at the same offsets
    /// and leader epoch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rewritten: bool,
}

impl Generation {
    /// All partitions, by topic name and index.
    pub fn logs(&self) -> impl Iterator<Item = (PartitionId, &PartitionBackup)> {
        self.topics.iter().flat_map(|topic| {
            let topic_id = topic.id;
            let logs = topic.partitions.iter();
            logs.map(move |log| (PartitionId { topic_id, partition: log.partition }, log))
        })
    }

    /// Finds a topic by id.
    pub fn topic(&self, id: Uuid) -> Option<&TopicBackup> {
        self.topics.iter().find(|topic| topic.id == id)
    }

    /// The segments of all topics.
    pub fn segments(&self) -> impl Iterator<Item = &RemoteSegment> {
        self.topics.iter().flat_map(TopicBackup::segments)
    }
}

impl TopicBackup {
    /// Finds a partition by index.
    pub fn partition(&self, index: i32) -> Option<&PartitionBackup> {
        self.partitions.get(self.partitions.binary_search_by_key(&index, |it| it.partition).ok()?)
    }

    /// The segments of all partitions.
    pub fn segments(&self) -> impl Iterator<Item = &RemoteSegment> {
        self.partitions.iter().flat_map(|partition| &partition.segments)
    }

    /// The names of the partitions that kept an earlier entry.
    pub fn stale_partitions(&self) -> impl Iterator<Item = String> {
        let stale = self.partitions.iter().filter(|it| it.stale_since_ms.is_some());
        stale.map(move |it| format!("{}-{}", self.name, it.partition))
    }

    /// The size of the record batches.
    pub fn log_bytes(&self) -> u64 {
        self.segments().map(|segment| segment.log_bytes).fold(0, u64::saturating_add)
    }
}

impl PartitionBackup {
    /// Whether the segments cover the offsets without gaps or overlaps.
    pub fn is_contiguous(&self) -> bool {
        let (Some(first), Some(last)) = (self.segments.first(), self.segments.last()) else {
            return self.log_start_offset == self.end_offset;
        };
        (first.base_offset..first.end_offset).contains(&self.log_start_offset)
            && last.end_offset == self.end_offset
            && self.segments.iter().all(|segment| segment.base_offset < segment.end_offset)
            && self.segments.windows(2).all(|pair| pair[0].end_offset == pair[1].base_offset)
    }

    /// Whether `segment` is one of the segments.
    pub fn has(&self, segment: &RemoteSegment) -> bool {
        self.overlapping(segment) == Some(segment)
    }

    /// Removes the segments that `base` has.
    pub(crate) fn shrink(&mut self, base: &Self) {
        self.segments.retain(|it| !base.has(it));
    }

    /// Reverses [`shrink`](Self::shrink): takes the segments for uncovered offsets from `base`.
    pub(crate) fn expand(&mut self, mut base: Vec<RemoteSegment>) {
        base.retain(|it| {
            it.base_offset.max(self.log_start_offset) < it.end_offset.min(self.end_offset)
                && self.overlapping(it).is_none()
        });
        self.segments.extend(base);
        self.segments.sort_by_key(|it| it.base_offset);
    }

    fn overlapping(&self, other: &RemoteSegment) -> Option<&RemoteSegment> {
        let at = self.segments.partition_point(|it| it.end_offset <= other.base_offset);
        self.segments.get(at).filter(|it| it.base_offset < other.end_offset)
    }
}
