use std::io;
use std::sync::{Arc, Mutex};

use barnabas_records::{BatchBuilder, BatchOptions, Batches, ProducerFields};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::describe_configs::DescribeConfigsResult;
use barnabas_wire::api::fetch::{AbortedTransaction, FetchableTopicResponse, PartitionData};
use barnabas_wire::api::list_offsets::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use barnabas_wire::api::metadata::{MetadataResponseBroker, MetadataResponsePartition};
use barnabas_wire::api::produce::{PartitionProduceResponse, TopicProduceResponse};
use barnabas_wire::api::{
    ApiVersionsResponse, DescribeConfigsRequest, DescribeConfigsResponse, FetchResponse,
    ListOffsetsRequest, ListOffsetsResponse, MetadataRequest, MetadataResponse, ProduceRequest,
    ProduceResponse,
};
use barnabas_wire::{ApiKey, Decoder, Message, Records, RequestHeader, Uuid, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::*;
use crate::cluster::EARLIEST;

/// Name, partition count and end offset of each topic.
const TOPICS: [(&str, i32, i64); 7] = [
    ("orders", 1, 4),
    ("empty", 1, 0),
    ("used", 1, 9),
    ("wide", 2, 0),
    ("open", 1, 4),
    ("short", 1, 0),
    ("long", 1, 0),
];

/// A mock broker that serves [`TOPICS`] and records produced batches.
#[derive(Clone, Debug, Default)]
struct Broker {
    sent: Arc<Mutex<Vec<Bytes>>>,
}

impl Dialer for Broker {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let broker = self.clone();
        Box::pin(async move {
            let (near, far) = duplex(1 << 16);
            tokio::spawn(broker.serve(far));
            Ok(Box::new(near) as Box<dyn PeerStream>)
        })
    }
}

impl Broker {
    async fn serve(self, mut stream: DuplexStream) {
        while let Ok(size) = stream.read_u32().await {
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await.unwrap();
            let mut body = Decoder::new(frame.into());
            let header = RequestHeader::decode(&mut body).unwrap();
            let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
            let response = match key {
                ApiKey::ApiVersions => encode_response(key, version, id, &versions()),
                ApiKey::Metadata => {
                    let request = MetadataRequest::decode(&mut body, version).unwrap();
                    encode_response(key, version, id, &metadata(request))
                }
                ApiKey::ListOffsets => {
                    let request = ListOffsetsRequest::decode(&mut body, version).unwrap();
                    encode_response(key, version, id, &offsets(request))
                }
                ApiKey::DescribeConfigs => {
                    let request = DescribeConfigsRequest::decode(&mut body, version).unwrap();
                    encode_response(key, version, id, &configs(&request.resources[0].resource_name))
                }
                ApiKey::Fetch => encode_response(key, version, id, &fetched()),
                _ => {
                    let request = ProduceRequest::decode(&mut body, version).unwrap();
                    let partitions =
                        request.topic_data.into_iter().flat_map(|it| it.partition_data);
                    let batches = partitions.filter_map(|partition| partition.records);
                    self.sent.lock().unpoisoned().extend(batches);
                    // Acknowledges partition 0.
                    let partition_responses = vec![PartitionProduceResponse::default()];
                    let topic = TopicProduceResponse { partition_responses, ..Default::default() };
                    let response = ProduceResponse { responses: vec![topic], ..Default::default() };
                    encode_response(key, version, id, &response)
                }
            };
            stream.write_all(&response.unwrap().bytes).await.unwrap();
        }
    }

    /// Runs `topic copy` against this broker.
    async fn copy(&self, from: &str, to: &str, append: bool) -> Result<Report> {
        let cluster = Cluster::plaintext(Arc::new(self.clone()), &["b".to_owned()]).unwrap();
        let (from, to) = (from.to_owned(), to.to_owned());
        let copy = CopyTopic { from, to, append, ..CopyTopic::default() };
        Box::pin(run(&cluster, &copy)).await
    }
}

fn versions() -> ApiVersionsResponse {
    let api = |(api_key, max_version)| ApiVersion { api_key, min_version: 1, max_version };
    let api_keys = [(0, 9), (1, 12), (2, 7), (3, 12), (32, 4)].map(api).into();
    ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() }
}

fn metadata(request: MetadataRequest) -> MetadataResponse {
    let topic = |(number, (name, count, _)): (u8, &(&str, i32, i64))| {
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: 1,
            replica_nodes: vec![1],
            isr_nodes: vec![1],
            ..MetadataResponsePartition::default()
        };
        MetadataResponseTopic {
            name: Some((*name).to_owned()),
            topic_id: Uuid([number; 16]),
            partitions: (0..*count).map(partition).collect(),
            ..MetadataResponseTopic::default()
        }
    };
    let requested: Vec<_> = request.topics.into_iter().flatten().map(|topic| topic.name).collect();
    let broker = MetadataResponseBroker {
        node_id: 1,
        host: "b".to_owned(),
        port: 9092,
        ..MetadataResponseBroker::default()
    };
    MetadataResponse {
        brokers: vec![broker],
        topics: (1..).zip(&TOPICS).map(topic).filter(|it| requested.contains(&it.name)).collect(),
        ..MetadataResponse::default()
    }
}

fn offsets(request: ListOffsetsRequest) -> ListOffsetsResponse {
    let is_committed = request.isolation_level == Isolation::Committed.code();
    let topics = request.topics.into_iter().map(|topic| {
        let end = TOPICS.iter().find(|(name, _, _)| *name == topic.name).unwrap().2;
        let end = if topic.name == "open" && is_committed { 1 } else { end };
        let partitions = topic.partitions.iter().map(|it| ListOffsetsPartitionResponse {
            partition_index: it.partition_index,
            offset: if matches!(it.timestamp, EARLIEST | 0) { 0 } else { end },
            ..ListOffsetsPartitionResponse::default()
        });
        ListOffsetsTopicResponse { partitions: partitions.collect(), name: topic.name }
    });
    ListOffsetsResponse { topics: topics.collect(), ..ListOffsetsResponse::default() }
}

/// Inherited configs. The records exceed only the retention of `short`.
fn configs(topic: &str) -> DescribeConfigsResponse {
    let ms = match topic {
        "short" => "9",
        "long" => "900000000000000",
        _ => "-1",
    };
    let configs = [("cleanup.policy", "delete"), ("retention.ms", ms), ("retention.bytes", "-1")];
    let configs = configs.map(|(name, value)| DescribeConfigsResourceResult {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..DescribeConfigsResourceResult::default()
    });
    let results = vec![DescribeConfigsResult { configs: configs.into(), ..Default::default() }];
    DescribeConfigsResponse { results, ..DescribeConfigsResponse::default() }
}

/// An aborted transaction between two records.
fn fetched() -> FetchResponse {
    let batch = |base_offset: i64, transactional: bool, control: bool| {
        let id = if transactional { 7 } else { -1 };
        let producer = ProducerFields { id, epoch: 0, base_sequence: 0 };
        let options = BatchOptions { base_offset, producer, ..BatchOptions::default() };
        let mut batch = BatchBuilder::new(BatchOptions { transactional, control, ..options });
        let value = format!("value {base_offset}");
        let headers: [(&[u8], Option<&[u8]>); 1] = [(b"source", None)];
        batch.append_with_headers(100 - base_offset, Some(b"k"), Some(value.as_bytes()), &headers);
        batch.build().to_bytes()
    };
    let batches = [
        batch(0, false, false),
        batch(1, true, false),
        batch(2, true, true),
        batch(3, false, false),
    ];
    let aborted = AbortedTransaction { producer_id: 7, first_offset: 1 };
    let data = PartitionData {
        aborted_transactions: Some(vec![aborted]),
        records: Some(Records::Inline(Bytes::from(batches.concat()))),
        ..PartitionData::default()
    };
    let (topic, partitions) = ("orders".to_owned(), vec![data]);
    let topic = FetchableTopicResponse { topic, partitions, ..FetchableTopicResponse::default() };
    FetchResponse { responses: vec![topic], ..FetchResponse::default() }
}

#[tokio::test]
async fn skips_aborted_transactions() {
    let broker = Broker::default();
    broker.copy("orders", "empty", false).await.unwrap();
    let sent = broker.sent.lock().unpoisoned().clone();
    assert_eq!(sent.len(), 1);
    let batch = Batches::new(sent[0].clone()).next().unwrap().unwrap();
    assert!(!batch.header.is_transactional() && !batch.header.has_producer());
    let payload = batch.payload();
    let records: Vec<_> = batch.records(&payload).map(std::result::Result::unwrap).collect();
    let values: Vec<_> = records.iter().map(|it| (it.timestamp, it.value.unwrap())).collect();
    assert_eq!(values, [(100, &b"value 0"[..]), (97, &b"value 3"[..])]);
    let first = &records[0];
    assert_eq!((first.key, first.headers().next().unwrap().key), (Some(&b"k"[..]), &b"source"[..]));
}

#[tokio::test]
async fn rejects_unsuitable_destinations() {
    let broker = Broker::default();
    let rejected = async |to: &str| broker.copy("orders", to, false).await.unwrap_err();
    assert!(rejected("used").await.to_string().contains("--append"));
    assert!(rejected("wide").await.to_string().contains("2 partitions"));
    assert_eq!(rejected("orders").await.exit_code(), 2);
    assert!(broker.sent.lock().unpoisoned().is_empty());
    broker.copy("orders", "used", true).await.unwrap();
    assert_eq!(broker.sent.lock().unpoisoned().len(), 1);
}

#[tokio::test]
async fn rejects_copies_that_would_lack_records() {
    let broker = Broker::default();
    for (from, to, expected) in [
        ("open", "empty", "transaction in open-0 hides offsets 1 to 3"),
        ("orders", "short", "retention.ms: source -1, target 9"),
    ] {
        let error = broker.copy(from, to, false).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    assert!(broker.sent.lock().unpoisoned().is_empty());
}

#[tokio::test]
async fn accepts_shorter_retention_that_keeps_all_records() {
    let broker = Broker::default();
    broker.copy("orders", "long", false).await.unwrap();
    assert_eq!(broker.sent.lock().unpoisoned().len(), 1);
}

#[test]
fn pins_inherited_retention_in_another_cluster() {
    let (copy, source) = (CopyTopic::default(), MetadataResponseTopic::default());
    let inherited = configs("orders").results.remove(0).configs;
    assert!(destination_spec(&copy, &source, &inherited, false).set.is_empty());
    let set = destination_spec(&copy, &source, &inherited, true).set;
    assert!(set.contains(&("retention.ms".to_owned(), "-1".to_owned())), "{set:?}");
}

#[test]
fn destination_inherits_source_settings() {
    let config = |(name, value): (&str, &str)| DescribeConfigsResourceResult {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        config_source: if name == "segment.ms" { 5 } else { SET_ON_TOPIC },
        ..DescribeConfigsResourceResult::default()
    };
    let configs = [
        ("barnabas.durable.acks", "false"),
        ("min.insync.replicas", "2"),
        ("retention.ms", "5"),
        ("segment.ms", "9"),
        ("leader.replication.throttled.replicas", "0:1"),
        ("value.schema.validation", "id"),
        ("key.subject.name.strategy", "record"),
        ("schema.validation.mode", "enforce"),
    ]
    .map(config);
    let partition = MetadataResponsePartition {
        replica_nodes: vec![1, 2, 3],
        ..MetadataResponsePartition::default()
    };
    let source = MetadataResponseTopic {
        partitions: vec![partition.clone(), partition],
        ..MetadataResponseTopic::default()
    };
    let (from, to) = ("a".to_owned(), "b".to_owned());
    let copy = CopyTopic { from, to, ..CopyTopic::default() };
    let shown = |is_cross_cluster: bool| {
        let create = destination_spec(&copy, &source, &configs, is_cross_cluster);
        let names: Vec<String> = create.set.into_iter().map(|(name, _)| name).collect();
        (create.partitions, create.replicas, names.join(" "))
    };
    let within_cluster = "barnabas.durable.acks min.insync.replicas retention.ms";
    assert_eq!(shown(false), (2, 3, within_cluster.to_owned()));
    assert_eq!(shown(true), (2, -1, "retention.ms".to_owned()));
}
