use barnabas_metadata::image::LeaderRecoveryState;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, OngoingPartitionReassignment,
};

use crate::tests::Cluster;
use crate::{Request, Response};

fn reassign(cluster: &mut Cluster, replicas: Option<&[i32]>) -> ErrorCode {
    reassign_as(cluster, 0, replicas, true)
}

fn reassign_as(
    cluster: &mut Cluster,
    partition_index: i32,
    replicas: Option<&[i32]>,
    allow_replication_factor_change: bool,
) -> ErrorCode {
    let replicas = replicas.map(<[i32]>::to_vec);
    let partitions = vec![ReassignablePartition { partition_index, replicas }];
    let request = AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic { name: "t".to_owned(), partitions }],
        allow_replication_factor_change,
        ..AlterPartitionReassignmentsRequest::default()
    };
    match cluster.send(&Request::AlterPartitionReassignments(request)) {
        Response::AlterPartitionReassignments(response) => {
            response.responses[0].partitions[0].error_code
        }
        other => panic!("{other:?}"),
    }
}

fn ongoing(cluster: &mut Cluster) -> Vec<OngoingPartitionReassignment> {
    let request = ListPartitionReassignmentsRequest::default();
    match cluster.send(&Request::ListPartitionReassignments(request)) {
        Response::ListPartitionReassignments(response) => {
            response.topics.into_iter().flat_map(|topic| topic.partitions).collect()
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn completes_when_all_adding_replicas_are_in_sync() {
    let mut cluster = Cluster::new(6);
    cluster.create_on("t", &[0, 1, 2]);
    assert_eq!(reassign(&mut cluster, Some(&[5, 3, 0])), ErrorCode::NONE);
    let moving = OngoingPartitionReassignment {
        partition_index: 0,
        replicas: vec![5, 3, 0, 1, 2],
        adding_replicas: vec![3, 5],
        removing_replicas: vec![1, 2],
    };
    assert_eq!(ongoing(&mut cluster), [moving]);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, partition.leader_epoch), (0, 0), "nothing is dropped yet");
    assert_eq!(partition.directories[0], cluster.broker(5).log_dirs[0]);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 2, 3]), ErrorCode::NONE);
    assert_eq!(ongoing(&mut cluster).len(), 1);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 2, 3, 5]), ErrorCode::NONE);
    assert_eq!(ongoing(&mut cluster), []);
    let partition = cluster.partition("t");
    assert_eq!((&partition.replicas[..], &partition.isr[..]), (&[5, 3, 0][..], &[0, 3, 5][..]));
    assert_eq!((partition.leader, partition.leader_epoch), (0, 1), "fences removed replicas");
    assert_eq!(partition.directories.len(), 3);
}

#[test]
fn completion_replaces_a_removed_leader() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("t", &[0]);
    assert_eq!(reassign(&mut cluster, Some(&[1])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NEW_LEADER_ELECTED);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..], partition.leader_epoch), (1, &[1][..], 1));
}

#[test]
fn shrinking_or_reordering_completes_immediately() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1, 2]);
    assert_eq!(reassign(&mut cluster, Some(&[2, 1, 0])), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").replicas, [2, 1, 0]);
    assert_eq!(cluster.partition("t").leader, 0);
    assert_eq!(reassign(&mut cluster, Some(&[2, 1])), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!((&partition.replicas[..], &partition.isr[..]), (&[2, 1][..], &[1, 2][..]));
    assert_eq!(partition.leader, 2);
    assert!(!partition.is_reassigning());
}

#[test]
fn shrinking_waits_for_remaining_replicas() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1, 2]);
    cluster.expire_session(1);
    assert_eq!(reassign(&mut cluster, Some(&[1, 2])), ErrorCode::NONE);
    assert!(cluster.partition("t").is_reassigning(), "1 is not in sync");
    cluster.restart(1, true);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 2]), ErrorCode::NEW_LEADER_ELECTED);
    assert_eq!(cluster.partition("t").replicas, [1, 2]);
}

#[test]
fn cancellation_restores_original_replicas() {
    let mut cluster = Cluster::new(5);
    cluster.create_on("t", &[0, 1]);
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NO_REASSIGNMENT_IN_PROGRESS);
    assert_eq!(reassign(&mut cluster, Some(&[3, 4])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 3]), ErrorCode::NONE);
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!((&partition.replicas[..], &partition.isr[..]), (&[0, 1][..], &[0, 1][..]));
    assert!(!partition.is_reassigning());
    assert_eq!(partition.leader_epoch, 1, "removed replica 3 should be fenced");
}

#[test]
fn new_target_replaces_ongoing_reassignment() {
    let mut cluster = Cluster::new(6);
    cluster.create_on("t", &[0, 1]);
    assert_eq!(reassign(&mut cluster, Some(&[2, 3])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 3]), ErrorCode::NONE);
    assert_eq!(reassign(&mut cluster, Some(&[2, 4])), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!(partition.replicas, [2, 4, 0, 1], "3 is no longer a target");
    assert_eq!((&partition.isr[..], &partition.adding_replicas[..]), (&[0, 1][..], &[2, 4][..]));
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").replicas, [0, 1]);
}

#[test]
fn new_target_keeps_replicas_needed_by_the_isr() {
    let mut cluster = Cluster::new(4);
    cluster.create_on("t", &[0]);
    assert_eq!(reassign(&mut cluster, Some(&[1, 2])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
    cluster.expire_session(0);
    assert_eq!(cluster.partition("t").isr, [1]);
    assert_eq!(reassign(&mut cluster, Some(&[3])), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.replicas[..]), (1, &[3, 0, 1][..]));
    assert_eq!(partition.removing_replicas, [0, 1]);
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn lossy_cancellation_requires_unclean_election() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("t", &[0]);
    assert_eq!(reassign(&mut cluster, Some(&[1, 0])), ErrorCode::NONE);
    // The reassignment completes as soon as 1 is in sync, leaving nothing to cancel.
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NO_REASSIGNMENT_IN_PROGRESS);

    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0]);
    assert_eq!(reassign(&mut cluster, Some(&[1, 2])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
    cluster.expire_session(0);
    assert_eq!(reassign(&mut cluster, None), ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    assert_eq!(cluster.partition("t").leader, 1);
    cluster.configure(2, "t", "unclean.leader.election.enable", Some("true"));
    cluster.restart(0, true);
    assert_eq!(cluster.partition("t").isr, [1]);
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NONE);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..]), (0, &[0][..]));
    assert_eq!(partition.leader_recovery_state, LeaderRecoveryState::Recovering);
}

#[test]
fn rejects_invalid_targets() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1]);
    for replicas in [&[][..], &[0, 0], &[0, 9]] {
        let error = reassign(&mut cluster, Some(replicas));
        assert_eq!(error, ErrorCode::INVALID_REPLICA_ASSIGNMENT, "{replicas:?}");
    }
    let unknown = reassign_as(&mut cluster, 1, Some(&[0]), true);
    assert_eq!(unknown, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let three = [0, 1, 2];
    let rejected = reassign_as(&mut cluster, 0, Some(&three), false);
    assert_eq!(rejected, ErrorCode::INVALID_REPLICATION_FACTOR);
    assert_eq!(reassign_as(&mut cluster, 0, Some(&[0, 2]), false), ErrorCode::NONE);
    let rejected = reassign_as(&mut cluster, 0, Some(&three), false);
    assert_eq!(rejected, ErrorCode::INVALID_REPLICATION_FACTOR, "the target has two replicas");
    assert_eq!(reassign_as(&mut cluster, 0, Some(&[1, 2]), false), ErrorCode::NONE);
}

#[test]
fn adding_replicas_do_not_raise_min_isr() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0]);
    cluster.configure(2, "t", "min.insync.replicas", Some("2"));
    assert_eq!(reassign(&mut cluster, Some(&[0, 1, 2])), ErrorCode::NONE);
    cluster.alter_isr("t", &[0, 1]);
    cluster.alter_isr("t", &[0]);
    assert!(cluster.partition("t").elr.is_empty(), "0 can commit without 1");
    cluster.alter_isr("t", &[0, 1, 2]);
    cluster.alter_isr("t", &[0]);
    assert_eq!(cluster.partition("t").elr, [1, 2], "nothing is committed with one of three");
}

#[test]
fn rejects_duplicate_partition() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1]);
    let to = |replicas: &[i32]| ReassignablePartition {
        partition_index: 0,
        replicas: Some(replicas.to_vec()),
    };
    let topic = ReassignableTopic { name: "t".to_owned(), partitions: vec![to(&[2]), to(&[0])] };
    let request = AlterPartitionReassignmentsRequest { topics: vec![topic], ..Default::default() };
    let Response::AlterPartitionReassignments(response) =
        cluster.send(&Request::AlterPartitionReassignments(request))
    else {
        panic!("unexpected response");
    };
    let results = response.responses[0].partitions.iter();
    assert!(results.map(|result| result.error_code).all(|code| code == ErrorCode::INVALID_REQUEST));
    assert_eq!(ongoing(&mut cluster), []);
}

#[test]
fn accepts_fenced_broker_as_target() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1]);
    cluster.expire_session(2);
    assert_eq!(reassign(&mut cluster, Some(&[0, 2])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 2]), ErrorCode::INELIGIBLE_REPLICA);
}

#[test]
fn new_target_keeps_only_complete_replica() {
    for is_clean in [true, false] {
        let mut cluster = Cluster::new(3);
        cluster.create_on("t", &[0]);
        assert_eq!(reassign(&mut cluster, Some(&[1, 2])), ErrorCode::NONE);
        assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
        cluster.expire_session(0);
        cluster.expire_session(1);
        cluster.restart(0, true);
        assert_eq!(reassign(&mut cluster, Some(&[0])), ErrorCode::NONE);
        assert!(cluster.partition("t").removing_replicas.contains(&1));
        cluster.restart(1, is_clean);
        assert_eq!(cluster.partition("t").leader, 1);
        cluster.alter_isr("t", &[1]);
        cluster.alter_isr("t", &[1, 0]);
        assert_eq!(cluster.partition("t").replicas, [0]);
    }
}

#[test]
fn unclean_cancellation_prefers_eligible_replica() {
    let mut cluster = Cluster::new(4);
    cluster.create_on("t", &[0, 1]);
    cluster.configure(2, "t", "min.insync.replicas", Some("2"));
    cluster.configure(2, "t", "unclean.leader.election.enable", Some("true"));
    assert_eq!(reassign(&mut cluster, Some(&[2, 3])), ErrorCode::NONE);
    assert_eq!(cluster.alter_isr("t", &[0, 1, 2]), ErrorCode::NONE);
    for broker in [0, 1] {
        cluster.expire_session(broker);
        cluster.restart(broker, true);
    }
    assert_eq!(reassign(&mut cluster, None), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").leader, 1);
}
