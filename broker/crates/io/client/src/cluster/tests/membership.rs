use std::collections::BTreeSet;

use barnabas_wire::Uuid;
use barnabas_wire::api::consumer_group_heartbeat::{Assignment, TopicPartitions};

use super::*;

fn coordinator(mock: &MockCluster, node_id: i32) {
    let host = format!("b{node_id}");
    let coordinators = vec![Coordinator { node_id, host, ..Default::default() }];
    mock.reply("seed", api::FindCoordinatorResponse { coordinators, ..Default::default() });
}

/// Expects a member epoch and a number of owned topics, and assigns `t-0` in epoch 5.
fn heartbeat(mock: &MockCluster, host: &'static str, sent: (i32, usize), error_code: ErrorCode) {
    mock.inspect(host, move |request: api::ConsumerGroupHeartbeatRequest| {
        assert_eq!((request.member_epoch, request.topic_partitions.unwrap().len()), sent);
        let topic_partitions = vec![TopicPartitions { topic_id: Uuid::ZERO, partitions: vec![0] }];
        Some(api::ConsumerGroupHeartbeatResponse {
            error_code,
            member_epoch: 5,
            assignment: Some(Assignment { topic_partitions }),
            ..Default::default()
        })
    });
    if error_code.is_none() {
        mock.reply("seed", response(&[1]));
    }
}

#[tokio::test(start_paused = true)]
async fn follows_the_coordinator_and_rejoins_after_fencing() {
    let mock = MockCluster::default();
    let (client, mut member) = (mock.client(), GroupMember::new("g".to_owned()));
    let topics = Subscription::Topics(vec!["t".to_owned()]);
    coordinator(&mock, 1);
    heartbeat(&mock, "b1", (0, 0), ErrorCode::NONE);
    let owned = member.heartbeat(&client, &topics, &BTreeSet::new()).await.unwrap();
    assert_eq!(owned, [(Uuid::ZERO, ("t".to_owned(), 0))].into());

    heartbeat(&mock, "b1", (5, 1), ErrorCode::NOT_COORDINATOR);
    coordinator(&mock, 2);
    heartbeat(&mock, "b2", (5, 1), ErrorCode::FENCED_MEMBER_EPOCH);
    assert!(member.heartbeat(&client, &topics, &owned).await.unwrap().is_empty());
    assert!(!member.has_joined());

    heartbeat(&mock, "b2", (0, 0), ErrorCode::NONE);
    assert_eq!(member.heartbeat(&client, &topics, &owned).await.unwrap(), owned);
}

#[tokio::test(start_paused = true)]
async fn classic_leader_rejoins_when_partitions_are_added() {
    let mock = MockCluster::default();
    let (client, mut member) = (mock.client(), ClassicMember::new("g".to_owned()));
    coordinator(&mock, 1);
    let (error_code, member_id) = (ErrorCode::MEMBER_ID_REQUIRED, "m".to_owned());
    mock.reply("b1", api::JoinGroupResponse { error_code, member_id, ..Default::default() });
    mock.inspect("b1", |request: api::JoinGroupRequest| {
        let (member_id, metadata) = (request.member_id, request.protocols[0].metadata.clone());
        assert_eq!(member_id, "m");
        let members = vec![api::join_group::JoinGroupResponseMember {
            member_id: member_id.clone(),
            group_instance_id: None,
            metadata,
        }];
        Some(api::JoinGroupResponse { generation_id: 1, member_id, members, ..Default::default() })
    });
    mock.reply("seed", response(&[1]));
    mock.inspect("b1", |request: api::SyncGroupRequest| {
        let assignment = request.assignments[0].assignment.clone();
        Some(api::SyncGroupResponse { assignment, ..Default::default() })
    });
    assert_eq!(member.join(&client, &["t".to_owned()]).await.unwrap(), [("t".to_owned(), 0)]);

    mock.reply("b1", api::HeartbeatResponse::default()).reply("seed", response(&[1]));
    member.heartbeat(&client).await.unwrap();
    mock.reply("b1", api::HeartbeatResponse::default()).reply("seed", response(&[1, 1]));
    assert!(ClassicMember::must_rejoin(&member.heartbeat(&client).await.unwrap_err()));
}
