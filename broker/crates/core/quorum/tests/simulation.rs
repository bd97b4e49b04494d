//! Single-threaded quorum simulation with message loss, partitions, crashes and snapshots. Raft's
//! safety properties are checked after every step.

#![allow(clippy::expect_used, clippy::unwrap_used, reason = "a broken simulation must stop")]

#[path = "simulation/cluster.rs"]
mod cluster;
#[path = "simulation/disk.rs"]
mod disk;

use cluster::{Cluster, Faults};

const SEEDS: u64 = 30;

#[test]
fn three_nodes_survive_faults() {
    for seed in 0..SEEDS {
        run(seed, 3);
    }
}

#[test]
fn five_nodes_survive_faults() {
    for seed in 0..SEEDS {
        run(seed, 5);
    }
}

#[test]
fn survives_late_responses_and_broken_connections() {
    for seed in 0..SEEDS / 2 {
        let mut cluster = Cluster::with_voters(4, 3, seed, Faults::with_late_responses());
        cluster.run_ms(40_000);
        settle(&mut cluster, seed);
    }
}

#[test]
fn upgrades_static_quorum_under_faults() {
    let mut early = 0;
    for seed in 0..SEEDS {
        let mut cluster = Cluster::new(3, seed, Faults::none());
        // The voters need a moment to report to the leader.
        cluster.run_ms(6_000);
        cluster.set_faults(Faults::with_upgrades());
        cluster.run_ms(40_000);
        early += usize::from(cluster.upgraded() > 0);
        settle(&mut cluster, seed);
        cluster.upgrade();
        cluster.run_ms(1_000);
        assert_eq!(cluster.upgraded(), 3, "seed {seed}: all nodes are upgraded");
        for node in 0..3 {
            cluster.restart(node);
        }
        settle(&mut cluster, seed);
        assert_eq!(cluster.upgraded(), 3, "seed {seed}: the upgrade survives a restart");
    }
    assert!(early > 10, "only {early} upgrades happened amidst faults");
}

#[test]
fn single_voter_upgrades_immediately() {
    let mut cluster = Cluster::new(1, 1, Faults::none());
    cluster.run_ms(10);
    cluster.upgrade();
    cluster.run_ms(10);
    assert_eq!(cluster.upgraded(), 1);
    cluster.restart(0);
    cluster.run_ms(1);
    assert_eq!((cluster.upgraded(), cluster.leaders()), (1, 1));
}

#[test]
fn single_voter_elects_itself_without_timer() {
    let mut cluster = Cluster::new(1, 1, Faults::none());
    cluster.run_ms(1);
    assert_eq!(cluster.leaders(), 1);
    cluster.propose();
    assert!(cluster.committed() >= 2, "the epoch start and the proposal are committed");
    assert_eq!(cluster.deadline(0), None, "an idle quorum of one never wakes up");
}

#[test]
fn controllers_join_a_long_running_sole_voter() {
    for seed in 0..SEEDS / 3 {
        let mut cluster = Cluster::with_voters(3, 1, seed, Faults::none());
        cluster.run_ms(10_000);
        cluster.upgrade();
        cluster.run_ms(10_000);
        let epoch = cluster.epoch(0);
        for node in 1..3 {
            cluster.add_voter(node);
            cluster.run_ms(10_000);
            assert_eq!(cluster.voters(), node + 1, "seed {seed}");
            assert_eq!(cluster.leader(), Some(0), "seed {seed}: voter {node} caused an election");
            assert_eq!(cluster.epoch(0), epoch, "seed {seed}");
        }
        settle(&mut cluster, seed);
    }
}

#[test]
fn single_voter_bumps_epoch_on_restart() {
    let mut cluster = Cluster::new(1, 1, Faults::none());
    cluster.run_ms(1);
    let before = cluster.epoch(0);
    cluster.restart(0);
    cluster.run_ms(1);
    assert_eq!(cluster.leaders(), 1);
    assert!(cluster.epoch(0) > before);
}

#[test]
fn simulation_is_deterministic() {
    assert_eq!(run(7, 3), run(7, 3));
    assert_ne!(run(7, 3), run(8, 3));
}

#[test]
fn rejoining_node_does_not_disrupt_leader() {
    let mut cluster = Cluster::new(3, 3, Faults::none());
    cluster.run_ms(5_000);
    let leader = cluster.leader().expect("a leader should be elected");
    let epoch = cluster.epoch(leader);
    let other = (leader + 1) % 3;
    cluster.isolate(other);
    cluster.run_ms(20_000);
    cluster.heal();
    cluster.run_ms(5_000);
    assert_eq!(cluster.leader(), Some(leader), "pre-vote should prevent a new election");
    assert_eq!(cluster.epoch(other), epoch);
}

#[test]
fn replaces_isolated_leader() {
    let mut cluster = Cluster::new(3, 5, Faults::none());
    cluster.run_ms(5_000);
    let leader = cluster.leader().expect("a leader should be elected");
    cluster.isolate(leader);
    cluster.run_ms(6_000);
    assert_eq!(cluster.leaders(), 1, "check quorum makes the isolated leader resign");
    assert_ne!(cluster.leader(), Some(leader));
}

#[test]
fn graceful_shutdown_transfers_leadership_promptly() {
    let mut cluster = Cluster::new(3, 9, Faults::none());
    cluster.run_ms(5_000);
    let leader = cluster.leader().expect("a leader should be elected");
    cluster.shut_down(leader);
    cluster.run_ms(300);
    let next = cluster.leader().expect("a successor should be elected");
    assert_ne!(next, leader);
}

/// Injects faults, then checks that progress resumes. Returns the hash of the trace.
fn run(seed: u64, nodes: usize) -> u64 {
    let mut cluster = Cluster::new(nodes, seed, Faults::some());
    cluster.run_ms(40_000);
    settle(&mut cluster, seed);
    cluster.trace()
}

/// Stops all faults and checks that progress resumes.
fn settle(cluster: &mut Cluster, seed: u64) {
    cluster.clear_faults();
    cluster.run_ms(20_000);
    let before = cluster.committed();
    cluster.propose();
    cluster.run_ms(5_000);
    assert_eq!(cluster.leaders(), 1, "seed {seed}: one leader after recovery");
    assert!(cluster.committed() > before, "seed {seed}: a proposal commits after recovery");
    assert!(cluster.all_caught_up(), "seed {seed}: all nodes catch up");
}
