//! Computes the brokers' external addresses. No I/O.
//!
//! Kubernetes allocates node ports and load balancers, and a pod cannot query them. The operator
//! annotates each pod with its addresses, and the broker waits for the annotation before it
//! registers.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use barnabas_crds::cluster::{Listener, ListenerType};
use jiff::SignedDuration;
use k8s_openapi::api::core::v1::{Node as Host, Pod, Service};
use kube::ResourceExt;
use serde::Deserialize;

use super::roll::Node;
use super::step::KubeAction;
use crate::cluster::resources::endpoints::{self, Endpoint};
use crate::cluster::resources::pod::{BROKER_CONTAINER, CONFIG};
use crate::cluster::resources::{ADVERTISED, listeners};
use crate::cluster::spec::{Pool, Spec};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods;
use crate::k8s::pods::PodState;
use crate::reason::Reason;

/// Restart reason for a broker that advertises outdated addresses.
const MOVED: &str = "its advertised addresses changed";
/// How long a broker waits for a load balancer. It then serves in-cluster clients only, and is
/// restarted once the address exists.
const LOAD_BALANCER_TIMEOUT: SignedDuration = SignedDuration::from_secs(30);
/// Container age up to which the broker is certain to read the annotation. It waits for one minute.
const ANNOTATION_DEADLINE: SignedDuration = SignedDuration::from_secs(50);

/// Returns an endpoint's host and port, if they are known and valid.
fn external_address(
    spec: &Spec,
    endpoint: Endpoint<'_>,
    observed: &Observed,
) -> Option<(String, u16)> {
    let service = || service(spec, endpoint, observed);
    let pod = endpoint.broker.and_then(|(id, pool)| observed.pods.get(&pool.pod(id)));
    let port =
        endpoint.port().map_or_else(|| node_port(&service()?), |it| u16::try_from(it).ok())?;
    let host = endpoint.host().or_else(|| match endpoint.listener.effective_type() {
        ListenerType::NodePort => host_of(pod?, observed),
        ListenerType::LoadBalancer => load_balancer_host(
            &spec.layout.listener_name(endpoint.listener),
            port,
            &service()?,
            pod,
        ),
        ListenerType::Internal | ListenerType::Sni => None,
    })?;
    Some((host, port))
}

/// Returns an endpoint's address as `host:port`, if known.
pub(crate) fn resolve(
    target: &Target,
    endpoint: Endpoint<'_>,
    observed: &Observed,
) -> Option<String> {
    external_address(target, endpoint, observed).map(|(host, port)| join_host_port(&host, port))
}

/// A Service that cannot be parsed counts as missing, so nothing advertises its address.
fn service(spec: &Spec, endpoint: Endpoint<'_>, observed: &Observed) -> Option<Service> {
    let live = observed.objects.get(&("Service".to_owned(), endpoint.name(spec)))?;
    Service::deserialize(live).ok()
}

fn node_port(service: &Service) -> Option<u16> {
    u16::try_from(service.spec.as_ref()?.ports.as_ref()?.first()?.node_port?).ok()
}

/// The node port addresses that brokers had before their listener got load balancers, by listener
/// and pod name. `None` stands for the in-cluster address.
type EarlierAddresses<'a> = BTreeMap<(&'a str, String), Option<(String, u16)>>;

/// Returns what brokers advertise in place of a load balancer's address that turned out to be
/// shared: the kind of address that some broker still has.
///
/// Admission cannot hold such an edit, since the addresses exist only once it is applied.
pub(super) fn earlier_addresses<'a>(spec: &'a Spec, observed: &Observed) -> EarlierAddresses<'a> {
    let brokers = |listener: &'a Listener| {
        let all = endpoints::of_listener(spec, listener).into_iter();
        all.filter_map(|it| it.broker.map(|(id, pool)| (it, pool.pod(id))))
    };
    let address_of = |endpoint| external_address(spec, endpoint, observed);
    let port_of = |endpoint| node_port(&service(spec, endpoint, observed)?);
    let shared = LazyCell::new(|| {
        let mut seen = BTreeSet::new();
        let all = spec.listeners.iter().flat_map(brokers).filter_map(|(it, _)| address_of(it));
        all.filter(|address| !seen.insert(address.clone())).collect::<BTreeSet<_>>()
    });
    let mut earlier = BTreeMap::new();
    for listener in
        spec.listeners.iter().filter(|it| it.effective_type() == ListenerType::LoadBalancer)
    {
        let name = spec.layout.listener_name(listener);
        let pods =
            || brokers(listener).filter_map(|(it, pod)| Some((it, observed.pods.get(&pod)?)));
        let advertised_node_port = |(endpoint, pod): (_, &Pod)| {
            let port = format!(":{}", port_of(endpoint)?);
            let mut addresses = pod.annotations().get(ADVERTISED)?.split(',');
            Some(addresses.any(|it| it.starts_with(&format!("{name}://")) && it.ends_with(&port)))
        };
        let is_in_cluster = pods().any(|(_, pod)| serves_in_cluster(pod, &name));
        if !is_in_cluster && !pods().any(|it| advertised_node_port(it) == Some(true)) {
            continue;
        }
        for (endpoint, pod) in brokers(listener) {
            if address_of(endpoint).is_some_and(|it| shared.contains(&it)) {
                let host = observed.pods.get(&pod).and_then(|pod| host_of(pod, observed));
                let address = host.zip(port_of(endpoint)).filter(|_| !is_in_cluster);
                earlier.insert((listener.name.as_str(), pod), address);
            }
        }
    }
    earlier
}

/// Returns a load balancer's host. Some have several that change with the Kubernetes nodes. Prefers
/// the advertised host to avoid a restart.
fn load_balancer_host(
    name: &str,
    port: u16,
    service: &Service,
    pod: Option<&Pod>,
) -> Option<String> {
    let annotation = pod.and_then(|pod| pod.annotations().get(ADVERTISED));
    let is_advertised = |host: &&str| {
        let address = format!("{name}://{}", join_host_port(host, port));
        annotation.is_some_and(|annotation| contains_address(annotation, &address))
    };
    let advertised = load_balancer_hosts(service).find(is_advertised);
    advertised.or_else(|| load_balancer_hosts(service).next()).map(str::to_owned)
}

fn load_balancer_hosts(service: &Service) -> impl Iterator<Item = &str> {
    let balancer = service.status.as_ref().and_then(|it| it.load_balancer.as_ref());
    let ingress = balancer.into_iter().flat_map(|it| it.ingress.iter().flatten());
    ingress.filter_map(|it| it.hostname.as_deref().or(it.ip.as_deref()))
}

/// The address of the Kubernetes node that a pod runs on.
fn host_of(pod: &Pod, observed: &Observed) -> Option<String> {
    let node = pod.spec.as_ref()?.node_name.as_ref()?;
    let pod_host_ip = || pod.status.as_ref()?.host_ip.clone();
    observed.hosts.get(node).cloned().or_else(pod_host_ip)
}

/// Returns a Kubernetes node's address of the first of these `types` that it has.
#[must_use]
pub(crate) fn node_address(node: &Host, types: &[&str]) -> Option<String> {
    let addresses = node.status.as_ref()?.addresses.as_ref()?;
    let of_type = |type_: &str| addresses.iter().find(|address| address.type_ == type_);
    Some(types.iter().find_map(|it| of_type(it))?.address.clone())
}

/// Whether addresses of Kubernetes nodes are needed.
#[must_use]
pub(crate) fn needs_node_addresses(spec: &Spec, observed: &Observed) -> bool {
    let mut listeners = spec.listeners.iter();
    listeners.any(|it| {
        it.effective_type() == ListenerType::NodePort
            && it.host.is_none()
            && it.advertised_host.is_none()
    }) || earlier_hosts(spec, observed).next().is_some()
}

fn earlier_hosts<'a>(spec: &'a Spec, observed: &'a Observed) -> impl Iterator<Item = String> {
    earlier_addresses(spec, observed).into_values().flatten().map(|(host, _)| host)
}

/// Returns a broker's `advertised.listeners` and whether all addresses are final. Unknown addresses
/// fall back to the in-cluster address.
pub(super) fn advertised(
    target: &Target,
    id: i32,
    pool: &Pool,
    observed: &Observed,
    earlier: &EarlierAddresses<'_>,
) -> (String, bool) {
    let (node_id, pod) = (id.to_string(), pool.pod(id));
    let mut is_complete = true;
    let mut all = Vec::new();
    for (name, port) in listeners::of_pool(target, pool) {
        let listener =
            listeners::for_clients(target, &name).filter(|it| listeners::has_dynamic_address(it));
        let endpoint = listener.map(|listener| Endpoint { listener, broker: Some((id, pool)) });
        let earlier = listener.and_then(|it| earlier.get(&(it.name.as_str(), pod.clone())));
        let dynamic = match earlier {
            Some(earlier) => earlier.as_ref().map(|(host, port)| join_host_port(host, *port)),
            None => endpoint.and_then(|it| resolve(target, it, observed)),
        };
        is_complete &= listener.is_none() || dynamic.is_some() && earlier.is_none();
        let address = dynamic.unwrap_or_else(|| {
            let (host, port) = listeners::address(target, &name, port, &node_id, &pod);
            format!("{host}:{port}")
        });
        all.push(format!("{name}://{address}"));
    }
    (all.join(","), is_complete)
}

/// Whether a running broker advertises its pod's DNS name for this Kafka listener.
pub(crate) fn serves_in_cluster(pod: &Pod, listener: &str) -> bool {
    let has_host = |addresses: &str, host: &str| {
        let start = format!("{listener}://{host}.");
        addresses.split(',').any(|address| address.starts_with(&start))
    };
    if let Some(addresses) = pod.annotations().get(ADVERTISED) {
        return has_host(addresses, &pod.name_any());
    }
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    let mut arguments = containers.flat_map(|container| container.args.iter().flatten());
    // A starting broker may still be waiting for the annotation.
    pods::is_serving(pod) && arguments.any(|argument| has_host(argument, "$(POD_NAME)"))
}

/// Whether the comma-separated list contains `address`.
pub(crate) fn contains_address(all: &str, address: &str) -> bool {
    all.split(',').any(|it| it == address)
}

fn join_host_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// The brokers that wait for their addresses, with their pools.
fn dynamic_brokers(target: &Target) -> impl Iterator<Item = (i32, &Pool)> {
    target.nodes().filter(move |(_, pool)| listeners::has_dynamic_addresses(target, pool))
}

/// Returns the actions that annotate waiting pods with their addresses.
#[must_use]
pub(crate) fn address_actions(target: &Target, observed: &Observed) -> Vec<KubeAction> {
    let earlier = earlier_addresses(target, observed);
    let action = |(id, pool): (i32, &Pool)| {
        let pod = observed.pods.get(&pool.pod(id))?;
        let has_addresses = pod.annotations().contains_key(ADVERTISED);
        let is_scheduled = pod.spec.as_ref()?.node_name.is_some();
        let is_terminating = pod.metadata.deletion_timestamp.is_some();
        // A pod from another revision may have other listeners and would fail to start.
        let sockets = format!("listeners={}", listeners::sockets(target, pool));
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
        let (addresses, is_complete) = advertised(target, id, pool, observed, &earlier);
        let is_due = is_complete || age >= LOAD_BALANCER_TIMEOUT;
        (is_due && age < ANNOTATION_DEADLINE).then(|| KubeAction::SetAddresses {
            pod: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            addresses,
        })
    };
    dynamic_brokers(target).filter_map(action).collect()
}

/// Marks brokers for a restart if they advertise outdated addresses.
pub(crate) fn mark_outdated(nodes: &mut [Node], target: &Target, observed: &Observed) {
    let earlier = earlier_addresses(target, observed);
    for (id, pool) in dynamic_brokers(target).filter(|(id, pool)| !pool.is_foreign(*id)) {
        let node = nodes.iter_mut().find(|node| node.id == id);
        let Some(pod) = node.and_then(|node| node.pod.as_mut()) else { continue };
        if pod.phase != PodState::Ready || pod.outdated.is_some() {
            continue;
        }
        let current =
            observed.pods.get(&pod.name).and_then(|pod| pod.annotations().get(ADVERTISED));
        let (addresses, is_complete) = advertised(target, id, pool, observed, &earlier);
        if is_complete && current != Some(&addresses) {
            pod.outdated = Some(MOVED);
        }
    }
}

/// Returns the external hosts as certificate SANs.
#[must_use]
pub(crate) fn hosts(spec: &Spec, observed: &Observed) -> BTreeSet<String> {
    let name = |endpoint: Endpoint<'_>| {
        if let (Some(domain), Some(_)) = (listeners::domain(endpoint.listener), endpoint.broker) {
            return Some(format!("*.{domain}"));
        }
        let allocated = || Some(external_address(spec, endpoint, observed)?.0);
        let host = endpoint.host().or_else(allocated)?;
        // Certificates store IP addresses in canonical form.
        Some(host.parse::<IpAddr>().map_or(host, |address| address.to_string()))
    };
    // Brokers that left the spec serve clients until they are empty.
    let mut running = spec.clone();
    for pool in &mut running.pools {
        super::scale::keep(pool, observed);
    }
    let mut all: BTreeSet<String> = endpoints::all(&running).filter_map(name).collect();
    all.extend(earlier_hosts(&running, observed));
    for endpoint in endpoints::all(&running).filter(|_| spec.layout.certifies_load_balancers()) {
        let found = service(spec, endpoint, observed);
        all.extend(found.iter().flat_map(load_balancer_hosts).map(str::to_owned));
    }
    all
}

/// Whether the endpoint needs a load balancer that has no address yet.
pub(crate) fn is_pending(target: &Target, endpoint: Endpoint<'_>, observed: &Observed) -> bool {
    endpoint.listener.effective_type() == ListenerType::LoadBalancer
        && service(target, endpoint, observed)
            .is_none_or(|it| load_balancer_hosts(&it).next().is_none())
}

/// Describes the first load balancer that has no address.
#[must_use]
pub(crate) fn pending_load_balancer(target: &Target, observed: &Observed) -> Option<String> {
    let endpoint = endpoints::all(target).find(|it| is_pending(target, *it, observed))?;
    Some(format!(
        "listener {} is not reachable externally yet: Service {} has no load balancer; waiting \
         for the platform to provision one",
        endpoint.listener.name,
        endpoint.name(target)
    ))
}

/// Returns the addresses that several endpoints share.
pub(crate) fn duplicates<'a>(
    target: &'a Target,
    observed: &Observed,
) -> BTreeMap<String, Vec<Endpoint<'a>>> {
    let mut all: BTreeMap<String, Vec<Endpoint<'a>>> = BTreeMap::new();
    for endpoint in endpoints::all(target) {
        if let Some(address) = resolve(target, endpoint, observed) {
            all.entry(address).or_default().push(endpoint);
        }
    }
    all.retain(|_, sharing| sharing.len() > 1);
    all
}

/// Returns the condition reason and message for an address that cannot work.
#[must_use]
pub(crate) fn error(target: &Target, observed: &Observed) -> Option<(Reason, String)> {
    let overflows = |it: &Endpoint<'_>| it.port().is_some_and(|port| u16::try_from(port).is_err());
    if let Some(endpoint) = endpoints::all(target).find(overflows) {
        let (service, listener) = (endpoint.name(target), &endpoint.listener.name);
        let message = format!(
            "the advertised port for Service {service} exceeds 65535: lower advertisedPort of \
             listener {listener}"
        );
        return Some((Reason::InvalidAddress, message));
    }
    let (address, sharing) = duplicates(target, observed).pop_first()?;
    let [first, second, ..] = sharing.as_slice() else { return None };
    let advice = if first.listener.name != second.listener.name {
        "give the listeners different hosts or ports"
    } else if first.listener.effective_type() == ListenerType::LoadBalancer
        && first.host().is_none()
    {
        "the load balancers share one address, as with minikube tunnel. Use type nodePort, or give \
         each broker its own port with advertisedPort, such as 9100+{nodeId}"
    } else if second.broker.is_none() {
        "choose another bootstrap.host"
    } else {
        "put {nodeId} in advertisedHost or advertisedPort"
    };
    let (first, second) = (first.name(target), second.name(target));
    let message = format!(
        "Services {first} and {second} are both advertised as {address}, so clients cannot reach \
         every broker: {advice}"
    );
    Some((Reason::DuplicateAddress, message))
}

#[cfg(test)]
mod tests;
