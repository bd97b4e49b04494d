//! One example for each goal and each cause of infeasibility.

use std::sync::Arc;

use super::fixtures::{MIB, add, cluster, copies, run, scaled_out};
use crate::load::{Imbalance, imbalance, loads};
use crate::model::{Model, Scope};
use crate::moves::{Reason, Shortage};
use crate::planner::plan;

fn one_partition(brokers: i32, racks: i32, replicas: &[i32]) -> Model {
    let mut model = cluster(brokers, racks);
    add(&mut model, "orders", replicas, 100 * MIB);
    model
}

fn only_move(model: &Model, scope: Scope) -> (Vec<i32>, Reason) {
    let [it] = &plan(model, scope).unwrap().moves[..] else { panic!("expected one move") };
    (it.to.clone(), it.reason)
}

/// Two brokers with ten unreplicated partitions each.
fn two_brokers(sizes: [u64; 2]) -> Model {
    let mut model = cluster(2, 0);
    (0..20).for_each(|it| add(&mut model, "orders", &[it % 2], sizes[it as usize % 2]));
    model
}

#[test]
fn names_cause_of_infeasibility() {
    let shortage = |model: &Model| plan(model, Scope::Required).unwrap_err().shortage;
    let mut model = one_partition(5, 3, &[0, 1, 2]);
    model.brokers[1].is_leaving = true;
    model.brokers[4].capacity_bytes = Some(105 * MIB);
    assert_eq!(shortage(&model), Shortage::Capacity { needed_bytes: 100 * MIB });
    model.brokers[4].is_down = true;
    assert_eq!(shortage(&model), Shortage::Racks { needed: 3, available: 2 });
    (model.brokers[1].is_leaving, model.brokers[1].is_drained) = (false, true);
    assert_eq!(only_move(&model, Scope::Required), (vec![0, 2, 3], Reason::Leaving));
    model.brokers[3].is_cordoned = true;
    assert_eq!(shortage(&model), Shortage::Brokers { needed: 3, available: 2 });
}

#[test]
fn changes_replication_factor() {
    let mut model = one_partition(6, 3, &[3, 1]);
    model.partitions[0].replication_factor = Some(3);
    assert_eq!(only_move(&model, Scope::Required), (vec![3, 1, 2], Reason::ReplicationFactor));
    model.partitions[0].replication_factor = Some(1);
    assert_eq!(only_move(&model, Scope::Required).0, [3]);
    model.partitions[0].isr = vec![1];
    assert_eq!(only_move(&model, Scope::Required).0, [1]);
}

#[test]
fn placement_overrides_racks() {
    let mut model = one_partition(6, 3, &[0, 1]);
    model.partitions[0].allowed = Some(Arc::new([0, 3].into()));
    assert_eq!(only_move(&model, Scope::Balance), (vec![0, 3], Reason::Placement));
}

#[test]
fn demotes_only_in_favor_of_in_sync_replica() {
    let mut model = one_partition(3, 3, &[0, 1, 2]);
    model.brokers[0].is_demoted = true;
    model.partitions[0].isr = vec![0, 2];
    assert_eq!(only_move(&model, Scope::Required), (vec![2, 0, 1], Reason::Demotion));
    model.partitions[0].isr = vec![0];
    assert_eq!(run(&mut model, Scope::Balance).moves, []);
}

#[test]
fn repairs_racks_only_when_balancing() {
    let mut model = one_partition(4, 3, &[0, 3, 1]);
    assert_eq!(run(&mut model, Scope::Required).moves, []);
    assert_eq!(only_move(&model, Scope::Balance), (vec![0, 2, 1], Reason::Racks));
}

#[test]
fn capacity_overrides_replica_count() {
    let mut model = two_brokers([100 * MIB; 2]);
    model.brokers[0].capacity_bytes = Some(1200 * MIB);
    assert_eq!(run(&mut model, Scope::Balance).moves, []);
    model.brokers[0].capacity_bytes = Some(1100 * MIB);
    assert_eq!(run(&mut model, Scope::Balance).moves[0].reason, Reason::Capacity);
    assert_eq!(loads(&model)[&0].replicas, 8);
}

#[test]
fn balances_within_unequal_racks() {
    let mut model = scaled_out(4, 1);
    run(&mut model, Scope::Balance);
    let loads = loads(&model);
    assert_eq!([loads[&1].replicas, loads[&2].replicas], [110; 2]);
    assert!(loads[&0].replicas.abs_diff(loads[&3].replicas) <= 4, "{loads:?}");
    assert!(imbalance(&model).leaders <= 2);
}

#[test]
fn balances_leaders_without_copying() {
    let mut model = cluster(3, 3);
    (0..9).for_each(|_| add(&mut model, "orders", &[0, 1, 2], MIB));
    assert_eq!(imbalance(&model), Imbalance { leaders: 200, ..Imbalance::default() });
    let plan = run(&mut model, Scope::Balance);
    assert_eq!((plan.moves.len(), copies(&plan)), (6, 0));
    assert_eq!(imbalance(&model), Imbalance::default());
}

#[test]
fn balances_bytes_above_floor() {
    assert_eq!(run(&mut two_brokers([5 * MIB, 0]), Scope::Balance).moves, []);
    let mut model = two_brokers([100 * MIB, 0]);
    assert_eq!(run(&mut model, Scope::Balance).bytes(), 500 * MIB);
    assert_eq!(imbalance(&model), Imbalance::default());
}

#[test]
fn balances_traffic_above_floor() {
    for (traffic, expected) in [(MIB / 10, 100), (10 * MIB, 0)] {
        let mut model = two_brokers([100 * MIB; 2]);
        model.partitions.iter_mut().step_by(2).for_each(|it| it.traffic = traffic);
        run(&mut model, Scope::Balance);
        assert_eq!(
            imbalance(&model),
            Imbalance { traffic: Some(expected), ..Imbalance::default() }
        );
    }
}

#[test]
fn continues_below_trigger() {
    let mut model = cluster(2, 0);
    (0..200).for_each(|it| add(&mut model, "orders", &[i32::from(it < 96)], 0));
    assert_eq!(run(&mut model, Scope::Balance).moves, []);
    assert_eq!(run(&mut model, Scope::Continue).moves.len(), 2);
}

#[test]
fn tolerates_extreme_input() {
    assert_eq!(run(&mut Model::default(), Scope::Continue).moves, []);
    let mut model = two_brokers([u64::MAX, 0]);
    add(&mut model, "unlisted-broker", &[7], u64::MAX);
    assert_eq!(run(&mut model, Scope::Balance).moves.len(), 10);
}

#[test]
fn prefers_tiered_replicas_and_counts_only_their_unuploaded_bytes() {
    let mut model = cluster(2, 0);
    (0..20).for_each(|_| add(&mut model, "orders", &[0], 100 * MIB));
    model.partitions.iter_mut().step_by(2).for_each(|it| it.unuploaded_bytes = Some(MIB));
    assert_eq!(plan(&model, Scope::Balance).unwrap().bytes(), 10 * MIB);
}

#[test]
fn reserves_full_local_size_for_tiered_replica() {
    let mut model = one_partition(2, 0, &[0]);
    model.partitions[0].unuploaded_bytes = Some(MIB);
    model.brokers[0].is_leaving = true;
    model.brokers[1].capacity_bytes = Some(50 * MIB);
    let shortage = plan(&model, Scope::Required).unwrap_err().shortage;
    assert_eq!(shortage, Shortage::Capacity { needed_bytes: 100 * MIB });
}

/// Four brokers in one rack, of which 0 and 3 share a machine.
fn on_three_machines(replicas: &[i32]) -> Model {
    let mut model = one_partition(4, 1, replicas);
    model.brokers.iter_mut().for_each(|it| it.machine = Some(it.id % 3));
    model
}

#[test]
fn shared_machine_starts_only_requested_rebalance() {
    let model = on_three_machines(&[0, 1, 3]);
    assert_eq!(plan(&model, Scope::Balance).unwrap().moves, []);
    for scope in [Scope::Requested, Scope::Continue] {
        assert_eq!(only_move(&model, scope), (vec![0, 1, 2], Reason::Machines));
    }
}

#[test]
fn replication_factor_changes_prefer_different_machines() {
    for (replicas, factor, expected) in [(&[0, 3, 1][..], 2, &[0, 1][..]), (&[3, 1], 3, &[3, 1, 2])]
    {
        let mut model = on_three_machines(replicas);
        model.partitions[0].replication_factor = Some(factor);
        assert_eq!(only_move(&model, Scope::Required).0, expected);
    }
}

#[test]
fn machines_block_neither_drain_nor_relief_of_full_volume() {
    let mut model = on_three_machines(&[0, 1, 2]);
    model.brokers[2].capacity_bytes = Some(110 * MIB);
    assert_eq!(only_move(&model, Scope::Requested), (vec![0, 1, 3], Reason::Capacity));
    model.brokers[2].is_leaving = true;
    assert_eq!(only_move(&model, Scope::Required), (vec![0, 1, 3], Reason::Leaving));
}
