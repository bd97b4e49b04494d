//! Per-broker Gateway API TLSRoutes, routed by SNI.

use barnabas_crds::cluster::Listener;
use kube::core::ApiResource;
use serde_json::json;

use super::{broker_services, listeners};
use crate::cluster::spec::{Cluster, Pool};
use crate::fingerprint;
use crate::k8s::rendered::{APPLIED, Rendered};

/// The TLSRoute API as of Gateway API 1.5.
pub(super) fn api() -> ApiResource {
    let (group, version) = ("gateway.networking.k8s.io", "v1");
    ApiResource {
        group: group.to_owned(),
        version: version.to_owned(),
        api_version: format!("{group}/{version}"),
        kind: "TLSRoute".to_owned(),
        plural: "tlsroutes".to_owned(),
    }
}

/// The route to a broker, if the listener names a Gateway.
pub(super) fn build(
    cluster: &Cluster,
    listener: &Listener,
    (id, pool): (i32, &Pool),
) -> Option<Rendered> {
    let (namespace, gateway) = listener.gateway.as_deref()?.split_once('/')?;
    let host = listeners::name_in(listeners::domain(listener)?, &id.to_string());
    let (api, name) = (api(), broker_services::name(cluster, listener, id));
    let mut value = json!({
        "apiVersion": api.api_version,
        "kind": api.kind,
        "metadata": broker_services::metadata(cluster, listener, (id, pool)),
        "spec": {
            "parentRefs": [{"namespace": namespace, "name": gateway}],
            "hostnames": [host],
            "rules": [{"backendRefs": [{"name": name, "port": listener.port}]}],
        },
    });
    let applied = fingerprint::compute(&value.to_string());
    value["metadata"]["annotations"][APPLIED] = applied.into();
    Some(Rendered { api, name, value })
}
