//! Kafka's names of the listeners, and which nodes have them.

use barnabas_crds::cluster::{Listener, ListenerType};

use super::{CONTROLLER_PORT, REPLICATION_PORT, headless_service};
use crate::cluster::spec::{Cluster, Pool};

/// The port of routers that go by the names in TLS handshakes.
const ROUTER_PORT: i32 = 443;
/// The listener among controllers.
pub(crate) const CONTROLLER: &str = "CONTROLLER";
/// The listener among brokers.
pub(crate) const REPLICATION: &str = "REPLICATION";

/// Kafka's name of a listener for clients.
pub(crate) fn name_of(listener: &Listener) -> String {
    listener.name.to_uppercase().replace('-', "_")
}

/// The listeners of a pool's nodes, by Kafka's names, with their ports.
pub(crate) fn of_pool(cluster: &Cluster, pool: &Pool) -> Vec<(String, i32)> {
    let own =
        [(CONTROLLER.to_owned(), CONTROLLER_PORT), (REPLICATION.to_owned(), REPLICATION_PORT)];
    let clients = cluster.listeners.iter().map(|listener| (name_of(listener), listener.port));
    let has = |name: &str| if name == CONTROLLER { pool.controller } else { pool.broker };
    own.into_iter().chain(clients).filter(|(name, _)| has(name)).collect()
}

/// The listener for clients that has one of Kafka's names, if it is for clients.
pub(crate) fn for_clients<'a>(cluster: &'a Cluster, name: &str) -> Option<&'a Listener> {
    cluster.listeners.iter().find(|listener| name_of(listener) == name)
}

/// Where the nodes of a pool listen: `listeners`.
pub(crate) fn sockets(cluster: &Cluster, pool: &Pool) -> String {
    let sockets =
        of_pool(cluster, pool).into_iter().map(|(name, port)| format!("{name}://:{port}"));
    sockets.collect::<Vec<_>>().join(",")
}

/// Host and port of a node at a listener, as far as they follow from the spec. `id` and `pod` are
/// those of the node, or what the kubelet replaces by them.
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

/// The domain of a listener whose brokers are distinguished by their names.
pub(crate) fn domain(listener: &Listener) -> Option<&str> {
    listener.host.as_deref().filter(|_| listener.reach() == ListenerType::Sni)
}

/// Whether a listener has addresses that only Kubernetes knows.
pub(crate) fn is_learnt(listener: &Listener) -> bool {
    matches!(listener.reach(), ListenerType::NodePort | ListenerType::LoadBalancer)
}

/// Whether the nodes of a pool wait for the operator to write their addresses on their pods.
pub(crate) fn learns_addresses(cluster: &Cluster, pool: &Pool) -> bool {
    pool.broker && cluster.listeners.iter().any(is_learnt)
}
