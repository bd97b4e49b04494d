//! The bootstrap Service, which routes to any ready broker.

use k8s_openapi::api::core::v1::{Service, ServiceSpec};

use super::{headless_service, http_apis, labels};
use crate::cluster::target::Target;

/// The bootstrap Service.
pub(super) fn build(target: &Target) -> Service {
    let ports =
        target.listeners.iter().map(|listener| (target.layout.port_name(listener), listener.port));
    Service {
        metadata: super::with_custom(
            super::metadata(target, &target.bootstrap_service(), None),
            target.services.bootstrap.as_ref(),
        ),
        spec: Some(ServiceSpec {
            type_: Some("ClusterIP".to_owned()),
            selector: Some(labels::of_role(target, labels::BROKER)),
            ports: Some(
                ports.map(headless_service::port).chain(http_apis::service_ports(target)).collect(),
            ),
            ..ServiceSpec::default()
        }),
        ..Service::default()
    }
}
