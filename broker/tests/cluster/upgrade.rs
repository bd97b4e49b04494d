//! Upgrades a static quorum to kraft.version 1, then removes and adds a voter.

use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, Listener};
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;
use barnabas_wire::api::update_features::{
    FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::eventually;
use crate::support::process::CLUSTER;

const KRAFT_VERSION: &str = "kraft.version";
const UPGRADE: i8 = 1;
const UNSAFE_DOWNGRADE: i8 = 3;

fn update(
    client: &mut Client,
    level: i16,
    upgrade_type: i8,
    validate_only: bool,
) -> UpdateFeaturesResponse {
    let update = FeatureUpdateKey {
        feature: KRAFT_VERSION.to_owned(),
        max_version_level: level,
        upgrade_type,
        ..FeatureUpdateKey::default()
    };
    let feature_updates = vec![update];
    client.call(2, &UpdateFeaturesRequest { timeout_ms: 30_000, feature_updates, validate_only })
}

/// Returns the finalized level. An absent feature means 0, as in Kafka.
fn level(client: &mut Client) -> i16 {
    client.feature_level(KRAFT_VERSION).unwrap_or(0)
}

/// The voters and their directories.
fn voters(client: &mut Client) -> Vec<(i32, Uuid)> {
    let voters = client.quorum().current_voters;
    voters.iter().map(|voter| (voter.replica_id, voter.replica_directory_id)).collect()
}

#[test]
fn upgrades_static_quorum_to_dynamic() {
    let mut nodes = TestCluster::with_static_voters();
    let leader = nodes.client(0).quorum().leader_id;
    let (silent, other) = ((leader + 1) % 3, (leader + 2) % 3);
    nodes.kill(silent);
    nodes.kill(leader);
    nodes.run(leader);
    // The new leader has had no contact with the stopped voter.
    let mut client = nodes.client(other);
    eventually(TIMEOUT, || {
        let rejected = update(&mut client, 1, UPGRADE, false);
        assert_eq!(rejected.error_code, ErrorCode::INVALID_UPDATE_VERSION);
        let reason = rejected.error_message.unwrap_or_default();
        reason.contains(&format!("the directory ids of voters {silent} are not known"))
    });

    nodes.run(silent);
    eventually(TIMEOUT, || update(&mut client, 1, UPGRADE, true).error_code == ErrorCode::NONE);
    assert_eq!(level(&mut client), 0, "validate_only should not change the level");
    assert_eq!(update(&mut client, 1, UPGRADE, false).error_code, ErrorCode::NONE);
    for id in 0..3 {
        let mut client = nodes.client(id);
        eventually(TIMEOUT, || level(&mut client) == 1);
    }
    let rejected = update(&mut client, 0, UNSAFE_DOWNGRADE, false);
    assert_eq!(rejected.error_code, ErrorCode::INVALID_UPDATE_VERSION);
    let current_voters = voters(&mut client);
    assert_eq!(current_voters.len(), 3);
    assert!(current_voters.iter().all(|(_, directory)| !directory.is_zero()));

    remove_and_add_voter(&mut nodes, silent);
    for id in 0..3 {
        assert_eq!(nodes.terminate(id), Some(0), "node {id}");
    }
}

/// Removes a voter, checks that the static config does not restore it, and adds it again.
fn remove_and_add_voter(nodes: &mut TestCluster, id: i32) {
    let other = (id + 1) % 3;
    let mut client = nodes.client(other);
    let before = voters(&mut client);
    let (_, directory) =
        before.iter().copied().find(|voter| voter.0 == id).expect("node should be a voter");
    let remove = RemoveRaftVoterRequest {
        cluster_id: Some(CLUSTER.to_owned()),
        voter_id: id,
        voter_directory_id: directory,
    };
    eventually(TIMEOUT, || client.call(0, &remove).error_code == ErrorCode::NONE);
    for id in 0..3 {
        nodes.kill(id);
    }
    for id in 0..3 {
        nodes.run(id);
    }
    let mut client = nodes.client(other);
    assert_eq!(client.create_with("after", 1), ErrorCode::NONE);
    assert!(
        voters(&mut client).iter().all(|voter| voter.0 != id),
        "static config should not restore the voter"
    );
    assert_eq!(level(&mut client), 1);
    let add = AddRaftVoterRequest {
        cluster_id: Some(CLUSTER.to_owned()),
        timeout_ms: 10_000,
        voter_id: id,
        voter_directory_id: directory,
        listeners: vec![Listener {
            name: "CONTROLLER".to_owned(),
            host: "127.0.0.1".to_owned(),
            port: nodes.controller_port(id),
        }],
        ack_when_committed: true,
    };
    eventually(TIMEOUT, || client.call(1, &add).error_code == ErrorCode::NONE);
    assert_eq!(voters(&mut client), before);
}
