//! The controllers that vote about the metadata.

use barnabas_wire::api::describe_quorum::{
    RequestPartitionData, RequestTopicData, ResponsePartitionData,
};
use barnabas_wire::api::{DescribeQuorumRequest, DescribeQuorumResponse};
use serde_json::json;
use tokio::time::timeout;

use super::DETAILS_MAX;
use crate::cluster::Cluster;
use crate::output::Table;

/// The log whose partition 0 has the metadata.
const TOPIC: &str = "__cluster_metadata";

/// Asks who votes. A cluster with ZooKeeper has no quorum, and not every user may see it.
pub(super) async fn quorum(cluster: &Cluster) -> Table {
    let partitions = vec![RequestPartitionData { partition_index: 0 }];
    let topics = vec![RequestTopicData { topic_name: TOPIC.to_owned(), partitions }];
    let asked = cluster.admin(DescribeQuorumRequest { topics });
    let answer = timeout(DETAILS_MAX, asked).await.ok().and_then(Result::ok);
    voters(&answer.unwrap_or_default())
}

/// The voters, with how many records of the metadata each has still to get.
fn voters(answer: &DescribeQuorumResponse) -> Table {
    let mut table = Table::new(&["voter", "role", "lag"]);
    for partition in answer.topics.iter().flat_map(|topic| &topic.partitions) {
        let ResponsePartitionData { leader_id, current_voters, .. } = partition;
        let leader = current_voters.iter().find(|voter| voter.replica_id == *leader_id);
        for voter in current_voters {
            let role = if voter.replica_id == *leader_id { "leader" } else { "follower" };
            // What it has is not known before it has asked the leader.
            let leader = leader.filter(|_| voter.log_end_offset >= 0);
            let lag = leader.map(|leader| (leader.log_end_offset - voter.log_end_offset).max(0));
            table.push([json!(voter.replica_id), json!(role), json!(lag)]);
        }
    }
    table
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::describe_quorum::{ReplicaState, ResponseTopicData};
    use serde_json::Value;

    use super::*;
    use crate::output::{Format, Report};

    #[test]
    fn voters_are_measured_by_their_leader() {
        let voter = |(replica_id, log_end_offset)| ReplicaState {
            replica_id,
            log_end_offset,
            ..ReplicaState::default()
        };
        let partition = ResponsePartitionData {
            leader_id: 2,
            current_voters: [(1, 90), (2, 100), (3, -1)].map(voter).into(),
            ..ResponsePartitionData::default()
        };
        let topic =
            ResponseTopicData { partitions: vec![partition], ..ResponseTopicData::default() };
        let answer =
            DescribeQuorumResponse { topics: vec![topic], ..DescribeQuorumResponse::default() };
        let shown = Report::of("quorum", voters(&answer)).render(Format::Json);
        let expected = json!([
            {"voter": 1, "role": "follower", "lag": 10},
            {"voter": 2, "role": "leader", "lag": 0},
            {"voter": 3, "role": "follower", "lag": null},
        ]);
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), expected);
    }
}
