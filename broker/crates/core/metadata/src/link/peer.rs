//! What a link's coordinator exchanges with other brokers.

use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::link_state::{CopyGaps, Cutover, Problem, uuid_text};

/// The partitions of one link that a broker leads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerReport {
    /// The topics with such partitions.
    pub topics: Vec<TopicReport>,
    /// Transient problems, which are not stored.
    pub problems: Vec<Problem>,
}

/// One topic of a [`BrokerReport`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicReport {
    /// The local id.
    #[serde(with = "uuid_text")]
    pub topic_id: Uuid,
    /// Why copying must stop permanently.
    pub fault: Option<Problem>,
    /// A source epoch that the epoch floor must exceed.
    pub needed_epoch: Option<i32>,
    /// What the first copy went past, or waits to go past.
    #[serde(default)]
    pub gaps: CopyGaps,
    /// The partitions that the broker leads.
    pub partitions: Vec<PartitionReport>,
}

/// A leader's view of its copy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionReport {
    /// The index within the topic.
    pub partition: i32,
    /// The local leader epoch.
    pub leader_epoch: i32,
    /// The log start offset.
    #[serde(default)]
    pub log_start: i64,
    /// The log end offset.
    pub log_end: i64,
    /// The high watermark.
    pub committed: i64,
    /// Whether a copied transaction lacks its marker.
    pub has_open_transaction: bool,
    /// Whether the topic is claimed and every replica is known to end at offset 0.
    pub is_unused: bool,
    /// Whether the latest fetch showed that the copy is a prefix of the source.
    pub is_verified: bool,
    /// Whether a quota of the source has recently delayed the leader's fetches.
    #[serde(default)]
    pub is_throttled: bool,
    /// The last known log start offset of the source.
    #[serde(default)]
    pub source_start: i64,
    /// The last known end offset of the source.
    pub source_end: Option<i64>,
    /// How far the copy is behind the source.
    pub lag_ms: Option<i64>,
    /// Set once the seal is committed.
    pub sealed: Option<Cutover>,
}

/// The source's offsets of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupOffsets {
    /// The group id.
    pub group: String,
    /// Whether the offsets are the start offsets of a share group.
    pub is_share: bool,
    /// Whether the group's coordinator in the source has confirmed that it does not exist.
    #[serde(default)]
    pub is_gone: bool,
    /// The offsets in linked topics.
    pub offsets: Vec<SyncedOffset>,
    /// Sent in place of `offsets` that cannot be stored yet: the copies' log starts. They replace
    /// only missing and lower offsets, with which a consumer would skip to the end of the log.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub floors: Vec<SyncedOffset>,
}

/// A group's position in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SyncedOffset {
    /// The topic name.
    pub topic: String,
    /// The local id.
    #[serde(with = "uuid_text")]
    pub topic_id: Uuid,
    /// The index within the topic.
    pub partition: i32,
    /// The next offset to consume.
    pub offset: i64,
    /// The text that the consumer committed with the offset.
    pub metadata: String,
}

/// The result of storing [`GroupOffsets`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SyncOutcome {
    /// The offsets are committed, or were already equal.
    Stored,
    /// The group has local members or a local commit.
    InUse,
    /// The group is in use, and has not reached the source's offsets.
    Behind,
    /// The write failed for this reason.
    Failed(String),
}
