//! Services for external clients, which must reach each partition leader directly.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerType};
use k8s_openapi::api::core::v1::{Service, ServiceSpec};

use super::endpoints::Endpoint;
use super::{headless_service, labels, network_policy};
use crate::cluster::disruption_budget::POD_NAME;
use crate::cluster::target::Target;

/// The default NodePort range of Kubernetes.
const NODE_PORTS: std::ops::RangeInclusive<i32> = 30_000..=32_767;

/// Builds an endpoint's Service.
pub(super) fn build(target: &Target, endpoint: Endpoint<'_>) -> Service {
    let Endpoint { listener, broker } = endpoint;
    let listener_type = listener.effective_type();
    let mut port = headless_service::port((target.layout.port_name(listener), listener.port));
    match listener_type {
        ListenerType::NodePort => {
            port.node_port = broker.and_then(|(id, _)| node_port(listener, id));
        }
        ListenerType::LoadBalancer => port.port = endpoint.port().unwrap_or(listener.port),
        ListenerType::Internal | ListenerType::Sni => {}
    }
    let selector = match broker {
        Some((id, pool)) => BTreeMap::from([(POD_NAME.to_owned(), pool.pod(id))]),
        None => labels::of_role(target, labels::BROKER),
    };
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
        metadata: endpoint.metadata(target),
        spec: Some(ServiceSpec {
            type_: Some(type_.to_owned()),
            selector: Some(selector),
            ports: Some(vec![port]),
            // Kafka's metadata decides which brokers clients use, and ignores failing sidecars.
            publish_not_ready_addresses: broker.map(|_| true),
            load_balancer_class: listener.load_balancer_class.clone(),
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
