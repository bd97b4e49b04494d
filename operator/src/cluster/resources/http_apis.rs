//! The configs and ports of the Schema Registry, the REST proxy and the console.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::{HttpApi, Listener};
use k8s_openapi::api::core::v1::ServicePort;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::{console, headless_service, listeners};
use crate::cluster::spec::Pool;
use crate::cluster::target::Target;

const ALLOWED_HOSTS: &str = "http.api.allowed.hosts";

/// The APIs that a pool serves. Dedicated controllers serve none.
pub(super) fn of_pool<'a>(target: &'a Target, pool: &Pool) -> Vec<(&'a HttpApi, &'a Listener)> {
    target.served_apis().filter(|_| pool.broker).collect()
}

/// The configs of a pool's APIs.
pub(super) fn properties(target: &Target, pool: &Pool) -> BTreeMap<String, String> {
    let mut properties = BTreeMap::new();
    for (api, listener) in of_pool(target, pool) {
        let socket = format!("{}://:{}", target.layout.listener_name(listener), api.kind.port);
        properties.insert(api.kind.config.to_owned(), socket);
        if api.takeover {
            properties.insert("schema.registry.takeover".to_owned(), true.to_string());
        }
        if let Some(settings) = &api.console {
            properties.extend(console::properties(target, settings));
        }
        if !listener.has_tls() {
            properties.insert(ALLOWED_HOSTS.to_owned(), allowed_hosts(target));
        }
    }
    properties
}

/// Without a list, a web page could reach a port-forward through DNS rebinding.
fn allowed_hosts(target: &Target) -> String {
    let service = format!("{}.{}", target.bootstrap_service(), target.namespace);
    let own = target.config.get(ALLOWED_HOSTS).into_iter().flat_map(|it| it.split(','));
    let mut all: BTreeSet<&str> = own.map(str::trim).filter(|it| !it.is_empty()).collect();
    all.extend(["*.svc", "*.svc.cluster.local", &service]);
    Vec::from_iter(all).join(",")
}

/// The targets are names, so a rolling update sends no request to a pod without the API.
pub(super) fn service_ports(target: &Target) -> impl Iterator<Item = ServicePort> {
    target.served_apis().map(|(HttpApi { kind, .. }, _)| ServicePort {
        target_port: Some(IntOrString::String(kind.port_name.to_owned())),
        ..headless_service::port((kind.port_name.to_owned(), kind.port))
    })
}

/// The ports that the NetworkPolicy opens to a listener's peers. The console has its own rule.
pub(super) fn allowed_ports(target: &Target, listener: &Listener) -> Vec<i32> {
    let apis =
        target.served_apis().filter(|(api, it)| api.console.is_none() && it.name == listener.name);
    let ports = apis.map(|(api, _)| api.kind.port).filter(|it| !target.closed_ports.contains(it));
    [listener.port].into_iter().chain(ports).collect()
}

/// The Kafka name of the listener that the config `name` refers to in a `server.properties` file.
pub(crate) fn listener_in<'a>(config: &'a str, name: &str) -> Option<&'a str> {
    listeners::value_in(config, name)?.split(':').next()
}
