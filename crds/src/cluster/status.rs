//! Parts of a cluster's status.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::pool::Role;

/// The address and exposure of a listener.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ListenerStatus {
    /// Name of the listener in the spec.
    pub name: String,
    /// The value for the clients' `bootstrap.servers`. Empty while the listener has no address.
    pub bootstrap_servers: String,
    /// The clients that the listener accepts: `everybody` (unauthenticated) with any limits, or
    /// KafkaUsers with its authentication type and any other principals that can authenticate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open_to: Option<String>,
    /// Whether connections are encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<bool>,
    /// The namespaces and IP ranges that the operator's NetworkPolicy admits, or `anywhere`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reachable_from: Option<String>,
    /// The expiry time of the user-provided certificate served on this listener, from `certificate`
    /// or `spec.caSecretName`. The operator does not renew it. Absent if the operator issued all
    /// certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires: Option<String>,
}

/// The status of a node pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodePoolStatus {
    /// Name of the pool. A removed pool is listed until its nodes are gone.
    #[schemars(length(max = 30))]
    pub name: String,
    /// The roles of the pool's nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<Role>,
    /// The number of existing nodes.
    pub replicas: i32,
    /// The number of ready nodes.
    pub ready_replicas: i32,
    /// The number of nodes that run the current spec.
    pub updated_replicas: i32,
    /// The IDs of the pool's nodes.
    pub node_ids: Vec<i32>,
    /// The label selector of the pool's pods, in string form.
    pub label_selector: String,
    /// The number of nodes that have a volume. While it is 0, the pool can be changed freely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disks: Option<i32>,
    /// The largest `storage.size` for which volumes were provisioned. Volumes cannot shrink.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_size: Option<String>,
    /// The StorageClass of the first node's PVC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub storage_class: Option<String>,
}

/// The status of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// The Kafka node ID.
    pub id: i32,
    /// Name of the node's pod.
    pub pod: String,
    /// The node's rack. Absent if unknown or unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rack: Option<String>,
    /// The node's current lifecycle state.
    pub state: NodeState,
    /// The reason for a pending restart, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<String>,
    /// The number of partitions that still have a replica on the node.
    /// Set only while the node is drained or removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions_left: Option<i32>,
}

/// The lifecycle state of a node.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum NodeState {
    /// Ready and serving.
    Running,
    /// Serving, but some replicas are out of sync.
    CatchingUp,
    /// Running but fenced: the broker cannot reach the controllers, or has not caught up with the
    /// metadata.
    Fenced,
    /// Starting up.
    Starting,
    /// Shutting down.
    Stopping,
    /// Cannot start without intervention.
    Failed,
    /// The pod does not exist.
    Missing,
}

/// Partition health of a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PartitionsStatus {
    /// The number of partitions, including those of internal topics.
    pub total: i32,
    /// The number of partitions without a leader.
    pub offline: i32,
    /// The number of partitions with out-of-sync replicas.
    pub under_replicated: i32,
    /// The number of partitions whose ISR is smaller than `min.insync.replicas`. They reject writes
    /// with `acks=all`.
    pub under_min_isr: i32,
}

/// The status of the controller quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuorumStatus {
    /// The node ID of the active controller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_id: Option<i32>,
    /// The node IDs of the last known voters.
    pub voters: Vec<i32>,
    /// The node IDs of voters whose metadata log is lagging.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lagging: Vec<i32>,
}
