mod world;

use barnabas_crds::cluster::RolloutPhase::{
    Canary, Failed, Progressing, RolledBack, RollingBack, Soaking, Succeeded,
};
use rand::RngExt;
use rand::seq::IndexedRandom;

use self::world::{LIMIT, World};
use super::*;
use crate::cluster::fixtures::{cluster, dedicated_controller_cluster, three_node_cluster};
use crate::cluster::rollout::revision::Revision;

const OLD: &str = "barnabas/broker:test";

/// Cycles through a single node, three combined nodes and dedicated controllers.
fn worlds(count: usize) -> impl Iterator<Item = World> {
    let shapes = [cluster(|_| {}), three_node_cluster(), dedicated_controller_cluster()];
    (0..).zip(shapes.into_iter().cycle().take(count)).map(|(seed, it)| World::new(&it, seed))
}

/// Three nodes after an edit. Node 1 is the canary.
fn edited(value: &str) -> World {
    let mut world = World::new(&three_node_cluster(), 1);
    world.edit(value);
    world
}

#[test]
fn good_change_soaks_on_one_broker_and_restarts_each_node_at_most_once() {
    for (value, restarts) in [("new", 1), ("500", 0)] {
        for mut world in worlds(12) {
            world.edit(value);
            let canary = world.reach(Soaking).report.canary.unwrap();
            world.run(i64::from(SOAK_SECONDS) - 1);
            assert_eq!(world.changed, [canary].into());
            assert!(
                world.facts.nodes[&canary].is_broker && (canary != 0 || world.nodes.len() == 1)
            );
            let report = world.reach(Succeeded).report;
            assert!(world.restarts().iter().all(|it| *it == restarts));
            assert_eq!((report.failed_probes, report.longest_wait_milliseconds), (0, 7));
            assert!(report.probes > 2 && report.duration_seconds >= Some(SOAK_SECONDS.into()));
            let done = world.record();
            world.run(20);
            assert_eq!(world.record(), done);
        }
    }
}

#[test]
fn bad_change_stops_at_canary_and_is_not_retried() {
    for (value, reason) in [
        ("crashes", Reason::CrashLoopBackOff),
        ("rejects", Reason::ProbeFailed),
        ("1", Reason::ProbeFailed),
        ("lags", Reason::ProgressDeadlineExceeded),
        ("relapses", Reason::OutOfSync),
    ] {
        for mut world in worlds(6) {
            world.facts.settings.progress_deadline_seconds = Some(90);
            world.edit(value);
            world.reach(RollingBack);
            world.is_held = true;
            assert_eq!(world.reach(RolledBack).failure(), Some(reason));
            assert_eq!(std::mem::take(&mut world.changed).len(), 1, "{value}");
            assert!(world.nodes.iter().all(|it| it.pod.image == OLD && it.limit.is_none()));
            (world.is_held, world.facts.request.generation) = (false, Some(9));
            world.run(30);
            assert!(world.changed.is_empty());
        }
    }
}

#[test]
fn retries_on_annotation_or_after_revert() {
    let mut world = edited("crashes");
    world.reach(RolledBack);
    world.facts.request.retry = Some("again".to_owned());
    world.reach(RolledBack);
    world.facts.request.retry = None;
    world.run(20);
    world.edit(OLD);
    world.run(20);
    assert_eq!(world.restarts(), [0, 4, 0]);
    world.edit("crashes");
    world.reach(RolledBack);
    assert_eq!(world.restarts(), [0, 6, 0]);
}

#[test]
fn hold_and_slow_start_cause_no_rollback() {
    let mut world = edited("new");
    world.startup_seconds = 300;
    for phase in [Canary, Progressing] {
        world.reach(phase);
        world.is_held = true;
        // A listener breaks during the hold.
        world.run(10);
        world.faults = vec![(1, Check::Listener("clients".to_owned()), false)];
        world.run(700);
        world.is_held = false;
    }
    world.reach(Succeeded);
}

#[test]
fn duration_excludes_hold_before_canary() {
    let mut world = edited("new");
    world.is_held = true;
    world.run(700);
    world.is_held = false;
    let released = world.facts.now;
    let started = world.reach(Soaking).report.start_time;
    let report = world.reach(Succeeded).report;
    assert_eq!(report.start_time, started);
    assert!(report.duration_seconds.unwrap() <= world.facts.now - released);
}

#[test]
fn stale_dns_and_timeouts_only_delay() {
    let mut world = edited("new");
    world.facts.settings.progress_deadline_seconds = Some(10);
    world.reach(Soaking);
    (world.lagging, world.facts.has_stale_dns) = ([1].into(), true);
    world.faults = vec![(1, Check::Records, true)];
    world.run(45);
    (world.lagging, world.facts.has_stale_dns) = ([].into(), false);
    // Errors on all brokers say nothing about the canary.
    world.facts.settings.progress_deadline_seconds = None;
    world.faults = (0..3).map(|id| (id, Check::Records, false)).collect();
    world.run(200);
    assert_eq!(world.restarts(), [0, 1, 0]);
    world.faults.clear();
    assert!(world.reach(Succeeded).report.failed_probes > 0);
}

#[test]
fn earlier_failure_neither_causes_nor_hides_rollback() {
    for (value, outcome) in [("new", Succeeded), ("rejects", RolledBack)] {
        for mut world in worlds(3) {
            let broken = |id| (id, Check::Listener("clients".to_owned()), false);
            world.faults = [0, 1, 10].map(broken).into();
            world.edit(value);
            world.reach(outcome);
        }
    }
}

#[test]
fn lagging_node_becomes_canary() {
    let mut world = edited("new");
    world.lagging = [2].into();
    assert_eq!(world.reach(Soaking).report.canary, Some(2));
}

#[test]
fn repair_of_all_nodes_does_not_wait_for_canary_to_rejoin() {
    let mut world = edited("new");
    world.lagging = [0, 1, 2].into();
    world.reach(Succeeded);
    assert_eq!(world.restarts(), [1, 1, 1]);
}

#[test]
fn node_that_is_down_does_not_block_dynamic_config() {
    let mut world = edited("500");
    world.nodes[1].ready_at = 1_000_000;
    assert_eq!(world.reach(Succeeded).report.canary, Some(2));
}

#[test]
fn failure_after_canary_stops_and_restores_updated_nodes() {
    let mut world = edited("new");
    world.reach(Progressing);
    world.faults = vec![(2, Check::Records, false)];
    world.reach(RolledBack);
    assert_eq!(world.restarts(), [0, 2, 2]);
}

#[test]
fn change_to_one_pool_has_its_canary_there() {
    let mut target = dedicated_controller_cluster();
    let mut world = World::new(&target, 1);
    target.pools[0].template.priority_class_name = Some("high".to_owned());
    world.facts.request.revision = Revision::of(&target);
    assert_eq!(world.reach(Succeeded).report.canary, Some(1));
    assert_eq!(world.restarts(), [1, 1, 1, 0, 0, 0]);
}

#[test]
fn new_cluster_has_no_good_revision_until_it_runs() {
    let broken = cluster(|raw| raw.spec.image = Some("crashes".to_owned()));
    let mut world = World::new(&broken, 1);
    assert_eq!(world.record(), None);
    world.edit("new");
    world.run(30);
    let record = world.record().unwrap();
    assert_eq!((record.good.revision.image.as_str(), record.attempt), ("new", None));
}

#[test]
fn stops_without_rollback_if_disabled_or_unsafe() {
    for cause in ["autoRollback", "metadata.version", "with the previous image"] {
        let mut world = edited("relapses");
        world.reach(Soaking);
        match cause {
            "autoRollback" => world.facts.settings.auto_rollback = Some(false),
            "metadata.version" => world.facts.metadata_version = Some(2),
            _ => world.unreadable_by = Some(OLD.to_owned()),
        }
        assert!(world.reach(Failed).report.message.unwrap().contains(cause));
        world.run(30);
        assert_eq!(world.attempt().report.phase, Failed);
        assert_eq!((world.changed.len(), world.nodes[1].pod.image.as_str()), (1, "relapses"));
        world.edit("new");
        world.reach(Succeeded);
    }
}

#[test]
fn revocation_ends_long_soak() {
    let mut world = edited("new");
    world.facts.settings.soak_seconds = Some(86_400);
    world.reach(Soaking);
    world.facts.is_urgent = true;
    assert!(world.reach(Succeeded).report.duration_seconds < Some(120));
}

#[test]
fn random_edits_converge_and_never_promote_bad_revision() {
    let is_bad = |image: &str, limit: Option<&String>| {
        ["crashes", "rejects"].contains(&image) || limit.is_some_and(|it| it == "1")
    };
    for (seed, mut world) in worlds(30).enumerate() {
        for _ in 0..5 {
            let values = [OLD, "new", "newer", "crashes", "rejects", "1", "500", "600"];
            let value = values.choose(&mut world.random).unwrap();
            world.edit(value);
            for _ in 0..world.random.random_range(1..45) {
                world.run(1);
                let bad = world.nodes.iter().filter(|it| is_bad(&it.pod.image, it.limit.as_ref()));
                assert!(bad.count() <= 1, "seed {seed}: {:?}", world.attempt());
            }
        }
        world.run(150);
        let (good, asked) = (world.record().unwrap().good.revision, &world.facts.request.revision);
        assert!(!is_bad(&good.image, good.config.get(LIMIT)), "seed {seed}");
        let is_rejected = is_bad(&asked.image, asked.config.get(LIMIT));
        assert!(is_rejected || good == *asked, "seed {seed}: {:?}", world.attempt());
        assert!(world.facts.is_uniform, "seed {seed}: {:?}", world.attempt());
        assert!(world.nodes.iter().all(|it| it.pod.image == good.image), "seed {seed}");
    }
}
