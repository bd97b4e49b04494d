//! Common requests and record batches. The tests in `broker/tests` share this file.

use barnabas_records::{BatchBuilder, BatchOptions, EncodedBatch, ProducerFields};
use barnabas_wire::Uuid;
use barnabas_wire::api::ApiVersionsRequest;
use barnabas_wire::api::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use barnabas_wire::api::delete_topics::DeleteTopicsRequest;
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::join_group::JoinGroupResponse;
use barnabas_wire::api::leave_group::{LeaveGroupRequest, MemberIdentity};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use bytes::Bytes;

pub(crate) const TOPIC_RESOURCE: i8 = 2;
/// Generous enough for a busy machine.
const TIMEOUT_MS: i32 = 30_000;

pub(crate) fn api_versions(software: &str, version: &str) -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: software.to_owned(),
        client_software_version: version.to_owned(),
        ..ApiVersionsRequest::default()
    }
}

pub(crate) fn topic(
    name: &str,
    num_partitions: i32,
    replication_factor: i16,
    configs: &[(&str, &str)],
) -> CreatableTopic {
    let config = |&(name, value): &(&str, &str)| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
    };
    let (name, configs) = (name.to_owned(), configs.iter().map(config).collect());
    CreatableTopic { name, num_partitions, replication_factor, configs, ..Default::default() }
}

/// A topic whose partitions all have these replicas.
pub(crate) fn assigned_topic(
    name: &str,
    partitions: i32,
    replicas: &[i32],
    configs: &[(&str, &str)],
) -> CreatableTopic {
    let assign = |partition_index| CreatableReplicaAssignment {
        partition_index,
        broker_ids: replicas.to_vec(),
    };
    let assignments = (0..partitions).map(assign).collect();
    CreatableTopic { assignments, ..topic(name, -1, -1, configs) }
}

pub(crate) fn create_topics(topics: impl Into<Vec<CreatableTopic>>) -> CreateTopicsRequest {
    CreateTopicsRequest { topics: topics.into(), timeout_ms: TIMEOUT_MS, validate_only: false }
}

/// For versions up to 5.
pub(crate) fn delete_topic(name: &str) -> DeleteTopicsRequest {
    let topic_names = vec![name.to_owned()];
    DeleteTopicsRequest { topic_names, topics: Vec::new(), timeout_ms: TIMEOUT_MS }
}

pub(crate) fn set_config(
    resource_type: i8,
    resource: &str,
    name: &str,
    value: &str,
) -> IncrementalAlterConfigsRequest {
    let (name, value) = (name.to_owned(), Some(value.to_owned()));
    let configs = vec![AlterableConfig { name, config_operation: 0, value }];
    let resource = AlterConfigsResource { resource_type, resource_name: resource.into(), configs };
    IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false }
}

/// A Produce with acks=all. Only version 13 and later use `topic_id`.
pub(crate) fn produce(topic: &str, topic_id: Uuid, index: i32, records: Bytes) -> ProduceRequest {
    let partition_data = vec![PartitionProduceData { index, records: Some(records) }];
    let topic_data = vec![TopicProduceData { name: topic.into(), topic_id, partition_data }];
    ProduceRequest { acks: -1, timeout_ms: TIMEOUT_MS, topic_data, transactional_id: None }
}

/// A consumer's Fetch of partitions from offsets, without a session or a wait. Only version 13 and
/// later use `topic_id`.
pub(crate) fn fetch(topic: &str, topic_id: Uuid, offsets: &[(i32, i64)]) -> FetchRequest {
    let partitions = offsets.iter().map(|&(partition, fetch_offset)| FetchPartition {
        partition,
        fetch_offset,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    });
    let topic = FetchTopic { topic: topic.into(), topic_id, partitions: partitions.collect() };
    FetchRequest { topics: vec![topic], ..FetchRequest::default() }
}

/// A consumer's lookup in partition 0.
pub(crate) fn list_offsets(topic: &str, timestamp: i64) -> ListOffsetsRequest {
    let partitions = vec![ListOffsetsPartition { timestamp, ..ListOffsetsPartition::default() }];
    let topics = vec![ListOffsetsTopic { name: topic.into(), partitions }];
    ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() }
}

/// Deletes the records of partition 0 below `offset`.
pub(crate) fn delete_records(topic: &str, offset: i64) -> DeleteRecordsRequest {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }];
    let topics = vec![DeleteRecordsTopic { name: topic.into(), partitions }];
    DeleteRecordsRequest { topics, timeout_ms: TIMEOUT_MS }
}

/// For version 4 and later.
pub(crate) fn find_coordinator(key: &str) -> FindCoordinatorRequest {
    FindCoordinatorRequest { coordinator_keys: vec![key.into()], ..Default::default() }
}

/// Commits an offset of partition 0 without being a member. Only version 10 and later use
/// `topic_id`.
pub(crate) fn offset_commit(
    group: &str,
    topic: &str,
    topic_id: Uuid,
    committed_offset: i64,
) -> OffsetCommitRequest {
    let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
    let topics = vec![OffsetCommitRequestTopic { name: topic.into(), topic_id, partitions }];
    OffsetCommitRequest { group_id: group.into(), topics, ..OffsetCommitRequest::default() }
}

/// Fetches the offset of partition 0 of `topic`, or all offsets. For version 8 and later.
pub(crate) fn offset_fetch(group: &str, topic: Option<&str>) -> OffsetFetchRequest {
    let first_partition = |name: &str| OffsetFetchRequestTopics {
        name: name.into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopics::default()
    };
    let topics = topic.map(|name| vec![first_partition(name)]);
    let group = OffsetFetchRequestGroup { group_id: group.into(), topics, ..Default::default() };
    OffsetFetchRequest { groups: vec![group], ..OffsetFetchRequest::default() }
}

/// Assigns each member its own ID.
pub(crate) fn sync_group(group: &str, joined: &JoinGroupResponse) -> SyncGroupRequest {
    let assignments = joined.members.iter().map(|member| SyncGroupRequestAssignment {
        member_id: member.member_id.clone(),
        assignment: Bytes::from(member.member_id.clone()),
    });
    SyncGroupRequest {
        group_id: group.into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        protocol_type: joined.protocol_type.clone(),
        protocol_name: joined.protocol_name.clone(),
        assignments: assignments.collect(),
        ..SyncGroupRequest::default()
    }
}

pub(crate) fn heartbeat(group: &str, joined: &JoinGroupResponse) -> HeartbeatRequest {
    HeartbeatRequest {
        group_id: group.into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        ..HeartbeatRequest::default()
    }
}

pub(crate) fn leave_group(group: &str, member_id: &str) -> LeaveGroupRequest {
    let members = vec![MemberIdentity { member_id: member_id.into(), ..Default::default() }];
    LeaveGroupRequest { group_id: group.into(), members, ..LeaveGroupRequest::default() }
}

pub(crate) fn init_producer_id(transactional_id: &str, timeout_ms: i32) -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: Some(transactional_id.into()),
        transaction_timeout_ms: timeout_ms,
        ..InitProducerIdRequest::default()
    }
}

/// A batch of one record.
pub(crate) fn record(
    options: BatchOptions,
    timestamp_ms: i64,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
) -> EncodedBatch {
    let mut builder = BatchBuilder::new(options);
    builder.append(timestamp_ms, key, value);
    builder.build()
}

/// A batch of one record without a key or a producer.
pub(crate) fn plain_record(timestamp_ms: i64, value: &[u8]) -> Bytes {
    record(BatchOptions::default(), timestamp_ms, None, Some(value)).to_bytes()
}

/// The options of a producer in epoch 0.
pub(crate) fn idempotent(id: i64, base_sequence: i32) -> BatchOptions {
    let producer = ProducerFields { id, epoch: 0, base_sequence };
    BatchOptions { producer, ..BatchOptions::default() }
}

/// Like [`idempotent`], in a transaction.
pub(crate) fn transactional(id: i64, base_sequence: i32) -> BatchOptions {
    BatchOptions { transactional: true, ..idempotent(id, base_sequence) }
}
