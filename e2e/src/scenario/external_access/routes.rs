//! Stand-ins for a Gateway and an Ingress controller, configured from the operator's objects.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use serde_json::Value;

use super::{BROKERS, CLUSTER};
use crate::scenario::context::Fixture;
use crate::scenario::sni_router::Router;

/// Timeout for the previous router to release its port.
const BIND_TIMEOUT: Duration = Duration::from_secs(5);

/// Starts a router from the TLSRoutes.
pub(super) fn gateway(fixture: &Fixture<'_>) -> Result<Router> {
    start(fixture, "tlsroute", parse_tls_route)
}

/// An Ingress controller that passes TLS through.
pub(super) fn ingress_controller(fixture: &Fixture<'_>) -> Result<Router> {
    start(fixture, "ingress", parse_ingress)
}

/// Returns a TLSRoute's host name, backend Service and port.
fn parse_tls_route(spec: &Value) -> [&Value; 3] {
    let backend = &spec["rules"][0]["backendRefs"][0];
    [&spec["hostnames"][0], &backend["name"], &backend["port"]]
}

/// Returns an Ingress's host name, backend Service and port.
fn parse_ingress(spec: &Value) -> [&Value; 3] {
    let rule = &spec["rules"][0];
    let service = &rule["http"]["paths"][0]["backend"]["service"];
    [&rule["host"], &service["name"], &service["port"]["number"]]
}

fn start(fixture: &Fixture<'_>, kind: &str, parts: fn(&Value) -> [&Value; 3]) -> Result<Router> {
    let mut routes = BTreeMap::new();
    for id in BROKERS {
        let object = format!("{kind}/{CLUSTER}-{id}-world");
        let route = fixture.get(&object)?;
        let [name, service, port] = parts(&route["spec"]);
        let name = name.as_str().context(format!("{object} has no host name"))?;
        let service = service.as_str().context(format!("{object} has no backend"))?;
        let service = fixture.get(&format!("service/{service}"))?;
        let address = service["spec"]["clusterIP"].as_str().context("no address")?;
        routes.insert(name.to_owned(), format!("{address}:{port}"));
    }
    let mut router = None;
    fixture.kubernetes.until("a router listens", BIND_TIMEOUT, || {
        router = Some(Router::start(fixture.local_cluster.slot().host(), routes.clone())?);
        Ok(true)
    })?;
    router.context("no router")
}
