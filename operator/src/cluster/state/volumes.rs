//! What disks remember of their nodes: pure. They outlive the resource and its StatefulSets.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use crate::cluster::resources::{DRAINED, LEAVING, QUORUM_FORMED, VOTES_IN};
use crate::cluster::spec::Pool;

/// The last node of a pool that had not left when the cluster was deleted. A cluster that is made
/// again with fewer nodes needs it: without it there may be no majority of the voters, or no
/// replica of a partition. It leaves as when `replicas` is lowered.
#[must_use]
pub(crate) fn last_node(
    pool: &Pool,
    claims: &BTreeMap<String, PersistentVolumeClaim>,
) -> Option<i32> {
    stayed(pool, claims).max()
}

/// Nodes of a pool that had not left when the cluster was deleted.
pub(crate) fn stayed<'a>(
    pool: &'a Pool,
    claims: &'a BTreeMap<String, PersistentVolumeClaim>,
) -> impl Iterator<Item = i32> + 'a {
    let has = |claim: &PersistentVolumeClaim, mark: &str| claim.annotations().contains_key(mark);
    // Nobody leaves before the first voters are a quorum.
    let formed = claims.values().any(|claim| has(claim, QUORUM_FORMED));
    let stayed = move |claim: &PersistentVolumeClaim| {
        pool.broker && !was_to_go(claim) || pool.controller && (has(claim, VOTES_IN) || !formed)
    };
    let stayed = claims.iter().filter(move |(_, claim)| stayed(claim));
    stayed.filter_map(|(name, _)| pool.node_of_claim(name))
}

/// Whether the broker of a disk was to go. One that was only drained stays, and may hold replicas.
#[must_use]
pub(crate) fn was_to_go(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().get(LEAVING).is_some_and(|mark| mark != DRAINED)
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures::{separate, three};

    /// Disks of a pool's nodes from id 0 on, each with some marks.
    pub(crate) fn disks(pool: &Pool, marks: &[&[&str]]) -> BTreeMap<String, PersistentVolumeClaim> {
        let disk = |(id, marks): (i32, &&[&str])| {
            let marks: BTreeMap<&str, &str> = marks.iter().map(|mark| (*mark, "set")).collect();
            let claim = json!({"metadata": {"annotations": marks}});
            (pool.claim(id), serde_json::from_value(claim).unwrap())
        };
        (0..).zip(marks).map(disk).collect()
    }

    #[test]
    fn controllers_count_that_voted_or_were_to_form_the_quorum() {
        let pool = &separate().pools[0];
        let last = |marks: &[&[&str]]| last_node(pool, &disks(pool, marks));
        let (votes, left): (&[&str], &[&str]) = (&[QUORUM_FORMED, VOTES_IN], &[QUORUM_FORMED]);
        assert_eq!(last(&[votes, votes, votes]), Some(2));
        assert_eq!(last(&[votes, left, left]), Some(0));
        assert_eq!(last(&[&[], &[], &[]]), Some(2), "nobody knows whether they are a quorum");
        assert_eq!(last(&[]), None);
    }

    #[test]
    fn brokers_count_that_were_not_to_go() {
        let pool = &three().pools[0];
        let formed: &[&str] = &[QUORUM_FORMED];
        let gone: &[&str] = &[QUORUM_FORMED, LEAVING];
        assert_eq!(last_node(pool, &disks(pool, &[formed, formed, gone])), Some(1));
        let votes: &[&str] = &[QUORUM_FORMED, LEAVING, VOTES_IN];
        assert_eq!(last_node(pool, &disks(pool, &[formed, formed, votes])), Some(2));
        let mut drained = disks(pool, &[formed, formed]);
        let last = drained.get_mut(&pool.claim(1)).unwrap();
        last.annotations_mut().insert(LEAVING.to_owned(), DRAINED.to_owned());
        assert_eq!(last_node(pool, &drained), Some(1), "it may still hold replicas");
    }
}
