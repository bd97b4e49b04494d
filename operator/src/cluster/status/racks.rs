//! Reports the racks whose loss would stop the quorum or `acks=all` writes. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::CriticalRack;
use barnabas_crds::{KafkaClusterStatus, Placement};

use crate::cluster::plan::{budget, racks};
use crate::cluster::state::ClusterState;
use crate::cluster::state::outage::{Outage, Tolerance};
use crate::cluster::target::Target;
use crate::placement::requirements::placing;
use crate::reason::Reason;
use crate::tenant::Warning;

/// Maximum number of racks in the status.
const RACKS_MAX: usize = 5;

/// Returns `None` while the voters, or the rack of one, are unknown.
pub(super) fn critical(target: &Target, state: &ClusterState) -> Option<Vec<CriticalRack>> {
    let live = state.live.as_ref().filter(|it| it.quorum.leader.is_some())?;
    let residents = budget::residents(target, &state.observed);
    if !live.quorum.voters.keys().all(|id| residents.iter().any(|it| it.id == *id)) {
        return None;
    }
    let rack_of = racks::of_nodes(target, &state.observed, live);
    let mut members: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
    for (id, rack) in &rack_of {
        members.entry(rack).or_default().insert(*id);
    }
    // No placement would let such a cluster survive.
    if members.len() < 2 || live.quorum.voters.len() < 3 || target.brokers() < 2 {
        return Some(Vec::new());
    }
    let is_confined = |topic: &str| {
        let requirement = state.moves.requirements.as_ref().and_then(|it| placing(it, topic));
        let placement = requirement.and_then(|it| it.placement.as_ref());
        placement.is_some_and(|it| allows_one_rack(it, target, &rack_of))
    };
    let critical = members.iter().filter_map(|(name, nodes)| {
        let mut outage = Outage::of(live, nodes, Tolerance::MinIsr);
        outage.partitions.retain(|it| !is_confined(&it.topic));
        (!outage.is_tolerable()).then(|| CriticalRack {
            name: (*name).to_owned(),
            stops_quorum: outage.stops_quorum,
            partitions: outage.partitions.len().try_into().unwrap_or(i32::MAX),
        })
    });
    Some(critical.take(RACKS_MAX).collect())
}

/// Whether a topic asks for all of its replicas in one rack.
fn allows_one_rack(placement: &Placement, target: &Target, racks: &BTreeMap<i32, &str>) -> bool {
    let allows =
        |names: &[String], name: &str| names.is_empty() || names.iter().any(|it| it == name);
    let brokers = target.nodes().filter(|(_, it)| it.broker && allows(&placement.pools, &it.name));
    let racks = brokers.filter_map(|(id, _)| racks.get(&id));
    racks.filter(|rack| allows(&placement.racks, rack)).collect::<BTreeSet<_>>().len() == 1
}

pub(super) fn warning(status: &KafkaClusterStatus) -> Option<Warning> {
    let describe = |CriticalRack { name, stops_quorum, partitions }: &CriticalRack| {
        let quorum = stops_quorum.then(|| "the controller quorum".to_owned());
        let writes =
            (*partitions > 0).then(|| format!("acks=all writes to {partitions} partitions"));
        let stopped: Vec<String> = quorum.into_iter().chain(writes).collect();
        format!("losing rack {name} would stop {}", stopped.join(" and "))
    };
    let effects: Vec<String> = status.critical_racks.iter().map(describe).collect();
    let remedy = "spread the voters and each partition's replicas over three racks. Volumes keep \
        pods in their racks: add a DoNotSchedule topology spread constraint, then move the \
        misplaced nodes or replicas";
    let message = format!("{}: {remedy}", effects.join(", and "));
    (!effects.is_empty()).then_some(Warning { reason: Reason::RackLossNotTolerated, message })
}
