//! Per-broker Ingresses with TLS passthrough, routed by SNI.

use barnabas_crds::cluster::Listener;
use k8s_openapi::api::networking::v1::{
    HTTPIngressPath, HTTPIngressRuleValue, Ingress, IngressBackend, IngressRule,
    IngressServiceBackend, IngressSpec, ServiceBackendPort,
};

use super::{broker_services, listeners};
use crate::cluster::spec::{Cluster, Pool};

/// Annotations that enable TLS passthrough: the first for ingress-nginx and Traefik, the second for
/// HAProxy-based controllers.
const PASSTHROUGH: [&str; 2] =
    ["nginx.ingress.kubernetes.io/ssl-passthrough", "ingress.kubernetes.io/ssl-passthrough"];

/// The Ingress for a broker, if the listener names an IngressClass.
pub(super) fn build(
    cluster: &Cluster,
    listener: &Listener,
    (id, pool): (i32, &Pool),
) -> Option<Ingress> {
    let class = listener.ingress_class.clone()?;
    let host = listeners::name_in(listeners::domain(listener)?, &id.to_string());
    let service = IngressServiceBackend {
        name: broker_services::name(cluster, listener, id),
        port: Some(ServiceBackendPort { name: None, number: Some(listener.port) }),
    };
    // Kafka has no paths, but controllers only pass TLS through for `/`.
    let path = HTTPIngressPath {
        backend: IngressBackend { resource: None, service: Some(service) },
        path: Some("/".to_owned()),
        path_type: "Prefix".to_owned(),
    };
    let http = HTTPIngressRuleValue { paths: vec![path] };
    let mut metadata = broker_services::metadata(cluster, listener, (id, pool));
    metadata.annotations = Some(PASSTHROUGH.map(|it| (it.to_owned(), "true".to_owned())).into());
    Some(Ingress {
        metadata,
        spec: Some(IngressSpec {
            ingress_class_name: Some(class),
            rules: Some(vec![IngressRule { host: Some(host), http: Some(http) }]),
            ..IngressSpec::default()
        }),
        ..Ingress::default()
    })
}
