//! Static voters move into the log: kraft.version is raised, then they come and go.

use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, Listener};
use barnabas_wire::api::api_versions::ApiVersionsRequest;
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;
use barnabas_wire::api::update_features::{
    FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::PATIENCE;
use crate::client::Client;
use crate::nodes::{CLUSTER, Nodes, eventually};

const KRAFT_VERSION: &str = "kraft.version";
const UPGRADE: i8 = 1;
const UNSAFE_DOWNGRADE: i8 = 3;

fn update(
    client: &mut Client,
    (level, upgrade_type): (i16, i8),
    validate_only: bool,
) -> UpdateFeaturesResponse {
    let update = FeatureUpdateKey {
        feature: KRAFT_VERSION.to_owned(),
        max_version_level: level,
        upgrade_type,
        ..FeatureUpdateKey::default()
    };
    let feature_updates = vec![update];
    client.ask(2, &UpdateFeaturesRequest { timeout_ms: 30_000, feature_updates, validate_only })
}

/// The level that a node reports to its clients; 0 when it names none, as in Kafka.
fn level(client: &mut Client) -> i16 {
    let request = ApiVersionsRequest {
        client_software_name: "test".to_owned(),
        client_software_version: "1".to_owned(),
    };
    let finalized = client.ask(4, &request).finalized_features;
    let known = finalized.iter().find(|feature| feature.name == KRAFT_VERSION);
    known.map_or(0, |feature| feature.max_version_level)
}

/// The voters and their directories.
fn voters(client: &mut Client) -> Vec<(i32, Uuid)> {
    let voters = client.quorum().current_voters;
    voters.iter().map(|voter| (voter.replica_id, voter.replica_directory_id)).collect()
}

#[test]
fn static_voters_become_voters_of_the_log() {
    let mut nodes = Nodes::with_static_voters();
    let leader = nodes.client(0).quorum().leader_id;
    let (silent, other) = ((leader + 1) % 3, (leader + 2) % 3);
    nodes.kill(silent);
    nodes.kill(leader);
    nodes.run(leader);
    // Whoever leads now has never heard of the voter that is down.
    let mut client = nodes.client(other);
    eventually(PATIENCE, || {
        let refused = update(&mut client, (1, UPGRADE), false);
        assert_eq!(refused.error_code, ErrorCode::INVALID_UPDATE_VERSION);
        let reason = refused.error_message.unwrap_or_default();
        reason.contains(&format!("the directory ids of voters {silent} are not known"))
    });

    nodes.run(silent);
    eventually(PATIENCE, || update(&mut client, (1, UPGRADE), true).error_code == ErrorCode::NONE);
    assert_eq!(level(&mut client), 0, "only validated");
    assert_eq!(update(&mut client, (1, UPGRADE), false).error_code, ErrorCode::NONE);
    for id in 0..3 {
        let mut client = nodes.client(id);
        eventually(PATIENCE, || level(&mut client) == 1);
    }
    let refused = update(&mut client, (0, UNSAFE_DOWNGRADE), false);
    assert_eq!(refused.error_code, ErrorCode::INVALID_UPDATE_VERSION);
    let known = voters(&mut client);
    assert_eq!(known.len(), 3);
    assert!(known.iter().all(|(_, directory)| !directory.is_zero()));

    come_and_go(&mut nodes, silent);
    for id in 0..3 {
        assert_eq!(nodes.terminate(id), Some(0), "node {id}");
    }
}

/// A voter is removed, what the settings say does not bring it back, and it is added again.
fn come_and_go(nodes: &mut Nodes, id: i32) {
    let other = (id + 1) % 3;
    let mut client = nodes.client(other);
    let before = voters(&mut client);
    let (_, directory) = before.iter().copied().find(|known| known.0 == id).expect("a voter");
    let remove = RemoveRaftVoterRequest {
        cluster_id: Some(CLUSTER.to_owned()),
        voter_id: id,
        voter_directory_id: directory,
    };
    eventually(PATIENCE, || client.ask(0, &remove).error_code == ErrorCode::NONE);
    for id in 0..3 {
        nodes.kill(id);
    }
    for id in 0..3 {
        nodes.run(id);
    }
    let mut client = nodes.client(other);
    assert_eq!(client.create_with("after", 1), ErrorCode::NONE);
    assert!(voters(&mut client).iter().all(|known| known.0 != id), "the log decides who votes");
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
    eventually(PATIENCE, || client.ask(1, &add).error_code == ErrorCode::NONE);
    assert_eq!(voters(&mut client), before);
}
