//! Computes the brokers' external addresses. No I/O.
//!
//! Kubernetes allocates node ports and load balancers, and a pod cannot query them. The operator
//! annotates each pod with its addresses, and the broker waits for the annotation before it
//! registers.

use std::collections::BTreeSet;
use std::net::IpAddr;

use barnabas_crds::cluster::{Listener, ListenerType};
use jiff::SignedDuration;
use k8s_openapi::api::core::v1::{Node as Host, Pod};
use kube::ResourceExt;
use serde_json::Value;

use super::roll::Node;
use super::step::KubeAction;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::resources::pod::CONFIG;
use crate::cluster::resources::{ADVERTISED, broker_services, listeners};
use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::observed::Observed;
use crate::k8s::pods;
use crate::k8s::pods::PodState;

/// Restart reason for a broker that advertises outdated addresses.
const MOVED: &str = "its advertised addresses changed";
/// How long a broker waits for a load balancer. It then serves in-cluster clients only, and is
/// restarted once the address exists.
const LOAD_BALANCER_TIMEOUT: SignedDuration = SignedDuration::from_secs(30);
/// Container age up to which the broker is certain to read the annotation. It waits for one minute.
const ANNOTATION_DEADLINE: SignedDuration = SignedDuration::from_secs(50);
/// Maximum number of brokers in `bootstrap.servers`.
const BOOTSTRAP_MAX: usize = 3;

/// Returns a broker's external host and port, if known.
fn external_address(
    cluster: &Cluster,
    listener: &Listener,
    (id, pool): (i32, &Pool),
    observed: &Observed,
) -> Option<(String, i64)> {
    let name = broker_services::name(cluster, listener, id);
    let service = observed.objects.get(&("Service".to_owned(), name));
    match listener.effective_type() {
        ListenerType::Internal => None,
        ListenerType::Sni => {
            let (name, pod) = (listeners::name_of(listener), pool.pod(id));
            let node = (id.to_string(), pod);
            let (host, port) =
                listeners::address(cluster, (&name, listener.port), (&node.0, &node.1));
            Some((host, port.into()))
        }
        ListenerType::NodePort => {
            let port = service?["spec"]["ports"][0]["nodePort"].as_i64()?;
            let node_host = || host_of(observed.pods.get(&pool.pod(id))?, observed);
            Some((listener.host.clone().or_else(node_host)?, port))
        }
        ListenerType::LoadBalancer => {
            let pod = observed.pods.get(&pool.pod(id));
            Some((load_balancer_host(listener, service?, pod)?, listener.port.into()))
        }
    }
}

/// Returns a load balancer's host. Some have several that change with the Kubernetes nodes. Prefers
/// the advertised host to avoid a restart.
fn load_balancer_host(listener: &Listener, service: &Value, pod: Option<&Pod>) -> Option<String> {
    let annotation = pod.and_then(|pod| pod.annotations().get(ADVERTISED));
    let name = listeners::name_of(listener);
    let is_advertised = |host: &&str| {
        let address = format!("{name}://{}", join_host_port(host, listener.port.into()));
        annotation.is_some_and(|annotation| contains_address(annotation, &address))
    };
    let ingress = service["status"]["loadBalancer"]["ingress"].as_array()?.iter();
    let hosts = ingress.filter_map(|it| it["hostname"].as_str().or_else(|| it["ip"].as_str()));
    let hosts: Vec<&str> = hosts.collect();
    let host = hosts.iter().copied().find(is_advertised).or_else(|| hosts.first().copied())?;
    Some(host.to_owned())
}

/// The address of the Kubernetes node that a pod runs on.
fn host_of(pod: &Pod, observed: &Observed) -> Option<String> {
    let node = pod.spec.as_ref()?.node_name.as_ref()?;
    let pod_host_ip = || pod.status.as_ref()?.host_ip.clone();
    observed.hosts.get(node).cloned().or_else(pod_host_ip)
}

/// Returns a Kubernetes node's external IP, or else its internal IP.
#[must_use]
pub(crate) fn node_address(node: &Host) -> Option<String> {
    let addresses = node.status.as_ref()?.addresses.as_ref()?;
    let of_type = |type_: &str| addresses.iter().find(|address| address.type_ == type_);
    let found = of_type("ExternalIP").or_else(|| of_type("InternalIP"))?;
    Some(found.address.clone())
}

/// Whether addresses of Kubernetes nodes are needed.
#[must_use]
pub(crate) fn needs_node_addresses(cluster: &Cluster) -> bool {
    let mut listeners = cluster.listeners.iter();
    listeners.any(|it| it.effective_type() == ListenerType::NodePort && it.host.is_none())
}

/// Returns a broker's `advertised.listeners` and whether all addresses are known. Unknown addresses
/// fall back to the in-cluster address.
fn advertised(cluster: &Cluster, (id, pool): (i32, &Pool), observed: &Observed) -> (String, bool) {
    let (node_id, pod) = (id.to_string(), pool.pod(id));
    let mut is_complete = true;
    let mut all = Vec::new();
    for (name, port) in listeners::of_pool(cluster, pool) {
        let listener =
            listeners::for_clients(cluster, &name).filter(|it| listeners::has_dynamic_address(it));
        let dynamic = listener.and_then(|it| external_address(cluster, it, (id, pool), observed));
        is_complete &= listener.is_none() || dynamic.is_some();
        let (host, port) = dynamic.unwrap_or_else(|| {
            let (host, port) = listeners::address(cluster, (&name, port), (&node_id, &pod));
            (host, port.into())
        });
        all.push(format!("{name}://{}", join_host_port(&host, port)));
    }
    (all.join(","), is_complete)
}

/// Whether the comma-separated list contains `address`.
fn contains_address(all: &str, address: &str) -> bool {
    all.split(',').any(|it| it == address)
}

fn join_host_port(host: &str, port: i64) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// The brokers that wait for their addresses, with their pools.
fn dynamic_brokers(cluster: &Cluster) -> impl Iterator<Item = (i32, &Pool)> {
    cluster.nodes().filter(move |(_, pool)| listeners::has_dynamic_addresses(cluster, pool))
}

/// Returns the actions that annotate waiting pods with their addresses.
#[must_use]
pub(crate) fn address_actions(cluster: &Cluster, observed: &Observed) -> Vec<KubeAction> {
    let action = |(id, pool): (i32, &Pool)| {
        let pod = observed.pods.get(&pool.pod(id))?;
        let has_addresses = pod.annotations().contains_key(ADVERTISED);
        let is_scheduled = pod.spec.as_ref()?.node_name.is_some();
        let is_terminating = pod.metadata.deletion_timestamp.is_some();
        // A pod from another revision may have other listeners and would fail to start.
        let sockets = format!("listeners={}", listeners::sockets(cluster, pool));
        let config = pod.annotations().get(CONFIG)?;
        let same_listeners = config.lines().any(|line| line == sockets);
        if has_addresses
            || !is_scheduled
            || is_terminating
            || !same_listeners
            || pods::has_started(pod, BROKER_CONTAINER)
        {
            return None;
        }
        let age = pods::runs_for(pod, BROKER_CONTAINER, observed.at).unwrap_or_default();
        let (addresses, is_complete) = advertised(cluster, (id, pool), observed);
        let is_due = is_complete || age >= LOAD_BALANCER_TIMEOUT;
        (is_due && age < ANNOTATION_DEADLINE).then(|| KubeAction::SetAddresses {
            pod: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            addresses,
        })
    };
    dynamic_brokers(cluster).filter_map(action).collect()
}

/// Marks brokers for a restart if they advertise outdated addresses.
pub(crate) fn mark_outdated(nodes: &mut [Node], cluster: &Cluster, observed: &Observed) {
    for (id, pool) in dynamic_brokers(cluster) {
        let node = nodes.iter_mut().find(|node| node.id == id);
        let Some(pod) = node.and_then(|node| node.pod.as_mut()) else { continue };
        if pod.phase != PodState::Ready || pod.outdated.is_some() {
            continue;
        }
        let current =
            observed.pods.get(&pod.name).and_then(|pod| pod.annotations().get(ADVERTISED));
        let (addresses, is_complete) = advertised(cluster, (id, pool), observed);
        if is_complete && current != Some(&addresses) {
            pod.outdated = Some(MOVED);
        }
    }
}

/// Returns the external `bootstrap.servers`, if any address is known. A pod being recreated has no
/// node address, so the previous value is kept: an in-cluster address would be useless to external
/// clients.
#[must_use]
pub(crate) fn bootstrap(
    cluster: &Cluster,
    listener: &Listener,
    observed: &Observed,
) -> Option<String> {
    let brokers = cluster.nodes().filter(|(_, pool)| pool.broker);
    let all: Vec<_> =
        brokers.map(|broker| external_address(cluster, listener, broker, observed)).collect();
    let mut resolved: Vec<String> =
        all.iter().flatten().map(|(host, port)| join_host_port(host, *port)).collect();
    let is_incomplete =
        listener.effective_type() == ListenerType::NodePort && resolved.len() < all.len();
    let is_usable = |previous: &&String| {
        resolved.is_empty() || resolved.iter().any(|address| contains_address(previous, address))
    };
    let previous = cluster.known_addresses.get(&listener.name).filter(|_| is_incomplete);
    if let Some(previous) = previous.filter(is_usable) {
        return Some(previous.clone());
    }
    resolved.truncate(BOOTSTRAP_MAX);
    (!resolved.is_empty()).then(|| resolved.join(","))
}

/// Returns the external hosts as certificate SANs.
#[must_use]
pub(crate) fn hosts(cluster: &Cluster, observed: &Observed) -> BTreeSet<String> {
    let domains = cluster.listeners.iter().filter_map(listeners::domain);
    let domains = domains.map(|domain| format!("*.{domain}"));
    let dynamic = broker_services::all(cluster).into_iter();
    let dynamic = dynamic.filter(|(listener, ..)| listeners::has_dynamic_address(listener));
    let dynamic = dynamic.filter_map(|(listener, id, pool)| {
        let (host, _) = external_address(cluster, listener, (id, pool), observed)?;
        // Certificates store IP addresses in canonical form.
        Some(host.parse::<IpAddr>().map_or(host, |address| address.to_string()))
    });
    domains.chain(dynamic).collect()
}

/// Describes the first load balancer that has no address.
#[must_use]
pub(crate) fn pending_load_balancer(cluster: &Cluster, observed: &Observed) -> Option<String> {
    let balanced = broker_services::all(cluster).into_iter();
    let mut balanced =
        balanced.filter(|(it, ..)| it.effective_type() == ListenerType::LoadBalancer);
    let (listener, id, _) = balanced.find(|(listener, id, pool)| {
        external_address(cluster, listener, (*id, pool), observed).is_none()
    })?;
    Some(format!(
        "listener {} is not reachable externally yet: Service {} has no load balancer; waiting \
         for the platform to provision one",
        listener.name,
        broker_services::name(cluster, listener, id)
    ))
}

#[cfg(test)]
mod tests;
