use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use barnabas_crds::cluster::Role;
use barnabas_wire::Uuid;
use serde_json::json;

use super::super::nodes::nodes;
use super::super::roll::RollAction;
use super::super::roll::tests::healthy;
use super::super::step::{KubeAction, PlanStep};
use super::{VoterChange, explain, hold, next};
use crate::cluster::fixtures::{cluster, running};
use crate::cluster::resources::{QUORUM_FORMED, VOTES_IN, build};
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::status::{StatusInputs, health};
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;

/// Controllers from id 0 on, and a broker with id 10.
fn with_controllers(controllers: i32) -> Target {
    let mut target = cluster(|raw| {
        let pools = &mut raw.spec.node_pools;
        pools.push(pools[0].clone());
        (pools[0].name, pools[0].replicas) = ("control".to_owned(), controllers);
        pools[0].roles = vec![Role::Controller];
        pools[1].first_node_id = 10;
        pools[1].roles = vec![Role::Broker];
    });
    target.quorum_formed = true;
    target
}

/// A quorum of these controllers, of which some are behind.
fn quorum(leader: i32, voters: &[i32], behind: &[i32]) -> KafkaState {
    let mut live = healthy();
    live.quorum.leader = Some(leader);
    live.quorum.voters = voters.iter().map(|id| (*id, !behind.contains(id))).collect();
    live.quorum.directories = voters.iter().map(|id| (*id, directory(*id))).collect();
    live
}

fn directory(id: i32) -> Uuid {
    Uuid([u8::try_from(id).unwrap() + 1; 16])
}

/// Returns the controller count and voter change when the spec changes from `before` to `after`.
fn change(before: &Target, after: &Target, live: &KafkaState) -> (i32, VoterChange) {
    let observed = running(before);
    let mut held = after.clone();
    hold(&mut held, &observed, Some(live));
    let nodes = nodes(&held, &observed);
    (held.pools[0].replicas, next(&held, &nodes, Some(live)))
}

#[test]
fn removes_voters_sequentially_with_leader_last() {
    let (five, three) = (with_controllers(5), with_controllers(3));
    let of = |leader: i32, voters: &[i32]| change(&five, &three, &quorum(leader, voters, &[]));
    let remove = |id: i32| VoterChange::Remove { id, directory: directory(id) };
    assert_eq!(of(0, &[0, 1, 2, 3, 4]), (5, remove(4)));
    assert_eq!(of(0, &[0, 1, 2, 3]), (4, remove(3)));
    assert_eq!(of(0, &[0, 1, 2]), (3, VoterChange::Nothing));
    // The active controller's pod, and thus all lower ordinals, stay until the other voters are
    // removed.
    assert_eq!(of(4, &[0, 1, 2, 3, 4]), (5, remove(3)));
    assert_eq!(of(4, &[0, 1, 2, 4]), (5, remove(4)));
}

#[test]
fn reports_changing_voters_between_removals() {
    let observed = running(&with_controllers(5));
    let reason = |known: &[i32], live: Option<&KafkaState>| {
        let mut target = with_controllers(3);
        target.known_voters = known.iter().copied().collect();
        hold(&mut target, &observed, live);
        let nodes = nodes(&target, &observed);
        let seen = StatusInputs { observed: &observed, nodes: &nodes, live };
        let steps = [PlanStep::Kubernetes(KubeAction::Apply(build(&target).remove(0)))];
        health(&target, &seen, &steps, &RollAction::Done).reconciling
    };
    let (four, three) = ([0, 1, 2, 3], [0, 1, 2]);
    assert_eq!(reason(&three, Some(&quorum(0, &four, &[]))), Some(Reason::ChangingVoters));
    assert_eq!(reason(&four, None), Some(Reason::ChangingVoters), "no broker responds");
    assert_eq!(reason(&four, Some(&quorum(0, &three, &[]))), Some(Reason::Applying));
}

#[test]
fn shrinks_quorum_to_one_voter() {
    let (three, one) = (with_controllers(3), with_controllers(1));
    assert_eq!(
        change(&three, &one, &quorum(2, &[0, 1, 2], &[])),
        (3, VoterChange::Remove { id: 1, directory: directory(1) })
    );
    assert_eq!(
        change(&three, &one, &quorum(2, &[0, 2], &[])),
        (3, VoterChange::Remove { id: 2, directory: directory(2) })
    );
    assert_eq!(change(&three, &one, &quorum(0, &[0], &[])), (1, VoterChange::Nothing));
}

#[test]
fn removes_lagging_voters_first_and_keeps_majority() {
    let (five, three, one) = (with_controllers(5), with_controllers(3), with_controllers(1));
    let (_, first) = change(&five, &three, &quorum(0, &[0, 1, 2, 3, 4], &[3]));
    assert_eq!(first, VoterChange::Remove { id: 3, directory: directory(3) });
    // Removing node 2 first would leave only one of two voters caught up.
    let (kept, first) = change(&three, &one, &quorum(0, &[0, 1, 2], &[1]));
    assert_eq!((kept, first), (3, VoterChange::Remove { id: 1, directory: directory(1) }));
    let (_, stuck) = change(&five, &one, &quorum(0, &[0, 1, 2, 3], &[1, 2, 3]));
    assert!(matches!(stuck, VoterChange::Wait(_)), "{stuck:?}");
}

#[test]
fn removal_waits_for_remaining_voters() {
    let (five, three) = (with_controllers(5), with_controllers(3));
    let (kept, waits) = change(&five, &three, &quorum(0, &[0, 1, 2, 3, 4], &[1]));
    let message =
        "controllers 3, 4 will be removed from the quorum once controller 1 is a caught-up voter";
    assert_eq!((kept, waits), (5, VoterChange::Wait(message.to_owned())));
    let (_, waits) = change(&five, &three, &quorum(0, &[0, 2, 3, 4], &[]));
    assert!(matches!(waits, VoterChange::Wait(_)), "{waits:?}");
}

#[test]
fn retains_nodes_while_voters_are_unknown() {
    let (five, three) = (with_controllers(5), with_controllers(3));
    let mut without = quorum(0, &[], &[]);
    without.quorum.leader = None;
    assert_eq!(change(&five, &three, &without), (5, VoterChange::Nothing));
    let mut held = three.clone();
    hold(&mut held, &running(&five), None);
    assert_eq!(held.pools[0].replicas, 5);
}

#[test]
fn keeps_voters_during_stateful_set_replacement() {
    let (three, one) = (with_controllers(3), with_controllers(1));
    let mut observed = running(&three);
    observed.stateful_sets.clear();
    let mut held = one.clone();
    hold(&mut held, &observed, Some(&quorum(0, &[0, 1, 2], &[])));
    assert_eq!(held.pools[0].replicas, 3);
}

/// The PVCs left by a deleted cluster.
fn deleted(ids: Range<i32>, marks: &[&str]) -> Observed {
    let mut observed = Observed::default();
    let marks: BTreeMap<&str, &str> = marks.iter().map(|mark| (*mark, "kafka/events")).collect();
    for id in ids {
        let claim = json!({"metadata": {"annotations": marks}});
        let name = format!("data-events-control-{id}");
        observed.claims.insert(name, serde_json::from_value(claim).unwrap());
    }
    observed
}

#[test]
fn recreated_smaller_cluster_starts_all_voters() {
    let votes = [QUORUM_FORMED, VOTES_IN];
    let mut held = with_controllers(1);
    hold(&mut held, &deleted(0..3, &votes), None);
    assert_eq!(held.pools[0].replicas, 3);
    // Surplus voters are removed as usual once there is a quorum.
    let observed = running(&held);
    let live = quorum(0, &[0, 1, 2], &[]);
    let removed = next(&held, &nodes(&held, &observed), Some(&live));
    assert_eq!(removed, VoterChange::Remove { id: 2, directory: directory(2) });
    // Without marks, any controller may be an initial voter.
    let mut first = with_controllers(1);
    first.quorum_formed = false;
    hold(&mut first, &deleted(0..3, &[]), None);
    assert_eq!(first.pools[0].replicas, 3);
}

#[test]
fn explains_wait_for_controllers_missing_from_spec() {
    let rejected = || Health::stalled(Reason::PodRefused, "exceeded quota");
    let mut held = with_controllers(1);
    assert_eq!(explain(rejected(), &held, None), rejected());
    hold(&mut held, &deleted(0..3, &[QUORUM_FORMED, VOTES_IN]), None);
    held.scaling.surplus = [1, 2].into();
    let message = explain(rejected(), &held, None).message;
    assert!(
        message.starts_with("exceeded quota; controllers 1, 2 are not in the spec"),
        "{message}"
    );
    assert_eq!(explain(rejected(), &held, Some(&quorum(0, &[0, 1, 2], &[]))), rejected());
}

#[test]
fn new_controllers_join_automatically() {
    let (one, three) = (with_controllers(1), with_controllers(3));
    assert_eq!(change(&one, &three, &quorum(0, &[0], &[])), (3, VoterChange::Nothing));
}

#[test]
fn adds_voters_once_all_new_ones_have_caught_up() {
    let mut three = with_controllers(3);
    three.scaling.auto_join = false;
    let mut live = quorum(0, &[0], &[]);
    live.quorum.observers = [(1, true), (2, false)].into();
    assert!(matches!(change(&three, &three, &live).1, VoterChange::Wait(_)));
    live.quorum.observers.insert(2, true);
    assert!(matches!(change(&three, &three, &live).1, VoterChange::Add { id: 1, .. }));
}

#[test]
fn keeps_last_old_voter_until_brokers_know_new_ones() {
    let (five, three) = (with_controllers(5), with_controllers(3));
    let mut live = quorum(0, &[0, 1, 2, 3], &[]);
    live.brokers.insert(10, live.brokers[&0].clone());
    assert!(matches!(change(&five, &three, &live).1, VoterChange::Wait(_)));
    live.quorum.observers.insert(10, true);
    assert!(matches!(change(&five, &three, &live).1, VoterChange::Remove { id: 3, .. }));
}

#[test]
fn removes_voter_without_node() {
    let three = with_controllers(3);
    let (_, stray) = change(&three, &three, &quorum(0, &[0, 1, 2, 7], &[7]));
    assert_eq!(stray, VoterChange::Remove { id: 7, directory: directory(7) });
}

#[test]
fn pins_initial_voters_until_quorum_forms() {
    let first = |controllers: i32| {
        let mut target = with_controllers(controllers);
        target.quorum_formed = false;
        target
    };
    for (configured, desired) in [(1, 3), (3, 1), (3, 5)] {
        let mut held = first(desired);
        hold(&mut held, &running(&first(configured)), None);
        assert_eq!(held.pools[0].replicas, configured);
        assert_eq!(next(&held, &[], Some(&quorum(0, &[0, 1, 2, 3, 4], &[]))), VoterChange::Nothing);
    }
    // An operator killed between two pools still creates the second.
    let desired = first(3);
    let mut half = Observed::default();
    let map = build(&desired).into_iter().find(|object| object.api.kind == "ConfigMap").unwrap();
    half.objects.insert(("ConfigMap".to_owned(), map.name.clone()), map.value);
    let mut held = desired.clone();
    hold(&mut held, &half, None);
    assert_eq!(held, desired);
    let mut fresh = desired.clone();
    hold(&mut fresh, &Observed::default(), None);
    assert_eq!(fresh, desired);
    assert_eq!(desired.voters, BTreeSet::from([0, 1, 2]));
}
