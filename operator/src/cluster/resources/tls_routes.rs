//! Gateway API TLSRoutes, routed by SNI.

use kube::core::ApiResource;
use serde_json::json;

use super::endpoints::Endpoint;
use crate::cluster::target::Target;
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

/// The route to an endpoint, if the listener names a Gateway.
pub(super) fn build(target: &Target, endpoint: Endpoint<'_>) -> Option<Rendered> {
    let listener = endpoint.listener;
    let (namespace, gateway) = listener.gateway.as_deref()?.split_once('/')?;
    let host = endpoint.host()?;
    let (api, name) = (api(), endpoint.name(target));
    let mut value = json!({
        "apiVersion": api.api_version,
        "kind": api.kind,
        "metadata": endpoint.metadata(target),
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
