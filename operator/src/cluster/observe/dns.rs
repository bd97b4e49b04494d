//! Finds new pods whose DNS names do not resolve to their addresses yet.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use tokio::time::timeout;

use crate::cluster::io::Io;
use crate::cluster::plan::admission::Admitted;
use crate::cluster::resources::headless_service::host;
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::state::peers::has_new_address;
use crate::k8s::pods::is_serving;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of lookups per reconciliation. Each occupies a thread.
const LOOKUPS_MAX: usize = 16;

/// Returns the ready pods with stale DNS records, if restarts are pending. Only new pods are
/// checked, so an operator without cluster DNS delays a rolling update but does not block it.
pub(crate) async fn unresolved(
    io: &dyn Io,
    spec: &Admitted,
    state: &ClusterState,
) -> BTreeSet<String> {
    let is_new = |pod: &&Pod| is_serving(pod) && has_new_address(pod, state.observed.at);
    let pods = state.observed.pods.values().filter(is_new).take(LOOKUPS_MAX);
    let lookups: Vec<_> = pods.map(|pod| name_if_stale(io, spec, pod)).collect();
    if lookups.is_empty() || !spec.pending_changes(state).0 {
        return BTreeSet::new();
    }
    join_all(lookups).await.into_iter().flatten().collect()
}

async fn name_if_stale(io: &dyn Io, spec: &Spec, pod: &Pod) -> Option<String> {
    let (name, ips) = (pod.name_any(), pod.status.as_ref()?.pod_ips.as_ref()?);
    let lookup = timeout(LOOKUP_TIMEOUT, io.resolve(host(spec, &name))).await;
    let Ok(addresses) = lookup else { return Some(name) };
    let resolved: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    (!ips.iter().any(|own| resolved.contains(&own.ip))).then_some(name)
}
