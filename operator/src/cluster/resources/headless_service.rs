//! The Service that gives each broker pod a DNS name.

use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::{CONTROLLER_PORT, HTTP_PORT, REPLICATION_PORT, labels};
use crate::cluster::spec::Spec;
use crate::cluster::target::Target;

/// Builds the headless Service. It includes unready pods, so that starting brokers can resolve each
/// other.
pub(super) fn build(target: &Target) -> Service {
    let [controller, replication] = target.layout.internal_ports();
    let internal_ports = [
        ("http".to_owned(), HTTP_PORT),
        (controller.to_owned(), CONTROLLER_PORT),
        (replication.to_owned(), REPLICATION_PORT),
    ];
    let clients =
        target.listeners.iter().map(|listener| (target.layout.port_name(listener), listener.port));
    Service {
        metadata: super::with_custom(
            super::metadata(target, &target.headless_service(), None),
            target.services.headless.as_ref(),
        ),
        spec: Some(ServiceSpec {
            cluster_ip: Some("None".to_owned()),
            publish_not_ready_addresses: Some(true),
            selector: Some(labels::selected(target, None)),
            ports: Some(internal_ports.into_iter().chain(clients).map(port).collect()),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}

/// A Service port with the same target port.
pub(super) fn port((name, port): (String, i32)) -> ServicePort {
    ServicePort {
        name: Some(name),
        port,
        target_port: Some(IntOrString::Int(port)),
        protocol: Some("TCP".to_owned()),
        ..ServicePort::default()
    }
}

/// DNS name of a pod, from anywhere in the Kubernetes cluster.
pub(crate) fn host(spec: &Spec, pod: &str) -> String {
    format!("{pod}.{}.{}.svc", spec.headless_service(), spec.namespace)
}
