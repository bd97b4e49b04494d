//! `KafkaTopic`: a topic of a `KafkaCluster`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::condition;
use crate::config::{self, Configs};

/// The desired state of a Kafka topic.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaTopic",
    plural = "kafkatopics",
    shortname = "kto",
    category = "barnabas",
    namespaced,
    status = "KafkaTopicStatus",
    derive = "PartialEq",
    doc = "KafkaTopic describes a topic of a KafkaCluster. An existing topic is adopted, and \
         changes made outside this resource are reverted.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the topic matches the spec"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the KafkaCluster"
    ),
    printcolumn(
        name = "Topic",
        type_ = "string",
        json_path = ".status.topicName",
        description = "Topic name in Kafka"
    ),
    printcolumn(
        name = "Partitions",
        type_ = "integer",
        json_path = ".status.partitions",
        description = "Number of partitions"
    ),
    printcolumn(
        name = "Replicas",
        type_ = "integer",
        json_path = ".status.replicas",
        description = "Replication factor"
    ),
    printcolumn(
        name = "Under-Replicated",
        type_ = "integer",
        json_path = ".status.underReplicated",
        description = "Partitions with out-of-sync replicas"
    ),
    printcolumn(
        name = "Size",
        type_ = "string",
        json_path = ".status.usage.size",
        description = "Approximate size of one replica, including the bucket"
    ),
    printcolumn(
        name = "Bytes-In",
        type_ = "integer",
        priority = 1,
        json_path = ".status.usage.bytesInPerSecond",
        description = "Approximate bytes produced per second"
    ),
    printcolumn(
        name = "Bytes-Out",
        type_ = "integer",
        priority = 1,
        json_path = ".status.usage.bytesOutPerSecond",
        description = "Approximate bytes consumed per second"
    ),
    printcolumn(
        name = "Paused",
        type_ = "boolean",
        json_path = ".status.paused",
        description = "Whether the operator leaves the topic unchanged"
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
    selectable = ".spec.clusterRef.name",
    validation = Rule::new(
        "self.spec.clusterRef == oldSelf.spec.clusterRef || !has(oldSelf.status) || \
         has(oldSelf.status.clusterRef) || !has(oldSelf.status.topicId)"
    )
    .message("clusterRef cannot change until the operator has set status.clusterRef: upgrade the \
              operator, or wait for it"),
    validation = Rule::new(
        "has(self.spec.topicName) || (size(self.metadata.name) <= 249 && self.metadata.name != '.')"
    )
    .message("the name is too long for a Kafka topic: set spec.topicName (249 characters at most)"),
    validation = Rule::new(
        "(has(self.spec.topicName) ? self.spec.topicName : self.metadata.name) == \
         (has(oldSelf.spec.topicName) ? oldSelf.spec.topicName : oldSelf.metadata.name)"
    )
    .message("topicName cannot change: Kafka cannot rename topics. Restore it. If this \
              KafkaTopic was never Ready, delete it and apply it again"),
    // Compares with the status, so that a rejected request can be reverted.
    validation = Rule::new(
        "!has(oldSelf.status) || !has(oldSelf.status.partitions) || \
         !has(oldSelf.spec.partitions) || !has(self.spec.partitions) || \
         self.spec.partitions >= oldSelf.spec.partitions || \
         self.spec.partitions >= oldSelf.status.partitions"
    )
    .message("partitions cannot decrease below status.partitions: Kafka cannot remove partitions. \
              Restore the number, or create another topic")
)]
#[x_kube(
    validation = Rule::new(
        "!has(self.replicas) || !has(self.config) || !('min.insync.replicas' in self.config) || \
         int(self.config['min.insync.replicas']) <= self.replicas"
    )
    .message(
        "min.insync.replicas is greater than replicas, which would block producers: lower it, or \
         raise replicas"
    ),
    validation = Rule::new(
        "!has(self.placement) || (has(self.partitions) && has(self.replicas))"
    )
    .message("placement requires partitions and replicas: set both"),
    validation = Rule::new(
        "!has(self.config) || !('min.compaction.lag.ms' in self.config) || \
         !('max.compaction.lag.ms' in self.config) || \
         int(self.config['min.compaction.lag.ms']) <= int(self.config['max.compaction.lag.ms'])"
    )
    .message("min.compaction.lag.ms is greater than max.compaction.lag.ms: lower it")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTopicSpec {
    /// The KafkaCluster that the topic belongs to. After a change, the resource adopts the topic of
    /// that cluster, and never creates it. The topic in the previous cluster is kept.
    pub cluster_ref: ClusterRef,

    /// The topic name in Kafka. Defaults to `metadata.name`. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 249), regex(pattern = r"^[a-zA-Z0-9._-]+$"))]
    #[x_kube(
        validation = Rule::new("self != '.' && self != '..'")
            .message("'.' and '..' are not topic names: choose another"),
        validation = Rule::new("!self.startsWith('__')")
            .message("names that start with '__' are reserved for internal topics: choose another"),
    )]
    pub topic_name: Option<String>,

    /// The number of partitions. A topic can only gain some, which changes how keys map to
    /// partitions. If omitted, a new topic gets the broker's `num.partitions`, and the operator
    /// does not manage the count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub partitions: Option<i32>,

    /// The replication factor, which can be changed later. Replicas are spread across racks. If
    /// omitted, a new topic gets the broker's `default.replication.factor` (3 in a cluster with 3
    /// brokers), and the operator does not manage it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub replicas: Option<i32>,

    /// Restricts the brokers that host the topic. Requires `partitions` and `replicas`. A change
    /// reassigns replicas, limited by the cluster's `replicationThrottle`. By default, any broker
    /// is eligible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Placement>,

    /// Kafka topic configs, for example `retention.ms: 3600000`. All values except integers must be
    /// quoted. Configs that are not listed are reset to the broker's default, unless a cluster link
    /// copied them. An existing topic is adopted only if all of its other overrides are listed.
    #[serde(default, skip_serializing_if = "Configs::is_empty")]
    #[schemars(schema_with = "config::topic_configs")]
    pub config: Configs,

    /// Controls what deleting this resource does. `Retain` (default) keeps the topic and its
    /// records. `Delete` deletes them, unless another KafkaTopic refers to the same topic or this
    /// resource never managed it (see `status.topicId`).
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
}

/// Restricts a topic to the brokers that match both `pools` and `racks`. Replicas are spread across
/// the racks of those brokers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[x_kube(
    validation = Rule::new("has(self.pools) || has(self.racks)")
        .message("placement must list pools or racks: add some, or remove the field")
)]
pub struct Placement {
    /// The eligible node pools of the KafkaCluster. Defaults to all broker pools.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 16),
        inner(length(min = 1, max = 30), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub pools: Vec<String>,

    /// The eligible values of `broker.rack`, which are zones unless the KafkaCluster overrides
    /// them. Defaults to all racks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 64),
        inner(
            length(min = 1, max = 63),
            regex(pattern = r"^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$")
        )
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub racks: Vec<String>,
}

/// A reference to a KafkaCluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterRef {
    /// Name of the KafkaCluster.
    #[schemars(length(min = 1, max = 40), regex(pattern = r"^[a-z]([-a-z0-9]*[a-z0-9])?$"))]
    pub name: String,

    /// Namespace of the KafkaCluster. Defaults to the namespace of this resource. A different
    /// namespace must contain a KafkaTenant that grants access.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub namespace: Option<String>,
}

impl ClusterRef {
    /// The KafkaCluster's namespace, if it differs from `local`.
    #[must_use]
    pub fn foreign_namespace(&self, local: Option<&str>) -> Option<&str> {
        self.namespace.as_deref().filter(|namespace| Some(*namespace) != local)
    }
}

/// The effect of deleting a KafkaTopic or a KafkaSchema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeletionPolicy {
    /// The topic or subject is retained.
    #[default]
    Retain,
    /// The topic or subject is deleted.
    Delete,
}

/// The observed state of the topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTopicStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The topic's conditions. `Ready` is always present; `Reconciling` and `Stalled` only while
    /// true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The KafkaCluster that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_ref: Option<ClusterRef>,

    /// The KafkaCluster that had the topic before `spec.clusterRef` changed. Set until the resource
    /// adopts a topic again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_from: Option<ClusterRef>,

    /// Whether the annotation `kafka.barnabas.dev/paused` keeps the operator from creating or
    /// changing the topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<bool>,

    /// The topic's name in Kafka.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_name: Option<String>,

    /// The Kafka topic ID, set once this resource manages the topic. It changes if the topic is
    /// deleted and recreated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,

    /// The configs that a cluster link copied and the spec omits. They keep their values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copied_configs: Vec<String>,

    /// The current number of partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,

    /// The current replication factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<i32>,

    /// The number of partitions with out-of-sync replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub under_replicated: Option<i32>,

    /// The approximate size and traffic, updated only after significant changes. Absent until the
    /// topic has held records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usage: Option<TopicUsageStatus>,
}

/// The size and client traffic of a topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopicUsageStatus {
    /// `sizeBytes` as a rounded quantity, such as `1.5Gi`.
    pub size: String,

    /// The size of the retained records on the volumes or in the bucket, counting each once.
    pub size_bytes: i64,

    /// The bytes on the volumes, counting one replica of each partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_bytes: Option<i64>,

    /// The bytes in the bucket, some of which may be on the volumes too. Absent if the brokers do
    /// not report them; `sizeBytes` then counts only the volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remote_bytes: Option<i64>,

    /// Bytes produced per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_in_per_second: Option<i64>,

    /// Bytes consumed per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_out_per_second: Option<i64>,

    /// Records produced per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records_in_per_second: Option<i64>,

    /// When these values were measured.
    pub sample_time: Time,
}

impl KafkaTopic {
    /// The topic's name in Kafka.
    #[must_use]
    pub fn topic_name(&self) -> &str {
        let resource_name = self.metadata.name.as_deref().unwrap_or_default();
        self.spec.topic_name.as_deref().unwrap_or(resource_name)
    }
}
