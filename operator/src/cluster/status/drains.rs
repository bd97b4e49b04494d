//! Explains why the pods of a drained Kubernetes node cannot be evicted. No I/O.

use std::collections::BTreeSet;

use kube::ResourceExt;

use crate::cluster::plan::budget::{self, Resident};
use crate::cluster::plan::nodes::nodes;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::state::ClusterState;
use crate::cluster::state::outage::{Outage, Tolerance};
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::k8s::pods::{is_main_serving, unschedulable};

/// Maximum number of pods named in a list.
const PODS_MAX: usize = 4;

const MAKE_ROOM: &str = "uncordon or add a Kubernetes node for the pending pods";
const FORCE: &str = "or accept the outage and delete the blocked pods";

/// Adds the blocked evictions, if any, and the way out to the message.
pub(crate) fn explain(mut health: Health, target: &Target, state: &ClusterState) -> Health {
    if let Some(note) = note(target, state) {
        health.message = format!("{}; {note}", health.message);
    }
    health
}

fn note(target: &Target, state: &ClusterState) -> Option<String> {
    let observed = &state.observed;
    let awaited = budget::awaited_hosts(target, observed);
    let mut residents = budget::residents(target, observed);
    residents.retain(|it| awaited.contains(it.host) || state.healing.cordoned.contains(it.host));
    let Some(live) = state.live.as_ref().filter(|it| it.quorum.leader.is_some()) else {
        residents.retain(|it| is_main_serving(it.pod, BROKER_CONTAINER));
        let is_blocked = !residents.is_empty() && !awaited.is_empty();
        let blocked = list(residents.iter().map(|it| it.pod.name_any()));
        return is_blocked.then(|| {
            format!(
                "a drain cannot evict {blocked} without an active controller; {MAKE_ROOM}, {FORCE}"
            )
        });
    };
    let nodes = nodes(target, observed);
    let down = budget::impaired(target, observed, &nodes, live);
    let outage = |down: &BTreeSet<i32>, it: &Resident<'_>| {
        Outage::of(live, &(down | &[it.id].into()), Tolerance::OneReplica)
    };
    let is_blocked = |down: &BTreeSet<i32>, it: &Resident<'_>| {
        !down.contains(&it.id) && !outage(down, it).is_tolerable()
    };
    if !residents.iter().any(|it| is_blocked(&down, it)) {
        // This wait ends by itself, so it needs no way out.
        let unavailable = budget::unavailable(target, observed, &nodes, live);
        residents.retain(|it| is_blocked(&unavailable, it));
        let waiting = list(residents.iter().map(|it| it.pod.name_any()));
        return (!residents.is_empty())
            .then(|| format!("a drain can evict {waiting} once clients' DNS caches have expired"));
    }
    residents.retain(|it| is_blocked(&down, it));
    residents.sort_by_key(|it| !awaited.contains(it.host));
    let effect = match outage(&down, residents.first()?).partitions.first() {
        Some(it) => format!("partition {}-{} would lack two replicas", it.topic, it.index),
        None => "the controller quorum would lose its majority".to_owned(),
    };
    let blocked = list(residents.iter().map(|it| it.pod.name_any()));
    let down: BTreeSet<String> =
        target.nodes().filter(|(id, _)| down.contains(id)).map(|(id, it)| it.pod(id)).collect();
    if down.is_empty() {
        return Some(format!("a drain cannot evict {blocked}: {effect}; run three controllers"));
    }
    let mut pods = down.iter().filter_map(|name| observed.pods.get(name));
    let way_out = if pods.any(|pod| unschedulable(pod).is_some()) {
        MAKE_ROOM
    } else {
        "fix those pods if they do not recover"
    };
    let down = list(down.iter().cloned());
    Some(format!(
        "a drain cannot evict {blocked} before the return of {down}: {effect}; {way_out}, {FORCE}"
    ))
}

fn list(names: impl ExactSizeIterator<Item = String>) -> String {
    let rest = names.len().saturating_sub(PODS_MAX);
    let shown = names.take(PODS_MAX).collect::<Vec<_>>().join(", ");
    if rest > 0 { format!("{shown} and {rest} more") } else { shown }
}
