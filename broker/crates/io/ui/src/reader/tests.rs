//! Reads from a mock broker.

use std::collections::{BTreeSet, VecDeque};
use std::io;

use barnabas_client::cluster::ClientConfig;
use barnabas_records::{BatchBuilder, BatchOptions, Codec, ProducerFields};
use barnabas_registry_client::{RegistryClient, RegistryError, Request, Response, Transport};
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::{
    self, FetchRequest, FetchResponse, api_versions, fetch, list_offsets, metadata,
};
use barnabas_wire::{ApiKey, Message, RequestHeader, Uuid, encode_response};
use futures::future::BoxFuture;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::*;
use crate::limits::ScanLimits;
use crate::records::read_raw;
use crate::scan::newest;
use crate::schemas::Schemas;

/// The producer whose transaction is aborted.
const ABORTED: i64 = 7;

#[derive(Debug, Default)]
struct Topic {
    id: u8,
    /// The batches of each partition, by offset.
    logs: Vec<BTreeMap<i64, Bytes>>,
    stable: Option<i64>,
    /// The next partitions in fetch responses have these codes and no records.
    faults: VecDeque<ErrorCode>,
    throttle_ms: i32,
}

#[derive(Clone, Debug, Default)]
struct Broker(Arc<Mutex<Topic>>);

impl Topic {
    fn end(&self, partition: i32, isolation: i8) -> i64 {
        let log = &self.logs[usize::try_from(partition).unwrap()];
        let end = log.last_key_value().map_or(0, |it| it.0 + 1);
        self.stable.filter(|_| isolation == 1).unwrap_or(end)
    }

    fn metadata(&self) -> api::MetadataResponse {
        let partitions = (0..).take(self.logs.len()).map(|partition_index| {
            metadata::MetadataResponsePartition { partition_index, ..Default::default() }
        });
        let topics = vec![metadata::MetadataResponseTopic {
            name: Some("t".to_owned()),
            topic_id: Uuid([self.id; 16]),
            partitions: partitions.collect(),
            ..Default::default()
        }];
        let brokers = vec![metadata::MetadataResponseBroker::default()];
        api::MetadataResponse { brokers, topics, ..Default::default() }
    }

    fn offsets(&self, request: &api::ListOffsetsRequest) -> api::ListOffsetsResponse {
        let partitions = request.topics[0].partitions.iter().map(|it| {
            let end = self.end(it.partition_index, request.isolation_level);
            list_offsets::ListOffsetsPartitionResponse {
                partition_index: it.partition_index,
                offset: if it.timestamp == LATEST { end } else { 0 },
                ..Default::default()
            }
        });
        let (name, partitions) = ("t".to_owned(), partitions.collect());
        let topics = vec![list_offsets::ListOffsetsTopicResponse { name, partitions }];
        api::ListOffsetsResponse { topics, ..Default::default() }
    }

    fn fetch(&mut self, request: &FetchRequest) -> FetchResponse {
        let mut partitions = Vec::new();
        for wanted in &request.topics[0].partitions {
            let fault = self.faults.pop_front();
            let end = self.end(wanted.partition, request.isolation_level);
            let log = &self.logs[usize::try_from(wanted.partition).unwrap()];
            let batch = log.range(wanted.fetch_offset..end).next().filter(|_| fault.is_none());
            let aborted = vec![fetch::AbortedTransaction { producer_id: ABORTED, first_offset: 0 }];
            partitions.push(fetch::PartitionData {
                partition_index: wanted.partition,
                error_code: fault.unwrap_or(ErrorCode::NONE),
                aborted_transactions: (request.isolation_level == 1).then_some(aborted),
                records: batch.map(|it| Records::Inline(it.1.clone())),
                ..Default::default()
            });
        }
        let responses = vec![fetch::FetchableTopicResponse { partitions, ..Default::default() }];
        FetchResponse { throttle_time_ms: self.throttle_ms, responses, ..Default::default() }
    }

    fn respond(&mut self, frame: Vec<u8>) -> Vec<u8> {
        let mut body = barnabas_wire::Decoder::new(frame.into());
        let header = RequestHeader::decode(&mut body).unwrap();
        let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
        let response = match key {
            ApiKey::ApiVersions => {
                let api_keys = [(1, 12), (2, 7), (3, 12)].map(|(api_key, max_version)| {
                    api_versions::ApiVersion { api_key, min_version: 1, max_version }
                });
                let versions =
                    api::ApiVersionsResponse { api_keys: api_keys.into(), ..Default::default() };
                encode_response(key, version, id, &versions)
            }
            ApiKey::Metadata => encode_response(key, version, id, &self.metadata()),
            ApiKey::ListOffsets => {
                let request = api::ListOffsetsRequest::decode(&mut body, version).unwrap();
                encode_response(key, version, id, &self.offsets(&request))
            }
            _ => {
                let request = FetchRequest::decode(&mut body, version).unwrap();
                encode_response(key, version, id, &self.fetch(&request))
            }
        };
        response.unwrap().bytes[..].to_vec()
    }
}

impl Dialer for Broker {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = duplex(1 << 16);
        barnabas_runtime::machine::spawn(self.clone().serve(far));
        Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

impl Broker {
    async fn serve(self, mut stream: DuplexStream) -> io::Result<()> {
        loop {
            let size = stream.read_u32().await?;
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await?;
            let response = self.topic().respond(frame);
            stream.write_all(&response).await?;
        }
    }

    fn topic(&self) -> std::sync::MutexGuard<'_, Topic> {
        self.0.lock().unwrap()
    }

    fn append(&self, partition: usize, options: BatchOptions, value: &[u8]) {
        self.append_at(0, partition, options, value);
    }

    fn append_at(&self, timestamp: i64, partition: usize, options: BatchOptions, value: &[u8]) {
        let offset = options.base_offset;
        let mut batch = BatchBuilder::new(options);
        batch.append(timestamp, None, Some(value));
        let mut topic = self.topic();
        if topic.logs.len() == partition {
            topic.logs.push(BTreeMap::new());
        }
        topic.logs[partition].insert(offset, batch.build().to_bytes());
    }
}

fn at(base_offset: i64) -> BatchOptions {
    BatchOptions { base_offset, ..BatchOptions::default() }
}

/// A topic with one record.
fn start() -> (Broker, Backend) {
    let broker = Broker::default();
    broker.append(0, at(0), b"a");
    let dialer = broker.clone();
    let connect = move |budget: Option<ResponseBudget>| {
        let config = ClientConfig::new("test", vec![("seed".to_owned(), 9092)]);
        Client::new(Arc::new(dialer.clone()), ClientConfig { budget, ..config })
    };
    let backend = Backend {
        name: String::new(),
        client: connect(None),
        connect: Box::new(connect),
        schemas: None,
        host: Arc::new(()),
        limits: Arc::default(),
        owner: String::new(),
        actions: BTreeSet::new(),
        managed: None,
    };
    (broker, backend)
}

async fn scan(backend: &Backend, request: &Value) -> Result<Value, SourceError> {
    let (readers, request) = (Readers::default(), serde_json::from_value(request.clone()).unwrap());
    Box::pin(crate::scan::scan(backend, &readers, "t", request)).await.map(|it| json!(it))
}

fn column(rows: &Value, name: &str) -> Value {
    rows.as_array().unwrap().iter().map(|it| it[name].clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn hides_or_marks_uncommitted_records_and_rejects_resending_them() {
    let (broker, backend) = start();
    for (offset, id) in [(1, ABORTED), (2, 8), (3, 9)] {
        let producer = ProducerFields { id, epoch: 0, base_sequence: 0 };
        broker.append(0, BatchOptions { producer, transactional: true, ..at(offset) }, b"a");
    }
    broker.append(0, at(4), b"a");
    broker.topic().stable = Some(3);
    for (start, backward, offsets) in [("earliest", false, [0, 2]), ("latest", true, [2, 0])] {
        let slice = scan(&backend, &json!({"start": start, "backward": backward})).await.unwrap();
        assert_eq!(column(&slice["records"], "offset"), json!(offsets));
        assert_eq!(slice["held"], json!([0]));
    }
    let live = scan(&backend, &json!({"start": "latest", "follow": true})).await.unwrap();
    assert_eq!(live["cursor"], json!([[0, 3, 3]]));
    let slice = scan(&backend, &json!({"uncommitted": true})).await.unwrap();
    assert_eq!(slice["held"], json!([]));
    let expected = json!([null, "aborted", null, "pending", null]);
    assert_eq!(column(&slice["records"], "transaction"), expected);
    for offset in 0..5 {
        let raw = Box::pin(read_raw(&backend, "t", 0, offset)).await;
        assert_eq!(raw.is_err(), matches!(offset, 1 | 3), "{offset}");
    }
}

#[tokio::test(start_paused = true)]
async fn finds_newest_records_despite_gaps_and_leader_change() {
    let (broker, backend) = start();
    broker.append(0, at(500), b"a");
    broker.append(0, BatchOptions { control: true, ..at(9000) }, b"a");
    broker.topic().faults.push_back(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    let found = json!(Box::pin(newest(&backend, &Readers::default(), "t")).await.unwrap());
    assert_eq!(column(&found["records"], "offset"), json!([500, 0]));
    assert_eq!(found["is_partial"], false);
}

#[tokio::test(start_paused = true)]
async fn skips_only_batches_over_host_limit() {
    let (broker, mut backend) = start();
    broker.append(1, BatchOptions { codec: Codec::Lz4, ..at(0) }, &vec![b'a'; 17 << 20]);
    broker.append(2, at(0), &vec![b'a'; 7 << 20]);
    // The first partition awaits tiered storage.
    broker.topic().faults.push_back(ErrorCode::NONE);
    let slice = scan(&backend, &json!({})).await.unwrap();
    assert_eq!(column(&slice["records"], "partition"), json!([0]));
    assert_eq!(column(&slice["skipped"], "partition"), json!([1, 2]));
    backend.limits = Arc::new(ScanLimits::single_user());
    let slice = scan(&backend, &json!({})).await.unwrap();
    assert_eq!(column(&slice["records"], "partition"), json!([0, 1, 2]));
}

#[tokio::test(start_paused = true)]
async fn skips_all_offsets_of_oversized_batch_at_once() {
    let (broker, backend) = start();
    broker.append(0, at(1), b"a");
    // The mock returns this batch for the offsets 2 to 999.
    broker.append(0, at(999), &vec![b'a'; 7 << 20]);
    for offset in 1000..1003 {
        broker.append(0, at(offset), b"a");
    }
    let slice = scan(&backend, &json!({})).await.unwrap();
    assert_eq!(column(&slice["skipped"], "offsets"), json!([{"start": 2, "end": 1000}]));
    assert_eq!(column(&slice["records"], "offset"), json!([0, 1, 1000, 1001, 1002]));
}

#[tokio::test(start_paused = true)]
async fn follows_added_partitions_but_not_replaced_logs() {
    let (broker, backend) = start();
    let mut request = json!({"start": "latest", "follow": true});
    let first = scan(&backend, &request).await.unwrap();
    for name in ["cursor", "topic"] {
        request[name] = first[name].clone();
    }
    broker.append(1, at(0), b"a");
    let slice = scan(&backend, &request).await.unwrap();
    assert_eq!(column(&slice["records"], "partition"), json!([1]));
    broker.topic().logs[0].clear();
    assert_eq!(scan(&backend, &request).await.unwrap_err().into_message(), TRUNCATED);
    broker.topic().id = 1;
    assert!(scan(&backend, &request).await.unwrap_err().into_message().contains("recreated"));
}

/// Returns the timestamp, partition and offset of every match, in the order of the slices.
async fn scan_all(backend: &Backend, mut request: Value) -> Vec<[i64; 3]> {
    let mut found = Vec::new();
    loop {
        let slice = scan(backend, &request).await.unwrap();
        let position = |it: &Value| {
            ["timestamp_ms", "partition", "offset"].map(|name| it[name].as_i64().unwrap())
        };
        found.extend(slice["records"].as_array().unwrap().iter().map(position));
        if slice["is_done"] == true {
            return found;
        }
        for name in ["cursor", "topic", "window"] {
            request[name] = slice[name].clone();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn pages_through_every_match_once_in_both_directions() {
    let orders: [fn(i64) -> i64; 3] = [|it| it, |it| it * 7_919 % 1_009, |it| 1_000 - it];
    for (index, time) in orders.into_iter().enumerate() {
        let (broker, backend) = start();
        broker.append(1, at(0), b"a");
        broker.append(2, at(0), b"a");
        let mut expected = Vec::new();
        for number in 1..400 {
            // One partition is quiet, and one has large records.
            let partition = if number % 50 == 0 { 2 } else { number % 2 };
            let value =
                ["a", "b"][usize::from(number % 3 > 0)].repeat(1 + 9_000 * partition % 18_000);
            let number = number as i64;
            broker.append_at(time(number), partition, at(number), value.as_bytes());
            expected.extend(value.contains('b').then(|| [time(number), partition as i64, number]));
        }
        expected.sort_unstable();
        for (start, backward) in [("earliest", false), ("latest", true)] {
            let request = json!({"start": start, "backward": backward, "filter": {"text": "b"}});
            let mut found = scan_all(&backend, request).await;
            if index > 0 {
                found.sort_unstable();
            } else if backward {
                found.reverse();
            }
            assert_eq!(found, expected, "{index} {start}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn stop_time_finds_late_records() {
    let (broker, backend) = start();
    let time = |offset| if offset == 2 { 9_000 } else { offset % 2_995 };
    (1..3_000).for_each(|offset| broker.append_at(time(offset), 0, at(offset), b"b"));
    let request = json!({"stop": 5, "filter": {"text": "b"}});
    let found = Vec::from_iter(scan_all(&backend, request).await.into_iter().map(|it| it[2]));
    assert_eq!(found, [1, 3, 4, 5, 2_995, 2_996, 2_997, 2_998, 2_999]);
    let newest = scan(&backend, &json!({"start": "latest", "backward": true})).await.unwrap();
    assert_eq!(newest["scanned"], 100);
}

/// The mock finds offset 0 for every time, as a broker does if a marker with a later time is there.
#[tokio::test(start_paused = true)]
async fn start_time_excludes_records_on_its_other_side() {
    let (broker, backend) = start();
    (1..6).for_each(|offset| broker.append_at(10 * offset, 0, at(offset), b"a"));
    let backward =
        json!({"start": {"time": 30}, "backward": true, "stop": 20, "cursor": [[0, 0, 6]]});
    for (request, offsets) in [
        (json!({"start": {"time": 30}}), json!([3, 4, 5])),
        (json!({"start": {"time": 30}, "count": 2}), json!([3, 4])),
        (backward, json!([3, 2])),
    ] {
        let slice = scan(&backend, &request).await.unwrap();
        assert_eq!(column(&slice["records"], "offset"), offsets, "{request}");
    }
}

#[tokio::test(start_paused = true)]
async fn backward_scan_loses_nothing_when_a_quota_interrupts_its_window() {
    let (broker, backend) = start();
    (1..30).for_each(|offset| broker.append(0, at(offset), b"a"));
    broker.topic().throttle_ms = 900;
    let found = scan_all(&backend, json!({"start": "latest", "backward": true})).await;
    assert_eq!(Vec::from_iter(found.iter().map(|it| it[2])), Vec::from_iter((0..30).rev()));
}

#[tokio::test(start_paused = true)]
async fn rejects_unknown_syntax_unless_it_matches_literally() {
    let (broker, backend) = start();
    broker.append(0, at(1), br#"{"dir": "~/x"}"#);
    let search = async |field: &str| scan(&backend, &json!({"filter": {"field": field}})).await;
    assert!(matches!(search("dir=~x").await, Err(SourceError::Invalid(_))));
    assert_eq!(column(&search("dir=~/x").await.unwrap()["records"], "offset"), json!([1]));
    assert_eq!(search("dri=x").await.unwrap()["has_field"], false);
}

/// Scans, and asserts that the slot is free while the scan waits.
async fn scan_slowly(backend: &Backend) -> Value {
    let (request, later) = (json!({}), Instant::now() + 2 * SCHEMA_WAIT);
    let (slice, ()) = tokio::join!(scan(backend, &request), async {
        sleep_until(later).await;
        assert!(timeout_at(later, backend.limits.slot(&backend.owner)).await.unwrap().is_ok());
    });
    slice.unwrap()
}

#[tokio::test(start_paused = true)]
async fn reports_quota_instead_of_no_newest_records() {
    let (broker, backend) = start();
    broker.topic().throttle_ms = 20_000;
    broker.topic().faults.push_back(ErrorCode::NONE);
    let result = Box::pin(newest(&backend, &Readers::default(), "t")).await;
    assert!(matches!(result, Err(SourceError::Busy(_))), "{result:?}");
}

#[tokio::test(start_paused = true)]
async fn waits_for_quota_without_slot() {
    let (broker, backend) = start();
    broker.append(0, at(1), b"a");
    broker.topic().throttle_ms = 800;
    assert_eq!(scan_slowly(&backend).await["scanned"], 2);
}

#[derive(Debug)]
struct HungRegistry;

impl Transport for HungRegistry {
    fn send(&self, _: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        Box::pin(std::future::pending())
    }
}

#[tokio::test(start_paused = true)]
async fn waits_for_registry_without_slot() {
    let (broker, mut backend) = start();
    broker.append(0, at(1), b"\0\0\0\0\x01a");
    backend.schemas = Some(Schemas::new(Ok(RegistryClient::new(Arc::new(HungRegistry), TIMEOUT))));
    assert!(scan_slowly(&backend).await["records"][1]["value"]["error"].is_string());
}
