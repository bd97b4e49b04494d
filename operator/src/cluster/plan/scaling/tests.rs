mod model;

use self::model::Model;
use crate::cluster::spec::scaling::quorum_size;
use crate::cluster::state::volumes::is_marked_for_removal;
use crate::reason::Reason;

const REPLACEMENT: &str = "[{name: b, replicas: 3, firstNodeId: 100, storage: {class: fast}}]";

fn combined(replicas: usize) -> String {
    format!("[{{name: a, replicas: {replicas}}}]")
}

#[test]
fn scales_between_any_two_sizes() {
    for (from, to) in (1..=6).flat_map(|from| (1..=6).map(move |to| (from, to))) {
        let mut model = Model::new(&combined(from));
        let desired = model.edit(&combined(to));
        assert!(desired.waits.is_empty(), "{from} to {to}: {:?}", desired.waits);
        let counts = (model.observed.pods.len(), model.live.brokers.len(), model.voters().len());
        assert_eq!(counts, (to, to, quorum_size(to)), "{from} to {to}");
        assert_eq!(model.observed.claims.len(), from.max(to));
        assert!(desired.target.budget.is_open, "{from} to {to}");
        // Below three brokers, the default replication factors change.
        if from.min(to) >= 3 {
            let demoted = usize::from((from, to) == (5, 4));
            assert_eq!(model.restarted.len(), demoted, "{from} to {to}");
        }
    }
}

#[test]
fn returns_to_retained_claims_without_restart() {
    let mut model = Model::new(&combined(3));
    for replicas in [5, 4, 3, 6] {
        model.edit(&combined(replicas));
    }
    assert_eq!(model.quorum_sizes, [4, 5, 4, 3, 4, 5]);
    assert_eq!(model.restarted, [""; 0]);
    assert!(!model.observed.claims.values().any(is_marked_for_removal));
}

#[test]
fn restarts_auto_joining_pods_for_other_changes() {
    let mut model = Model::new(&combined(3));
    model.edit("[{name: a, replicas: 4, resources: {limits: {memory: 1Gi}}}]");
    assert_eq!(model.restarted.len(), 3);
}

#[test]
fn replaces_only_pool_one_voter_at_a_time() {
    let mut model = Model::new("[{name: a, replicas: 3, template: {nodeSelector: {disk: hdd}}}]");
    assert_eq!(model.edit(REPLACEMENT).waits, [""; 0]);
    assert_eq!(model.voters(), [100, 101, 102]);
    assert_eq!(model.quorum_sizes, [4, 3, 4, 3, 4, 3]);
    assert_eq!(model.restarted, [""; 0]);
    assert_eq!(Vec::from_iter(model.observed.stateful_sets.keys()), ["events-b"]);
    assert_eq!((model.observed.claims.len(), model.live.brokers.len()), (6, 3));
}

#[test]
fn replaces_single_node_without_changing_defaults() {
    let mut model = Model::new(&combined(1));
    model.edit("[{name: a, replicas: 0}, {name: b, firstNodeId: 100}]");
    assert_eq!((model.voters(), model.observed.pods.len()), (vec![100], 1));
    assert_eq!(model.restarted, [""; 0]);
}

#[test]
fn deletes_claims_only_of_emptied_brokers() {
    let mut model = Model::new("[{name: a, replicas: 3, storage: {deleteClaim: true}}]");
    model.moves_replicas = false;
    assert_eq!(model.edit(REPLACEMENT).target.leaving, [0, 1, 2].into());
    assert_eq!((model.voters(), model.observed.claims.len()), (vec![0, 1, 2], 6));
    model.moves_replicas = true;
    model.settle();
    assert_eq!((model.observed.claims.len(), model.observed.stateful_sets.len()), (3, 1));
}

#[test]
fn moves_nothing_until_replacements_have_joined() {
    let mut model = Model::new(&combined(3));
    model.absent = [102].into();
    let desired = model.edit(REPLACEMENT);
    assert_eq!(desired.waits, ["the scale-down is waiting for new node 102 to join"]);
    assert!(desired.target.leaving.is_empty());
    model.edit(&combined(3));
    assert_eq!((model.observed.pods.len(), model.quorum_sizes.len()), (3, 0));
}

#[test]
fn stalls_if_replacement_needs_ids_of_old_pool() {
    let mut model = Model::new(&combined(3));
    let desired = model.edit("[{name: b, replicas: 3}]");
    assert_eq!(desired.blocked.unwrap().0, Reason::ScaleDownImpossible);
    assert!(desired.target.leaving.is_empty());
    assert_eq!(model.voters(), [0, 1, 2]);
}

#[test]
fn grows_into_ids_of_removed_pool_once_they_are_free() {
    let mut model =
        Model::new("[{name: a, replicas: 3}, {name: b, roles: [broker], firstNodeId: 3}]");
    assert_eq!(model.edit(&combined(4)).waits, [""; 0]);
    assert!(model.observed.pods.contains_key("events-a-3"));
}

#[test]
fn pause_keeps_nodes_and_voters() {
    let mut model = Model::new(&combined(5));
    model.pause(true);
    model.edit(&combined(3));
    assert_eq!((model.observed.pods.len(), model.voters().len()), (5, 5));
    model.pause(false);
    model.settle();
    assert_eq!((model.observed.pods.len(), model.voters().len()), (3, 3));
}

#[test]
fn spreads_voters_over_racks_and_keeps_one_that_is_down() {
    // The initial voters 0, 1 and 3 are in two racks.
    let mut model = Model::new(
        "[{name: a, replicas: 2}, {name: b, firstNodeId: 3}, {name: c, firstNodeId: 5}]",
    );
    assert_eq!(model.voters(), [0, 1, 5]);
    model.absent = [5].into();
    model.live.partitions[0].replicas = vec![0];
    model.settle();
    assert_eq!(model.quorum_sizes, [4, 3]);
}

#[test]
fn replaces_voter_that_lost_its_volume_even_while_paused() {
    let mut model = Model::new(&combined(4));
    model.pause(true);
    model.live.quorum.voters.insert(1, false);
    model.live.quorum.observers.insert(1, true);
    model.settle();
    assert_eq!((model.voters(), model.quorum_sizes), (vec![0, 1, 2], vec![2, 3]));
}
