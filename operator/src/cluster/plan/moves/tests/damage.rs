//! Moves of partitions with a damaged replica.

use super::*;
use crate::cluster::state::moves::{Cause, MoveRecord};
use crate::usage::{Damage, ReplicaDamage};

/// Damages partition 0 on exactly these brokers.
fn damage(world: &mut World, brokers: &[i32]) {
    let all = &mut Arc::make_mut(&mut world.state.usage).damage;
    *all = Damage::default();
    for id in brokers {
        all.insert("t", 0, *id, ReplicaDamage { is_damaged: true, ..ReplicaDamage::default() });
    }
}

/// Partition 0 is moving from brokers 0, 1 and 2.
fn moving(to: &[i32]) -> World {
    let mut world = World::new(5).with("t", 1, &[0, 1, 2]);
    let (from, to) = (vec![0, 1, 2], to.to_vec());
    let partition = &mut world.live().partitions[0];
    partition.adding = to.iter().copied().filter(|id| !from.contains(id)).collect();
    partition.replicas.extend(partition.adding.clone());
    world.live().reassignments.entry("t".to_owned()).or_default().insert(0, to.clone());
    let (topic, cause) = ("t".to_owned(), Cause::Topic);
    let record = MoveRecord { topic, partition: 0, from, to, cause, is_throttled: false };
    world.state.moves.journal.moves.push(record);
    world
}

fn reverts(world: &mut World) -> bool {
    observe(&world.target, &mut world.state);
    let steps = upkeep::steps(&MoveView::new(&world.target, &world.state).unwrap());
    steps.iter().flat_map(|it| &it.0).any(|it| matches!(it, MoveRequest::Revert(_)))
}

#[test]
fn drain_waits_only_for_damage_that_stays() {
    let mut world = draining(4);
    damage(&mut world, &[1]);
    world.settle();
    assert_eq!(world.counts(), [1, 6, 6, 5]);
    damage(&mut world, &[0]);
    world.settle();
    assert_eq!(world.counts(), [0, 6, 6, 6]);
}

#[test]
fn lower_replication_factor_waits_for_reports_and_repairs() {
    let mut world = World::new(3).with("t", 1, &[0, 1, 2]);
    require(&mut world, Some(2), &[]);
    let replicas = |world: &mut World| {
        world.settle();
        world.live().partitions[0].replicas.len()
    };
    let reports = std::mem::take(&mut Arc::make_mut(&mut world.state.usage).brokers);
    assert_eq!(replicas(&mut world), 3);
    Arc::make_mut(&mut world.state.usage).brokers = reports;
    damage(&mut world, &[0, 1, 2]);
    assert_eq!(replicas(&mut world), 3);
    damage(&mut world, &[]);
    assert_eq!(replicas(&mut world), 2);
}

#[test]
fn damage_reverts_only_a_move_without_a_new_replica() {
    for (to, damaged, expected) in
        [(&[0, 1][..], 1, true), (&[0, 1], 2, false), (&[0, 1, 3], 1, false)]
    {
        let mut world = moving(to);
        damage(&mut world, &[damaged]);
        assert_eq!(reverts(&mut world), expected, "{to:?}, {damaged}");
    }
}

#[test]
fn revert_keeps_a_new_replica_that_a_repair_may_need() {
    let mut world = moving(&[0, 3, 4]);
    world.target.drained = [4].into();
    damage(&mut world, &[1]);
    assert!(reverts(&mut world));
    world.live().partitions[0].isr.push(3);
    assert!(!reverts(&mut world));
}
