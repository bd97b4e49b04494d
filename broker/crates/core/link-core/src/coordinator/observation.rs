//! What the coordinator reads from the source.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::image::ResourceConfigs;
use barnabas_metadata::link::{LinkWarning, Problem};
use barnabas_wire::Uuid;

/// What to read in the next round.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// Topics to request by name, since a listing omits the missing and the denied ones.
    pub topics: BTreeSet<String>,
    /// Whether to add all selected topics.
    pub needs_discovery: bool,
    /// Whether to take a [`Survey`] after the discovery.
    pub needs_survey: bool,
}

/// The state of the source in one round.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    /// The source's cluster id.
    pub cluster_id: String,
    /// The requested and discovered topics, by name.
    pub topics: BTreeMap<String, SourceTopic>,
    /// Read before the end offsets in `topics`.
    pub survey: Option<Survey>,
    /// Why topics or end offsets are missing.
    pub problems: Vec<Problem>,
}

/// A topic of the source.
#[derive(Clone, Debug, Default)]
pub struct SourceTopic {
    /// Zero if the source has no topic ids.
    pub id: Uuid,
    /// The highest leader epoch.
    pub epoch: i32,
    /// By partition index. `None` if the leader did not return the offsets.
    pub ends: Vec<Option<SourceEnd>>,
}

/// The end of a source partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourceEnd {
    /// The high watermark.
    pub offset: i64,
    /// The last stable offset. Only an open transaction keeps it below `offset`.
    pub stable: i64,
}

/// The part of an observation that is too expensive for every round.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// Effective configs, by topic.
    pub configs: BTreeMap<String, ResourceConfigs>,
    /// The selected groups, by id. The planner drops those that do not belong to the link.
    pub groups: BTreeMap<String, SourceGroup>,
    /// Groups with copied offsets whose coordinators have confirmed that they do not exist.
    pub gone: Vec<String>,
    /// The unselected groups that belong to the link.
    pub unselected: Vec<(String, Relation)>,
    /// The number of unselected groups that await their first inspection.
    pub uninspected: usize,
    /// The groups that a cut-over would leave behind.
    pub warnings: Vec<LinkWarning>,
    /// Why configs, groups or their offsets are missing.
    pub problems: Vec<Problem>,
}

/// A group of the source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceGroup {
    /// Whether the offsets are a share group's start offsets.
    pub is_share: bool,
    /// `None` unless the source has listed the group.
    pub protocol: Option<GroupProtocol>,
    /// Whether the group is known to have no members.
    pub is_empty: bool,
    /// Whether `offsets` lacks a partition whose commit is in an open transaction.
    pub is_unstable: bool,
    /// Offset and commit metadata, by selected topic and partition.
    pub offsets: BTreeMap<(String, i32), (i64, String)>,
    /// The lag of a share group at each of `offsets`. Negative if unknown (KIP-1226).
    pub lags: BTreeMap<(String, i32), i64>,
    /// Whether the group has offsets in topics that the link does not select.
    pub has_other_offsets: bool,
    /// What the members subscribe to. Only read if the offsets show no relation.
    pub subscription: Relation,
}

/// How the members of a group state their subscriptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupProtocol {
    /// In the metadata of the classic consumer protocol.
    Classic,
    /// KIP-848.
    Consumer,
    /// KIP-932.
    Share,
    /// In a topology (KIP-1071).
    Streams,
    /// The members only coordinate, as those of Kafka Connect and schema registries do.
    Workers,
    /// In a format that links do not know.
    Opaque,
}

/// What a group has to do with a link's topics. It belongs to the link unless it is `Unrelated`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Relation {
    /// The group reads none of them.
    #[default]
    Unrelated,
    /// The group cannot be inspected.
    Unknown,
    /// The group has offsets or a subscription in one of them.
    Reader,
}

impl SourceGroup {
    /// Combines the committed offsets, the pending ones and the subscription.
    #[must_use]
    pub fn relation(&self) -> Relation {
        if self.is_unstable || !self.offsets.is_empty() {
            Relation::Reader
        } else {
            self.subscription
        }
    }
}

impl SourceTopic {
    pub(super) fn end(&self, partition: usize) -> Option<SourceEnd> {
        self.ends.get(partition).copied().flatten()
    }

    /// Whether the topic may be the one with `id`.
    pub(super) fn matches_id(&self, id: Uuid) -> bool {
        self.id == id || self.id.is_zero() || id.is_zero()
    }
}
