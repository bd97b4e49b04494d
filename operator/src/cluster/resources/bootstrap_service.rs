//! The bootstrap Service, which routes to any ready broker.

use k8s_openapi::api::core::v1::{Service, ServiceSpec};

use super::{headless_service, http_apis, labels};
use crate::cluster::spec::Cluster;

/// The bootstrap Service.
pub(super) fn build(cluster: &Cluster) -> Service {
    let ports = cluster.listeners.iter().map(|listener| (listener.name.clone(), listener.port));
    Service {
        metadata: super::metadata(cluster, &cluster.bootstrap_service(), None),
        spec: Some(ServiceSpec {
            type_: Some("ClusterIP".to_owned()),
            selector: Some(labels::of_role(cluster, labels::BROKER)),
            ports: Some(
                ports
                    .map(headless_service::port)
                    .chain(http_apis::service_ports(cluster))
                    .collect(),
            ),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}
