//! Node membership recorded on PVCs, which outlive the resource and its StatefulSets. No I/O.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;

use crate::cluster::resources::{DRAINED, LEAVING, MOVING, QUORUM_FORMED, REMOVING, VOTES_IN};
use crate::cluster::spec::Pool;

/// Returns the highest node ID of a pool that was still a member when the cluster was deleted. A
/// smaller recreated cluster may need it for a voter majority or a replica. It is then removed as
/// in a scale-down.
#[must_use]
pub(crate) fn last_node(
    pool: &Pool,
    claims: &BTreeMap<String, PersistentVolumeClaim>,
) -> Option<i32> {
    members(pool, claims).max()
}

/// Returns the pool's nodes that were still members when the cluster was deleted.
pub(crate) fn members<'a>(
    pool: &'a Pool,
    claims: &'a BTreeMap<String, PersistentVolumeClaim>,
) -> impl Iterator<Item = i32> + 'a {
    let has_mark =
        |claim: &PersistentVolumeClaim, mark: &str| claim.annotations().contains_key(mark);
    // No controller is removed before the quorum forms.
    let formed = claims.values().any(|claim| has_mark(claim, QUORUM_FORMED));
    let is_member = move |claim: &PersistentVolumeClaim| {
        pool.broker && !is_emptied(claim)
            || pool.controller && (has_mark(claim, VOTES_IN) || !formed)
    };
    let retained = claims.iter().filter(move |(_, claim)| is_member(claim));
    retained.filter_map(|(name, _)| pool.node_of_claim(name))
}

/// Whether the PVC's broker was being removed. A broker that was only drained stays and may hold
/// replicas.
#[must_use]
pub(crate) fn is_marked_for_removal(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().get(LEAVING).is_some_and(|mark| mark != DRAINED)
}

/// Whether the PVC's broker has handed over all of its replicas.
#[must_use]
pub(crate) fn is_emptied(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().get(LEAVING).is_some_and(|mark| mark == REMOVING)
}

/// Whether the PVC's broker is being removed, and may still hold replicas.
#[must_use]
pub(crate) fn is_moving(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().get(LEAVING).is_some_and(|mark| mark == MOVING)
}

/// Splits a PVC's name into its StatefulSet and its node ID.
#[must_use]
pub(crate) fn parse_claim(name: &str) -> Option<(&str, i32)> {
    let (set, id) = pod_of_claim(name)?.rsplit_once('-')?;
    Some((set, id.parse().ok()?))
}

/// Removes the volume's name from a PVC's. No pod name starts with a digit, as a volume ID does.
#[must_use]
pub(crate) fn pod_of_claim(name: &str) -> Option<&str> {
    let rest = name.strip_prefix("data-")?;
    Some(rest.split_once('-').filter(|(id, _)| id.parse::<u32>().is_ok()).map_or(rest, |it| it.1))
}

/// Returns the name of a pod's data PVC.
#[must_use]
pub(crate) fn claim_of_pod(name: &str, pod: &Pod) -> String {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    let mut claims =
        volumes.filter_map(|it| Some(&it.persistent_volume_claim.as_ref()?.claim_name));
    claims
        .find(|it| pod_of_claim(it) == Some(name))
        .map_or_else(|| format!("data-{name}"), Clone::clone)
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures::{dedicated_controller_cluster, three_node_cluster};

    /// PVCs of a pool's nodes from ID 0, with the given annotations.
    pub(crate) fn disks(pool: &Pool, marks: &[&[&str]]) -> BTreeMap<String, PersistentVolumeClaim> {
        let disk = |(id, marks): (i32, &&[&str])| {
            let marks: BTreeMap<&str, &str> = marks.iter().map(|mark| (*mark, "true")).collect();
            let claim = json!({"metadata": {"annotations": marks}});
            (pool.claim(id), serde_json::from_value(claim).unwrap())
        };
        (0..).zip(marks).map(disk).collect()
    }

    #[test]
    fn current_and_initial_voters_are_members() {
        let pool = &dedicated_controller_cluster().pools[0];
        let last = |marks: &[&[&str]]| last_node(pool, &disks(pool, marks));
        let (votes, left): (&[&str], &[&str]) = (&[QUORUM_FORMED, VOTES_IN], &[QUORUM_FORMED]);
        assert_eq!(last(&[votes, votes, votes]), Some(2));
        assert_eq!(last(&[votes, left, left]), Some(0));
        assert_eq!(last(&[&[], &[], &[]]), Some(2), "the quorum may not have formed");
        assert_eq!(last(&[]), None);
    }

    #[test]
    fn brokers_not_marked_for_removal_are_members() {
        let pool = &three_node_cluster().pools[0];
        let formed: &[&str] = &[QUORUM_FORMED];
        let removed: &[&str] = &[QUORUM_FORMED, LEAVING];
        assert_eq!(last_node(pool, &disks(pool, &[formed, formed, removed])), Some(1));
        let votes: &[&str] = &[QUORUM_FORMED, LEAVING, VOTES_IN];
        assert_eq!(last_node(pool, &disks(pool, &[formed, formed, votes])), Some(2));
        let mut drained = disks(pool, &[formed, formed]);
        let last = drained.get_mut(&pool.claim(1)).unwrap();
        last.annotations_mut().insert(LEAVING.to_owned(), DRAINED.to_owned());
        assert_eq!(last_node(pool, &drained), Some(1), "drained broker may hold replicas");
    }
}
