//! The state of the Kubernetes nodes that a cluster depends on. No I/O.

use std::collections::{BTreeMap, BTreeSet};

/// PVC annotation with the time at which the operator found that the volume's Node was deleted.
pub(crate) const NODE_LOST_AT: &str = "kafka.barnabas.dev/node-lost-at";
/// The scheduler sets this PVC annotation to the Node for which a volume is provisioned.
pub(crate) const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// Read for each reconciliation, and never from the observation cache.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct HealingState {
    /// The names of the Nodes that are cordoned, or that an autoscaler is about to drain.
    pub cordoned: BTreeSet<String>,
    /// Whether the operator cannot list Nodes.
    pub are_cordons_unknown: bool,
    /// By Kafka node ID, the deleted Node that its volume is tied to. Empty unless
    /// `rebuildLostBrokers` is set.
    pub lost: BTreeMap<i32, String>,
    /// The reason why a Node or PersistentVolume could not be read.
    pub error: Option<String>,
}
