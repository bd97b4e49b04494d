//! Kafka listener names and addresses.

use barnabas_crds::cluster::{Layout, Listener, ListenerType, NODE_ID_PLACEHOLDER};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::{CONTROLLER_PORT, REPLICATION_PORT, headless_service};
use crate::cluster::spec::{Pool, Spec};

/// The default port of SNI routers.
const ROUTER_PORT: i32 = 443;

/// Returns the Kafka listener names and ports of a pool.
pub(crate) fn of_pool(spec: &Spec, pool: &Pool) -> Vec<(String, i32)> {
    let [controller, replication] = spec.layout.internal_listeners().map(str::to_owned);
    let internal = [(controller, CONTROLLER_PORT), (replication, REPLICATION_PORT)];
    let clients = spec.listeners.iter().map(|it| (spec.layout.listener_name(it), it.port));
    let is_enabled = |port| if port == CONTROLLER_PORT { pool.controller } else { pool.broker };
    internal.into_iter().chain(clients).filter(|(_, port)| is_enabled(*port)).collect()
}

/// Finds a client listener by its Kafka name.
pub(crate) fn for_clients<'a>(spec: &'a Spec, name: &str) -> Option<&'a Listener> {
    spec.listeners.iter().find(|listener| spec.layout.listener_name(listener) == name)
}

/// Returns the `listeners` config of a pool.
pub(crate) fn sockets(spec: &Spec, pool: &Pool) -> String {
    let sockets = of_pool(spec, pool).into_iter().map(|(name, port)| format!("{name}://:{port}"));
    sockets.collect::<Vec<_>>().join(",")
}

/// Returns the value of a config in a rendered `server.properties`, still escaped.
pub(crate) fn value_in<'a>(file: &'a str, name: &str) -> Option<&'a str> {
    file.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

/// Returns the entries of `listeners` in a rendered `server.properties` that clients connect to.
pub(crate) fn client_sockets(file: &str) -> impl Iterator<Item = &str> {
    let sockets = value_in(file, "listeners").into_iter().flat_map(|it| it.split(','));
    sockets.filter(|it| is_for_clients(it))
}

/// Whether an entry of `listeners` is that of a client listener.
pub(crate) fn is_for_clients(socket: &str) -> bool {
    let port = socket.rsplit(':').next().and_then(|it| it.parse().ok());
    !matches!(port, Some(CONTROLLER_PORT | REPLICATION_PORT))
}

/// Returns a listener's entry in `listeners`.
pub(crate) fn socket(layout: Layout, listener: &Listener) -> String {
    format!("{}://:{}", layout.listener_name(listener), listener.port)
}

/// Whether a broker with this `server.properties` has the listener.
pub(crate) fn is_in(layout: Layout, listener: &Listener, file: &str) -> bool {
    let socket = socket(layout, listener);
    client_sockets(file).any(|it| it == socket)
}

/// Returns a node's static host and port for a listener. `id` and `pod` may be variables that the
/// kubelet expands.
pub(crate) fn address(spec: &Spec, name: &str, port: i32, id: &str, pod: &str) -> (String, i32) {
    let routed = for_clients(spec, name).filter(|it| it.effective_type() == ListenerType::Sni);
    let external = routed.and_then(|it| advertised_host(it, id).zip(advertised_port(it, None)));
    external.unwrap_or_else(|| (headless_service::host(spec, pod), port))
}

/// Returns a broker's external host, if the spec determines it.
pub(super) fn advertised_host(listener: &Listener, id: &str) -> Option<String> {
    match (&listener.advertised_host, domain(listener)) {
        (Some(template), _) => Some(template.replace(NODE_ID_PLACEHOLDER, id)),
        (None, Some(domain)) => Some(format!("broker-{id}.{domain}")),
        (None, None) => listener.host.clone(),
    }
}

/// Returns the external port, if the spec determines it. A per-broker port needs `id`.
pub(super) fn advertised_port(listener: &Listener, id: Option<i32>) -> Option<i32> {
    let configured = listener.advertised_port.as_ref().and_then(|port| match port {
        IntOrString::Int(port) => Some(*port),
        IntOrString::String(sum) => {
            Some(sum.split_once('+')?.0.parse::<i32>().ok()?.saturating_add(id?))
        }
    });
    configured.or(match listener.effective_type() {
        ListenerType::Sni => Some(ROUTER_PORT),
        ListenerType::LoadBalancer => Some(listener.port),
        ListenerType::Internal | ListenerType::NodePort => None,
    })
}

/// Returns the domain of an SNI listener.
pub(crate) fn domain(listener: &Listener) -> Option<&str> {
    listener.host.as_deref().filter(|_| listener.effective_type() == ListenerType::Sni)
}

/// Whether Kubernetes allocates the listener's addresses.
pub(crate) fn has_dynamic_address(listener: &Listener) -> bool {
    matches!(listener.effective_type(), ListenerType::NodePort | ListenerType::LoadBalancer)
}

/// Whether the nodes of a pool wait for the operator to write their addresses on their pods.
pub(crate) fn has_dynamic_addresses(spec: &Spec, pool: &Pool) -> bool {
    pool.broker && spec.listeners.iter().any(has_dynamic_address)
}
