//! KRaft quorum status.

use barnabas_client::cluster::Quorum;
use barnabas_wire::api::DescribeQuorumResponse;
use barnabas_wire::api::describe_quorum::ResponsePartitionData;
use serde_json::json;

use crate::output::{Report, Table};

/// Adds the table of voters, which is empty unless the active controller responded.
pub(super) fn add_to(mut report: Report, quorum: Quorum) -> Report {
    if let Quorum::Unchecked(cause) = &quorum {
        report.warnings.push(format!("the quorum was not checked: {cause}"));
    }
    let response = match quorum {
        Quorum::Active(response) => response,
        Quorum::Missing(_) | Quorum::Unchecked(_) => DescribeQuorumResponse::default(),
    };
    report.with_table("quorum", voters(&response))
}

/// Shows each voter's role and lag in records.
fn voters(response: &DescribeQuorumResponse) -> Table {
    let mut table = Table::new(&["voter", "role", "lag"]);
    for partition in response.topics.iter().flat_map(|topic| &topic.partitions) {
        let ResponsePartitionData { leader_id, current_voters, .. } = partition;
        let leader = current_voters.iter().find(|voter| voter.replica_id == *leader_id);
        for voter in current_voters {
            let role = if voter.replica_id == *leader_id { "leader" } else { "follower" };
            // A voter's log end offset is unknown until its first fetch.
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
    use crate::output::Format;

    #[test]
    fn voter_lag_is_relative_to_leader() {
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
        let response =
            DescribeQuorumResponse { topics: vec![topic], ..DescribeQuorumResponse::default() };
        let shown = Report::from_table("quorum", voters(&response)).render(Format::Json);
        let expected = json!([
            {"voter": 1, "role": "follower", "lag": 10},
            {"voter": 2, "role": "leader", "lag": 0},
            {"voter": 3, "role": "follower", "lag": null},
        ]);
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), expected);
    }
}
