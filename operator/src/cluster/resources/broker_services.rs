//! The Services by which clients outside of Kubernetes reach each broker: they have to connect to
//! the leader of a partition, and to no other.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerType};
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::{headless_service, network_policy};
use crate::cluster::spec::{Cluster, Pool};

/// Label with the name of the listener that a Service or a route leads to.
pub(crate) const LISTENER: &str = "kafka.barnabas.dev/listener";
/// Label that Kubernetes puts on the pods of a StatefulSet.
const POD: &str = "statefulset.kubernetes.io/pod-name";
/// The ports that Kubernetes nodes have for Services, as nearly every cluster has them.
const NODE_PORTS: std::ops::RangeInclusive<i32> = 30_000..=32_767;

/// The name of the Service that leads to a broker.
pub(crate) fn name(cluster: &Cluster, listener: &Listener, id: i32) -> String {
    format!("{}-{id}-{}", cluster.name, listener.name)
}

/// The listeners that have a Service for each broker, with each broker.
pub(crate) fn all(cluster: &Cluster) -> Vec<(&Listener, i32, &Pool)> {
    let is_outside = |listener: &&Listener| listener.reach() != ListenerType::Internal;
    let mut all = Vec::new();
    for listener in cluster.listeners.iter().filter(is_outside) {
        let brokers = cluster.nodes().filter(|(_, pool)| pool.broker);
        all.extend(brokers.map(|(id, pool)| (listener, id, pool)));
    }
    all
}

/// The metadata of what leads to a broker.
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

/// The Service that leads to a broker.
pub(crate) fn build(cluster: &Cluster, listener: &Listener, (id, pool): (i32, &Pool)) -> Service {
    let reach = listener.reach();
    let node_port = (reach == ListenerType::NodePort).then(|| node_port(listener, id)).flatten();
    let port = headless_service::port((listener.name.clone(), listener.port));
    // Otherwise Kubernetes may replace the address of a client by that of a node.
    let is_limited = reach != ListenerType::Sni && !listener.network_policy.is_empty();
    let ranges: Vec<String> = network_policy::ranges(listener).cloned().collect();
    let has_ranges = reach == ListenerType::LoadBalancer && !ranges.is_empty();
    let type_ = match reach {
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

/// The port of the Kubernetes nodes for a broker, if the port of the listener is one of theirs:
/// whoever forwards ports to them has to know it before. Otherwise Kubernetes chooses one.
fn node_port(listener: &Listener, id: i32) -> Option<i32> {
    let port = listener.port.checked_add(id)?;
    (NODE_PORTS.contains(&listener.port) && NODE_PORTS.contains(&port)).then_some(port)
}
