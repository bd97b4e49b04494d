//! Admin requests for topics, configs, ACLs, quotas, group offsets and transactions.

use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, EntryData, OpData,
};
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::delete_topics::DeleteTopicsRequest;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use barnabas_wire::api::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::metadata::MetadataRequest;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};

use super::{Connection, is_transient};
use crate::error::{Context, Result};
use crate::{ensure, fail};

const METADATA_VERSION: i16 = 9;
const CREATE_TOPICS_VERSION: i16 = 7;
const DELETE_TOPICS_VERSION: i16 = 5;
const REASSIGN_VERSION: i16 = 0;
const LIST_OFFSETS_VERSION: i16 = 7;
const DESCRIBE_CONFIGS_VERSION: i16 = 4;
const ALTER_CONFIGS_VERSION: i16 = 1;
const CREATE_ACLS_VERSION: i16 = 3;
const ALTER_QUOTAS_VERSION: i16 = 1;
const FIND_COORDINATOR_VERSION: i16 = 3;
const OFFSET_COMMIT_VERSION: i16 = 8;
const OFFSET_FETCH_VERSION: i16 = 8;
const INIT_PRODUCER_ID_VERSION: i16 = 4;
/// The last version that clients use.
const ADD_PARTITIONS_VERSION: i16 = 3;

/// `ConfigResource.Type` of a topic, a broker, a client metrics subscription and a group.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;
/// `CoordinatorType` of groups and of transactional ids.
const GROUP_KEY_TYPE: i8 = 0;
const TRANSACTION_KEY_TYPE: i8 = 1;
/// The timestamp with which ListOffsets returns the end offset.
const LATEST: i64 = -1;
/// How long to retry while a leader or coordinator is unavailable.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

type KafkaResult<T> = std::result::Result<T, ErrorCode>;

impl Connection {
    /// The ids of the brokers.
    ///
    /// # Errors
    ///
    /// Fails if the request fails.
    pub fn brokers(&mut self) -> Result<Vec<i32>> {
        let request = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
        let response = self.request(&request, METADATA_VERSION)?;
        Ok(response.brokers.iter().map(|broker| broker.node_id).collect())
    }

    /// How many partitions a topic has, if it exists.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn partitions(&mut self, topic: &str) -> Result<Option<usize>> {
        let reply = self.describe_topic(topic)?;
        match reply.error_code {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Ok(None),
            ErrorCode::NONE | ErrorCode::LEADER_NOT_AVAILABLE => Ok(Some(reply.partitions.len())),
            code => fail!("describing {topic}: {code:?}"),
        }
    }

    /// Creates a topic with one replica, unless it exists.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn create_topic(
        &mut self,
        name: &str,
        partitions: i32,
        configs: &[(&str, &str)],
    ) -> Result<()> {
        self.create_replicated(name, partitions, 1, configs)
    }

    /// Creates a topic with `factor` replicas, unless it exists.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn create_replicated(
        &mut self,
        name: &str,
        partitions: i32,
        factor: i16,
        configs: &[(&str, &str)],
    ) -> Result<()> {
        let configs = configs
            .iter()
            .map(|(name, value)| CreatableTopicConfig {
                name: (*name).to_owned(),
                value: Some((*value).to_owned()),
            })
            .collect();
        let topic = CreatableTopic {
            name: name.to_owned(),
            num_partitions: partitions,
            replication_factor: factor,
            configs,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
        let response = self.request(&request, CREATE_TOPICS_VERSION)?;
        for topic in response.topics {
            let code = topic.error_code;
            let exists = code == ErrorCode::NONE || code == ErrorCode::TOPIC_ALREADY_EXISTS;
            let message = topic.error_message.unwrap_or_default();
            ensure!(exists, "failed to create {name}: {code:?} {message}");
        }
        Ok(())
    }

    /// Moves partitions of a topic to these replicas.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn reassign(&mut self, topic: &str, moves: &[(i32, Vec<i32>)]) -> Result<()> {
        let partition = |(index, replicas): &(i32, Vec<i32>)| ReassignablePartition {
            partition_index: *index,
            replicas: Some(replicas.clone()),
        };
        let partitions = moves.iter().map(partition).collect();
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic { name: topic.to_owned(), partitions }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        let response = self.request(&request, REASSIGN_VERSION)?;
        let results = response.responses.iter().flat_map(|topic| &topic.partitions);
        let codes = results.map(|partition| partition.error_code);
        for code in std::iter::once(response.error_code).chain(codes) {
            ensure!(code == ErrorCode::NONE, "failed to reassign {topic}: {code:?}");
        }
        Ok(())
    }

    /// Deletes a topic.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn delete_topic(&mut self, name: &str) -> Result<()> {
        let request = DeleteTopicsRequest {
            topic_names: vec![name.to_owned()],
            timeout_ms: 30_000,
            ..DeleteTopicsRequest::default()
        };
        let response = self.request(&request, DELETE_TOPICS_VERSION)?;
        for topic in response.responses {
            let code = topic.error_code;
            ensure!(code == ErrorCode::NONE, "failed to delete {name}: {code:?}");
        }
        Ok(())
    }

    /// The value of a topic's config.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn topic_config(&mut self, topic: &str, name: &str) -> Result<Option<String>> {
        self.config((TOPIC, topic), name)
    }

    /// The value of a config that all brokers share, if it was set at run time.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn cluster_config(&mut self, name: &str) -> Result<Option<String>> {
        self.config((BROKER, ""), name)
    }

    fn config(&mut self, resource: (i8, &str), name: &str) -> Result<Option<String>> {
        let (resource_type, resource_name) = resource;
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type,
                resource_name: resource_name.to_owned(),
                configuration_keys: Some(vec![name.to_owned()]),
            }],
            ..DescribeConfigsRequest::default()
        };
        let response = self.request(&request, DESCRIBE_CONFIGS_VERSION)?;
        let result = response.results.into_iter().next().context("no config in the response")?;
        let code = result.error_code;
        ensure!(code == ErrorCode::NONE, "describing the configs of {resource_name}: {code:?}");
        let found = result.configs.into_iter().find(|config| config.name == name);
        Ok(found.and_then(|config| config.value))
    }

    /// Sets a config of a topic.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn set_topic_config(&mut self, topic: &str, name: &str, value: &str) -> Result<()> {
        self.set_config((TOPIC, topic), name, value)
    }

    /// Sets a config of a group.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn set_group_config(&mut self, group: &str, name: &str, value: &str) -> Result<()> {
        self.set_config((GROUP, group), name, value)
    }

    /// Sets a config of a client metrics subscription.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn set_client_metrics_config(
        &mut self,
        subscription: &str,
        name: &str,
        value: &str,
    ) -> Result<()> {
        self.set_config((CLIENT_METRICS, subscription), name, value)
    }

    /// Sets a config of a resource, given as its type and name.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn set_config(&mut self, resource: (i8, &str), name: &str, value: &str) -> Result<()> {
        let (resource_type, resource_name) = resource;
        let config = AlterableConfig {
            name: name.to_owned(),
            config_operation: 0,
            value: Some(value.to_owned()),
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type,
                resource_name: resource_name.to_owned(),
                configs: vec![config],
            }],
            validate_only: false,
        };
        let response = self.request(&request, ALTER_CONFIGS_VERSION)?;
        for resource in response.responses {
            let code = resource.error_code;
            ensure!(code == ErrorCode::NONE, "setting {name} of {resource_name}: {code:?}");
        }
        Ok(())
    }

    /// Creates ACLs. Brokers may apply them after the response.
    ///
    /// # Errors
    ///
    /// Fails if the broker rejects one.
    pub fn create_acls(&mut self, creations: Vec<AclCreation>) -> Result<()> {
        for result in self.request(&CreateAclsRequest { creations }, CREATE_ACLS_VERSION)?.results {
            ensure!(result.error_code == ErrorCode::NONE, "failed to create an ACL: {result:?}");
        }
        Ok(())
    }

    /// Sets `producer_byte_rate` for each `user` or `client-id` in `names`. `None` is the default.
    ///
    /// # Errors
    ///
    /// Fails if the broker rejects one.
    pub fn set_produce_quotas(
        &mut self,
        entity_type: &str,
        names: impl IntoIterator<Item = Option<String>>,
        bytes_per_second: f64,
    ) -> Result<()> {
        let key = "producer_byte_rate";
        let entries = names.into_iter().map(|entity_name| EntryData {
            entity: vec![EntityData { entity_type: entity_type.to_owned(), entity_name }],
            ops: vec![OpData { key: key.to_owned(), value: bytes_per_second, remove: false }],
        });
        let request = AlterClientQuotasRequest { entries: entries.collect(), validate_only: false };
        for entry in self.request(&request, ALTER_QUOTAS_VERSION)?.entries {
            ensure!(entry.error_code == ErrorCode::NONE, "failed to set a quota: {entry:?}");
        }
        Ok(())
    }

    /// The end offset of a partition.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn end_offset(&mut self, topic: &str, partition: i32) -> Result<i64> {
        match self.try_offset_at(topic, partition, LATEST)? {
            Ok(offset) => Ok(offset),
            Err(code) => fail!("failed to get the end offset of {topic}-{partition}: {code:?}"),
        }
    }

    /// The end offset of a partition, as soon as it has a leader.
    ///
    /// # Errors
    ///
    /// Fails if the error is not transient or the retries time out.
    pub fn await_end_offset(&mut self, topic: &str, partition: i32) -> Result<i64> {
        self.offset_at(topic, partition, LATEST)
    }

    /// The offset of the first record with at least this timestamp, or -1.
    ///
    /// # Errors
    ///
    /// See [`Connection::await_end_offset`].
    pub fn offset_at(&mut self, topic: &str, partition: i32, timestamp: i64) -> Result<i64> {
        with_retries(|| self.try_offset_at(topic, partition, timestamp))
    }

    /// Commits an offset for a group without members.
    ///
    /// # Errors
    ///
    /// Fails if the commit is rejected or the coordinator stays unavailable.
    pub fn commit(&mut self, group: &str, topic: &str, partition: i32, offset: i64) -> Result<()> {
        self.commit_all(group, topic, &[(partition, offset)])
    }

    /// Like [`Connection::commit`], for several partitions of a topic.
    ///
    /// # Errors
    ///
    /// See [`Connection::commit`].
    pub fn commit_all(&mut self, group: &str, topic: &str, offsets: &[(i32, i64)]) -> Result<()> {
        self.find_coordinator(group, GROUP_KEY_TYPE)?;
        let partition =
            |(partition_index, committed_offset): &(i32, i64)| OffsetCommitRequestPartition {
                partition_index: *partition_index,
                committed_offset: *committed_offset,
                ..OffsetCommitRequestPartition::default()
            };
        let request = OffsetCommitRequest {
            group_id: group.to_owned(),
            topics: vec![OffsetCommitRequestTopic {
                name: topic.to_owned(),
                partitions: offsets.iter().map(partition).collect(),
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        with_retries(|| {
            let response = self.request(&request, OFFSET_COMMIT_VERSION)?;
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let codes: Vec<ErrorCode> = partitions.map(|partition| partition.error_code).collect();
            ensure!(
                codes.len() == offsets.len(),
                "the commit response has {} partitions",
                codes.len()
            );
            let error = codes.into_iter().find(|code| *code != ErrorCode::NONE);
            Ok(to_result(error.unwrap_or(ErrorCode::NONE), ()))
        })
    }

    /// The committed offset of a group, -1 if there is none.
    ///
    /// # Errors
    ///
    /// Fails if the request is rejected or the coordinator stays unavailable.
    pub fn committed(&mut self, group: &str, topic: &str, partition: i32) -> Result<i64> {
        self.find_coordinator(group, GROUP_KEY_TYPE)?;
        let request = OffsetFetchRequest {
            groups: vec![OffsetFetchRequestGroup {
                group_id: group.to_owned(),
                topics: Some(vec![OffsetFetchRequestTopics {
                    name: topic.to_owned(),
                    partition_indexes: vec![partition],
                    ..OffsetFetchRequestTopics::default()
                }]),
                ..OffsetFetchRequestGroup::default()
            }],
            ..OffsetFetchRequest::default()
        };
        with_retries(|| {
            let response = self.request(&request, OFFSET_FETCH_VERSION)?;
            let group = response.groups.first().context("no group in the response")?;
            if group.error_code != ErrorCode::NONE {
                return Ok(Err(group.error_code));
            }
            let mut partitions = group.topics.iter().flat_map(|topic| &topic.partitions);
            let reply = partitions.next().context("no offset in the response")?;
            Ok(to_result(reply.error_code, reply.committed_offset))
        })
    }

    /// Initializes a transactional producer without starting a transaction.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn init_producer(&mut self, transactional_id: &str) -> Result<()> {
        self.init_producer_id(transactional_id, 60_000).map(drop)
    }

    /// Opens a transaction on partition 0 of a topic. The broker aborts it after `timeout_ms`.
    /// Returns the producer's id and epoch.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn begin_transaction(
        &mut self,
        transactional_id: &str,
        topic: &str,
        timeout_ms: i32,
    ) -> Result<(i64, i16)> {
        let producer = self.init_producer_id(transactional_id, timeout_ms)?;
        let topic = AddPartitionsToTxnTopic { name: topic.to_owned(), partitions: vec![0] };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: transactional_id.to_owned(),
            v3_and_below_producer_id: producer.producer_id,
            v3_and_below_producer_epoch: producer.producer_epoch,
            v3_and_below_topics: vec![topic],
            ..AddPartitionsToTxnRequest::default()
        };
        let reply = self.request(&request, ADD_PARTITIONS_VERSION)?;
        let topics = reply.results_by_topic_v3_and_below.iter();
        let partitions = topics.flat_map(|topic| &topic.results_by_partition);
        let codes = partitions.map(|partition| partition.partition_error_code);
        ensure!(
            codes.eq([ErrorCode::NONE]),
            "failed to begin a transaction for {transactional_id}: {reply:?}"
        );
        Ok((producer.producer_id, producer.producer_epoch))
    }

    fn init_producer_id(
        &mut self,
        transactional_id: &str,
        transaction_timeout_ms: i32,
    ) -> Result<InitProducerIdResponse> {
        self.find_coordinator(transactional_id, TRANSACTION_KEY_TYPE)?;
        let request = InitProducerIdRequest {
            transactional_id: Some(transactional_id.to_owned()),
            transaction_timeout_ms,
            ..InitProducerIdRequest::default()
        };
        with_retries(|| {
            let response = self.request(&request, INIT_PRODUCER_ID_VERSION)?;
            Ok(to_result(response.error_code, response))
        })
    }

    /// FindCoordinator triggers the creation of `__consumer_offsets` or `__transaction_state`.
    fn find_coordinator(&mut self, key: &str, key_type: i8) -> Result<()> {
        let request = FindCoordinatorRequest {
            key: key.to_owned(),
            key_type,
            ..FindCoordinatorRequest::default()
        };
        with_retries(|| {
            let response = self.request(&request, FIND_COORDINATOR_VERSION)?;
            Ok(to_result(response.error_code, ()))
        })
    }

    fn try_offset_at(
        &mut self,
        topic: &str,
        partition: i32,
        timestamp: i64,
    ) -> Result<KafkaResult<i64>> {
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: topic.to_owned(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: partition,
                    timestamp,
                    ..ListOffsetsPartition::default()
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let response = self.request(&request, LIST_OFFSETS_VERSION)?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let reply = partitions.next().context("no offset in the response")?;
        Ok(to_result(reply.error_code, reply.offset))
    }
}

fn to_result<T>(code: ErrorCode, reply: T) -> KafkaResult<T> {
    if code == ErrorCode::NONE { Ok(reply) } else { Err(code) }
}

/// Retries a request while a leader is being elected or a coordinator is loading.
fn with_retries<T>(mut send: impl FnMut() -> Result<KafkaResult<T>>) -> Result<T> {
    let started_at = Instant::now();
    loop {
        match send()? {
            Ok(reply) => return Ok(reply),
            Err(code) if !is_transient(code) || started_at.elapsed() > RETRY_TIMEOUT => {
                fail!("request failed with {code:?}");
            }
            Err(_) => std::thread::sleep(Duration::from_millis(20)),
        }
    }
}
