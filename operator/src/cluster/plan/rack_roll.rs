//! Widens a restart to a whole rack, for `spec.rollout.restartBy: Rack`. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::RestartUnit;

use super::roll::{self, Node};
use super::{budget, racks};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::ClusterState;
use crate::cluster::state::outage::may_be_down;
use crate::cluster::target::Target;
use crate::k8s::pods::PodState;

/// Returns the outdated nodes of one rack, if they may restart together in place of `next`. That
/// takes a healthy cluster in which a node of the same pool has restarted first, even if there is
/// no canary.
pub(super) fn widen<'a>(
    target: &Target,
    state: &ClusterState,
    nodes: &'a [Node],
    next: &Node,
) -> Option<Vec<&'a Node>> {
    let (observed, live) = (&state.observed, state.live.as_ref()?);
    if target.rollout.restart_by != Some(RestartUnit::Rack) || target.gate != RolloutGate::Open {
        return None;
    }
    let is_ready = |node: &&Node| roll::phase(node) == Some(PodState::Ready);
    let (outdated, updated): (Vec<&Node>, Vec<&Node>) =
        nodes.iter().filter(is_ready).partition(|it| roll::is_outdated(it));
    let is_healthy = is_ready(&next)
        && observed.unresolved.is_empty()
        && outdated.iter().all(|it| live.quorum.is_current(it.id))
        && budget::unavailable(target, observed, nodes, live).is_empty();
    if !is_healthy || !updated.iter().any(|it| it.pool == next.pool) {
        return None;
    }
    let is_active = |node: &Node| live.quorum.leader == Some(node.id);
    let racks = racks::of_nodes(target, observed, live);
    let mut by_rack: BTreeMap<&str, Vec<&Node>> = BTreeMap::new();
    // The brokers' controlled shutdown needs the active controller.
    for node in outdated.into_iter().filter(|it| it.broker || !is_active(it)) {
        if let Some(rack) = racks.get(&node.id) {
            by_rack.entry(rack).or_default().push(node);
        }
    }
    let (last, others): (Vec<_>, Vec<_>) =
        by_rack.into_values().partition(|rack| rack.iter().any(|it| is_active(it)));
    let ids = |rack: &[&Node]| rack.iter().map(|it| it.id).collect::<BTreeSet<i32>>();
    let last = last.into_iter().filter(|rack| ids(rack).contains(&next.id));
    others.into_iter().chain(last).find(|rack| may_be_down(live, &ids(rack)))
}
