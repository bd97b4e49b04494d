use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::machines::COLOCATED_BROKERS;
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::tests::{Cluster, topic};

const RACKS: [&str; 4] = ["a", "b", "c", "d"];

fn broker(id: i32, rack: usize, fenced: bool) -> UsableBroker<'static> {
    UsableBroker { id, rack: Some(RACKS[rack]), machine: id, fenced }
}

/// Places `count` partitions in a cluster that has `others` partitions on a removed broker.
fn place_all(
    brokers: &[UsableBroker<'static>],
    count: usize,
    replication_factor: i16,
    others: usize,
) -> Result<Vec<Vec<i32>>, ApiError> {
    let gone = Load { leaders: others, replicas: others };
    let total = BTreeMap::from([(i32::MAX, gone)]);
    let loads = Loads { registered: brokers.len(), total, ..Loads::default() };
    place(brokers.iter().copied(), &loads, count, replication_factor)
}

fn counts(ids: impl IntoIterator<Item = i32>, brokers: usize) -> Vec<usize> {
    let mut counts = vec![0; brokers];
    for id in ids {
        counts[id as usize] += 1;
    }
    counts
}

fn spread(counts: &[usize]) -> usize {
    counts.iter().max().unwrap() - counts.iter().min().unwrap()
}

proptest! {
    #[test]
    fn uses_distinct_brokers_unfenced_leaders_and_all_racks(
        layout in proptest::collection::vec((0_usize..4, any::<bool>()), 1..12),
        count in 1_usize..40,
        factor in 1_i16..12,
        others in 0_usize..12,
    ) {
        let brokers: Vec<_> = layout
            .iter()
            .enumerate()
            .map(|(id, (rack, fenced))| broker(id as i32, *rack, *fenced))
            .collect();
        let racks: BTreeSet<_> = brokers.iter().map(|b| b.rack).collect();
        let possible = brokers.iter().any(|b| !b.fenced) && factor as usize <= brokers.len();
        let placed = place_all(&brokers, count, factor, others);
        prop_assert_eq!(placed.is_ok(), possible);
        for replicas in placed.unwrap_or_default() {
            prop_assert_eq!(replicas.len(), factor as usize);
            let distinct: BTreeSet<_> = replicas.iter().collect();
            prop_assert_eq!(distinct.len(), replicas.len());
            prop_assert!(!brokers[replicas[0] as usize].fenced);
            let used: BTreeSet<_> = replicas.iter().map(|id| brokers[*id as usize].rack).collect();
            prop_assert_eq!(used.len(), racks.len().min(replicas.len()));
        }
    }

    #[test]
    fn balances_leaders_across_uneven_racks(
        layout in proptest::collection::vec(0_usize..4, 1..12),
        count in 1_usize..60,
        factor in 1_i16..4,
        others in 0_usize..12,
    ) {
        let brokers: Vec<_> =
            layout.iter().enumerate().map(|(id, rack)| broker(id as i32, *rack, false)).collect();
        let factor = factor.min(brokers.len() as i16);
        let placed = place_all(&brokers, count, factor, others).unwrap();
        let leaders = counts(placed.iter().map(|replicas| replicas[0]), brokers.len());
        prop_assert!(spread(&leaders) <= 1, "{leaders:?}");
    }

    #[test]
    fn balances_replicas_across_equal_racks(
        racks in 1_usize..5,
        in_rack in 1_usize..5,
        count in 1_usize..60,
        factor in 1_i16..6,
        others in 0_usize..12,
    ) {
        let total = racks * in_rack;
        let brokers: Vec<_> = (0..total).map(|id| broker(id as i32, id % racks, false)).collect();
        let factor = factor.min(total as i16);
        let placed = place_all(&brokers, count, factor, others).unwrap();
        let replicas = counts(placed.iter().flatten().copied(), total);
        prop_assert!(spread(&replicas) <= 2, "{replicas:?} {placed:?}");
    }

    #[test]
    fn spreads_failover_across_brokers(others in 0_usize..12, factor in 3_i16..6) {
        let brokers: Vec<_> = (0..6).map(|id| broker(id, id as usize % 3, false)).collect();
        let placed = place_all(&brokers, 36, factor, others).unwrap();
        for failed in 0..6 {
            let next = placed.iter().filter(|replicas| replicas[0] == failed);
            let next: Vec<i32> = next.map(|replicas| replicas[1]).collect();
            prop_assert_eq!(next.len(), 6);
            let most = counts(next.iter().copied(), 6).into_iter().max().unwrap();
            prop_assert!(most <= 3, "{failed} leaves its partitions to {next:?}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn uses_all_machines_that_racks_allow(
        layout in proptest::collection::vec(0_usize..6, 1..12),
        racks in 1_usize..4,
        count in 1_usize..40,
        factor in 1_usize..6,
        others in 0_usize..12,
    ) {
        let on = |(id, machine): (i32, &usize)| {
            UsableBroker { machine: *machine as i32, ..broker(id, machine % racks, false) }
        };
        let brokers: Vec<_> = (0..).zip(&layout).map(on).collect();
        let factor = factor.min(brokers.len());
        let placed = place_all(&brokers, count, factor as i16, others).unwrap();
        let all: BTreeSet<usize> = layout.iter().copied().collect();
        for replicas in &placed {
            let used: Vec<usize> = replicas.iter().map(|id| layout[*id as usize]).collect();
            let distinct: BTreeSet<usize> = used.iter().copied().collect();
            for rack in 0..racks {
                let here = |it: &&usize| **it % racks == rack;
                let most = used.iter().filter(here).count().min(all.iter().filter(here).count());
                prop_assert_eq!(distinct.iter().filter(here).count(), most);
            }
            let [spanned, available] = [&distinct, &all]
                .map(|it| it.iter().map(|machine| machine % racks).collect::<BTreeSet<_>>().len());
            prop_assert_eq!(spanned, available.min(factor));
        }
        let leaders = counts(placed.iter().map(|replicas| replicas[0]), brokers.len());
        prop_assert!(spread(&leaders) <= 1, "{leaders:?}");
    }

    #[test]
    fn balances_replicas_across_equal_machines(
        machines in 1_i32..5,
        on_machine in 1_i32..4,
        count in 1_usize..60,
        factor in 1_i16..6,
    ) {
        let total = machines * on_machine;
        let on = |id| UsableBroker { machine: id % machines, ..broker(id, 0, false) };
        let brokers: Vec<_> = (0..total).map(on).collect();
        let placed = place_all(&brokers, count, factor.min(total as i16), 0).unwrap();
        let replicas = counts(placed.iter().flatten().copied(), brokers.len());
        prop_assert!(spread(&replicas) <= 2, "{replicas:?} {placed:?}");
    }
}

#[test]
fn colocated_brokers_split_the_replicas_of_their_machine() {
    let mut cluster = Cluster::new(4);
    for id in 0..4 {
        let request = crate::tests::registration(id, 1);
        cluster.register_with(BrokerRegistrationRequest { rack: None, ..request });
    }
    cluster.configure(4, "", COLOCATED_BROKERS, Some("0+3"));
    cluster.create(topic("t", 12, 3));
    let partitions = &cluster.controller.state().topics.by_name("t").unwrap().partitions;
    assert_eq!(counts(partitions.values().flat_map(|it| it.replicas.clone()), 4), [6, 12, 12, 6]);
    assert_eq!(counts(partitions.values().map(|it| it.leader), 4), [3; 4]);
}

#[test]
fn shares_machine_rather_than_use_fenced_broker() {
    let brokers = [
        broker(0, 0, false),
        UsableBroker { machine: 0, ..broker(1, 0, false) },
        broker(2, 0, true),
    ];
    assert_eq!(counts(place_all(&brokers, 4, 2, 0).unwrap().concat(), 3), [4, 4, 0]);
}

#[test]
fn breaks_ties_round_robin() {
    let brokers: Vec<_> = (0..3).map(|id| broker(id, 0, false)).collect();
    let first = |others| place_all(&brokers, 1, 1, others).unwrap()[0][0];
    assert_eq!([0, 1, 2, 3].map(first), [0, 1, 2, 0]);
}

#[test]
fn fenced_brokers_come_last() {
    let brokers = [broker(0, 0, true), broker(1, 1, false), broker(2, 2, false)];
    for replicas in place_all(&brokers, 6, 2, 3).unwrap() {
        assert!(!replicas.contains(&0), "{replicas:?}");
    }
    for replicas in place_all(&brokers, 6, 3, 3).unwrap() {
        assert_eq!(replicas[2], 0, "{replicas:?}");
    }
}

#[test]
fn prefers_empty_broker_but_spreads_each_topic() {
    let brokers: Vec<_> = (0..3).map(|id| broker(id, 0, false)).collect();
    let old = Load { leaders: 10, replicas: 20 };
    let total = BTreeMap::from([(0, old), (1, old)]);
    let loads = Loads { registered: 3, topic: BTreeMap::new(), total };
    let one = place(brokers.iter().copied(), &loads, 1, 1).unwrap();
    assert_eq!(one, [[2]]);
    let many = place(brokers.iter().copied(), &loads, 3, 1).unwrap();
    assert_eq!(counts(many.into_iter().flatten(), 3), [1, 1, 1]);
}

#[test]
fn added_partitions_even_out_a_topic() {
    let brokers: Vec<_> = (0..3).map(|id| broker(id, 0, false)).collect();
    let mut topic = BTreeMap::new();
    Loads::count(&mut topic, &[0, 1]);
    Loads::count(&mut topic, &[0, 1]);
    let loads = Loads { registered: 3, topic, total: BTreeMap::new() };
    let added = place(brokers.iter().copied(), &loads, 4, 2).unwrap();
    assert_eq!(counts(added.iter().map(|replicas| replicas[0]), 3), [0, 2, 2]);
}

#[test]
fn placement_errors_give_the_cause() {
    let error = place_all(&[broker(0, 0, true)], 1, 1, 0).unwrap_err();
    assert_eq!(error.code, ErrorCode::INVALID_REPLICATION_FACTOR);
    let error = place_all(&[broker(0, 0, false)], 1, 3, 0).unwrap_err();
    assert!(error.message.contains("only 1 can take replicas: 1 are registered"), "{error}");
}
