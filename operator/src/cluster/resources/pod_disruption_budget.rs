//! How many brokers a drain may take away at a time.

use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::labels;
use crate::cluster::spec::Cluster;

/// One node at a time may go, and none while replicas are missing; with a single broker this lets
/// nodes be drained. The operator's own restarts are not evictions: they have gates of their own.
///
/// All nodes are selected, also those of a new pool that cannot start, which count as gone. Nodes
/// that were left out would have no protection from their start until the budget is applied again,
/// and that may take long: the operator can be away, or the budget refused.
pub(super) fn build(cluster: &Cluster) -> PodDisruptionBudget {
    PodDisruptionBudget {
        metadata: super::metadata(cluster, &cluster.name, None),
        spec: Some(PodDisruptionBudgetSpec {
            max_unavailable: Some(IntOrString::Int(cluster.disruptions)),
            selector: Some(labels::selector(cluster, None)),
            unhealthy_pod_eviction_policy: Some("AlwaysAllow".to_owned()),
            ..PodDisruptionBudgetSpec::default()
        }),
        ..PodDisruptionBudget::default()
    }
}
