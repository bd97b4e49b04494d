//! Per-broker Services for external clients, which must reach each partition leader directly.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerType};
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::{headless_service, network_policy};
use crate::cluster::spec::{Cluster, Pool};

/// Label with the listener name of a Service or route.
pub(crate) const LISTENER: &str = "kafka.barnabas.dev/listener";
/// Label that Kubernetes puts on the pods of a StatefulSet.
const POD: &str = "statefulset.kubernetes.io/pod-name";
/// The default NodePort range of Kubernetes.
const NODE_PORTS: std::ops::RangeInclusive<i32> = 30_000..=32_767;

/// Returns the name of a broker's Service.
pub(crate) fn name(cluster: &Cluster, listener: &Listener, id: i32) -> String {
    format!("{}-{id}-{}", cluster.name, listener.name)
}

/// Returns every combination of external listener and broker.
pub(crate) fn all(cluster: &Cluster) -> Vec<(&Listener, i32, &Pool)> {
    let is_external = |listener: &&Listener| listener.effective_type() != ListenerType::Internal;
    let mut all = Vec::new();
    for listener in cluster.listeners.iter().filter(is_external) {
        let brokers = cluster.nodes().filter(|(_, pool)| pool.broker);
        all.extend(brokers.map(|(id, pool)| (listener, id, pool)));
    }
    all
}

/// Builds the metadata of a broker's Service or route.
pub(crate) fn metadata(
    cluster: &Cluster,
    listener: &Listener,
    (id, pool): (i32, &Pool),
) -> ObjectMeta {
    let mut metadata = super::metadata(cluster, &name(cluster, listener, id), Some(pool));
    let label = (LISTENER.to_owned(), listener.name.clone());
    metadata.labels.get_or_insert_default().extend([label]);
    metadata
}

/// Builds a broker's Service.
pub(crate) fn build(cluster: &Cluster, listener: &Listener, (id, pool): (i32, &Pool)) -> Service {
    let listener_type = listener.effective_type();
    let node_port =
        (listener_type == ListenerType::NodePort).then(|| node_port(listener, id)).flatten();
    let port = headless_service::port((listener.name.clone(), listener.port));
    // Source filtering needs the `Local` policy, which preserves client addresses.
    let is_limited = listener_type != ListenerType::Sni && !listener.network_policy.is_empty();
    let ranges: Vec<String> = network_policy::ranges(listener).cloned().collect();
    let has_ranges = listener_type == ListenerType::LoadBalancer && !ranges.is_empty();
    let type_ = match listener_type {
        ListenerType::NodePort => "NodePort",
        ListenerType::LoadBalancer => "LoadBalancer",
        ListenerType::Internal | ListenerType::Sni => "ClusterIP",
    };
    Service {
        metadata: metadata(cluster, listener, (id, pool)),
        spec: Some(ServiceSpec {
            type_: Some(type_.to_owned()),
            selector: Some(BTreeMap::from([(POD.to_owned(), pool.pod(id))])),
            ports: Some(vec![ServicePort { node_port, ..port }]),
            external_traffic_policy: is_limited.then(|| "Local".to_owned()),
            load_balancer_source_ranges: has_ranges.then_some(ranges),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}

/// Returns a fixed node port if the listener's port is in the NodePort range, so that forwarding
/// can be set up in advance. Otherwise Kubernetes allocates one.
fn node_port(listener: &Listener, id: i32) -> Option<i32> {
    let port = listener.port.checked_add(id)?;
    (NODE_PORTS.contains(&listener.port) && NODE_PORTS.contains(&port)).then_some(port)
}
