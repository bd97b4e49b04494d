//! Node pools of a `KafkaCluster`.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::template::{PodMetadata, PodTemplate};
use crate::config::{self, Configs};
use crate::resources::{Resources, bytes};

/// A group of nodes that share roles, storage, resources and scheduling.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodePool {
    /// Name of the pool, unique in the cluster and part of its pods' names.
    #[schemars(length(min = 1, max = 30), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub name: String,

    /// The roles of the pool's nodes: `broker`, `controller`, or both (default).
    #[serde(default = "both_roles")]
    #[schemars(length(min = 1, max = 2))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub roles: Vec<Role>,

    /// The number of nodes, which may be 0. Scaling down moves the replicas off the nodes with the
    /// highest IDs, then removes those nodes.
    #[serde(default = "one")]
    #[schemars(range(min = 0, max = 1000))]
    pub replicas: i32,

    /// The node ID of the pool's first node. Further nodes are numbered consecutively. A node's ID
    /// is also its pod ordinal.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1_000_000))]
    pub first_node_id: i32,

    /// The persistent volume of each node.
    pub storage: Storage,

    /// CPU and memory requests and limits of each node's container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,

    /// Sets `broker.rack` for all nodes of the pool. By default, each rack comes from a label of
    /// the Kubernetes node; see `spec.rack`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 63),
        regex(pattern = r"^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$")
    )]
    pub rack: Option<String>,

    /// Metadata, scheduling and additions for the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<PodTemplate>,

    /// Broker configs for this pool's nodes, which a change restarts. Retention, security and
    /// cluster-wide configs belong in `spec.config`.
    #[serde(default, skip_serializing_if = "Configs::is_empty")]
    #[schemars(schema_with = "config::pool_configs")]
    pub config: Configs,
}

impl NodePool {
    /// Returns `resources`, or the default requests.
    #[must_use]
    pub fn effective_resources(&self) -> Resources {
        self.resources.clone().unwrap_or_else(|| {
            let requests = [("cpu", "100m"), ("memory", "128Mi")];
            let requests = requests.map(|(name, it)| (name.to_owned(), Quantity(it.to_owned())));
            Resources { requests: requests.into(), limits: BTreeMap::new() }
        })
    }
}

/// A KRaft process role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Serves clients and stores records.
    Broker,
    /// Can vote in the metadata quorum. The operator chooses 1, 3 or 5 voters.
    Controller,
}

/// The PersistentVolumeClaim of each node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Storage {
    /// The volume size, for example `20Gi`. It can be increased if the StorageClass supports
    /// expansion. Existing volumes never shrink; the status reports those that are larger.
    #[schemars(schema_with = "disk_size")]
    pub size: Quantity,

    /// The StorageClass. Defaults to the default class of the Kubernetes cluster. It can change
    /// only while a node of the pool has no volume yet, and then applies to such nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub class: Option<String>,

    /// Whether PVCs are deleted with the KafkaCluster, and after a scale-down has emptied and
    /// removed their node. By default they are retained, and a cluster recreated with the same
    /// names reuses the data.
    #[serde(default)]
    pub delete_claim: bool,

    /// Expands volumes before they fill. Requires a StorageClass that supports expansion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auto_expand: Option<AutoExpand>,

    /// With `layout: Strimzi`, the ID of the pool's JBOD volume. The pods' volume is then named
    /// `data-<ID>` instead of `data`, and so is the start of the PVCs' names. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub volume_id: Option<i32>,

    /// Labels and annotations of the PVCs, including existing ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<PodMetadata>,
}

/// Automatic volume expansion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AutoExpand {
    /// The size beyond which a volume is not expanded.
    #[schemars(schema_with = "disk_size")]
    pub max_size: Quantity,

    /// The usage at which a volume is expanded, in percent. Defaults to 80.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 95))]
    pub threshold_percent: Option<i32>,
}

/// Minimum volume size in MiB: enough for the metadata log and a few partitions with one 1 MiB
/// segment each.
const DISK_MIN: i64 = 64;

pub(super) fn disk_size(_: &mut SchemaGenerator) -> Schema {
    let enough = format!("quantity(self).compareTo(quantity('{DISK_MIN}Mi')) >= 0");
    let message = format!("a broker needs a volume of {DISK_MIN}Mi or more");
    Schema::try_from(bytes(DISK_MIN << 20, &enough, &message)).unwrap_or_default()
}

fn both_roles() -> Vec<Role> {
    vec![Role::Controller, Role::Broker]
}

const fn one() -> i32 {
    1
}
