//! The names in the nodes' certificate. No I/O.

use std::collections::BTreeSet;

use barnabas_crds::cluster::ListenerType;

use crate::cluster::resources::console;
use crate::cluster::spec::Spec;

/// Maximum number of external hosts in a certificate before stale ones are dropped.
pub(super) const EXTERNAL_HOSTS_MAX: usize = 64;

/// Returns the in-cluster DNS names of the nodes. Never remove a name: running brokers reject a
/// certificate that lacks a name of its predecessor.
pub(super) fn hosts(spec: &Spec) -> Vec<String> {
    let (nodes, bootstrap) = (spec.headless_service(), spec.bootstrap_service());
    let namespace = &spec.namespace;
    let mut hosts = Vec::new();
    for service in [format!("*.{nodes}"), nodes, bootstrap] {
        let host = format!("{service}.{namespace}.svc");
        hosts.extend([format!("{host}.cluster.local"), host, format!("{service}.{namespace}")]);
        hosts.push(service);
    }
    hosts
}

/// Returns [`hosts`] plus the external hosts. Hosts in `before` are kept, because a restarting node
/// briefly has no address and may be the only node.
pub(super) fn all_hosts(
    spec: &Spec,
    external: &BTreeSet<String>,
    before: Vec<String>,
) -> Vec<String> {
    let mut all = hosts(spec);
    // Includes the names under earlier DNS domains.
    let services = || all.iter().filter(|host| host.strip_suffix(".svc").is_some());
    let is_qualified = |host: &&String| services().any(|it| host.starts_with(&format!("{it}.")));
    let mut qualified: BTreeSet<String> = before.iter().filter(is_qualified).cloned().collect();
    if let Some(domain) = &spec.dns_domain {
        qualified.extend(services().map(|host| format!("{host}.{domain}")));
    }
    qualified.retain(|host| !all.contains(host));
    all.extend(qualified);
    // The console's names stay even after it is disabled: see `hosts`.
    if spec.listeners.iter().all(|listener| listener.effective_type() == ListenerType::Internal)
        && !external.contains(console::LOCALHOST)
    {
        return all;
    }
    let is_external = |host: &String| !all.contains(host);
    let previous_hosts: BTreeSet<String> = before.into_iter().filter(is_external).collect();
    let both: BTreeSet<String> = external.union(&previous_hosts).cloned().collect();
    all.extend(if both.len() > EXTERNAL_HOSTS_MAX { external.clone() } else { both });
    all
}
