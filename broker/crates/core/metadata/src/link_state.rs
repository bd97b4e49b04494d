//! The part of [`crate::link`] that the image stores. The JSON of these types is in the metadata
//! log and in backups, so a new field needs a default.

mod definition;
mod problem;
pub mod uuid_text;

pub use definition::{DesiredState, LinkDefinition, Selection};
pub use problem::{Problem, Reason};

use std::collections::BTreeMap;
use std::fmt;

use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::record::MetadataRecord;
use crate::reserved::{LinkEntry, StoredEntry};

/// Keeps the JSON of one record below the maximum length of a config value.
const CUTOVERS_PER_RECORD: usize = 200;

/// A link and its progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Link {
    /// Unique in the cluster.
    pub name: String,
    /// What the user requested.
    pub definition: LinkDefinition,
    /// Fences outdated coordinators. Rises by any amount, and never repeats for a name.
    pub revision: i64,
    /// The progress of the cut-over.
    pub phase: LinkPhase,
    /// Pinned before the first topic is added.
    pub source_cluster_id: Option<String>,
    /// Whether the link only remains because it has read-only topics.
    pub is_deleted: bool,
    /// Whether a restore paused the link. Cleared when the desired state changes.
    pub is_restored: bool,
    /// The copy has everything that the source had at this wall-clock time.
    pub synced_at_ms: Option<i64>,
    /// The copied group offsets were read at this wall-clock time, or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offsets_synced_at_ms: Option<i64>,
    /// The wall-clock time at which the cut-over began.
    pub stopped_at_ms: Option<i64>,
    /// The offsets that the source is known to have written since the cut-over.
    #[serde(default)]
    pub late_records: i64,
}

/// How a link ends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum CutoverKind {
    /// After the copy has caught up with an idle source.
    #[default]
    Promotion,
    /// Immediately, without the source.
    Failover,
}

/// The progress of a link's cut-over.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum LinkPhase {
    /// No cut-over has begun. The link may be paused, or wait for its promotion.
    #[default]
    Mirroring,
    /// The topics are being sealed and released. Cannot be cancelled.
    Stopping(CutoverKind),
    /// All topics are writable.
    Finished(CutoverKind),
}

/// The state of a link as users see it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum LinkState {
    /// Copies records.
    #[default]
    Mirroring,
    /// Paused by the user or by a restore.
    Paused,
    /// A promotion is waiting or in progress.
    Promoting,
    /// The promotion is complete.
    Promoted,
    /// A failover is in progress.
    FailingOver,
    /// The failover is complete.
    FailedOver,
    /// Deleted, but some of its topics are still read-only.
    Deleted,
}

/// Who may write to a linked topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TopicAccess {
    /// No writer: the leaders check that an existing topic never had a record.
    Claiming,
    /// Only the link.
    #[default]
    Mirroring,
    /// The leaders, which abort open transactions and reset the producer state.
    Sealing,
    /// Clients, permanently.
    Released,
}

/// How a log shows the end of a copy, after the abort markers of the source's open transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SealForm {
    /// By a control record, which takes an offset. New cut-overs add none.
    #[default]
    Record,
    /// Only by the leader epochs of later batches.
    Epoch,
}

/// A topic that is or was a copy. Removed with the topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LinkedTopic {
    /// The id in this cluster.
    #[serde(with = "uuid_text")]
    pub topic_id: Uuid,
    /// The link's name. Becomes `NAME (deleted)` when the link is removed.
    pub link: String,
    /// The cluster that the records are from.
    pub source_cluster_id: String,
    /// Zero if the source has no topic ids.
    #[serde(with = "uuid_text")]
    pub source_topic_id: Uuid,
    /// Who may write.
    pub access: TopicAccess,
    /// Above the epoch of every copied batch, and at most the leader epoch of any partition.
    pub epoch_floor: i32,
    /// Chosen when sealing begins.
    #[serde(default)]
    pub seal: SealForm,
    /// The configs that the link has set, or will set when its claim is confirmed.
    pub configs: BTreeMap<String, String>,
    /// When the copy began or, for a compacted topic, was last recorded as complete.
    pub caught_up_ms: i64,
    /// When the copy began, until it has caught up once. See [`Link::is_first_copy`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_copy_ms: Option<i64>,
    /// What the first copy went past.
    #[serde(default)]
    pub gaps: CopyGaps,
    /// Why copying has stopped permanently.
    pub fault: Option<Problem>,
}

/// What the source removed during a first copy. Either would stop a later copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CopyGaps {
    /// The copy skipped to the source's log start.
    pub has_skipped: bool,
    /// Compaction may have removed tombstones or markers before they were copied.
    pub may_miss_removals: bool,
}

impl CopyGaps {
    /// The gaps that either has.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self {
            has_skipped: self.has_skipped || other.has_skipped,
            may_miss_removals: self.may_miss_removals || other.may_miss_removals,
        }
    }
}

/// Where the copied records of a partition end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Cutover {
    /// The index within the topic.
    pub partition: i32,
    /// The first offset that this cluster wrote.
    pub offset: i64,
    /// The last known end offset of the source.
    pub source_end: Option<i64>,
    /// The number of transactions that were still open.
    pub aborted_transactions: u32,
}

impl Link {
    /// Combines the desired state with the progress.
    #[must_use]
    pub fn state(&self) -> LinkState {
        match self.phase {
            _ if self.is_deleted => LinkState::Deleted,
            LinkPhase::Stopping(CutoverKind::Promotion) => LinkState::Promoting,
            LinkPhase::Stopping(CutoverKind::Failover) => LinkState::FailingOver,
            LinkPhase::Finished(CutoverKind::Promotion) => LinkState::Promoted,
            LinkPhase::Finished(CutoverKind::Failover) => LinkState::FailedOver,
            LinkPhase::Mirroring if self.is_restored => LinkState::Paused,
            LinkPhase::Mirroring => match self.definition.state {
                DesiredState::Mirroring => LinkState::Mirroring,
                DesiredState::Paused => LinkState::Paused,
                DesiredState::Promoted => LinkState::Promoting,
                DesiredState::FailedOver => LinkState::FailingOver,
            },
        }
    }

    /// Whether leaders fetch from the source, as they also do while a promotion waits.
    #[must_use]
    pub fn is_copying(&self) -> bool {
        self.phase == LinkPhase::Mirroring
            && matches!(self.state(), LinkState::Mirroring | LinkState::Promoting)
    }

    /// Whether a topic of this link has never caught up. Release 0.4.0 can leave the topic's mark
    /// behind, so a later recovery point or a promotion ends the first copy too.
    #[must_use]
    pub fn is_first_copy(&self, topic: &LinkedTopic) -> bool {
        let is_promoted = matches!(
            self.phase,
            LinkPhase::Stopping(CutoverKind::Promotion)
                | LinkPhase::Finished(CutoverKind::Promotion)
        );
        !is_promoted && self.synced_at_ms < topic.first_copy_ms
    }

    /// The record that creates or replaces this link.
    #[must_use]
    pub fn record(&self) -> MetadataRecord {
        record(LinkEntry::Link, &self.name, self)
    }

    /// The record that removes a link. The link must have no read-only topics.
    #[must_use]
    pub fn removal(name: &str) -> MetadataRecord {
        StoredEntry::Link(LinkEntry::Link).record(name, None)
    }
}

impl LinkedTopic {
    /// Whether clients' writes are rejected.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.access != TopicAccess::Released
    }

    /// The record that stores this state. Ignored unless it follows the topic's own record.
    #[must_use]
    pub fn record(&self) -> MetadataRecord {
        record(LinkEntry::Topic, &self.topic_id.to_string(), self)
    }

    /// The record that makes a topic an ordinary one.
    #[must_use]
    pub fn removal(topic_id: Uuid) -> MetadataRecord {
        StoredEntry::Link(LinkEntry::Topic).record(&topic_id.to_string(), None)
    }
}

impl Cutover {
    /// The records that store the cut-over points of a topic.
    #[must_use]
    pub fn records(topic_id: Uuid, cutovers: &[Self]) -> Vec<MetadataRecord> {
        let chunks = cutovers.chunks(CUTOVERS_PER_RECORD).enumerate();
        chunks.map(|(n, it)| record(LinkEntry::Cutovers, &format!("{topic_id}.{n}"), &it)).collect()
    }
}

/// The record that makes brokers discard their unused producer ids below `floor`.
#[must_use]
pub fn producer_id_floor_record(floor: i64) -> MetadataRecord {
    record(LinkEntry::ProducerIdFloor, "", &floor)
}

macro_rules! display_variant_names {
    ($($name:ty),*) => {$(
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&format!("{self:?}"))
            }
        }
    )*};
}

display_variant_names!(CutoverKind, DesiredState, LinkState, Reason, TopicAccess);

fn record(entry: LinkEntry, name: &str, value: &impl Serialize) -> MetadataRecord {
    // Serialization cannot fail, because all map keys are strings.
    StoredEntry::Link(entry).record(name, Some(serde_json::to_string(value).unwrap_or_default()))
}
