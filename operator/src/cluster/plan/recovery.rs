//! Checks a spec against the volumes that already exist. No I/O.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::quorum::formed_before;
use super::unbound_claims::never_bound;
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{CLUSTER_ID, VOTES_IN};
use crate::cluster::spec::{Pool, Spec};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::{is_emptied, parse_claim};

/// Keeps `spec.clusterId` from renaming a cluster, or from being written to new volumes.
pub(crate) fn check_id(spec: &Spec, state: &ClusterState) -> Option<Conflict> {
    let (requested, observed) = (spec.requested_id.as_ref()?, &state.observed);
    if *requested != spec.id {
        return Some(Conflict::ClusterId { actual: spec.id.clone() });
    }
    if state.remembered.quorum_formed || formed_before(observed) {
        return None;
    }
    let mut claims = spec.nodes().map(|(id, pool)| pool.claim(id));
    let disk =
        claims.find(|it| !observed.claims.contains_key(it) && !observed.unbound.contains(it))?;
    Some(Conflict::MissingVolume { disk })
}

/// The labels of Strimzi's PVCs. Users also set the first, for their dashboards.
const STRIMZI_LABELS: [&str; 2] = ["strimzi.io/cluster", "strimzi.io/pool-name"];

/// Keeps the operator from formatting Strimzi's volumes, or from renaming what exists.
pub(crate) fn check_layout(spec: &Spec, observed: &Observed) -> Option<Conflict> {
    let is_renamed = |pool: &&Pool| {
        let set = observed.stateful_sets.get(&pool.full_name).and_then(|it| it.spec.as_ref());
        set.is_some_and(|set| {
            let mut claims = set.volume_claim_templates.iter().flatten();
            set.service_name.as_ref().is_some_and(|it| *it != spec.headless_service())
                || claims.any(|it| it.name_any() != pool.volume())
        })
    };
    let is_misread = |(name, claim): &(&String, &PersistentVolumeClaim)| {
        let is_unknown =
            spec.requested_id.is_none() && !claim.annotations().contains_key(CLUSTER_ID);
        let has_other_name = |pool: &Pool| {
            parse_claim(name).is_some_and(|(set, _)| set == pool.full_name)
                && pool.node_of_claim(name).is_none()
        };
        spec.pools.iter().any(has_other_name)
            || STRIMZI_LABELS.iter().all(|it| claim.labels().contains_key(*it))
                && (!spec.layout.inherits_volumes() || is_unknown)
    };
    let set = spec.pools.iter().find(is_renamed).map(|it| format!("StatefulSet {}", it.full_name));
    let claim = || observed.claims.iter().find(is_misread).map(|(name, _)| format!("PVC {name}"));
    set.or_else(claim).map(|object| Conflict::Layout { object })
}

/// Whether the cluster starts with a new identity, as opposed to continuing on existing data.
pub(crate) fn is_new(spec: &Spec, state: &ClusterState) -> bool {
    spec.requested_id.is_none()
        && !state.remembered.quorum_formed
        && !formed_before(&state.observed)
}

/// Returns a conflict if a new pool would start an empty node under the ID of one that has data.
pub(super) fn takes_over(
    pool: &Pool,
    spec: &Spec,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<Conflict> {
    find_uncovered(spec, observed, |id, _| {
        pool.has_node(id)
            && !observed.claims.contains_key(&pool.claim(id))
            && live
                .is_none_or(|it| it.brokers.contains_key(&id) || it.quorum.voters.contains_key(&id))
    })
}

/// Returns a conflict if a node without a pool still has a replica or a vote.
pub(super) fn left_out(
    spec: &Spec,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<Conflict> {
    let live = live.filter(|it| it.quorum.leader.is_some());
    find_uncovered(spec, observed, |id, voted| {
        spec.pools.iter().all(|pool| !observed.id_range(pool).contains(&id))
            && live.map_or(voted, |it| it.partitions.iter().any(|it| it.replicas.contains(&id)))
    })
}

/// Searches the PVCs that belong to no pool, by node ID and by whether the node was a voter.
fn find_uncovered(
    spec: &Spec,
    observed: &Observed,
    matches: impl Fn(i32, bool) -> bool,
) -> Option<Conflict> {
    observed.claims.iter().find_map(|(name, claim)| {
        let (set, id) = parse_claim(name)?;
        let voted = claim.annotations().contains_key(VOTES_IN);
        let is_found = spec.pools.iter().all(|pool| pool.full_name != set)
            && !never_bound(claim)
            && (voted || !is_emptied(claim))
            && matches(id, voted);
        is_found.then(|| Conflict::Abandoned { set: set.to_owned(), disk: name.clone() })
    })
}
