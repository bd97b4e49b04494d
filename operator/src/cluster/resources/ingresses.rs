//! Ingresses with TLS passthrough, routed by SNI.

use k8s_openapi::api::networking::v1::{
    HTTPIngressPath, HTTPIngressRuleValue, Ingress, IngressBackend, IngressRule,
    IngressServiceBackend, IngressSpec, ServiceBackendPort,
};

use super::endpoints::Endpoint;
use crate::cluster::target::Target;

/// Annotations that enable TLS passthrough: the first for ingress-nginx and Traefik, the second for
/// HAProxy-based controllers.
const PASSTHROUGH: [&str; 2] =
    ["nginx.ingress.kubernetes.io/ssl-passthrough", "ingress.kubernetes.io/ssl-passthrough"];
/// Annotation that selects the TLS mode of the Route that OpenShift derives from an Ingress.
const OPENSHIFT_TERMINATION: &str = "route.openshift.io/termination";

/// The Ingress for an endpoint, if the listener names an IngressClass.
pub(super) fn build(target: &Target, endpoint: Endpoint<'_>) -> Option<Ingress> {
    let listener = endpoint.listener;
    let class = listener.ingress_class.clone()?;
    let host = endpoint.host()?;
    let service = IngressServiceBackend {
        name: endpoint.name(target),
        port: Some(ServiceBackendPort { name: None, number: Some(listener.port) }),
    };
    let mut metadata = endpoint.metadata(target);
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.extend(PASSTHROUGH.map(|it| (it.to_owned(), "true".to_owned())));
    // Most controllers pass TLS through only for `/`, but a passthrough Route must have no path.
    let is_route = annotations.get(OPENSHIFT_TERMINATION).is_some_and(|it| it == "passthrough");
    let path = HTTPIngressPath {
        backend: IngressBackend { resource: None, service: Some(service) },
        path: (!is_route).then(|| "/".to_owned()),
        path_type: if is_route { "ImplementationSpecific" } else { "Prefix" }.to_owned(),
    };
    let http = HTTPIngressRuleValue { paths: vec![path] };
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
