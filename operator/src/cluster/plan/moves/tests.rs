mod damage;

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::cluster::{BalancingMode, DRAIN};
use barnabas_crds::{KafkaClusterStatus, Placement};

use super::simulation::{World, observe};
use super::view::MoveView;
use super::{MoveRequest, upkeep};
use crate::cluster::fixtures::cluster;
use crate::cluster::plan::machines::tests::scheduled;
use crate::cluster::spec::rollout::PROBE_TOPIC;
use crate::cluster::status::moves::{blocked, drain_progress, drained_note, explain, fill};
use crate::cluster::target::defaults::OFFSETS_REPLICAS;
use crate::condition::Health;
use crate::kafka::{Configs, THROTTLED_REPLICAS};
use crate::placement::requirements::{Requirement, prefix_key};
use crate::reason::Reason;
use crate::usage::{Latency, ReplicaSize};

const OFFSETS: &str = "__consumer_offsets";

fn scaled_out(mode: BalancingMode) -> World {
    let mut world = World::new(6).with("t", 60, &[0, 1, 2]);
    world.target.balancing = mode;
    world
}

/// Broker 0 is drained. Brokers 3 and 6 share its rack.
fn draining(brokers: i32) -> World {
    let mut world = World::new(brokers).with("t", 6, &[0, 1, 2]);
    world.target.drained = [0].into();
    world
}

fn require(world: &mut World, replicas: Option<usize>, racks: &[&str]) {
    let racks = racks.iter().map(|it| (*it).to_owned()).collect();
    let placement = Some(Placement { pools: Vec::new(), racks });
    let requirement = Requirement { replicas, placement, ..Requirement::default() };
    world.requirements = Some([("t".to_owned(), requirement)].into());
}

fn status(world: &World, before: Option<&KafkaClusterStatus>) -> KafkaClusterStatus {
    let mut status = KafkaClusterStatus::default();
    fill(&mut status, before, &world.target, &world.state);
    status
}

#[test]
fn survives_restart_before_some_requests() {
    restart_before_every_nth_request(11);
}

#[test]
#[ignore = "slow"]
fn survives_restart_before_every_request() {
    restart_before_every_nth_request(1);
}

fn restart_before_every_nth_request(step: usize) {
    let run = |crash_at: Option<usize>| {
        let mut world = World { crash_at, ..scaled_out(BalancingMode::Auto) };
        world.settle();
        assert!(world.counts().iter().all(|it| it.abs_diff(30) <= 1), "{crash_at:?}");
        world.assert_clean();
        world.target.leaving = [3, 4, 5].into();
        world.settle();
        assert_eq!(world.counts(), [60, 60, 60, 0, 0, 0], "{crash_at:?}");
        assert!(world.copies <= 186, "{} copies, {crash_at:?}", world.copies);
        require(&mut world, Some(2), &[]);
        world.settle();
        require(&mut world, Some(3), &[]);
        world.settle();
        assert_eq!(world.counts(), [60, 60, 60, 0, 0, 0], "{crash_at:?}");
        world.assert_clean();
        world.requests
    };
    for request in (0..run(None)).step_by(step) {
        run(Some(request));
    }
}

#[test]
fn shared_kubernetes_node_moves_replicas_only_after_switch_to_auto() {
    let mut world = World::new(4).with("a", 6, &[0, 3]).with("b", 6, &[1, 2]);
    world.live().brokers.values_mut().for_each(|it| it.rack = None);
    world.state.observed.pods = scheduled(&world.target, "abca").pods;
    let shared = |world: &mut World| {
        let partitions = world.live().partitions.iter();
        partitions.filter(|it| it.replicas.contains(&0) && it.replicas.contains(&3)).count()
    };
    for (mode, expected) in
        [(BalancingMode::Auto, 6), (BalancingMode::Propose, 6), (BalancingMode::Auto, 0)]
    {
        world.target.balancing = mode;
        world.settle();
        assert_eq!(shared(&mut world), expected, "{mode:?}");
    }
    assert_eq!(world.counts(), [6; 4]);
    let copies = world.copies;
    world.state.observed.pods = scheduled(&world.target, "aabb").pods;
    world.settle();
    assert_eq!(world.copies, copies, "rescheduled pods start no rebalance");
}

#[test]
fn only_auto_mode_moves_for_balance() {
    for (mode, proposes) in [(BalancingMode::Off, None), (BalancingMode::Propose, Some(true))] {
        let mut world = scaled_out(mode);
        assert!(!world.reconcile());
        let status = status(&world, None);
        assert_eq!(status.balancing.map(|it| it.proposed_moves > 0), proposes);
        assert_eq!(status.moves, None);
    }
}

#[test]
fn rebalance_avoids_manually_cordoned_broker() {
    let mut world = scaled_out(BalancingMode::Auto);
    Arc::make_mut(&mut world.state.usage).brokers.get_mut(&5).unwrap().is_cordoned = true;
    world.settle();
    assert_eq!((world.counts()[5], world.copies > 0), (0, true));
}

#[test]
fn required_moves_avoid_manually_cordoned_broker() {
    let [mut roomy, mut tight] = [7, 4].map(|brokers| {
        let mut world = draining(brokers);
        Arc::make_mut(&mut world.state.usage).brokers.get_mut(&3).unwrap().is_cordoned = true;
        world.settle();
        world
    });
    assert_eq!(roomy.counts(), [0, 6, 6, 0, 0, 0, 6]);
    assert_eq!(tight.counts(), [6, 6, 6, 0]);
    let (_, message) = blocked(&tight.state).unwrap();
    assert!(message.contains("unset cordoned.log.dirs on brokers 3"), "{message}");
}

#[test]
fn lifted_cordon_counts_as_manual_only_in_a_later_sample() {
    for (seconds, expected) in [(0, [6, 6, 6, 0]), (60, [0, 6, 6, 6])] {
        let mut world = draining(4);
        Arc::make_mut(&mut world.state.usage).brokers.get_mut(&0).unwrap().is_cordoned = true;
        world.settle();
        world.target.drained.clear();
        world.reconcile();
        world.wait(seconds);
        world.reconcile();
        world.target.drained = [3].into();
        world.settle();
        assert_eq!(world.counts(), expected);
    }
}

#[test]
fn reuses_plan_while_idle_and_while_moving() {
    let mut world = scaled_out(BalancingMode::Propose);
    (0..5).for_each(|_| world.settle());
    assert_eq!(world.plans, 1);
    world.target.balancing = BalancingMode::Auto;
    world.settle();
    assert_eq!(world.plans, 3, "one to start, one to confirm the result");
}

#[test]
fn moves_nothing_until_placements_are_known() {
    let mut world = World { requirements: None, ..draining(6) };
    world.target.balancing = BalancingMode::Auto;
    assert!(!world.reconcile());
}

#[test]
fn tenant_placement_yields_to_scale_in_within_allowed_pools() {
    for key in ["t.a".to_owned(), prefix_key("t.")] {
        let mut world = World::new(3).with("t.a", 1, &[2]);
        world.target.leaving = [2].into();
        let placement = Some(Placement { pools: Vec::new(), racks: vec!["zone-2".to_owned()] });
        let mut requirement = Requirement { placement, ..Requirement::default() };
        world.requirements = Some([(key.clone(), requirement.clone())].into());
        world.settle();
        let (_, message) = blocked(&world.state).unwrap();
        assert!(message.contains("placement") && message.contains("zone-2"), "{message}");
        requirement.tenant_pools = vec![world.target.pools[0].name.clone()];
        world.requirements = Some([(key, requirement)].into());
        world.settle();
        assert_eq!((world.counts()[2], blocked(&world.state)), (0, None));
    }
}

#[test]
fn infeasible_scale_in_moves_nothing() {
    let mut world =
        World::new(3).with("a", 3, &[2]).with("t", 3, &[0, 1, 2]).with(OFFSETS, 3, &[0, 1, 2]);
    world.target.leaving = [2].into();
    assert!(!world.reconcile());
    let (reason, message) = blocked(&world.state).unwrap();
    assert_eq!(*reason, Reason::BrokersHoldReplicas);
    assert!(message.starts_with("brokers 2 cannot be removed: partition t-"), "{message}");
    require(&mut world, Some(2), &[]);
    world.settle();
    assert_eq!((world.counts()[2], blocked(&world.state)), (0, None));
}

#[test]
fn scale_in_waits_for_capacity_of_new_brokers() {
    let mut world = World::new(4).with("t", 3, &[0, 1, 2]);
    world.target.leaving = [0].into();
    let sample = Arc::make_mut(&mut world.state.usage).brokers.remove(&3).unwrap();
    assert!(!world.reconcile());
    assert_eq!(blocked(&world.state), None);
    Arc::make_mut(&mut world.state.usage).brokers.insert(3, sample);
    world.settle();
    assert_eq!(world.counts(), [0, 3, 3, 3]);
}

#[test]
fn scales_in_cluster_that_is_too_large_to_sample() {
    let mut world = World::new(4).with("t", 3, &[0, 1, 2]);
    world.target.leaving = [0].into();
    let usage = Arc::make_mut(&mut world.state.usage);
    usage.brokers.remove(&3);
    usage.is_truncated = true;
    world.settle();
    assert_eq!(world.counts(), [0, 3, 3, 3]);
}

#[test]
fn annotations_select_drained_brokers() {
    let target = cluster(|raw| {
        let all = [("0", "false"), ("1", "true"), ("x", "true")];
        let all = all.map(|(id, value)| (format!("{DRAIN}{id}"), value.to_owned()));
        raw.metadata.annotations = Some(all.into());
    });
    assert_eq!(drained_note(&target).unwrap(), "drained brokers get no replicas: 1");
}

#[test]
fn drain_moves_the_topics_that_it_can() {
    let mut world = draining(3).with("narrow", 4, &[0]);
    for number in 0..40 {
        world = world.with(&format!("wide-{number}"), 1, &[0, 1, 2]);
    }
    world.settle();
    assert_eq!((world.copies, blocked(&world.state).unwrap().0), (4, Reason::DrainImpossible));
}

#[test]
fn drain_may_give_up_rack_and_ends_with_cordon() {
    let mut world = draining(4);
    world.target.drained = [1].into();
    let progress = |world: &World| drain_progress(&world.target, &world.state);
    assert_eq!(progress(&world).unwrap(), "draining brokers 1: 6 partitions are left");
    world.settle();
    assert_eq!(world.counts(), [6, 0, 6, 6]);
    assert!(progress(&world).unwrap().ends_with("waiting for the cordon to take effect"));
    assert_eq!(world.live().partitions_left(1), None);
    world.live().cordoned = true;
    assert_eq!(world.live().partitions_left(1), Some(0));
    assert_eq!(progress(&world), None);
}

#[test]
fn drains_offline_broker_but_not_leaderless_partition_or_probe() {
    let mut world = draining(4).with("lost", 1, &[0]).with(PROBE_TOPIC, 1, &[1, 0]);
    world.live().brokers.get_mut(&0).unwrap().fenced = true;
    for it in &mut world.live().partitions {
        it.isr.retain(|id| *id != 0);
        it.leader = it.isr.first().copied();
    }
    world.settle();
    assert_eq!(world.counts(), [2, 7, 6, 6]);
}

#[test]
fn unenforced_placement_restricts_moves_but_causes_none() {
    let mut world = World::new(3).with("t", 4, &[0]);
    require(&mut world, None, &["zone-2"]);
    assert!(!world.reconcile());
    world.target.drained = [0].into();
    world.settle();
    assert_eq!(world.counts(), [0, 0, 4]);
}

#[test]
fn internal_topics_follow_broker_count_unless_configured() {
    let mut world = World::new(3).with(OFFSETS, 2, &[0]);
    world.live().brokers.get_mut(&2).unwrap().fenced = true;
    assert!(!world.reconcile());
    world.live().brokers.get_mut(&2).unwrap().fenced = false;
    world.settle();
    assert_eq!(world.counts(), [2, 2, 2]);
    world.target.leaving = [1, 2].into();
    world.target.config.insert(OFFSETS_REPLICAS.to_owned(), "3".to_owned());
    assert!(!world.reconcile());
    world.target.config.clear();
    world.settle();
    assert_eq!(world.counts(), [2, 0, 0]);
}

#[test]
fn redirects_moves_from_lost_or_leaving_destination() {
    let losses: [fn(&mut World); 2] = [
        |world| world.target.leaving = [6].into(),
        |world| {
            world.live().brokers.get_mut(&6).unwrap().fenced = true;
            assert!(!world.reconcile(), "the broker may be restarting");
            world.wait(300);
        },
    ];
    for lose in losses {
        let mut world = draining(7);
        world.reconcile();
        assert!(world.counts()[6] > 0);
        world.restart();
        lose(&mut world);
        world.settle();
        assert_eq!((world.counts(), world.copies), (vec![0, 6, 6, 6, 0, 0, 0], 6));
        world.assert_clean();
    }
}

#[test]
fn revert_keeps_new_replicas_in_place_of_lost_ones() {
    for (isr, expected) in [(vec![0, 1, 2, 3, 4], [0, 1, 2]), (vec![2, 3, 4], [2, 3, 4])] {
        let mut world = World::new(6).with("t", 1, &[0, 1, 2]);
        world.target.leaving = [0, 1, 2].into();
        world.reconcile();
        world.live().partitions[0].isr = isr;
        world.live().brokers.remove(&5);
        observe(&world.target, &mut world.state);
        let steps = upkeep::steps(&MoveView::new(&world.target, &world.state).unwrap());
        let MoveRequest::Revert(moves) = &steps[0].0[0] else { panic!("{steps:?}") };
        let mut replicas = moves[0].from.clone();
        replicas.sort_unstable();
        assert_eq!(replicas, expected);
    }
}

#[test]
fn reverted_placement_cancels_its_moves() {
    let mut world = World::new(3).with("t", 2, &[0]);
    require(&mut world, Some(1), &["zone-1"]);
    world.reconcile();
    assert_eq!(world.configs["t"][THROTTLED_REPLICAS[0]], "*");
    require(&mut world, Some(1), &["zone-0"]);
    world.settle();
    assert_eq!((world.counts(), world.copies), (vec![2, 0, 0], 0));
    world.assert_clean();
}

#[test]
fn keeps_reassignments_and_throttles_of_other_tools() {
    for list in ["0:1,0:4", "*"] {
        let mut world = draining(6);
        let theirs = Configs::from(THROTTLED_REPLICAS.map(|it| (it.to_owned(), list.to_owned())));
        world.configs.insert("t".to_owned(), theirs.clone());
        require(&mut world, Some(3), &[]);
        world.reassign("t", 0, &[4, 1, 2]);
        world.settle();
        assert_eq!(world.live().partitions[0].replicas, [4, 1, 2]);
        assert_eq!((world.counts()[0], &world.configs["t"]), (0, &theirs));
    }
}

#[test]
fn throttle_follows_latency_within_cap() {
    let sample = |world: &mut World, millis: u64| {
        let p99 = Duration::from_millis(millis);
        let usage = Arc::make_mut(&mut world.state.usage).brokers.get_mut(&1).unwrap();
        usage.produce_latency = Some(Latency { p99, requests: 500 });
        world.wait(6);
        world.reconcile();
        world.rate().unwrap()
    };
    let mut world = draining(4);
    let first = sample(&mut world, 10);
    sample(&mut world, 10);
    let raised = sample(&mut world, 10);
    world.restart();
    assert_eq!(sample(&mut world, 50), raised, "resumes from the configured rate");
    let lowered = sample(&mut world, 50);
    assert!(first < raised && lowered < raised, "{first}, {raised}, {lowered}");
    world.target.replication_throttle = Some(5_000);
    assert_eq!(sample(&mut world, 10), 5_000);
    world.settle();
    world.assert_clean();
    world.target.replication_throttle = None;
    world.settle();
    world.assert_clean();
}

#[test]
fn throttle_does_not_rise_while_destination_is_down() {
    let mut world = draining(4);
    world.reconcile();
    let first = world.rate().unwrap();
    world.live().brokers.get_mut(&3).unwrap().fenced = true;
    for _ in 0..10 {
        world.wait(6);
        world.reconcile();
    }
    assert_eq!(world.rate(), Some(first));
}

#[test]
fn evacuates_leaders_and_restores_them_after_uncordon() {
    for crash_at in 0..10 {
        let mut world = World::new(3).with("t", 6, &[0, 1, 2]);
        (world.target.balancing, world.crash_at) = (BalancingMode::Off, Some(crash_at));
        let leaders = |world: &mut World| -> Vec<i32> {
            world.live().partitions.iter().filter_map(|it| it.leader).collect()
        };
        let before = leaders(&mut world);
        world.live().partitions[0].leader = Some(1);
        world.target.demoted = [1].into();
        world.settle();
        assert!(!leaders(&mut world).contains(&1));
        world.target.demoted.clear();
        world.settle();
        assert_eq!((leaders(&mut world), world.copies), (before, 0));
        world.assert_clean();
    }
}

#[test]
fn reports_progress_and_stays_ready() {
    let mut world = draining(4);
    world.target.replication_throttle = Some(2_000);
    let sizes = [(0, 50_000), (3, 10_000)];
    let usage = Arc::make_mut(&mut world.state.usage).topics.entry("t".to_owned()).or_default();
    usage.replicas =
        sizes.map(|(broker, bytes)| ReplicaSize { partition: 0, broker, bytes }).into();
    world.reconcile();
    world.reconcile();
    let reported = status(&world, None);
    let moves = reported.moves.as_ref().unwrap();
    assert_eq!((moves.active, moves.pending, moves.bytes_left), (6, 0, 40_000));
    assert_eq!((moves.throttle, moves.estimated_seconds), (Some(2_000), Some(20)));
    let health = explain(Health::ready(Reason::BrokersReady, ""), &world.state, false);
    assert_eq!((health.ready.0, health.reconciling), (true, Some(Reason::MovingReplicas)));
    world.restart();
    assert_eq!(status(&world, Some(&reported)), reported);
    world.settle();
    assert_eq!(status(&world, Some(&reported)).moves, None);
}
