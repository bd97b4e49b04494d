//! Queries a broker for leaders, replicas and the metadata quorum.

use barnabas_wire::api::describe_quorum::{
    DescribeQuorumRequest, ReplicaState, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponseTopic};
use barnabas_wire::{ErrorCode, Uuid};

use super::Connection;
use crate::ensure;
use crate::error::{Context, Result};

const METADATA_VERSION: i16 = 9;
const DESCRIBE_QUORUM_VERSION: i16 = 1;

/// A partition in a broker's Metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// The partition's number within its topic.
    pub index: i32,
    /// The leader's ID, or -1.
    pub leader: i32,
    /// The epoch of the leader.
    pub epoch: i32,
    /// The replicas, preferred leader first.
    pub replicas: Vec<i32>,
    /// The ISR.
    pub in_sync: Vec<i32>,
}

/// The metadata quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// The active controller.
    pub leader: i32,
    /// The leader epoch of the active controller.
    pub epoch: i32,
    /// The voters and their log end offsets.
    pub voters: Vec<(i32, i64)>,
    /// The observers and their log end offsets.
    pub observers: Vec<(i32, i64)>,
}

impl Connection {
    /// The partitions of a topic, sorted by index.
    ///
    /// # Errors
    ///
    /// Fails if the request fails or the topic is unknown.
    pub fn topic_state(&mut self, topic: &str) -> Result<Vec<Partition>> {
        let response = self.describe_topic(topic)?;
        let code = response.error_code;
        ensure!(code == ErrorCode::NONE, "describing {topic}: {code:?}");
        let mut partitions: Vec<Partition> = response
            .partitions
            .into_iter()
            .map(|partition| Partition {
                index: partition.partition_index,
                leader: partition.leader_id,
                epoch: partition.leader_epoch,
                replicas: partition.replica_nodes,
                in_sync: partition.isr_nodes,
            })
            .collect();
        partitions.sort_by_key(|partition| partition.index);
        Ok(partitions)
    }

    /// The metadata quorum.
    ///
    /// # Errors
    ///
    /// Fails if the request fails or the quorum has no leader.
    pub fn quorum(&mut self) -> Result<Quorum> {
        let request = DescribeQuorumRequest {
            topics: vec![RequestTopicData {
                topic_name: "__cluster_metadata".to_owned(),
                partitions: vec![RequestPartitionData { partition_index: 0 }],
            }],
        };
        let response = self.request(&request, DESCRIBE_QUORUM_VERSION)?;
        let code = response.error_code;
        ensure!(code == ErrorCode::NONE, "describing the quorum: {code:?}");
        let partition = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let partition = partition.context("no partition in the DescribeQuorum response")?;
        let code = partition.error_code;
        ensure!(code == ErrorCode::NONE, "describing the quorum: {code:?}");
        let ends = |replicas: Vec<ReplicaState>| {
            replicas.iter().map(|replica| (replica.replica_id, replica.log_end_offset)).collect()
        };
        Ok(Quorum {
            leader: partition.leader_id,
            epoch: partition.leader_epoch,
            voters: ends(partition.current_voters),
            observers: ends(partition.observers),
        })
    }

    /// Fetches a topic's metadata without auto-creating it.
    pub(super) fn describe_topic(&mut self, topic: &str) -> Result<MetadataResponseTopic> {
        let topics =
            vec![MetadataRequestTopic { topic_id: Uuid::default(), name: Some(topic.to_owned()) }];
        let request = MetadataRequest {
            topics: Some(topics),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let response = self.request(&request, METADATA_VERSION)?;
        response.topics.into_iter().next().context("no topic in the response")
    }
}
