//! Kafka listener names and addresses.

use barnabas_crds::cluster::{Listener, ListenerType};

use super::{CONTROLLER_PORT, REPLICATION_PORT, headless_service};
use crate::cluster::spec::{Cluster, Pool};

/// The port of SNI routers.
const ROUTER_PORT: i32 = 443;
/// The controller listener.
pub(crate) const CONTROLLER: &str = "CONTROLLER";
/// The inter-broker listener.
pub(crate) const REPLICATION: &str = "REPLICATION";

/// Returns the Kafka name of a client listener.
pub(crate) fn name_of(listener: &Listener) -> String {
    listener.name.to_uppercase().replace('-', "_")
}

/// Returns the Kafka listener names and ports of a pool.
pub(crate) fn of_pool(cluster: &Cluster, pool: &Pool) -> Vec<(String, i32)> {
    let internal =
        [(CONTROLLER.to_owned(), CONTROLLER_PORT), (REPLICATION.to_owned(), REPLICATION_PORT)];
    let clients = cluster.listeners.iter().map(|listener| (name_of(listener), listener.port));
    let is_enabled = |name: &str| if name == CONTROLLER { pool.controller } else { pool.broker };
    internal.into_iter().chain(clients).filter(|(name, _)| is_enabled(name)).collect()
}

/// Finds a client listener by its Kafka name.
pub(crate) fn for_clients<'a>(cluster: &'a Cluster, name: &str) -> Option<&'a Listener> {
    cluster.listeners.iter().find(|listener| name_of(listener) == name)
}

/// Returns the `listeners` config of a pool.
pub(crate) fn sockets(cluster: &Cluster, pool: &Pool) -> String {
    let sockets =
        of_pool(cluster, pool).into_iter().map(|(name, port)| format!("{name}://:{port}"));
    sockets.collect::<Vec<_>>().join(",")
}

/// Returns a node's static host and port for a listener. `id` and `pod` may be variables that the
/// kubelet expands.
pub(crate) fn address(
    cluster: &Cluster,
    (name, port): (&str, i32),
    (id, pod): (&str, &str),
) -> (String, i32) {
    match for_clients(cluster, name).and_then(domain) {
        Some(domain) => (name_in(domain, id), ROUTER_PORT),
        None => (headless_service::host(cluster, pod), port),
    }
}

/// The name of a broker in the domain of a listener.
pub(crate) fn name_in(domain: &str, id: &str) -> String {
    format!("broker-{id}.{domain}")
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
pub(crate) fn has_dynamic_addresses(cluster: &Cluster, pool: &Pool) -> bool {
    pool.broker && cluster.listeners.iter().any(has_dynamic_address)
}
