//! Rack awareness.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The well-known Kubernetes label for a node's zone.
pub const ZONE: &str = "topology.kubernetes.io/zone";

/// The source of `broker.rack`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rack {
    /// The Kubernetes node label that provides each broker's rack. Pods are spread across its
    /// values. A node pool's `rack` takes precedence.
    #[serde(default = "zone")]
    #[schemars(
        length(min = 1, max = 317),
        regex(
            pattern = r"^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$"
        )
    )]
    pub topology_key: String,
}

fn zone() -> String {
    ZONE.to_owned()
}

/// A rack whose loss the cluster would not survive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CriticalRack {
    /// Name of the rack.
    pub name: String,
    /// Whether the other racks have no majority of the voters.
    pub stops_quorum: bool,
    /// The number of partitions that would reject `acks=all` writes.
    pub partitions: i32,
}
