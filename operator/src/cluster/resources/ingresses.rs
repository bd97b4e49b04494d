//! The Ingresses by which a controller passes connections on to single brokers, by the names in
//! their TLS handshakes.

use barnabas_crds::cluster::Listener;
use k8s_openapi::api::networking::v1::{
    HTTPIngressPath, HTTPIngressRuleValue, Ingress, IngressBackend, IngressRule,
    IngressServiceBackend, IngressSpec, ServiceBackendPort,
};

use super::{broker_services, listeners};
use crate::cluster::spec::{Cluster, Pool};

/// Annotations that keep controllers from decrypting: the first is that of ingress-nginx, which
/// Traefik understands, too, the second that of the controllers with HAProxy.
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
    // Kafka's protocol has no paths. Controllers pass TLS through for this one only.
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
