//! The topics of a complete backup.

use std::collections::BTreeMap;

use barnabas_tiering::format::{self, text};
use barnabas_tiering::{FormatError, RemoteSegment};
use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::error::corrupt;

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
}

impl Generation {
    /// Decodes a stored generation, and checks that its partitions have no gaps.
    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        let generation: Self = format::decode(bytes)?;
        for topic in &generation.topics {
            if let Some(broken) = topic.partitions.iter().find(|it| !it.is_contiguous()) {
                let (name, partition) = (&topic.name, broken.partition);
                return Err(corrupt(format!("the segments of {name}-{partition} have a gap")));
            }
        }
        Ok(generation)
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
}
