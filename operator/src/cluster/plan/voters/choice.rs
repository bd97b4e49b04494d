//! Chooses the controllers that vote. No I/O.
//!
//! A voter keeps its vote, even while it is down, unless it is removed, the quorum shrinks, or a
//! healthy quorum can be spread more evenly over racks.

use std::collections::BTreeSet;

use kube::ResourceExt;

use crate::cluster::plan::auto_join;
use crate::cluster::resources::VOTES_IN;
use crate::cluster::spec::Pool;
use crate::cluster::spec::scaling::quorum_size;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods;

struct Candidate<'a> {
    id: i32,
    pool: &'a Pool,
    rack: Option<&'a String>,
    is_voter: bool,
    is_healthy: bool,
    /// Whether the pod would add itself to the quorum again after a removal.
    rejoins: bool,
}

/// Returns the desired voters. While `target` retains a surplus voter, the quorum stays as it is.
pub(super) fn choose(
    target: &Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> BTreeSet<i32> {
    let is_surplus = |it: &Candidate<'_>| target.scaling.surplus.contains(&it.id);
    let controllers = target.nodes().filter(|(_, pool)| pool.controller);
    let mut candidates: Vec<_> =
        controllers.map(|(id, pool)| candidate(id, pool, target, observed, live)).collect();
    let is_frozen = candidates.iter().any(|it| is_surplus(it) && it.is_voter);
    if target.quorum_formed && !is_frozen {
        candidates.retain(|it| !is_surplus(it));
    }
    let may_spread = !is_frozen && candidates.iter().all(|it| it.is_healthy || !it.is_voter);
    let leader = live.and_then(|live| live.quorum.leader);
    let mut chosen: Vec<&Candidate<'_>> = Vec::new();
    for _ in 0..size(target, &candidates, is_frozen) {
        let rank = |it: &&Candidate<'_>| {
            let in_rack = chosen.iter().filter(|other| it.rack.is_some() && other.rack == it.rack);
            let keeps_vote = it.is_voter && (it.rejoins || !may_spread);
            let tie_break = (is_surplus(it), leader != Some(it.id), it.pool.broker, it.id);
            (!keeps_vote, !it.is_healthy, in_rack.count(), !it.is_voter, tie_break)
        };
        let rest = candidates.iter().filter(|it| chosen.iter().all(|other| other.id != it.id));
        let best = rest.min_by_key(rank);
        chosen.extend(best);
    }
    chosen.iter().map(|it| it.id).collect()
}

fn size(target: &Target, candidates: &[Candidate<'_>], is_frozen: bool) -> usize {
    let desired = target.scaling.quorum_size;
    let current = candidates.iter().filter(|it| it.is_voter).count();
    match is_frozen {
        _ if !target.quorum_formed => quorum_size(candidates.len()),
        true if current % 2 == 1 => current,
        true if current > desired => current - 1,
        true => current + 1,
        // Controllers of the spec are missing while their pool waits for node IDs.
        false => desired.min(quorum_size(candidates.len()).max(current)),
    }
}

fn candidate<'a>(
    id: i32,
    pool: &'a Pool,
    target: &Target,
    observed: &'a Observed,
    live: Option<&'a KafkaState>,
) -> Candidate<'a> {
    let pod = observed.pods.get(&pool.pod(id));
    let is_voter = if target.known_voters.is_empty() {
        let claim = observed.claims.get(&pool.claim(id));
        claim.is_some_and(|claim| claim.annotations().contains_key(VOTES_IN))
    } else {
        target.known_voters.contains(&id)
    };
    let registered = || live?.brokers.get(&id)?.rack.as_ref();
    let labelled = || pod?.labels().get(&target.topology_key);
    Candidate {
        id,
        pool,
        rack: pool.rack.as_ref().or_else(registered).or_else(labelled),
        is_voter,
        is_healthy: pod.is_some_and(pods::is_serving)
            && live.is_some_and(|live| live.quorum.is_current(id)),
        rejoins: pod.is_some_and(auto_join::joins),
    }
}
