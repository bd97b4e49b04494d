mod model;

use std::collections::BTreeMap;

use super::{Node, NodePod, RollAction, RolloutGate};
use crate::cluster::state::live::KafkaState;
use crate::k8s::pods::PodState;
use crate::kafka::{Broker, Partition, Quorum};

/// A healthy cluster: three combined nodes, three fully replicated partitions of topic `t`, and
/// controller 1 active.
pub(crate) fn healthy() -> KafkaState {
    let broker = |id: i32| (id, Broker { rack: Some(format!("zone-{id}")), fenced: false });
    let partition = |index: i32| Partition {
        topic: "t".into(),
        index,
        leader: Some(index),
        replicas: vec![index, (index + 1) % 3, (index + 2) % 3],
        isr: vec![0, 1, 2],
        adding: Vec::new(),
    };
    KafkaState {
        brokers: (0..3).map(broker).collect(),
        partitions: (0..3).map(partition).collect(),
        min_isr: BTreeMap::from([("t".to_owned(), 2)]),
        reassignments: BTreeMap::new(),
        cordoned: false,
        defaults: BTreeMap::new(),
        default_quotas: None,
        metadata_levels: None,
        own_levels: None,
        inherited_quotas: crate::kafka::InheritedQuotas::new(),
        quorum: Quorum {
            leader: Some(1),
            voters: (0..3).map(|id| (id, true)).collect(),
            directories: BTreeMap::new(),
            observers: BTreeMap::new(),
        },
        unregistered_controllers: [].into(),
        accepts_durability_default: false,
        accepts_machines: false,
        ignoring_crls: [].into(),
        has_static_quorum: false,
    }
}

#[test]
fn adding_replicas_do_not_block_restart() {
    let nodes = [old(0), old(1), new(2)];
    let mut live = healthy();
    live.partitions[0].isr = vec![0, 1];
    let waits = restarted(&nodes, &live);
    live.partitions[0].adding = vec![2];
    assert_eq!((waits, restarted(&nodes, &live)), (None, restarted(&nodes, &healthy())));
}

fn next(nodes: &[Node], live: Option<&KafkaState>, rolling: bool) -> RollAction {
    super::next(nodes, live, rolling, RolloutGate::Open)
}

#[test]
fn restarts_only_canary_until_gate_opens() {
    let gated = |nodes: &[Node]| super::next(nodes, Some(&healthy()), true, RolloutGate::Canary(2));
    let first = gated(&[old(0), old(1), old(2)]);
    assert!(matches!(first, RollAction::Restart { pod, .. } if pod == "p-2"));
    for other in [old(0), node(0, PodState::Starting, true)] {
        assert!(matches!(gated(&[other, old(1), new(2)]), RollAction::Wait(_)));
    }
}

fn node(id: i32, phase: PodState, outdated: bool) -> Node {
    let pod = NodePod {
        name: format!("p-{id}"),
        uid: format!("u-{id}"),
        phase,
        is_serving: phase == PodState::Ready,
        outdated: outdated.then_some("its image changed"),
    };
    let (pool, rejected) = ("brokers".to_owned(), false);
    Node { id, broker: true, controller: true, pool, rejected, pod: Some(pod) }
}

fn old(id: i32) -> Node {
    node(id, PodState::Ready, true)
}

fn new(id: i32) -> Node {
    node(id, PodState::Ready, false)
}

/// The pod that is restarted.
fn restarted(nodes: &[Node], live: &KafkaState) -> Option<String> {
    match next(nodes, Some(live), true) {
        RollAction::Restart { pod, .. } => Some(pod),
        _ => None,
    }
}

fn waits(nodes: &[Node], live: Option<&KafkaState>) -> String {
    match next(nodes, live, true) {
        RollAction::Wait(message) => message,
        other => panic!("{other:?}"),
    }
}

fn pauses(nodes: &[Node], live: Option<&KafkaState>) -> String {
    match next(nodes, live, true) {
        RollAction::Pause(message) => message,
        other => panic!("{other:?}"),
    }
}

#[test]
fn restarts_sequentially_with_active_controller_last() {
    let live = healthy();
    assert_eq!(restarted(&[old(0), old(1), old(2)], &live).as_deref(), Some("p-0"));
    assert_eq!(restarted(&[new(0), old(1), old(2)], &live).as_deref(), Some("p-2"));
    assert_eq!(restarted(&[new(0), old(1), new(2)], &live).as_deref(), Some("p-1"));
    assert_eq!(next(&[new(0), new(1), new(2)], Some(&live), true), RollAction::Done);
    let stopping = node(0, PodState::Stopping, true);
    assert_eq!(
        waits(&[stopping, old(1), old(2)], Some(&live)),
        "0 of 3 nodes updated, waiting for node 0 to shut down"
    );
    let starting = node(0, PodState::Starting, false);
    assert_eq!(
        waits(&[starting, old(1), old(2)], Some(&live)),
        "1 of 3 nodes updated, waiting for node 0 to start"
    );
}

#[test]
fn restarts_brokers_before_controllers() {
    let mut live = healthy();
    live.quorum.voters = (10..13).map(|id| (id, true)).collect();
    live.quorum.observers = (0..3).map(|id| (id, true)).collect();
    live.quorum.leader = Some(10);
    let broker = |id, outdated| Node { controller: false, ..node(id, PodState::Ready, outdated) };
    let controller = |id, outdated| Node { broker: false, ..node(id, PodState::Ready, outdated) };
    let nodes = |old: &[i32]| -> Vec<Node> {
        let all = (0..3).map(|id| broker(id, old.contains(&id)));
        all.chain((10..13).map(|id| controller(id, old.contains(&id)))).collect()
    };
    let all = [0, 1, 2, 10, 11, 12];
    assert_eq!(restarted(&nodes(&all), &live).as_deref(), Some("p-0"));
    assert_eq!(restarted(&nodes(&[2, 10, 11, 12]), &live).as_deref(), Some("p-2"));
    assert_eq!(restarted(&nodes(&[10, 11, 12]), &live).as_deref(), Some("p-11"));
    assert_eq!(restarted(&nodes(&[10]), &live).as_deref(), Some("p-10"));
    // Controllers wait for blocked brokers.
    live.partitions[0].isr = vec![0, 1];
    let message = waits(&nodes(&[0, 10, 11, 12]), Some(&live));
    assert!(message.ends_with("1 partitions of broker 2 are catching up"), "{message}");
}

#[test]
fn waits_for_out_of_sync_replicas_on_other_nodes() {
    let mut live = healthy();
    live.partitions[0].isr = vec![1, 2];
    live.partitions[1].isr = vec![1, 2];
    let nodes = [new(0), old(1), old(2)];
    assert_eq!(
        waits(&nodes, Some(&live)),
        "1 of 3 nodes updated, 2 partitions of broker 0 are catching up"
    );
    // A node's own out-of-sync replicas do not block its restart.
    assert_eq!(restarted(&[old(0), new(1), new(2)], &live).as_deref(), Some("p-0"));
    live.partitions[2].isr = vec![0, 1];
    let message = waits(&nodes, Some(&live));
    assert!(message.ends_with("2 partitions of broker 0 are catching up"), "{message}");
    let message = waits(&[new(0), old(1), new(2)], Some(&live));
    assert!(message.ends_with("3 partitions of brokers 0, 2 are catching up"), "{message}");
}

#[test]
fn restarts_lagging_node_first() {
    let mut live = healthy();
    live.quorum.voters.insert(2, false);
    assert_eq!(restarted(&[old(0), old(1), old(2)], &live).as_deref(), Some("p-2"));
    let broker = Node { controller: false, ..old(10) };
    live.brokers.insert(10, Broker { rack: None, fenced: false });
    live.quorum.observers.insert(10, true);
    assert_eq!(restarted(&[old(0), old(1), old(2), broker], &live).as_deref(), Some("p-2"));
    // With two lagging nodes, neither restarts.
    live.partitions[0].isr = vec![1, 2];
    assert_eq!(restarted(&[old(0), old(1), old(2)], &live), None);
}

#[test]
fn waits_for_fenced_or_unregistered_broker() {
    let nodes = [new(0), old(1), old(2)];
    let mut live = healthy();
    live.brokers.get_mut(&0).unwrap().fenced = true;
    assert!(waits(&nodes, Some(&live)).ends_with("waiting for broker 0 to be unfenced"));
    live.brokers.remove(&0);
    assert!(waits(&nodes, Some(&live)).ends_with("waiting for broker 0 to be unfenced"));
}

#[test]
fn requires_majority_of_caught_up_voters() {
    let nodes = [old(0), old(1), old(2)];
    let mut live = healthy();
    live.quorum.leader = None;
    assert!(pauses(&nodes, Some(&live)).ends_with("no controller is active"));
    let mut live = healthy();
    live.quorum.voters.insert(2, false);
    let message = waits(&[old(0), old(1), new(2)], Some(&live));
    assert!(message.ends_with("waiting for node 2 to catch up with the metadata"), "{message}");
    // One of three nodes has not become a voter yet.
    let mut live = healthy();
    live.quorum.voters.remove(&2);
    live.quorum.observers.insert(2, true);
    let message = waits(&[old(0), new(1), new(2)], Some(&live));
    assert!(message.ends_with("waiting for node 2 to join the quorum"), "{message}");
    assert_eq!(restarted(&[new(0), new(1), old(2)], &live).as_deref(), Some("p-2"));
    // A voter outside the cluster will not return soon.
    let mut live = healthy();
    live.quorum.voters.insert(7, false);
    live.quorum.voters.insert(8, false);
    let message = pauses(&[old(0), new(1), new(2)], Some(&live));
    assert!(message.ends_with("there would be no majority of the voters"), "{message}");
}

#[test]
fn pauses_when_brokers_do_not_respond() {
    assert!(pauses(&[old(0), old(1), new(2)], None).contains("failed to get the partition state"));
}

#[test]
fn restarts_single_node_immediately() {
    let restart = next(&[old(0)], None, false);
    assert!(matches!(restart, RollAction::Restart { exposed: 0, .. }), "{restart:?}");
}

#[test]
fn broken_spec_halts_roll_until_replaced() {
    let live = healthy();
    let blocking = [node(0, PodState::Stuck, false), old(1), old(2)];
    let message = pauses(&blocking, Some(&live));
    assert!(message.contains("node 0 fails to start with the new spec"), "{message}");
    // With a newer spec, the broken node restarts first regardless of the others.
    let repaired = [node(0, PodState::Stuck, true), old(1), old(2)];
    assert_eq!(restarted(&repaired, &live).as_deref(), Some("p-0"));
    assert!(matches!(next(&repaired, None, true), RollAction::Restart { .. }));
    // But never two at once.
    let busy = [node(0, PodState::Stuck, true), node(1, PodState::Stopping, false), old(2)];
    assert!(!matches!(next(&busy, Some(&live), true), RollAction::Restart { .. }));
}

#[test]
fn waits_on_transient_failure_and_pauses_on_lost_node() {
    let live = healthy();
    let held = [node(0, PodState::Delayed, false), old(1), old(2)];
    assert!(waits(&held, Some(&live)).ends_with("waiting for node 0 to start"));
    let repaired = [node(0, PodState::Delayed, true), old(1), old(2)];
    assert!(matches!(next(&repaired, None, true), RollAction::Restart { .. }));
    // With a new spec or an old one.
    for outdated in [true, false] {
        let lost = [node(0, PodState::Lost, outdated), node(1, PodState::Stuck, true), old(2)];
        assert!(pauses(&lost, Some(&live)).contains("node 0 is stuck terminating"));
    }
}

#[test]
fn replaces_node_stuck_on_old_spec() {
    let nodes = [node(0, PodState::Starting, true), new(1), new(2)];
    assert_eq!(restarted(&nodes, &healthy()).as_deref(), Some("p-0"));
    // Without Kafka state, ready nodes may depend on the starting node.
    assert!(!matches!(next(&nodes, None, true), RollAction::Restart { .. }));
    let none = [1, 2].map(|id| node(id, PodState::Starting, false));
    let none_ready = [nodes[0].clone(), none[0].clone(), none[1].clone()];
    assert!(matches!(next(&none_ready, None, true), RollAction::Restart { .. }));
    // No restart while another node is out of sync.
    let mut live = healthy();
    live.partitions[0].isr = vec![1];
    assert!(waits(&nodes, Some(&live)).ends_with("waiting for node 0 to start"));
}

#[test]
fn node_with_failing_sidecar_restarts_like_working_one() {
    for phase in [PodState::Starting, PodState::Stuck] {
        let failing = |id: i32| {
            let mut node = node(id, phase, true);
            node.pod.as_mut().unwrap().is_serving = true;
            node
        };
        assert_eq!(restarted(&[0, 1, 2].map(failing), &healthy()).as_deref(), Some("p-0"));
        assert!(!matches!(next(&[0, 1, 2].map(failing), None, true), RollAction::Restart { .. }));
        let mut live = healthy();
        live.partitions[0].isr = vec![1, 2];
        let nodes = [node(0, PodState::Starting, false), failing(1), failing(2)];
        for live in [Some(&live), None] {
            assert!(!matches!(next(&nodes, live, true), RollAction::Restart { .. }));
        }
    }
}

#[test]
fn new_node_that_cannot_start_does_not_block() {
    let live = healthy();
    let with = |new: Node| restarted(&[old(0), old(1), old(2), new], &live);
    let restarts = Some("p-0".to_owned());
    let rejected = Node { pod: None, rejected: true, ..new(3) };
    assert_eq!(with(rejected.clone()), restarts);
    assert_eq!(with(node(3, PodState::Unschedulable, false)), restarts);
    let of_another_pool = Node { pool: "more".to_owned(), ..node(3, PodState::Stuck, false) };
    assert_eq!(with(of_another_pool), restarts);
    // The other nodes would get the failing spec.
    assert_eq!(with(node(3, PodState::Stuck, false)), None);
    // The node may still start.
    assert_eq!(with(node(3, PodState::Starting, false)), None);
    assert_eq!(with(Node { pod: None, ..new(3) }), None);
    // A node that is part of the cluster is needed.
    assert_eq!(restarted(&[new(0), old(1), Node { id: 2, ..rejected.clone() }], &live), None);
    // The new node blocks neither the fix for a broken node nor completion.
    let broken = node(0, PodState::Stuck, true);
    assert_eq!(restarted(&[broken, new(1), new(2), rejected.clone()], &live), restarts);
    assert_eq!(next(&[new(0), new(1), new(2), rejected], Some(&live), true), RollAction::Done);
}

#[test]
fn waits_for_missing_pod() {
    let missing = Node { pod: None, ..new(0) };
    let message = waits(&[missing, old(1), old(2)], Some(&healthy()));
    assert!(message.ends_with("waiting for the pod of node 0"), "{message}");
}

#[test]
fn counts_partitions_without_spare_replica_and_proceeds() {
    let mut live = healthy();
    live.partitions[0].replicas = vec![0];
    live.partitions[0].isr = vec![0];
    live.partitions[1].replicas = vec![1, 0];
    live.partitions[1].isr = vec![1, 0];
    let step = next(&[old(0), old(1), old(2)], Some(&live), false);
    let RollAction::Restart { pod, exposed, .. } = step else { panic!("{step:?}") };
    assert_eq!((pod.as_str(), exposed), ("p-0", 2));
}

#[test]
fn completes_with_full_isr_and_preferred_leaders() {
    let nodes = [new(0), new(1), new(2)];
    let mut live = healthy();
    live.partitions[2].leader = Some(0);
    live.partitions[1].isr = vec![1, 2];
    assert_eq!(
        waits(&nodes, Some(&live)),
        "3 of 3 nodes updated, 1 partitions of broker 0 are catching up"
    );
    live.partitions[1].isr = vec![1, 2, 0];
    assert_eq!(next(&nodes, Some(&live), true), RollAction::Elect(vec![("t".to_owned(), 2)]));
    // Outside a rolling update, the brokers rebalance leaders themselves.
    assert_eq!(next(&nodes, Some(&live), false), RollAction::Done);
}
