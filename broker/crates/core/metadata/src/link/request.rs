//! The requests that change links in the controller. A controller of release 0.5.0 ignores unknown
//! fields, but rejects a whole request with an unknown step.

use std::collections::BTreeMap;

use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::link_state::{CopyGaps, Cutover, CutoverKind, LinkDefinition, Problem, uuid_text};

/// Maximum changes in one [`LinkStep::Topics`].
pub const MAX_CHANGES: usize = 1_000;

/// A change to one link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum LinkRequest {
    /// Creates, edits or revives a link. Always succeeds if it changes nothing.
    Put {
        /// The link.
        name: String,
        /// The new definition.
        definition: Box<LinkDefinition>,
        /// The current definition, or `None` if the link must be new or deleted.
        expected: Option<Box<LinkDefinition>>,
    },
    /// Deletes a link, if it exists. Its copies stay read-only.
    Delete {
        /// The link.
        name: String,
    },
    /// A decision of the link's coordinator.
    Step {
        /// The link.
        name: String,
        /// Must be the link's current revision.
        revision: i64,
        /// The coordinator's wall-clock time.
        now_ms: i64,
        /// The decision.
        step: LinkStep,
    },
}

/// The outcome of a [`LinkRequest`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LinkResponse {
    /// Kafka's error code.
    pub error_code: i16,
    /// Empty on success.
    pub message: String,
    /// The link's revision after a successful request.
    pub revision: i64,
    /// The topic changes that failed.
    pub rejected: Vec<Problem>,
}

/// A decision of a link's coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum LinkStep {
    /// Raises the revision, which fences all earlier steps and offset writes.
    Claim,
    /// Binds the link to one source.
    Pin {
        /// Must differ from this cluster's id.
        source_cluster_id: String,
    },
    /// Changes distinct topics, each on its own. A change is skipped without an error if its topic
    /// id is outdated or the batch of records is full, so only the image shows what was applied.
    Topics(Vec<TopicChange>),
    /// Stores the recovery point.
    Synced {
        /// The copy has everything that the source had at this time.
        at_ms: i64,
        /// When the copied group offsets were read.
        #[serde(default)]
        offsets_at_ms: Option<i64>,
    },
    /// Begins the cut-over, irreversibly.
    Stop(CutoverKind),
    /// Ends the cut-over once all topics are writable.
    Finish,
    /// Raises the number of offsets that the source has written since the cut-over.
    LateRecords(i64),
}

/// A step for one topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicChange {
    /// The name in both clusters.
    pub name: String,
    /// The expected local id, or zero if the topic must not exist.
    #[serde(with = "uuid_text")]
    pub topic_id: Uuid,
    /// The change.
    pub step: TopicStep,
}

/// A transition of a linked topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum TopicStep {
    /// Creates the copy, claims an existing topic, or takes over another link's copy.
    Add(NewTopic),
    /// Starts copying into a claimed topic, and sets its configs.
    Confirm,
    /// Returns a claimed topic to its clients.
    Unclaim,
    /// Adds partitions.
    Grow {
        /// The new total.
        partitions: i32,
    },
    /// Raises the epoch floor and the leader epochs.
    RaiseEpoch {
        /// The source's highest leader epoch.
        source_epoch: i32,
    },
    /// Replaces all configs that the link has set.
    Configure(BTreeMap<String, String>),
    /// Records when the copy was complete, which ends a first copy.
    CaughtUp {
        /// The wall-clock time, or 0 to record only the gaps.
        at_ms: i64,
        /// Added to the stored ones.
        #[serde(default)]
        gaps: CopyGaps,
    },
    /// Stops copying permanently. The first fault is kept.
    Fail(Problem),
    /// Makes the leaders end the copied part of their logs.
    Seal,
    /// Makes the topic writable. Needs one entry per partition.
    Release(Vec<Cutover>),
}

/// A topic of the source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NewTopic {
    /// The name in both clusters.
    pub name: String,
    /// Zero if the source has no topic ids.
    #[serde(with = "uuid_text")]
    pub source_topic_id: Uuid,
    /// The number of partitions.
    pub partitions: i32,
    /// The highest leader epoch.
    pub source_epoch: i32,
    /// The copied configs, with the link's overrides.
    pub configs: BTreeMap<String, String>,
}
