//! Detects node pools that conflict with existing objects. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use super::recovery::takes_over;
use crate::cluster::conflict::Conflict;
use crate::cluster::ownership::check_owner;
use crate::cluster::spec::Pool;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::members;
use crate::cluster::target::Target;

/// Excludes pools whose names are taken, and recreated pools whose node IDs no longer match their
/// PVCs. Returns the first conflict.
///
/// # Errors
///
/// Fails if no other pool is running, to avoid creating a partial cluster. Also fails if a
/// conflicting pool has running voters, which would be removed from the quorum.
pub(crate) fn exclude_conflicting(
    target: &mut Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Result<Option<Conflict>, Conflict> {
    let conflict = |pool: &Pool| {
        let id_conflict = || {
            renumbered(pool, target, observed)
                .or_else(|| takes_over(pool, target, observed, live))
                .filter(|_| !observed.has_nodes(pool))
        };
        name_conflict(pool, target, observed).or_else(id_conflict)
    };
    let pools = target.pools.iter();
    let conflicts: BTreeMap<String, Conflict> =
        pools.filter_map(|pool| Some((pool.name.clone(), conflict(pool)?))).collect();
    let Some(first) = conflicts.values().next().cloned() else { return Ok(None) };
    let is_running = |pool: &Pool| !conflicts.contains_key(&pool.name) && observed.has_nodes(pool);
    if !target.pools.iter().any(is_running) {
        return Err(first);
    }
    let votes = |pool: &&Pool| {
        observed.has_nodes(pool)
            && observed.id_range(pool).any(|id| target.known_voters.contains(&id))
    };
    let mut voting = target.pools.iter().filter(votes);
    if let Some(conflict) = voting.find_map(|pool| conflicts.get(&pool.name)) {
        return Err(conflict.clone());
    }
    target.pools.retain(|pool| !conflicts.contains_key(&pool.name));
    target.voters = &target.voters & &target.controller_ids();
    Ok(Some(first))
}

/// Returns a conflict if a pool's objects have another owner. Pools of two clusters can yield the
/// same object names.
fn name_conflict(pool: &Pool, target: &Target, observed: &Observed) -> Option<Conflict> {
    ["ConfigMap", "StatefulSet"].into_iter().find_map(|kind| {
        let live = observed.objects.get(&(kind.to_owned(), pool.full_name.clone()))?;
        check_owner(target, &format!("{kind} {}", pool.full_name), live).err()
    })
}

/// Returns a conflict if a pool's ID range no longer matches its PVCs. IDs are contiguous, so the
/// pool could gain hundreds of nodes, overlap another pool, or miss the nodes with data.
fn renumbered(pool: &Pool, target: &Target, observed: &Observed) -> Option<Conflict> {
    let ids = observed.claims.keys().filter_map(|name| pool.node_of_claim(name));
    let ids: BTreeSet<i32> = ids.collect();
    let overlaps = ids.contains(&pool.first_node_id) || pool.node_ids().any(|id| ids.contains(&id));
    let pool_range = observed.id_range(pool);
    let is_shared = ids.first() != Some(&pool.first_node_id)
        && target.pools.iter().filter(|other| other.name != pool.name).any(|other| {
            let other = observed.id_range(other);
            pool_range.start < other.end && other.start < pool_range.end
        });
    let is_lost = |id: &i32| *id < pool.first_node_id || !overlaps || is_shared;
    let id = members(pool, &observed.claims).find(is_lost)?;
    let first = ids.first().copied().unwrap_or(id);
    Some(Conflict::Renumbered { disk: pool.claim(id), pool: pool.name.clone(), first })
}

#[cfg(test)]
mod tests {
    use barnabas_crds::cluster::Role;
    use k8s_openapi::api::core::v1::PersistentVolumeClaim;
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures::{cluster, running, three_node_cluster};
    use crate::cluster::resources::{LEAVING, QUORUM_FORMED, VOTES_IN};
    use crate::cluster::state::volumes::tests::disks;
    use crate::reason::Reason;

    #[test]
    fn rejects_pool_whose_ids_do_not_match_its_pvcs() {
        let with_first_id = |first: i32, marks: &[&[&str]]| {
            let mut target = three_node_cluster();
            let claims = disks(&target.pools[0], marks);
            target.pools[0].first_node_id = first;
            exclude_conflicting(&mut target, &Observed { claims, ..Observed::default() }, None)
        };
        let votes: &[&str] = &[QUORUM_FORMED, VOTES_IN];
        let removed: &[&str] = &[QUORUM_FORMED, LEAVING];
        assert_eq!(with_first_id(0, &[votes; 5]), Ok(None), "recreated with fewer nodes");
        let lower = with_first_id(1, &[votes; 3]).unwrap_err();
        assert!(lower.to_string().contains("with firstNodeId: 0"), "{lower}");
        assert_eq!(with_first_id(3, &[removed; 3]), Ok(None), "the nodes had been removed");
        // IDs start at 0, but the PVCs belong to nodes 100 to 102.
        let mut target = three_node_cluster();
        target.pools[0].first_node_id = 100;
        let old =
            (100..103).map(|id| (target.pools[0].claim(id), PersistentVolumeClaim::default()));
        let observed = Observed { claims: old.collect(), ..Observed::default() };
        assert_eq!(exclude_conflicting(&mut target, &observed, None), Ok(None));
        target.pools[0].first_node_id = 0;
        assert!(exclude_conflicting(&mut target, &observed, None).is_err());
    }

    /// Combined nodes from ID 0, and a broker pool `more` from ID `first`.
    fn with_second_pool(brokers: i32, first: i32) -> Target {
        cluster(|raw| {
            let pools = &mut raw.spec.node_pools;
            pools.push(pools[0].clone());
            pools[0].replicas = brokers;
            (pools[1].name, pools[1].roles) = ("more".to_owned(), vec![Role::Broker]);
            (pools[1].replicas, pools[1].first_node_id) = (3, first);
        })
    }

    #[test]
    fn recreated_pools_do_not_share_ids() {
        let before = with_second_pool(3, 3);
        let claim = |(id, pool): (i32, &Pool)| (pool.claim(id), PersistentVolumeClaim::default());
        let claims = before.nodes().map(claim).collect();
        let observed = Observed { claims, ..Observed::default() };
        assert_eq!(exclude_conflicting(&mut with_second_pool(1, 3), &observed, None), Ok(None));
        let shared = exclude_conflicting(&mut with_second_pool(1, 1), &observed, None)
            .unwrap_err()
            .to_string();
        assert!(shared.contains("with firstNodeId: 3 in this pool"), "{shared}");
    }

    #[test]
    fn name_conflict_does_not_block_other_pools() {
        let mut desired = with_second_pool(3, 10);
        let mut observed = running(&desired);
        let key = ("ConfigMap".to_owned(), "events-more".to_owned());
        let owners = &mut observed.objects.get_mut(&key).unwrap()["metadata"]["ownerReferences"];
        owners[0]["uid"] = json!("another");
        owners[0]["name"] = json!("events-m");
        let conflict = exclude_conflicting(&mut desired, &observed, None).unwrap().unwrap();
        assert_eq!(conflict.reason(), Reason::NameTaken);
        let message = conflict.to_string();
        let expected = "ConfigMap events-more belongs to KafkaCluster events-m: rename this";
        assert!(message.starts_with(expected), "{message}");
        assert_eq!(desired, cluster(|raw| raw.spec.node_pools[0].replicas = 3));
    }

    #[test]
    fn name_conflict_does_not_remove_voters() {
        let mut desired = with_second_pool(3, 10);
        desired.known_voters = desired.voters.clone();
        let mut observed = running(&desired);
        let key = ("ConfigMap".to_owned(), "events-brokers".to_owned());
        observed.objects.get_mut(&key).unwrap()["metadata"]["ownerReferences"][0]["uid"] =
            json!("another");
        assert_eq!(
            exclude_conflicting(&mut desired, &observed, None).unwrap_err().reason(),
            Reason::NameTaken
        );
    }

    #[test]
    fn pvc_conflict_does_not_block_other_pools() {
        let mut observed = running(&cluster(|raw| raw.spec.node_pools[0].replicas = 3));
        let more = &with_second_pool(3, 10).pools[1];
        observed.claims.insert(more.claim(5), PersistentVolumeClaim::default());
        let mut desired = with_second_pool(3, 10);
        let conflict = exclude_conflicting(&mut desired, &observed, None).unwrap().unwrap();
        assert_eq!(conflict.reason(), Reason::DisksOfOtherNodes);
        assert_eq!(desired, cluster(|raw| raw.spec.node_pools[0].replicas = 3));
    }
}
