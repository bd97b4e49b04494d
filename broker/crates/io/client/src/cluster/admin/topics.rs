//! Creates and deletes topics, adds and reassigns partitions and elects their leaders.

use std::collections::BTreeMap;

use barnabas_wire::Uuid;
use barnabas_wire::api::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use barnabas_wire::api::create_partitions::CreatePartitionsTopic;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};
use barnabas_wire::api::delete_topics::DeleteTopicState;
use barnabas_wire::api::elect_leaders::TopicPartitions;
use barnabas_wire::api::list_partition_reassignments::{
    ListPartitionReassignmentsTopics, OngoingTopicReassignment,
};
use barnabas_wire::api::{
    AlterPartitionReassignmentsRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteTopicsRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest,
};

use super::{Outcomes, outcome};
use crate::cluster::error::{Rejection, Result};
use crate::cluster::{Client, Partition};

/// The result for each partition. A rejection names its partition as `TOPIC-INDEX`.
pub type PartitionOutcomes = Vec<(Partition, Result<(), Rejection>)>;

/// A topic that the controller has created.
#[derive(Clone, Debug)]
pub struct CreatedTopic {
    /// The topic ID.
    pub id: Uuid,
    /// For a restored topic, notes about its backup, one per line.
    pub warning: Option<String>,
}

/// Describes a topic for [`Client::create_topics`]. A count of -1 selects the cluster's default.
pub fn creatable_topic<'a>(
    name: &str,
    num_partitions: i32,
    replication_factor: i16,
    configs: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> CreatableTopic {
    let configs = configs.into_iter().map(|(name, value)| CreatableTopicConfig {
        name: name.clone(),
        value: Some(value.clone()),
    });
    let (name, configs) = (name.to_owned(), configs.collect());
    CreatableTopic { name, num_partitions, replication_factor, configs, ..Default::default() }
}

impl Client {
    /// Creates topics.
    pub async fn create_topics(
        &self,
        topics: Vec<CreatableTopic>,
        validate_only: bool,
    ) -> Result<Outcomes<CreatedTopic>> {
        let timeout_ms = self.config.operation_timeout_ms;
        let request = CreateTopicsRequest { topics, timeout_ms, validate_only };
        let results = self.boxed_admin(request).await?.topics.into_iter().map(|it| {
            let warning = it.error_message.clone().filter(|text| !text.is_empty());
            let topic = CreatedTopic { id: it.topic_id, warning };
            outcome(it.name, it.error_code, it.error_message, topic)
        });
        Ok(results.collect())
    }

    /// Deletes topics by name.
    pub async fn delete_topics(&self, names: &[String]) -> Result<Outcomes> {
        let request = DeleteTopicsRequest {
            topic_names: names.to_vec(),
            timeout_ms: self.config.operation_timeout_ms,
            ..Default::default()
        };
        // Later versions replace `topic_names` with `topics`.
        let results = Box::pin(self.admin_in(1, 5, request)).await?.responses.into_iter();
        let results = results
            .map(|it| outcome(it.name.unwrap_or_default(), it.error_code, it.error_message, ()));
        Ok(results.collect())
    }

    /// Deletes topics by ID, so that a recreated topic with the same name is kept.
    pub async fn delete_topics_by_id(&self, names: &BTreeMap<Uuid, String>) -> Result<Outcomes> {
        let topics = names.keys().map(|&topic_id| DeleteTopicState { name: None, topic_id });
        let timeout_ms = self.config.operation_timeout_ms;
        let request =
            DeleteTopicsRequest { topics: topics.collect(), timeout_ms, ..Default::default() };
        let results = self.boxed_admin(request).await?.responses.into_iter().filter_map(|it| {
            Some(outcome(names.get(&it.topic_id)?.clone(), it.error_code, it.error_message, ()))
        });
        Ok(results.collect())
    }

    /// Increases partition counts.
    pub async fn create_partitions(
        &self,
        topics: Vec<CreatePartitionsTopic>,
        validate_only: bool,
    ) -> Result<Outcomes> {
        let timeout_ms = self.config.operation_timeout_ms;
        let request = CreatePartitionsRequest { topics, timeout_ms, validate_only };
        let results = self.boxed_admin(request).await?.results.into_iter();
        Ok(results.map(|it| outcome(it.name, it.error_code, it.error_message, ())).collect())
    }

    /// Lists the ongoing reassignments among `partitions`, or all. Without an active controller,
    /// the request blocks its connection for `timeout_ms`.
    pub async fn reassignments(
        &self,
        partitions: Option<&BTreeMap<String, Vec<i32>>>,
        timeout_ms: i32,
    ) -> Result<Vec<OngoingTopicReassignment>> {
        let topics = partitions.cloned().map(|all| {
            let topics = all.into_iter();
            topics
                .map(|(name, partition_indexes)| ListPartitionReassignmentsTopics {
                    name,
                    partition_indexes,
                })
                .collect()
        });
        let request = ListPartitionReassignmentsRequest { timeout_ms, topics };
        let response = self.boxed_admin(request).await?;
        Rejection::check("reassignments", response.error_code, response.error_message)?;
        Ok(response.topics)
    }

    /// Starts reassignments, and cancels those whose target is `None`.
    pub async fn reassign(
        &self,
        targets: &[(Partition, Option<Vec<i32>>)],
    ) -> Result<PartitionOutcomes> {
        let mut topics: BTreeMap<String, Vec<ReassignablePartition>> = BTreeMap::new();
        for ((topic, partition_index), replicas) in targets.iter().cloned() {
            topics
                .entry(topic)
                .or_default()
                .push(ReassignablePartition { partition_index, replicas });
        }
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.config.operation_timeout_ms,
            allow_replication_factor_change: true,
            topics: topics
                .into_iter()
                .map(|(name, partitions)| ReassignableTopic { name, partitions })
                .collect(),
        };
        let response = self.boxed_admin(request).await?;
        Rejection::check("reassignments", response.error_code, response.error_message)?;
        let mut outcomes = Vec::new();
        for topic in response.responses {
            outcomes.extend(topic.partitions.into_iter().map(|it| {
                let label = format!("{}-{}", topic.name, it.partition_index);
                let result = Rejection::check(label, it.error_code, it.error_message);
                ((topic.name.clone(), it.partition_index), result)
            }));
        }
        Ok(outcomes)
    }

    /// Elects the preferred leaders or, if `is_unclean`, any live replica of leaderless partitions.
    pub async fn elect_leaders(
        &self,
        partitions: &[Partition],
        is_unclean: bool,
    ) -> Result<PartitionOutcomes> {
        let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
        for (topic, index) in partitions.iter().cloned() {
            topics.entry(topic).or_default().push(index);
        }
        let topics = topics
            .into_iter()
            .map(|(topic, partitions)| TopicPartitions { topic, partitions })
            .collect();
        let request = ElectLeadersRequest {
            election_type: i8::from(is_unclean),
            topic_partitions: Some(topics),
            timeout_ms: self.config.operation_timeout_ms,
        };
        let response = self.boxed_admin(request).await?;
        Rejection::check("leader election", response.error_code, None)?;
        let mut outcomes = Vec::new();
        for topic in response.replica_election_results {
            outcomes.extend(topic.partition_result.into_iter().map(|it| {
                let label = format!("{}-{}", topic.topic, it.partition_id);
                let result = Rejection::check(label, it.error_code, it.error_message);
                ((topic.topic.clone(), it.partition_id), result)
            }));
        }
        Ok(outcomes)
    }
}
