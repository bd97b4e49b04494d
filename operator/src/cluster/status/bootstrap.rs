//! Selects the `bootstrap.servers` of a listener from the addresses that are served. No I/O.

use barnabas_crds::cluster::{Listener, ListenerType};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use crate::cluster::plan::addresses::{contains_address, duplicates, is_pending, resolve};
use crate::cluster::resources::endpoints::{self, Endpoint};
use crate::cluster::resources::pod::CONFIG;
use crate::cluster::resources::{ADVERTISED, endpoint_apis, listeners};
use crate::cluster::spec::Pool;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// Maximum number of brokers in `bootstrap.servers`.
const BROKERS_MAX: usize = 3;

/// Returns `bootstrap.servers`, or `None` if the listener has no address.
#[must_use]
pub(crate) fn bootstrap(
    target: &Target,
    listener: &Listener,
    observed: &Observed,
) -> Option<String> {
    let brokers = || target.nodes().filter(|(_, pool)| pool.broker);
    if !brokers().any(|(id, pool)| listens(target, listener, id, pool, observed)) {
        return None;
    }
    external(target, listener, observed).or_else(|| {
        let is_internal = listener.effective_type() == ListenerType::Internal
            || observed.pods.values().any(|pod| advertises_pod_name(target, listener, pod));
        let (service, namespace) = (target.bootstrap_service(), &target.namespace);
        is_internal.then(|| format!("{service}.{namespace}.svc:{}", listener.port))
    })
}

fn external(target: &Target, listener: &Listener, observed: &Observed) -> Option<String> {
    let mut served = endpoints::of_listener(target, listener);
    // The bootstrap Service of node ports has no host of its own.
    served.retain(|it| it.broker.is_some() || listener.bootstrap.is_some());
    served.retain(|endpoint| is_served(target, *endpoint, observed));
    let shared = duplicates(target, observed);
    let (mut resolved, mut is_incomplete) = (Vec::new(), false);
    for endpoint in served {
        match resolve(target, endpoint, observed) {
            Some(address) if shared.contains_key(&address) => {}
            Some(address) if endpoint.broker.is_none() => return Some(address),
            Some(address) => resolved.push(address),
            None => is_incomplete = true,
        }
    }
    // A pod being recreated has no node address. Keeping the value avoids rewriting user Secrets.
    let is_usable = |previous: &&String| {
        resolved.is_empty() || resolved.iter().any(|address| contains_address(previous, address))
    };
    let previous = target.known_addresses.get(&listener.name).filter(|_| is_incomplete);
    if let Some(previous) = previous.filter(is_usable) {
        return Some(previous.clone());
    }
    resolved.truncate(BROKERS_MAX);
    (!resolved.is_empty()).then(|| resolved.join(","))
}

fn is_served(target: &Target, endpoint: Endpoint<'_>, observed: &Observed) -> bool {
    let exists: Vec<bool> = endpoint_apis(endpoint.listener)
        .map(|api| observed.objects.contains_key(&(api.kind, endpoint.name(target))))
        .collect();
    // The Service comes first. Either of two routes is enough.
    matches!(exists.as_slice(), [true] | [true, true, ..] | [true, _, true])
        && !is_pending(target, endpoint, observed)
        && endpoint
            .broker
            .is_none_or(|(id, pool)| listens(target, endpoint.listener, id, pool, observed))
}

/// Whether a broker's pod has the listener. A missing pod is about to be created with it.
fn listens(
    target: &Target,
    listener: &Listener,
    id: i32,
    pool: &Pool,
    observed: &Observed,
) -> bool {
    let config = observed.pods.get(&pool.pod(id)).and_then(|pod| pod.annotations().get(CONFIG));
    config.is_none_or(|file| listeners::is_in(target.layout, listener, file))
}

/// Whether a broker fell back to its in-cluster address for lack of an external one.
fn advertises_pod_name(target: &Target, listener: &Listener, pod: &Pod) -> bool {
    let start = format!("{}://{}.", target.layout.listener_name(listener), pod.name_any());
    let end = format!(".svc:{}", listener.port);
    let mut all = pod.annotations().get(ADVERTISED).into_iter().flat_map(|all| all.split(','));
    all.any(|address| address.starts_with(&start) && address.ends_with(&end))
}
