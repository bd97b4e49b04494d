//! `KafkaMirror`: copies topics and group offsets from another Kafka cluster.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::condition;
use crate::connect::{ConnectConfig, config_schema};
use crate::connector::{ConnectRef, ConnectorStatus, Lag, TargetState};
use crate::scalar::scalars;

pub mod configs;
mod filter;
mod gap;
mod source;

pub use filter::NameFilter;
pub use gap::{ACCEPT_GAPS, MirrorGap};
pub(crate) use source::{ADDRESSES, KEY};
pub use source::{MirrorSource, SecretKey, SourceAuthentication, SourceMechanism, SourceTls};

/// Annotation with the comma-separated reasons of warnings that the user accepts.
pub const ACCEPT: &str = "kafka.barnabas.dev/accept";

pub(crate) const TOPIC_PATTERN: &str = r"^[a-zA-Z0-9._*-]+$";
pub(crate) const GROUP_PATTERN: &str = r"^[^\x00-\x1f]+$";

/// The desired state of a mirror.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaMirror",
    plural = "kafkamirrors",
    shortname = "kmi",
    category = "barnabas",
    namespaced,
    status = "KafkaMirrorStatus",
    derive = "PartialEq",
    doc = "KafkaMirror copies topics and consumer group offsets from another Kafka cluster, under \
         the same names. It runs MirrorMaker 2 on a KafkaConnect, whose KafkaCluster is the \
         target.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the mirror is in the requested state"
    ),
    printcolumn(
        name = "Connect",
        type_ = "string",
        json_path = ".spec.connectRef.name",
        description = "Name of the KafkaConnect"
    ),
    printcolumn(
        name = "Source",
        type_ = "string",
        json_path = ".spec.source.bootstrapServers",
        description = "Bootstrap servers of the source cluster"
    ),
    printcolumn(
        name = "Lag",
        type_ = "integer",
        json_path = ".status.lag.records",
        description = "Records that are not copied yet"
    ),
    printcolumn(
        name = "Stalled",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Stalled\")].reason",
        description = "Reason why reconciliation is stalled, if it is"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    selectable = ".spec.connectRef.name",
    validation = Rule::new("size(self.metadata.name) <= 63")
        .message("the name is part of topic names: use at most 63 characters")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaMirrorSpec {
    /// The KafkaConnect that runs MirrorMaker 2. Its KafkaCluster is the target. Immutable.
    #[x_kube(
        validation = Rule::new("self == oldSelf").message(
            "connectRef cannot change: all records would be copied again. Restore it, or create \
             another KafkaMirror"
        )
    )]
    pub connect_ref: ConnectRef,

    /// The cluster to copy from. It is only read.
    pub source: MirrorSource,

    /// The topics to copy. `*` matches any characters. Kafka's and MirrorMaker's internal topics,
    /// `_schemas` and the KafkaConnect's own topics are never copied.
    #[schemars(
        length(min = 1, max = 1000),
        inner(length(min = 1, max = 249), regex(pattern = TOPIC_PATTERN))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub topics: Vec<String>,

    /// The topics to leave out, even if they match `topics`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 249), regex(pattern = TOPIC_PATTERN))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub exclude_topics: Vec<String>,

    /// The consumer groups whose offsets are synchronized while they have no members in the target.
    /// `*` matches any characters. Defaults to all groups. `[]` selects none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 255), regex(pattern = GROUP_PATTERN))
    )]
    pub groups: Option<Vec<String>>,

    /// The groups to leave out, even if they match `groups`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 1000),
        inner(length(min = 1, max = 255), regex(pattern = GROUP_PATTERN))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub exclude_groups: Vec<String>,

    /// The requested state.
    #[serde(default)]
    pub state: TargetState,

    /// The engine that copies the records. Immutable.
    #[serde(default)]
    #[x_kube(
        validation = Rule::new("self == oldSelf")
            .message("engine cannot change: restore it, or create another KafkaMirror")
    )]
    pub engine: MirrorEngine,

    /// Settings of the engine `MirrorMaker2`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror_maker: Option<MirrorMakerSettings>,
}

/// The engine that copies the records. With `MirrorMaker2`, records get new offsets, and group
/// offsets are translated. A consumer that moves can read some records again. Immutable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MirrorEngine {
    /// Apache Kafka's MirrorMaker 2.
    #[default]
    MirrorMaker2,
}

/// Settings of MirrorMaker 2.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MirrorMakerSettings {
    /// The maximum number of tasks that copy records. Defaults to 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub tasks: Option<i32>,

    /// Configs of the `MirrorSourceConnector`, which copies records and topic configs.
    #[serde(default, deserialize_with = "scalars", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "config_schema")]
    pub source_config: ConnectConfig,

    /// Configs of the `MirrorCheckpointConnector`, which synchronizes group offsets.
    #[serde(default, deserialize_with = "scalars", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "config_schema")]
    pub checkpoint_config: ConnectConfig,
}

/// The observed state of the mirror. Contains no values of Secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaMirrorStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The mirror's conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning`
    /// only while true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The source records that are not copied yet. Absent while the operator cannot read the
    /// source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<Lag>,

    /// The cluster ID of the source. If it changes, the mirror stops until its spec is edited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_cluster_id: Option<String>,

    /// The bootstrap servers with which the operator last measured the source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_address: Option<String>,

    /// The IDs of up to 1,000 source topics for which the mirror has offsets, by name. If one
    /// changes, the mirror stops.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub source_topic_ids: BTreeMap<String, String>,

    /// The IDs of their copies. If one changes, the mirror stops.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub target_topic_ids: BTreeMap<String, String>,

    /// Up to 1,000 partitions in which the source deleted records before they were copied. Gaps are
    /// found by sampling, so an empty list does not prove that the copy is complete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<MirrorGap>,

    /// A summary of the target topics that lack their source's cleanup policy or retention, or
    /// whose configs are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configs_not_copied: Option<String>,

    /// A summary of the target topics that set a shorter retention than their source has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shorter_retention: Option<String>,

    /// A summary of the topics that have more partitions in the target than in the source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub more_partitions: Option<String>,

    /// Since when the operator has failed to measure the source or to compare the topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchecked_since: Option<Time>,

    /// The number of source topics that the spec selects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<i32>,

    /// The number of partitions of those topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,

    /// The connectors of MirrorMaker 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror_maker: Option<MirrorMakerStatus>,
}

/// The connectors of MirrorMaker 2.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MirrorMakerStatus {
    /// The connector that copies records.
    pub source: ConnectorStatus,

    /// The connector that synchronizes group offsets. Absent if no groups are selected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<ConnectorStatus>,
}

impl KafkaMirror {
    /// The name of the `MirrorSourceConnector`. No KafkaConnector can have a name with `_`.
    #[must_use]
    pub fn source_connector(&self) -> String {
        format!("{}_source", self.metadata.name.as_deref().unwrap_or_default())
    }

    /// The name of the connector that finds the source's topics while the operator cannot.
    #[must_use]
    pub fn discovery_connector(&self) -> String {
        format!("{}_discovery", self.metadata.name.as_deref().unwrap_or_default())
    }

    /// The name of the `MirrorCheckpointConnector`.
    #[must_use]
    pub fn checkpoint_connector(&self) -> String {
        format!("{}_checkpoint", self.metadata.name.as_deref().unwrap_or_default())
    }
}
