//! Requests for partition 0 of a topic. Error codes are results here, not failures.

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Connection, FETCH_VERSION, fetch_request};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use barnabas_wire::api::fetch::PartitionData;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsTopic,
};

pub(super) const EARLIEST: i64 = -2;
pub(crate) const EARLIEST_LOCAL: i64 = -4;
pub(crate) const LATEST_TIERED: i64 = -5;
pub(super) const TIMEOUT: Duration = Duration::from_secs(120);
/// Three records of this size fill a segment of [`TIERED`].
pub(super) const RECORD_BYTES: usize = 300_000;
/// A topic that keeps only its active segment on disk.
pub(super) const TIERED: &str =
    "remote.storage.enable=true segment.bytes=1048576 local.retention.bytes=1";
/// Broker settings that make uploads and deletions prompt.
pub(crate) const INTERVALS: [(&str, &str); 3] = [
    ("remote.log.manager.task.interval.ms", "200"),
    ("log.retention.check.interval.ms", "200"),
    ("log.initial.task.delay.ms", "200"),
];

const TOPIC_RESOURCE: i8 = 2;

/// Splits `name=value` words.
pub(super) fn pairs(configs: &str) -> impl Iterator<Item = (&str, &str)> {
    configs.split_whitespace().filter_map(|it| it.split_once('='))
}

pub(super) fn create(broker: &mut Connection, topic: &str, configs: &str) -> Result<ErrorCode> {
    let configs = pairs(configs)
        .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: topic.to_owned(),
        num_partitions: 1,
        replication_factor: 1,
        configs: configs.collect(),
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
    Ok(broker.request(&request, 7)?.topics.first().context("no topic")?.error_code)
}

pub(super) fn alter(broker: &mut Connection, topic: &str, configs: &str) -> Result<ErrorCode> {
    let configs = pairs(configs).map(|(name, value)| AlterableConfig {
        name: name.to_owned(),
        config_operation: 0,
        value: Some(value.to_owned()),
    });
    let resources = vec![AlterConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: topic.to_owned(),
        configs: configs.collect(),
    }];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    Ok(broker.request(&request, 1)?.responses.first().context("no resource")?.error_code)
}

/// Returns the error and the low watermark.
pub(crate) fn delete_records(
    broker: &mut Connection,
    topic: &str,
    offset: i64,
) -> Result<(ErrorCode, i64)> {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }];
    let topics = vec![DeleteRecordsTopic { name: topic.to_owned(), partitions }];
    let response = broker.request(&DeleteRecordsRequest { topics, timeout_ms: 30_000 }, 2)?;
    let result = response.topics.into_iter().flat_map(|it| it.partitions).next();
    result.map(|it| (it.error_code, it.low_watermark)).context("no partition")
}

pub(crate) fn list_offset(
    broker: &mut Connection,
    topic: &str,
    timestamp: i64,
) -> Result<ListOffsetsPartitionResponse> {
    let partitions = vec![ListOffsetsPartition { timestamp, ..ListOffsetsPartition::default() }];
    let topics = vec![ListOffsetsTopic { name: topic.to_owned(), partitions }];
    let request =
        ListOffsetsRequest { replica_id: -1, isolation_level: 0, topics, timeout_ms: 30_000 };
    let response = broker.request(&request, 11)?;
    response.topics.into_iter().flat_map(|it| it.partitions).next().context("no partition")
}

/// Waits until the offset for `timestamp` is at least `minimum`.
pub(super) fn await_offset(
    broker: &mut Connection,
    topic: &str,
    timestamp: i64,
    minimum: i64,
) -> Result<Duration> {
    until(&format!("ListOffsets {timestamp} of {topic} reaches {minimum}"), TIMEOUT, || {
        let found = list_offset(broker, topic, timestamp)?;
        Ok((found.offset < minimum).then(|| format!("{found:?}")))
    })
}

/// Fetches with `read_committed`. Retries while a remote read is pending.
pub(super) fn fetch(broker: &mut Connection, topic: &str, offset: i64) -> Result<PartitionData> {
    let mut request = fetch_request(topic, &[(0, offset)]);
    request.isolation_level = 1;
    let mut data = PartitionData::default();
    until(&format!("{topic} returns offset {offset}"), TIMEOUT, || {
        let topics = broker.request(&request, FETCH_VERSION)?.responses;
        data = topics.into_iter().flat_map(|it| it.partitions).next().context("no partition")?;
        let size = data.records.as_ref().and_then(|it| it.bytes()).map_or(0, bytes::Bytes::len);
        let is_pending =
            data.error_code == ErrorCode::NONE && size == 0 && offset < data.last_stable_offset;
        Ok(is_pending.then(|| "no records".to_owned()))
    })?;
    Ok(data)
}
