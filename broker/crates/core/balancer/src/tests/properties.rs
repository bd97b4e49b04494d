//! Properties of plans for seeded clusters.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::fixtures::{
    MIB, Random, add, assert_even, cluster, copies, lower_bound, run, scaled_out,
};
use crate::batch::{Limits, batch};
use crate::load::loads;
use crate::model::{Model, Scope};
use crate::moves::Move;
use crate::planner::plan;

#[test]
fn scales_from_three_to_six_and_back() {
    for seed in 0..40 {
        let before = scaled_out(6, seed);
        let mut model = before.clone();
        let plan = run(&mut model, Scope::Balance);
        assert_even(&model);
        assert_even(&Model { partitions: model.partitions[..60].to_vec(), ..model.clone() });
        assert!(model.partitions.iter().all(|it| racks(&model, &it.replicas) == 3));
        assert!(copies(&plan) <= 168, "seed {seed}: {}", copies(&plan));
        assert_eq!(plan.bytes(), lower_bound(&before, &model, |it| it.bytes));

        model.brokers[3..].iter_mut().for_each(|broker| broker.is_leaving = true);
        assert_eq!(run(&mut model, Scope::Required).bytes(), plan.bytes());
        model.brokers.truncate(3);
        assert_even(&model);
    }
}

#[test]
fn replanning_midway_reaches_target() {
    for seed in 0..12 {
        let mut model = scaled_out(6, seed);
        let whole = plan(&model, Scope::Balance).unwrap();
        let limits = Limits { per_broker: 4 << (seed % 3), ..Limits::default() };
        let (mut active, mut bytes, mut count) = (Vec::<Move>::new(), 0, 0);
        loop {
            for partition in &mut model.partitions {
                partition.is_pinned = active.iter().any(|it| it.index == partition.index);
                partition.size_bytes += 10_000;
            }
            let pending = plan(&model, Scope::Continue).unwrap().moves;
            if pending.is_empty() && active.is_empty() {
                break;
            }
            let started: Vec<_> = batch(&pending, &active, limits).into_iter().cloned().collect();
            model.apply(&started);
            bytes += started.iter().map(Move::bytes).sum::<u64>();
            count += started.iter().flat_map(Move::adding).count() as u64;
            active.extend(started);
            active.drain(..active.len().div_ceil(2));
        }
        assert_even(&model);
        assert!(bytes * 10 <= whole.bytes() * 12, "seed {seed}: {bytes} of {}", whole.bytes());
        assert!(count * 10 <= copies(&whole) * 12, "seed {seed}: {count} copies");
    }
}

#[test]
fn noise_causes_no_moves() {
    for seed in 0..30 {
        let (mut model, mut random) = (scaled_out(4 + seed as i32 % 3, seed), Random(seed));
        model.partitions[..60].iter_mut().for_each(|it| it.traffic = random.below(4 * MIB));
        run(&mut model, Scope::Balance);
        for partition in &mut model.partitions {
            partition.size_bytes = partition.size_bytes * (98 + random.below(5)) / 100;
            partition.traffic = partition.traffic * (70 + random.below(61)) / 100;
        }
        assert_eq!(run(&mut model, Scope::Balance).moves, [], "seed {seed}");
    }
}

#[test]
fn plans_respect_constraints_and_are_final() {
    let mut feasible = 0;
    for seed in 0..300 {
        let mut random = Random(seed);
        let mut before = arbitrary(&mut random);
        for broker in before.brokers.iter_mut().filter(|_| seed % 8 < 4) {
            broker.machine = Some(random.below(5) as i32);
        }
        let scopes = [Scope::Required, Scope::Balance, Scope::Requested, Scope::Continue];
        let scope = scopes[seed as usize % 4];
        let mut reversed = before.clone();
        reversed.brokers.reverse();
        reversed.partitions.reverse();
        let result = plan(&before, scope);
        assert_eq!(result, plan(&reversed, scope), "seed {seed}");
        let Ok(first) = result else { continue };
        feasible += 1;
        let mut after = before.clone();
        after.apply(&first.moves);
        first.moves.iter().for_each(|it| check_move(&before, it, scope));
        check_result(&before, &after, &first.moves);
        // Space and brokers that a plan frees are only available to the next one.
        let frees = before.brokers.iter().any(|broker| broker.capacity_bytes.is_some())
            || before.partitions.iter().any(|it| it.isr != it.replicas);
        let rounds = if frees { 4 } else { 1 };
        assert!((0..rounds).any(|_| run(&mut after, scope).moves.is_empty()), "seed {seed}");
    }
    assert!(feasible > 150, "{feasible}");
}

#[test]
fn requested_rebalance_separates_replicas_and_stays_balanced() {
    for seed in 0..60 {
        let mut random = Random(seed);
        let (count, each) = (1 + random.below(5) as i32, 2 + random.below(2) as i32);
        let mut model = cluster(count * each, random.below(2) as i32);
        model.brokers.iter_mut().for_each(|it| it.machine = Some(it.id % count));
        let factor = (2 + random.below(2)).min(model.brokers.len() as u64);
        for _ in 0..40 * model.brokers.len() {
            add(&mut model, "orders", &random.replicas(factor, count * each, 0), MIB);
        }
        let assert_separated = |model: &Model| {
            for it in &model.partitions {
                let machines: BTreeSet<_> = it.replicas.iter().map(|id| id % count).collect();
                assert_eq!(machines.len() as u64, factor.min(count as u64), "seed {seed}: {it:?}");
            }
        };
        let plan = run(&mut model, Scope::Requested);
        assert_separated(&model);
        // Otherwise the brokers may differ by just under what starts a rebalance.
        if !plan.moves.is_empty() {
            assert_even(&model);
        }
        if model.brokers.len() as u64 > factor {
            model.brokers[0].is_leaving = true;
            run(&mut model, Scope::Required);
            assert_separated(&model);
        }
    }
}

fn check_move(model: &Model, it: &Move, scope: Scope) {
    let partition = &model.partitions[it.index as usize];
    assert!(!partition.is_pinned && it.from != it.to);
    assert!(it.adding().all(|id| model.brokers[id as usize].accepts_replicas()));
    assert!(it.reason.is_required() || (scope != Scope::Required && partition.isr == it.from));
    let in_sync = it.to.iter().filter(|id| partition.isr.contains(id) || !it.from.contains(id));
    if partition.replication_factor.is_none() {
        assert!(in_sync.count() >= partition.isr.len(), "{it:?}");
        assert!(partition.allowed.is_some() || racks(model, &it.to) >= racks(model, &it.from));
    }
}

fn check_result(before: &Model, after: &Model, moves: &[Move]) {
    for (old, new) in before.partitions.iter().zip(&after.partitions).filter(|it| !it.0.is_pinned) {
        let ids: BTreeSet<_> = new.replicas.iter().copied().collect();
        assert_eq!(ids.len(), new.replicas.len());
        assert_eq!(ids.len(), old.replication_factor.unwrap_or(old.replicas.len()));
        assert!(ids.iter().all(|id| !after.brokers[*id as usize].is_leaving));
        assert!(new.allowed.as_ref().is_none_or(|allowed| ids.is_subset(allowed)));
    }
    for (broker, load) in before.brokers.iter().zip(loads(before).values()) {
        let arriving = moves.iter().filter(|it| it.adding().any(|id| id == broker.id));
        let bytes: u64 = arriving.map(|it| it.size_bytes).sum();
        assert!(bytes == 0 || broker.capacity_bytes.is_none_or(|it| load.bytes + bytes < it));
    }
}

fn racks(model: &Model, ids: &[i32]) -> usize {
    ids.iter().map(|id| &model.brokers[*id as usize].rack).collect::<BTreeSet<_>>().len()
}

fn arbitrary(random: &mut Random) -> Model {
    let old = 3 + random.below(5) as i32;
    let mut model = cluster(old + random.below(4) as i32, random.below(5) as i32);
    let (has_capacity, has_lag) = (random.below(3) == 0, random.below(3) == 0);
    for broker in &mut model.brokers {
        broker.capacity_bytes = has_capacity.then(|| (200 + random.below(1500)) * MIB);
        broker.is_down = random.below(20) == 0;
        broker.is_cordoned = random.below(20) == 0;
        broker.is_leaving = random.below(12) == 0;
        broker.is_demoted = random.below(12) == 0;
    }
    for topic in 0..random.below(7) {
        let factor = 1 + random.below(3);
        let desired = (random.below(5) == 0).then(|| 1 + random.below(4) as usize);
        let allowed = (random.below(5) == 0).then(|| Arc::new((1..7).collect()));
        for _ in 0..random.below(25) {
            add(&mut model, &topic.to_string(), &random.replicas(factor, old, 0), random.size());
            let partition = model.partitions.last_mut().unwrap();
            partition.replication_factor = desired;
            partition.allowed.clone_from(&allowed);
            partition.traffic = random.size() / 16;
            partition.is_pinned = random.below(20) == 0;
            partition.isr.retain(|_| !has_lag || random.below(10) > 0);
        }
    }
    model
}
