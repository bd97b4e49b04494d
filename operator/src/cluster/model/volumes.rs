//! A Kubernetes node that is deleted with a local volume, during an edit or a hold.

use serde_json::json;

use super::api::{CLAIMS, is_terminating, ordinal, uid};
use super::network::Interruption;
use super::operator::Model;
use super::world::World;
use crate::cluster::state::healing::SELECTED_NODE;

fn run(seed: u64) {
    println!("seed {seed} with a lost volume");
    let mut world = World::new(seed);
    let pools = format!("nodePools: [{{name: a, replicas: {}}}]", 3 + world.random(2));
    let mut model =
        Model::start(world, &format!("{pools}, selfHealing: {{rebuildLostBrokers: true}}"));
    let edits = ["config: {num.partitions: 2}", "maintenance: {paused: true}", "config: {}"];
    let (choice, pod) = {
        let mut world = model.world();
        (world.random(3), world.pick("pods").unwrap())
    };
    let claim = format!("data-{pod}");
    let volume = lose_volume(&mut model.world(), &pod);
    model.edit(edits[choice]);
    let is_kept = |model: &Model| {
        let world = model.world();
        world.api.get(CLAIMS, &claim).is_some_and(|it| uid(it) == volume && !is_terminating(it))
    };
    for _ in 0..15 {
        step(&mut model);
        assert!(is_kept(&model), "rule 1: the only copy of a partition was given up");
    }
    model.world().kafka.partitions.retain(|it| it.replicas != [ordinal(&pod)]);
    for _ in 0..10 {
        step(&mut model);
        assert!(choice != 1 || is_kept(&model), "rule 2: a paused cluster was rebuilt");
    }
    model.edit("maintenance: {}");
    model.settle();
    assert!(!is_kept(&model));
}

fn step(model: &mut Model) {
    let write = model.world().random(12);
    model.step((write < 2).then_some((write, Interruption::Kill)));
}

/// Ties the pod's volume to a Kubernetes node that does not exist. Returns the UID of the PVC.
fn lose_volume(world: &mut World, pod: &str) -> String {
    let name = format!("data-{pod}");
    let volume = uid(world.api.get(CLAIMS, &name).unwrap()).to_owned();
    let host = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": ["gone"]});
    let affinity = json!({"required": {"nodeSelectorTerms": [{"matchExpressions": [host]}]}});
    let spec = json!({"claimRef": {"uid": volume}, "nodeAffinity": affinity});
    world.api.put("persistentvolumes", json!({"metadata": {"name": "lost"}, "spec": spec}));
    let metadata = json!({"annotations": {SELECTED_NODE: "gone"}});
    world.api.patch(CLAIMS, &name, &json!({"metadata": metadata, "spec": {"volumeName": "lost"}}));
    world.lost_volumes.insert(volume.clone());
    world.volumes.remove(&ordinal(pod));
    world.api.delete("pods", pod);
    world.stop_terminating();
    volume
}

#[test]
fn rebuilds_lost_volume_only_from_other_replicas() {
    (0..3).for_each(run);
}

#[test]
fn completes_rebuild_that_was_interrupted_before_pod_deletion() {
    run(46);
}

#[test]
fn does_not_blame_edit_for_lost_volume() {
    let fields = "nodePools: [{name: a, replicas: 3}], selfHealing: {rebuildLostBrokers: true}";
    let mut model = Model::start(World::new(0), fields);
    lose_volume(&mut model.world(), "events-a-0");
    model.edit("config: {num.partitions: 2}");
    (0..40).for_each(|_| model.step(None));
    model.world().kafka.partitions.retain(|it| it.replicas != [0]);
    model.settle();
    assert_eq!(model.resource()["status"]["rollout"]["phase"], "Succeeded");
}

#[test]
#[ignore = "slow"]
fn rebuilds_lost_volume_for_more_seeds() {
    super::tests::seeds().for_each(run);
}
