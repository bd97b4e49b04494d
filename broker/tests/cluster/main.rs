//! Tests with three local broker and controller processes: elections, forwarding and failover.

#![expect(clippy::expect_used, reason = "a test fails by panicking")]

mod acls;
mod backups;
mod first_release;
mod groups;
mod logs;
mod membership;
mod metadata;
mod new_leader;
mod nodes;
mod open_listener;
mod quotas;
mod rest_proxy;
mod restore;
mod schema_registry;
#[path = "../support/mod.rs"]
mod support;
mod tenant_usage;
mod tiered_replicas;
mod tiered_storage;
mod tls;
mod tokens;
mod upgrade;
mod validation;

use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_quorum::ResponsePartitionData;

use nodes::TestCluster;
use support::{TIMEOUT, eventually, poll};

/// Makes sessions outlast [`TIMEOUT`], so that a test fails if it depends on session expiry.
const LONG_SESSIONS: &str = "broker.session.timeout.ms=120000\n";

#[test]
fn forwards_through_any_node_and_survives_controller_failure() {
    let mut nodes = TestCluster::start("");
    for id in 0..3 {
        let topic = format!("through-{id}");
        let mut client = nodes.client(id);
        assert_eq!(client.create(&topic), ErrorCode::NONE);
        // The broker responds only after it has applied the change.
        assert!(client.topics().contains(&topic), "{topic}");
        assert_eq!(client.create(&topic), ErrorCode::TOPIC_ALREADY_EXISTS);
    }
    let leader = nodes.client(0).quorum().leader_id;
    assert!((0..3).contains(&leader));
    nodes.kill(leader);
    let survivor = (leader + 1) % 3;
    let start = Instant::now();
    assert_eq!(nodes.client(survivor).create("after"), ErrorCode::NONE);
    let took = start.elapsed();
    assert!(took < Duration::from_secs(10), "metadata could not be changed for {took:?}");
    let other = nodes.client(survivor).quorum();
    assert_ne!(other.leader_id, leader);

    nodes.run(leader);
    let mut restarted = nodes.client(leader);
    eventually(TIMEOUT, || restarted.topics().contains(&"after".to_owned()));
    eventually(TIMEOUT, || {
        let quorum = nodes.client(survivor).quorum();
        let end = quorum.high_watermark;
        quorum.current_voters.iter().all(|voter| voter.log_end_offset >= end - 5)
    });
    for id in 0..3 {
        assert_eq!(nodes.terminate(id), Some(0), "node {id}");
    }
}

#[test]
fn replaces_killed_leader_before_session_timeout() {
    let mut nodes = TestCluster::start(LONG_SESSIONS);
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    let victim = poll(TIMEOUT, || nodes.client(0).leader("t"));
    nodes.kill(victim);
    let mut survivor = nodes.client((victim + 1) % 3);
    eventually(TIMEOUT, || survivor.leader("t").is_some_and(|leader| leader != victim));
}

#[test]
fn restarted_broker_registers_before_session_timeout() {
    let mut nodes = TestCluster::start(LONG_SESSIONS);
    let victim = (nodes.client(0).quorum().leader_id + 1) % 3;
    for _ in 0..3 {
        nodes.kill(victim);
        nodes.run(victim);
        let mut restarted = nodes.client(victim);
        eventually(TIMEOUT, || restarted.brokers() == 3);
    }
}

#[test]
fn all_nodes_stop_concurrently() {
    let mut nodes = TestCluster::start("");
    for name in ["a", "b", "c", "d"] {
        assert_eq!(nodes.client(0).create(name), ErrorCode::NONE);
    }
    let start = Instant::now();
    assert_eq!(nodes.terminate_all(), [Some(0); 3]);
    let took = start.elapsed();
    // Controlled shutdown takes 20 s to time out if no controller responds.
    assert!(took < Duration::from_secs(12), "shutdown took {took:?}");
    for id in 0..3 {
        nodes.run(id);
    }
    eventually(TIMEOUT, || nodes.client(0).leader("a").is_some());
}

#[test]
fn wiped_node_fetches_snapshot() {
    let mut nodes = TestCluster::start("metadata.log.max.record.bytes.between.snapshots=4000\n");
    let leader = nodes.client(0).quorum().leader_id;
    let lost = (leader + 1) % 3;
    nodes.kill(lost);
    for number in 0..40 {
        assert_eq!(nodes.client(leader).create(&format!("t{number}")), ErrorCode::NONE);
    }
    eventually(TIMEOUT, || nodes.has_snapshot(leader));
    nodes.wipe(lost);
    nodes.run(lost);
    let mut restarted = nodes.client(lost);
    eventually(TIMEOUT, || restarted.topics().len() == 40);
    assert!(nodes.has_snapshot(lost));
}

#[test]
fn controller_with_new_directory_replaces_its_old_voter() {
    let mut nodes = TestCluster::start("");
    let before = nodes.client(0).quorum();
    let lost = (before.leader_id + 1) % 3;
    let directory = |quorum: &ResponsePartitionData| {
        let voter = quorum.current_voters.iter().find(|voter| voter.replica_id == lost);
        voter.map(|voter| voter.replica_directory_id)
    };
    nodes.kill(lost);
    nodes.wipe(lost);
    nodes.run_joining(lost);
    let mut other = nodes.client(before.leader_id);
    eventually(TIMEOUT, || {
        let now = directory(&other.quorum());
        now.is_some() && now != directory(&before)
    });
    assert_eq!(nodes.client(lost).create("t"), ErrorCode::NONE);
}

#[test]
fn runs_with_dedicated_brokers_and_controller() {
    let mut nodes = TestCluster::with_roles(["controller", "broker", "broker"], "");
    let mut client = nodes.client(1);
    assert_eq!(client.create_with("t", 2), ErrorCode::NONE);
    assert_eq!(client.quorum().leader_id, 0);
    nodes.kill(0);
    nodes.run(0);
    // The other broker forwards to the restarted controller.
    assert_eq!(nodes.client(2).create_with("u", 2), ErrorCode::NONE);
    // The controller lists only observers that have fetched since its restart.
    eventually(TIMEOUT, || client.quorum().observers.len() == 2);
    for id in [1, 2, 0] {
        assert_eq!(nodes.terminate(id), Some(0), "node {id}");
    }
}
