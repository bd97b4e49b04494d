//! The metadata quorum. Mutating requests carry a wrong cluster id so that they are rejected.

use barnabas_wire::api::add_raft_voter::AddRaftVoterRequest;
use barnabas_wire::api::begin_quorum_epoch::BeginQuorumEpochRequest;
use barnabas_wire::api::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::end_quorum_epoch::EndQuorumEpochRequest;
use barnabas_wire::api::fetch_snapshot::FetchSnapshotRequest;
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;
use barnabas_wire::api::update_raft_voter::UpdateRaftVoterRequest;
use barnabas_wire::api::vote::VoteRequest;

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, ResourceType};

pub(super) fn rows() -> Vec<Row> {
    use Operation::{Alter, ClusterAction, Describe};
    use ResourceType::Cluster;
    vec![
        row(&[(Describe, Cluster)], |_| DescribeQuorumRequest {
            topics: vec![RequestTopicData {
                topic_name: "__cluster_metadata".to_owned(),
                partitions: vec![RequestPartitionData::default()],
            }],
        }),
        row(&[(ClusterAction, Cluster)], |_| VoteRequest {
            cluster_id: wrong_cluster_id(),
            ..VoteRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| BeginQuorumEpochRequest {
            cluster_id: wrong_cluster_id(),
            ..BeginQuorumEpochRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| EndQuorumEpochRequest {
            cluster_id: wrong_cluster_id(),
            ..EndQuorumEpochRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| FetchSnapshotRequest {
            cluster_id: wrong_cluster_id(),
            ..FetchSnapshotRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| UpdateRaftVoterRequest {
            cluster_id: wrong_cluster_id(),
            ..UpdateRaftVoterRequest::default()
        }),
        row(&[(Alter, Cluster)], |_| AddRaftVoterRequest {
            cluster_id: wrong_cluster_id(),
            timeout_ms: 10_000,
            ..AddRaftVoterRequest::default()
        }),
        row(&[(Alter, Cluster)], |_| RemoveRaftVoterRequest {
            cluster_id: wrong_cluster_id(),
            ..RemoveRaftVoterRequest::default()
        }),
    ]
}

fn wrong_cluster_id() -> Option<String> {
    Some("another".to_owned())
}
