//! The requests that list, start and cancel reassignments and elect leaders.

use std::collections::BTreeMap;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use barnabas_wire::api::elect_leaders::TopicPartitions;
use barnabas_wire::api::list_partition_reassignments::OngoingPartitionReassignment;
use barnabas_wire::api::{
    AlterPartitionReassignmentsRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest,
};

use crate::cluster::{Cluster, OPERATION_TIMEOUT_MS, Partition, retry};
use crate::error::{Error, Rejection, Result};

/// Partitions per request, well below the controller's limit on records per operation.
const PARTITIONS_MAX: usize = 1000;

pub(crate) type Ongoing = BTreeMap<Partition, OngoingPartitionReassignment>;
/// The result for each partition, by its label.
pub(crate) type Outcomes = Vec<(String, Result<()>)>;

pub(crate) fn label(topic: &str, index: i32) -> String {
    format!("{topic}-{index}")
}

pub(crate) async fn ongoing(cluster: &Cluster) -> Result<Ongoing> {
    let request =
        ListPartitionReassignmentsRequest { timeout_ms: OPERATION_TIMEOUT_MS, topics: None };
    let send = || async {
        let response = cluster.admin(request.clone()).await?;
        Rejection::check("reassignments", response.error_code, response.error_message)?;
        Ok(response.topics)
    };
    let mut ongoing = Ongoing::new();
    for topic in retry(send).await? {
        for partition in topic.partitions {
            ongoing.insert((topic.name.clone(), partition.partition_index), partition);
        }
    }
    Ok(ongoing)
}

/// Starts reassignments, and cancels those whose target is `None`.
pub(super) async fn reassign(
    cluster: &Cluster,
    mut targets: Vec<(Partition, Option<Vec<i32>>)>,
) -> Result<Outcomes> {
    targets.sort();
    let mut outcomes = Outcomes::new();
    for chunk in targets.chunks(PARTITIONS_MAX) {
        let topics = chunk.chunk_by(|a, b| a.0.0 == b.0.0).map(|topic| {
            let partitions = topic.iter().cloned().map(|((_, partition_index), replicas)| {
                ReassignablePartition { partition_index, replicas }
            });
            ReassignableTopic { name: topic[0].0.0.clone(), partitions: partitions.collect() }
        });
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: OPERATION_TIMEOUT_MS,
            allow_replication_factor_change: true,
            topics: topics.collect(),
        };
        let send = || async {
            let response = cluster.admin(request.clone()).await?;
            Rejection::check("reassignments", response.error_code, response.error_message)?;
            Ok(response.responses)
        };
        for topic in retry(send).await? {
            outcomes.extend(topic.partitions.into_iter().filter_map(|it| {
                outcome(label(&topic.name, it.partition_index), it.error_code, it.error_message)
            }));
        }
    }
    Ok(outcomes)
}

/// Elects the preferred leaders or, if `is_unclean`, any live replica of leaderless partitions.
pub(crate) async fn elect(
    cluster: &Cluster,
    mut partitions: Vec<Partition>,
    is_unclean: bool,
) -> Result<Outcomes> {
    partitions.sort();
    let mut outcomes = Outcomes::new();
    for chunk in partitions.chunks(PARTITIONS_MAX) {
        let topics = chunk.chunk_by(|a, b| a.0 == b.0).map(|topic| TopicPartitions {
            topic: topic[0].0.clone(),
            partitions: topic.iter().map(|(_, index)| *index).collect(),
        });
        let request = ElectLeadersRequest {
            election_type: i8::from(is_unclean),
            topic_partitions: Some(topics.collect()),
            timeout_ms: OPERATION_TIMEOUT_MS,
        };
        let send = || async {
            let response = cluster.admin(request.clone()).await?;
            Rejection::check("leader election", response.error_code, None)?;
            Ok(response.replica_election_results)
        };
        for topic in retry(send).await? {
            outcomes.extend(topic.partition_result.into_iter().filter_map(|it| {
                outcome(label(&topic.topic, it.partition_id), it.error_code, it.error_message)
            }));
        }
    }
    Ok(outcomes)
}

/// Returns `None` if there was nothing to do.
fn outcome(name: String, code: ErrorCode, message: Option<String>) -> Option<(String, Result<()>)> {
    let needless = [ErrorCode::ELECTION_NOT_NEEDED, ErrorCode::NO_REASSIGNMENT_IN_PROGRESS];
    let result = Rejection::check(&name, code, message).map_err(Error::from);
    (!needless.contains(&code)).then_some((name, result))
}
