use barnabas_crds::cluster::Role;

use super::super::removal::controllers_to_unregister;
use super::super::roll::tests::healthy;
use super::{hold, to_unregister, wait_for_ids};
use crate::cluster::fixtures::{cluster, dedicated_controller_cluster, running};
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::kafka::{Broker, FeatureLevels, Partition};

/// A controller and `brokers` brokers, whose ids start at 10.
fn with_brokers(brokers: i32) -> Target {
    cluster(|raw| {
        let pools = &mut raw.spec.node_pools;
        pools.push(pools[0].clone());
        pools[0].name = "control".to_owned();
        pools[0].roles = vec![Role::Controller];
        (pools[1].replicas, pools[1].first_node_id) = (brokers, 10);
        pools[1].roles = vec![Role::Broker];
    })
}

/// Brokers 10 to 12 with 12 fenced, and one topic on each of `brokers`.
fn with_replicas_on(brokers: &[i32]) -> KafkaState {
    let mut live = healthy();
    live.brokers = (10..13).map(|id| (id, Broker { rack: None, fenced: id == 12 })).collect();
    let partition = |id: &i32| Partition {
        topic: format!("t{id}").into(),
        index: 0,
        leader: Some(*id),
        replicas: vec![*id],
        isr: vec![*id],
        adding: Vec::new(),
    };
    live.partitions = brokers.iter().map(partition).collect();
    live
}

#[test]
fn keeps_broker_with_replicas() {
    let observed = running(&with_brokers(3));
    let mut desired = with_brokers(2);
    let reason = hold(&mut desired, &observed, Some(&with_replicas_on(&[10, 12]))).unwrap();
    assert_eq!(desired, with_brokers(3));
    assert_eq!(
        reason,
        "brokers 12 of pool brokers will be removed once empty: they hold replicas of 1 partitions \
         (t12)"
    );
}

#[test]
fn leaves_progress_of_draining_broker_to_drain() {
    let observed = running(&with_brokers(3));
    let mut desired = with_brokers(2);
    desired.drained = [12].into();
    assert_eq!(hold(&mut desired, &observed, Some(&with_replicas_on(&[12]))), None);
    assert_eq!(desired.brokers(), 3, "retained until empty");
}

#[test]
fn retains_broker_while_replicas_are_unknown() {
    let observed = running(&with_brokers(3));
    let mut desired = with_brokers(2);
    assert!(hold(&mut desired, &observed, None).is_some());
    assert_eq!(desired, with_brokers(3));
}

#[test]
fn keeps_broker_during_stateful_set_replacement() {
    let mut observed = running(&with_brokers(3));
    observed.stateful_sets.clear();
    let mut desired = with_brokers(2);
    assert!(hold(&mut desired, &observed, Some(&with_replicas_on(&[12]))).is_some());
    assert_eq!(desired, with_brokers(3));
    let left = observed.pods.get_mut("events-brokers-12").unwrap();
    left.metadata.deletion_timestamp =
        Some(serde_json::from_str("\"2026-11-21T12:00:00Z\"").unwrap());
    let mut desired = with_brokers(2);
    assert_eq!(hold(&mut desired, &observed, None), None, "terminating pods of an earlier cluster");
}

#[test]
fn unregisters_removed_controller_once_if_supported() {
    let with_nodes = |replicas| cluster(|raw| raw.spec.node_pools[0].replicas = replicas);
    let (before, after) = (with_nodes(4), with_nodes(3));
    let mut observed = running(&before);
    let pod = before.pools[0].pod(3);
    observed.claims.entry(format!("data-{pod}")).or_default();
    let at = |current| KafkaState {
        metadata_levels: Some(FeatureLevels { current, supported: current, limit: None }),
        ..healthy()
    };
    assert!(controllers_to_unregister(&after, &observed, &at(33)).is_empty(), "it still runs");
    observed.pods.remove(&pod);
    assert!(controllers_to_unregister(&after, &observed, &at(33)).into_iter().eq([3]));
    assert!(controllers_to_unregister(&before, &observed, &at(33)).is_empty(), "it restarts");
    let (mut voting, mut done) = (at(33), at(33));
    voting.quorum.voters.insert(3, false);
    done.unregistered_controllers.insert(3);
    for live in [at(32), voting, done] {
        assert!(controllers_to_unregister(&after, &observed, &live).is_empty());
    }
}

#[test]
fn unregisters_empty_broker_after_pod_is_gone() {
    let mut observed = running(&with_brokers(3));
    let live = with_replicas_on(&[10, 11]);
    let mut desired = with_brokers(2);
    assert_eq!(hold(&mut desired, &observed, Some(&live)), None);
    assert_eq!(desired, with_brokers(2));
    assert_eq!(to_unregister(&desired, &observed, Some(&live)), Vec::<i32>::new());
    observed.pods.remove("events-brokers-12");
    assert_eq!(to_unregister(&desired, &observed, Some(&live)), [12]);
    assert_eq!(to_unregister(&with_brokers(3), &observed, Some(&live)), Vec::<i32>::new());
    let holding = with_replicas_on(&[12]);
    assert_eq!(to_unregister(&desired, &observed, Some(&holding)), Vec::<i32>::new());
}

#[test]
fn scale_up_is_never_blocked() {
    let mut desired = dedicated_controller_cluster();
    assert_eq!(hold(&mut desired, &running(&with_brokers(1)), None), None);
    assert_eq!(desired, dedicated_controller_cluster());
}

/// Like [`with_brokers`], plus a pool that starts at ID 12.
fn and_another_pool(brokers: i32) -> Target {
    cluster(|raw| {
        let pools = &mut raw.spec.node_pools;
        pools.extend([pools[0].clone(), pools[0].clone()]);
        (pools[0].name, pools[0].roles) = ("control".to_owned(), vec![Role::Controller]);
        (pools[1].replicas, pools[1].first_node_id) = (brokers, 10);
        (pools[2].name, pools[2].first_node_id) = ("more".to_owned(), 12);
        (pools[1].roles, pools[2].roles) = (vec![Role::Broker], vec![Role::Broker]);
    })
}

#[test]
fn defers_new_pool_until_node_ids_are_free() {
    let mut observed = running(&with_brokers(3));
    let mut desired = and_another_pool(2);
    let reason = wait_for_ids(&mut desired, &observed, None).unwrap();
    assert_eq!(reason, "pool more is waiting for node ID 12, which pool brokers still uses");
    assert_eq!(desired, with_brokers(2));

    let set = observed.stateful_sets.get_mut("events-brokers").unwrap();
    set.metadata.annotations = None;
    set.spec.as_mut().unwrap().replicas = Some(2);
    let shuts_down = wait_for_ids(&mut and_another_pool(2), &observed, None);
    assert!(shuts_down.is_some());
    observed.pods.remove("events-brokers-12");
    let mut desired = and_another_pool(2);
    assert_eq!(wait_for_ids(&mut desired, &observed, None), None);
    assert_eq!(desired, and_another_pool(2));
    assert_eq!(wait_for_ids(&mut desired, &running(&and_another_pool(2)), None), None);
}

#[test]
fn excludes_deferred_pool_from_voters() {
    let both = |replicas: [i32; 2]| {
        cluster(|raw| {
            let pools = &mut raw.spec.node_pools;
            pools.push(pools[0].clone());
            (pools[0].replicas, pools[1].replicas) = (replicas[0], replicas[1]);
            (pools[1].name, pools[1].first_node_id) = ("more".to_owned(), replicas[0]);
        })
    };
    let observed = running(&cluster(|raw| raw.spec.node_pools[0].replicas = 3));
    let mut desired = both([2, 1]);
    assert!(wait_for_ids(&mut desired, &observed, None).is_some());
    assert_eq!(desired.voters, [0, 1].into());
}
