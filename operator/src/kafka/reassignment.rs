//! Batched partition reassignments.

use std::collections::BTreeMap;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsTopics, OngoingTopicReassignment,
};

use super::admin::operation_timeout_ms;
use super::{Admin, ApiError, Error, Partition, ResultsByName};

/// Replicas by partition of a topic.
pub(crate) type Assignment = BTreeMap<i32, Vec<i32>>;

impl Admin {
    /// Returns the target replicas of the given partitions that are being reassigned.
    pub(crate) async fn reassignments(
        &self,
        partitions: &BTreeMap<String, Vec<i32>>,
    ) -> Result<BTreeMap<String, Assignment>, Error> {
        let topic = |(name, indexes): (&String, &Vec<i32>)| ListPartitionReassignmentsTopics {
            name: name.clone(),
            partition_indexes: indexes.clone(),
        };
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: operation_timeout_ms(),
            topics: Some(partitions.iter().map(topic).collect()),
        };
        let response = self.send(request).await?;
        response.error_code.ok().map_err(Error::Rejected)?;
        Ok(response.topics.into_iter().map(|topic| (topic.name.clone(), targets(topic))).collect())
    }

    /// Fills in [`Partition::adding`] from the ongoing reassignments.
    pub(crate) async fn load_adding_replicas(
        &self,
        partitions: &mut [Partition],
    ) -> Result<(), Error> {
        let request =
            ListPartitionReassignmentsRequest { timeout_ms: operation_timeout_ms(), topics: None };
        let response = match self.send(request).await {
            // Brokers without this API have no reassignments.
            Err(Error::Unsupported(_)) => return Ok(()),
            other => other?,
        };
        response.error_code.ok().map_err(Error::Rejected)?;
        let mut adding: BTreeMap<(String, i32), Vec<i32>> = BTreeMap::new();
        for topic in response.topics {
            let moves = topic.partitions.into_iter();
            let name = |index| (topic.name.clone(), index);
            adding.extend(moves.map(|it| (name(it.partition_index), it.adding_replicas)));
        }
        for partition in partitions {
            let key = (partition.topic.to_string(), partition.index);
            partition.adding = adding.remove(&key).unwrap_or_default();
        }
        Ok(())
    }

    /// Starts reassignments. Returns the first rejection for each topic.
    pub(crate) async fn reassign(
        &self,
        topics: &BTreeMap<String, Assignment>,
    ) -> Result<ResultsByName<()>, Error> {
        let partition = |(index, replicas): (&i32, &Vec<i32>)| ReassignablePartition {
            partition_index: *index,
            replicas: Some(replicas.clone()),
        };
        let topic = |(name, assignment): (&String, &Assignment)| ReassignableTopic {
            name: name.clone(),
            partitions: assignment.iter().map(partition).collect(),
        };
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: operation_timeout_ms(),
            allow_replication_factor_change: true,
            topics: topics.iter().map(topic).collect(),
        };
        let response = self.send(request).await?;
        let top_level = ApiError::check(response.error_code, response.error_message);
        if let Err(rejection) = top_level {
            return Ok(topics.keys().map(|name| (name.clone(), Err(rejection.clone()))).collect());
        }
        let results = response.responses.into_iter().map(|topic| {
            let rejected = topic.partitions.into_iter().find(|p| p.error_code != ErrorCode::NONE);
            let rejected = rejected.map(|p| ApiError::check(p.error_code, p.error_message));
            (topic.name, rejected.unwrap_or(Ok(())))
        });
        Ok(results.collect())
    }
}

fn targets(topic: OngoingTopicReassignment) -> Assignment {
    let partitions = topic.partitions.into_iter().map(|partition| {
        let removing = partition.removing_replicas;
        let target = partition.replicas.into_iter().filter(|id| !removing.contains(id)).collect();
        (partition.partition_index, target)
    });
    partitions.collect()
}
