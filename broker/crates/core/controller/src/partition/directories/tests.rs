use barnabas_metadata::image::{REMOVED_DIR, toggle_unavailable};
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, RequestDirectoryData, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::elect_leaders::ElectLeadersRequest;
use barnabas_wire::{ErrorCode, Uuid};

use crate::tests::{Cluster, heartbeat, registration};
use crate::{Request, Response};

const FIRST: Uuid = Uuid([120; 16]);
const SECOND: Uuid = Uuid([121; 16]);

/// Brokers 0 and 1; broker 1 has two directories.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(1);
    let mut request = registration(1, 1);
    request.log_dirs = vec![FIRST, SECOND];
    let epoch = cluster.register_with(request).broker_epoch;
    cluster.heartbeat(heartbeat(1, epoch));
    cluster
}

/// Topic `t` with `min.insync.replicas=2` on brokers 0 and 1, the latter in its first directory.
fn replicated() -> (Cluster, Uuid) {
    let mut cluster = cluster();
    let id = cluster.create_on("t", &[0, 1]);
    cluster.configure(2, "t", "min.insync.replicas", Some("2"));
    assert_eq!(assign(&mut cluster, 1, FIRST, id), ErrorCode::NONE);
    (cluster, id)
}

fn fail_first_directory(cluster: &mut Cluster) {
    let mut failing = heartbeat(1, cluster.broker(1).epoch);
    failing.offline_log_dirs = vec![FIRST];
    cluster.heartbeat(failing);
}

/// Broker 1 registers after a clean shutdown, and stays fenced.
fn restart(cluster: &mut Cluster, log_dirs: &[Uuid]) {
    cluster.expire_session(1);
    let mut request = registration(1, 2);
    request.log_dirs = log_dirs.to_vec();
    request.previous_broker_epoch = cluster.broker(1).epoch;
    assert_eq!(cluster.register_with(request).error_code, ErrorCode::NONE);
}

fn unfence(cluster: &mut Cluster) {
    assert!(!cluster.heartbeat(heartbeat(1, cluster.broker(1).epoch)).is_fenced);
}

fn assign(cluster: &mut Cluster, broker_id: i32, id: Uuid, topic_id: Uuid) -> ErrorCode {
    let partitions = vec![RequestPartitionData { partition_index: 0 }];
    let topics = vec![RequestTopicData { topic_id, partitions }];
    let request = AssignReplicasToDirsRequest {
        broker_id,
        broker_epoch: cluster.broker(broker_id).epoch,
        directories: vec![RequestDirectoryData { id, topics }],
    };
    match cluster.send(&Request::AssignReplicasToDirs(request)) {
        Response::AssignReplicasToDirs(response) => {
            assert_eq!(response.error_code, ErrorCode::NONE);
            response.directories[0].topics[0].partitions[0].error_code
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn assigns_replica_to_directory() {
    let mut cluster = cluster();
    let id = cluster.create_on("t", &[1, 0]);
    assert_eq!(cluster.partition("t").directories, [Uuid::UNASSIGNED_DIR, Uuid([100; 16])]);
    assert_eq!(assign(&mut cluster, 1, SECOND, id), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!(partition.directories, [SECOND, Uuid([100; 16])]);
    assert_eq!((partition.leader, partition.leader_epoch), (1, 0));
    assert_eq!(assign(&mut cluster, 1, SECOND, id), ErrorCode::NONE);
    assert_eq!(cluster.records, [], "already assigned");
}

#[test]
fn replica_in_failed_directory_loses_isr_and_leadership() {
    let mut cluster = cluster();
    let id = cluster.create_on("t", &[1, 0]);
    assert_eq!(assign(&mut cluster, 1, FIRST, id), ErrorCode::NONE);
    let mut failing = heartbeat(1, cluster.broker(1).epoch);
    failing.offline_log_dirs = vec![FIRST];
    cluster.heartbeat(failing);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..]), (0, &[0][..]));
    assert_eq!(assign(&mut cluster, 1, SECOND, id), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
    assert_eq!(cluster.elect_preferred(), 1);
    assert_eq!(assign(&mut cluster, 1, FIRST, id), ErrorCode::NONE, "offline directory");
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..]), (0, &[0][..]));
}

#[test]
fn rejects_assignment_of_unknown_replica() {
    let mut cluster = cluster();
    let id = cluster.create_on("t", &[0]);
    assert_eq!(assign(&mut cluster, 1, FIRST, id), ErrorCode::NOT_LEADER_OR_FOLLOWER);
    let other = Uuid([9; 16]);
    assert_eq!(assign(&mut cluster, 1, FIRST, other), ErrorCode::UNKNOWN_TOPIC_ID);
}

#[test]
fn does_not_elect_replica_from_removed_directory() {
    let (mut cluster, id) = replicated();
    fail_first_directory(&mut cluster);
    assert_eq!(cluster.partition("t").elr, [1]);
    restart(&mut cluster, &[SECOND]);
    assert_eq!(cluster.partition("t").elr, [0; 0]);
    unfence(&mut cluster);
    assert_eq!(assign(&mut cluster, 1, SECOND, id), ErrorCode::NONE);
    cluster.expire_session(0);
    assert_eq!(cluster.partition("t").leader, -1);
    cluster.restart(0, true);
    assert_eq!(cluster.partition("t").leader, 0);
}

#[test]
fn replacement_replica_leaves_elr() {
    let (mut cluster, id) = replicated();
    fail_first_directory(&mut cluster);
    cluster.expire_session(0);
    assert_eq!(assign(&mut cluster, 1, SECOND, id), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.elr[..]), (-1, &[0][..]));
}

#[test]
fn move_between_online_directories_keeps_elr() {
    let (mut cluster, id) = replicated();
    restart(&mut cluster, &[FIRST, SECOND]);
    assert_eq!(assign(&mut cluster, 1, SECOND, id), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").elr, [1]);
}

#[test]
fn does_not_elect_lost_replica() {
    let (mut cluster, id) = replicated();
    cluster.expire_session(0);
    restart(&mut cluster, &[FIRST, SECOND]);
    assert_eq!(cluster.partition("t").last_known_elr, [1]);
    assert_eq!(assign(&mut cluster, 1, Uuid::LOST_DIR, id), ErrorCode::NONE);
    unfence(&mut cluster);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.elr[..]), (-1, &[0][..]));
    cluster.restart(0, false);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, partition.elr.len()), (-1, 0));
    // The files were restored.
    assert_eq!(assign(&mut cluster, 1, FIRST, id), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn offline_replica_cannot_join_isr() {
    let (mut cluster, _) = replicated();
    fail_first_directory(&mut cluster);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::INELIGIBLE_REPLICA);
    assert_eq!(cluster.partition("t").isr, [0]);
}

/// Requests an unclean election and returns the leader.
fn elect_uncleanly(cluster: &mut Cluster) -> i32 {
    let request =
        ElectLeadersRequest { election_type: 1, topic_partitions: None, ..Default::default() };
    cluster.send(&Request::ElectLeaders(request));
    cluster.partition("t").leader
}

#[test]
fn unavailable_replica_stays_eligible_unless_directory_is_removed() {
    for (log_dirs, leader) in [(&[FIRST, SECOND][..], 1), (&[SECOND], -1)] {
        let (mut cluster, id) = replicated();
        assign(&mut cluster, 1, toggle_unavailable(FIRST), id);
        assign(&mut cluster, 0, Uuid::LOST_DIR, id);
        assert_eq!(elect_uncleanly(&mut cluster), -1);
        restart(&mut cluster, log_dirs);
        unfence(&mut cluster);
        assign(&mut cluster, 1, log_dirs[0], id);
        assert_eq!(cluster.partition("t").leader, leader);
    }
}

#[test]
fn requested_unclean_election_accepts_removed_directory() {
    let (mut cluster, id) = replicated();
    cluster.expire_session(0);
    restart(&mut cluster, &[SECOND]);
    unfence(&mut cluster);
    assert_eq!(elect_uncleanly(&mut cluster), -1, "the directory may only have failed");
    assign(&mut cluster, 1, REMOVED_DIR, id);
    assert_eq!(cluster.partition("t").leader, -1);
    assert_eq!(elect_uncleanly(&mut cluster), 1);
    assert_eq!(cluster.partition("t").directory(1), Some(SECOND));
}

#[test]
fn unclean_election_prefers_any_log_to_empty_one() {
    let mut cluster = cluster();
    let id = cluster.create_on("t", &[1, 0]);
    assign(&mut cluster, 1, FIRST, id);
    cluster.alter_isr("t", &[1]);
    restart(&mut cluster, &[SECOND]);
    unfence(&mut cluster);
    assign(&mut cluster, 1, REMOVED_DIR, id);
    assert_eq!(elect_uncleanly(&mut cluster), 0);
}
