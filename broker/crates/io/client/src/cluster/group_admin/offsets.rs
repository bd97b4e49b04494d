//! Fetches and commits group offsets.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::reserved::STANDALONE_COMMIT_RESOURCE;
use barnabas_wire::api::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestGroup;
use barnabas_wire::api::{OffsetCommitRequest, OffsetFetchRequest};

use crate::PeerAddress;
use crate::cluster::admin::describe_request;
use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::link_wire::parse_entries;
use crate::cluster::tenants::no_result;
use crate::cluster::{Client, Partition, retry};

impl Client {
    /// Returns the committed offsets by partition.
    pub async fn committed(
        &self,
        coordinator: &PeerAddress,
        group: &str,
    ) -> Result<BTreeMap<Partition, i64>> {
        let request_group = OffsetFetchRequestGroup {
            group_id: group.to_owned(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        };
        let request =
            OffsetFetchRequest { groups: vec![request_group], ..OffsetFetchRequest::default() };
        retry(ClientError::is_transient, || async {
            // Later versions identify topics by ID.
            let response = match self.send_in(coordinator, 8, 9, request.clone()).await {
                Err(ClientError::Unsupported { .. }) => {
                    return Box::pin(self.committed_v7(coordinator, group)).await;
                }
                response => response?,
            };
            let mut committed = BTreeMap::new();
            for response in response.groups {
                Rejection::check(group, response.error_code, None)?;
                for topic in response.topics {
                    for partition in topic.partitions {
                        let resource = format!("{}-{}", topic.name, partition.partition_index);
                        Rejection::check(resource, partition.error_code, None)?;
                        let key = (topic.name.clone(), partition.partition_index);
                        committed.insert(key, partition.committed_offset);
                    }
                }
            }
            committed.retain(|_, offset| *offset >= 0);
            Ok(committed)
        })
        .await
    }

    /// For Kafka 2.8, which can be the source of a link.
    async fn committed_v7(
        &self,
        coordinator: &PeerAddress,
        group: &str,
    ) -> Result<BTreeMap<Partition, i64>> {
        let request =
            OffsetFetchRequest { group_id: group.to_owned(), topics: None, ..Default::default() };
        let response = self.send_in(coordinator, 7, 7, request).await?;
        Rejection::check(group, response.error_code, None)?;
        let mut committed = BTreeMap::new();
        for topic in response.topics {
            for it in topic.partitions {
                let index = it.partition_index;
                Rejection::check(format!("{}-{index}", topic.name), it.error_code, None)?;
                committed.insert((topic.name.clone(), index), it.committed_offset);
            }
        }
        committed.retain(|_, offset| *offset >= 0);
        Ok(committed)
    }

    /// The time since a consumer that is not a member last committed for the group. `None` if the
    /// coordinator has seen no such commit, or is Apache Kafka.
    pub async fn standalone_commit_age(
        &self,
        coordinator: &PeerAddress,
        group: &str,
    ) -> Result<Option<Duration>> {
        // Apache Kafka logs an error for each request with an unknown resource type.
        if Box::pin(self.extensions_level()).await?.is_none() {
            return Ok(None);
        }
        let request = describe_request(STANDALONE_COMMIT_RESOURCE, &[group.to_owned()], None);
        let result = self.send(coordinator, request).await?.results.pop().ok_or_else(no_result)?;
        Rejection::check(group, result.error_code, result.error_message)?;
        let age_ms: Option<u64> = parse_entries("commit age", &result.configs)?;
        Ok(age_ms.map(Duration::from_millis))
    }

    /// Commits offsets for an empty group.
    pub async fn commit(
        &self,
        coordinator: &PeerAddress,
        group: &str,
        targets: &BTreeMap<Partition, i64>,
    ) -> Result<()> {
        let request = OffsetCommitRequest {
            group_id: group.to_owned(),
            topics: topics(targets),
            ..OffsetCommitRequest::default()
        };
        // Later versions identify topics by ID.
        for topic in self.send_in(coordinator, 2, 9, request).await?.topics {
            for partition in topic.partitions {
                let resource = format!("{}-{}", topic.name, partition.partition_index);
                Rejection::check(resource, partition.error_code, None)?;
            }
        }
        Ok(())
    }
}

fn topics(targets: &BTreeMap<Partition, i64>) -> Vec<OffsetCommitRequestTopic> {
    let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
    for ((topic, partition_index), offset) in targets {
        topics.entry(topic).or_default().push(OffsetCommitRequestPartition {
            partition_index: *partition_index,
            committed_offset: *offset,
            committed_metadata: Some(String::new()),
            ..OffsetCommitRequestPartition::default()
        });
    }
    let topic = |(name, partitions): (&str, _)| OffsetCommitRequestTopic {
        name: name.to_owned(),
        partitions,
        ..OffsetCommitRequestTopic::default()
    };
    topics.into_iter().map(topic).collect()
}
