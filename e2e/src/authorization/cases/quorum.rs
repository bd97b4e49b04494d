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
            cluster_id: another(),
            ..VoteRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| BeginQuorumEpochRequest {
            cluster_id: another(),
            ..BeginQuorumEpochRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| EndQuorumEpochRequest {
            cluster_id: another(),
            ..EndQuorumEpochRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| FetchSnapshotRequest {
            cluster_id: another(),
            ..FetchSnapshotRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |_| UpdateRaftVoterRequest {
            cluster_id: another(),
            ..UpdateRaftVoterRequest::default()
        }),
        row(&[(Alter, Cluster)], |_| AddRaftVoterRequest {
            cluster_id: another(),
            timeout_ms: 10_000,
            ..AddRaftVoterRequest::default()
        }),
        row(&[(Alter, Cluster)], |_| RemoveRaftVoterRequest {
            cluster_id: another(),
            ..RemoveRaftVoterRequest::default()
        }),
    ]
}

fn another() -> Option<String> {
    Some("another".to_owned())
}
