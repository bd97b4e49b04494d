//! Fetch and ListOffsets below the local start offset.

use std::sync::Arc;

use barnabas_partitions::Replica;
use barnabas_records::{BatchBuilder, BatchOptions, Batches, ControlType, EncodedBatch};
use barnabas_server::http::HttpServer;
use barnabas_storage::ExportRequest;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::{FetchRequest, PartitionData};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use bytes::Bytes;

use super::server::{self, TOPIC, fetch};
use crate::support::{Broker, Offloader, StoreMode, TIMEOUT, replica, requests};

const CACHE_BYTES: u64 = 64 << 20;
/// Longer than any test.
const FOREVER_MS: i32 = 3_600_000;
const LONG_WAIT: (&str, &str) = ("remote.fetch.max.wait.ms", "3600000");
const SHORT_WAIT: (&str, &str) = ("remote.fetch.max.wait.ms", "20");

struct Tiered {
    server: Broker,
    store: Offloader,
}

impl Tiered {
    async fn start(partitions: i32, cache_bytes: u64, configs: &[(&str, &str)]) -> Self {
        let topic = [("remote.storage.enable", "true"), ("retention.ms", "-1")];
        let server = server::start(partitions, &topic).await;
        Self { store: Offloader::attach(&server.node, cache_bytes, configs).await, server }
    }

    fn replica(&self, partition: i32) -> Arc<Replica> {
        replica::find(&self.server.node, TOPIC, partition)
    }

    fn append(&self, partition: i32, batches: &[EncodedBatch]) {
        for batch in batches {
            replica::append(&self.server.node, &self.replica(partition), batch.clone());
        }
    }

    /// Appends a remote segment.
    async fn offload(&self, partition: i32, batches: &[EncodedBatch]) {
        self.append(partition, batches);
        self.store.offload(&self.replica(partition)).await;
    }

    async fn fetch(&self, request: FetchRequest) -> Vec<PartitionData> {
        let mut client = self.server.connect().await;
        let response = tokio::time::timeout(TIMEOUT, client.call(13, &request)).await;
        response.unwrap().responses.remove(0).partitions
    }

    /// Fetches from partition 0 until there are records or an error.
    async fn read(&self, offset: i64) -> PartitionData {
        self.fetch(fetch(&[(0, offset)], 1, FOREVER_MS)).await.remove(0)
    }

    /// Like [`Self::read`], but retries storage errors.
    async fn read_with_retries(&self, offset: i64) -> PartitionData {
        for _ in 0..1_000 {
            let data = self.read(offset).await;
            if data.error_code != ErrorCode::KAFKA_STORAGE_ERROR {
                return data;
            }
        }
        panic!("the storage error persists");
    }

    /// The bytes of partition 0.
    async fn read_all(&self) -> Vec<u8> {
        let (mut next, mut all) = (0, Vec::new());
        while next < self.replica(0).high_watermark() {
            for batch in Batches::new(bytes(&self.read(next).await)).map(Result::unwrap) {
                next = batch.header.next_offset();
                all.extend_from_slice(batch.bytes());
            }
        }
        all
    }

    /// Looks up `timestamp` in the first `count` partitions.
    async fn list(&self, count: i32, timestamp: i64, timeout_ms: i32) -> Vec<(ErrorCode, i64)> {
        let partition = |partition_index| ListOffsetsPartition {
            partition_index,
            timestamp,
            ..Default::default()
        };
        let partitions = (0..count).map(partition).collect();
        let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }];
        let request =
            ListOffsetsRequest { replica_id: -1, topics, timeout_ms, ..Default::default() };
        let response = self.server.connect().await.call(11, &request).await;
        response.topics[0].partitions.iter().map(|it| (it.error_code, it.offset)).collect()
    }

    async fn expect_offsets(&self, expected: &[(i64, i64)]) {
        for &(timestamp, offset) in expected {
            assert_eq!(
                self.list(1, timestamp, 0).await,
                [(ErrorCode::NONE, offset)],
                "{timestamp}"
            );
        }
    }
}

fn plain(timestamps: &[i64], value_bytes: usize) -> EncodedBatch {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for timestamp in timestamps {
        batch.append(*timestamp, None, Some(&vec![7; value_bytes]));
    }
    batch.build()
}

fn bytes(data: &PartitionData) -> Bytes {
    assert_eq!(data.error_code, ErrorCode::NONE);
    data.records.as_ref().unwrap().bytes().unwrap().clone()
}

fn base_offsets(data: &PartitionData) -> Vec<i64> {
    Batches::new(bytes(data)).map(|batch| batch.unwrap().header.base_offset).collect()
}

#[tokio::test]
async fn serves_same_bytes_as_local_log_with_any_cache_size() {
    for (cache_bytes, downloads) in [(CACHE_BYTES, 2), (1 << 20, 4)] {
        let tiered = Tiered::start(1, cache_bytes, &[]).await;
        tiered.append(0, &vec![plain(&[1, 2], 150_000); 16]);
        let local = tiered.read_all().await;
        tiered.offload(0, &[]).await;
        assert!(tiered.read_all().await == local && tiered.read_all().await == local);
        assert_eq!(tiered.store.await_downloads(0).await, downloads);
        let series = "kafka_server_brokertopicmetrics_remotefetchbytes_total";
        let counted = format!("{series}{{topic=\"{TOPIC}\"}} {}\n", 2 * local.len());
        assert!(tiered.server.node.metrics().contains(&counted));
    }
}

#[tokio::test]
async fn follows_local_start_and_log_start() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[LONG_WAIT]).await;
    for offset in 0..3 {
        tiered.offload(0, &[plain(&[1], 1)]).await;
        // Waits for the bucket although the request asks for no wait.
        assert_eq!(base_offsets(&tiered.fetch(fetch(&[(0, offset)], 0, 0)).await[0]), [offset]);
    }
    tiered.replica(0).delete_records(1).unwrap();
    assert_eq!(tiered.read(0).await.error_code, ErrorCode::OFFSET_OUT_OF_RANGE);
    let follower = FetchRequest { replica_id: 2, ..fetch(&[(0, 1)], 1, FOREVER_MS) };
    assert_eq!(
        tiered.fetch(follower).await[0].error_code,
        ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE
    );
}

#[tokio::test]
async fn hides_local_start_from_followers_without_bucket() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[]).await;
    tiered.offload(0, &[plain(&[1, 2], 1)]).await;
    for (replica_id, expected) in [(-1, 2), (2, 0)] {
        let request = ListOffsetsRequest { replica_id, ..requests::list_offsets(TOPIC, -4) };
        let response = tiered.server.connect().await.call(11, &request).await;
        assert_eq!(response.topics[0].partitions[0].offset, expected);
    }
}

#[tokio::test]
async fn downloads_in_parallel_without_delaying_live_partition() {
    let tiered = Tiered::start(3, CACHE_BYTES, &[LONG_WAIT]).await;
    tiered.offload(0, &[plain(&[1], 1)]).await;
    tiered.offload(1, &[plain(&[1], 1)]).await;
    tiered.store.set_mode(StoreMode::Hung);
    let all = || tiered.fetch(fetch(&[(0, 0), (1, 0), (2, 0)], 1, FOREVER_MS));
    let produce = async {
        tiered.store.await_downloads(2).await;
        // An append to a remote partition must not end the wait.
        tiered.append(0, &[plain(&[1], 1)]);
        tiered.list(1, -1, 0).await;
        tiered.append(2, &[plain(&[1], 1)]);
    };
    let (woken, ()) = tokio::join!(all(), produce);
    for response in [woken, all().await] {
        assert_eq!(
            response.iter().map(base_offsets).collect::<Vec<_>>(),
            [vec![], vec![], vec![0]]
        );
    }
    tiered.store.set_mode(StoreMode::Healthy);
    assert_eq!(base_offsets(&tiered.read(0).await), [0]);
    assert_eq!(tiered.store.await_downloads(0).await, 2);
}

#[tokio::test]
async fn skips_gap_at_end_of_remote_records() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[]).await;
    let (replica, bucket) = (tiered.replica(0), &tiered.store.bucket);
    tiered.append(0, &[plain(&[1], 1), plain(&[1], 1)]);
    let first = ExportRequest { from: 0, until: 1, max_bytes: u64::MAX, previous: None };
    let mut compacted = replica.log.export(&first).unwrap().unwrap();
    compacted.index.end_offset = 2;
    let id = tiered.store.offload(&replica).await.id.partition;
    let mut writer = bucket.edit(id, TOPIC, 0).await.unwrap();
    let mut manifest = writer.manifest().clone();
    let segment = bucket.upload(id, manifest.next_committer(), &Arc::new(compacted)).await;
    assert!(manifest.replace(segment.unwrap()));
    writer.commit(manifest).await.unwrap();
    tiered.append(0, &[plain(&[1], 1)]);
    assert_eq!(base_offsets(&tiered.read(1).await), [2]);
}

#[tokio::test]
async fn reads_ahead_of_consumer() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[]).await;
    tiered.offload(0, &vec![plain(&[1], 900_000); 5]).await;
    assert_eq!(base_offsets(&tiered.read(0).await), [0]);
    tiered.store.await_downloads(2).await;
}

#[tokio::test]
async fn reports_failures_and_corruption_as_retriable() {
    let scenario = async |mode: StoreMode| {
        let tiered = Tiered::start(1, CACHE_BYTES, &[SHORT_WAIT]).await;
        tiered.offload(0, &[plain(&[1], 1)]).await;
        tiered.store.set_mode(mode);
        assert_eq!(tiered.read(0).await.error_code, ErrorCode::KAFKA_STORAGE_ERROR);
        assert_eq!(tiered.list(1, 0, 0).await, [(ErrorCode::KAFKA_STORAGE_ERROR, -1)]);
        tiered.store.set_mode(StoreMode::Healthy);
        assert_eq!(base_offsets(&tiered.read_with_retries(0).await), [0]);
    };
    tokio::join!(Box::pin(scenario(StoreMode::Failing)), Box::pin(scenario(StoreMode::Corrupting)));
}

#[tokio::test]
async fn rejects_missing_segment_and_other_lineage_until_manifest_changes() {
    let scenario = async |is_missing: bool| {
        let tiered = Tiered::start(1, CACHE_BYTES, &[SHORT_WAIT]).await;
        tiered.append(0, &[plain(&[1], 1)]);
        let segment = tiered.store.offload(&tiered.replica(0)).await;
        let mut wrong = segment.clone();
        if is_missing {
            wrong.id.nonce ^= 1;
        } else {
            wrong.epochs[0].epoch = 5;
        }
        let mut writer = tiered.store.bucket.edit(segment.id.partition, TOPIC, 0).await.unwrap();
        let mut manifest = writer.manifest().clone();
        manifest.replace(wrong);
        writer.commit(manifest).await.unwrap();
        assert_eq!(tiered.read(0).await.error_code, ErrorCode::KAFKA_STORAGE_ERROR);
        let mut manifest = writer.manifest().clone();
        manifest.replace(segment);
        writer.commit(manifest).await.unwrap();
        assert_eq!(base_offsets(&tiered.read_with_retries(0).await), [0]);
    };
    tokio::join!(Box::pin(scenario(true)), Box::pin(scenario(false)));
}

#[tokio::test]
async fn lists_aborts_from_later_remote_and_local_segments() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[]).await;
    let data = |id| requests::record(requests::transactional(id, 0), 1, None, Some(b"value"));
    let abort = |id| replica::marker(id, ControlType::Abort, 1);
    tiered.offload(0, &[data(1), data(2), data(3), data(4), abort(1)]).await;
    tiered.offload(0, &[data(5), replica::marker(3, ControlType::Commit, 1)]).await;
    tiered.offload(0, &[abort(2), abort(5)]).await;
    let committed = async |offset: i64| {
        let request = FetchRequest { isolation_level: 1, ..fetch(&[(0, offset)], 1, FOREVER_MS) };
        let found = tiered.fetch(request).await.remove(0);
        let aborted = found.aborted_transactions.iter().flatten().map(|it| it.producer_id);
        (base_offsets(&found), aborted.collect::<Vec<_>>())
    };
    assert_eq!(committed(0).await, (vec![0, 1, 2], vec![1, 2]), "producer 4 holds the LSO");
    tiered.append(0, &[data(6), abort(6), abort(4)]);
    assert_eq!(committed(0).await, (vec![0, 1, 2, 3, 4], vec![1, 2, 4]));
    assert_eq!(committed(5).await, (vec![5, 6], vec![2, 5, 4]));
    assert_eq!(committed(8).await, (vec![8], vec![5, 4]));
}

#[tokio::test]
async fn lists_no_pending_upload_unless_broker_enables_tiering() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[]).await;
    tiered.append(0, &[plain(&[10], 1)]);
    tiered.expect_offsets(&[(-2, 0), (-4, 0), (-5, -1), (-6, -1)]).await;
}

#[tokio::test]
async fn lists_offsets_across_remote_and_local_records() {
    let tiered = Tiered::start(1, CACHE_BYTES, &[]).await;
    tiered.expect_offsets(&[(-4, 0), (-5, -1), (-6, -1)]).await;
    tiered.offload(0, &[plain(&[10, 20], 200_000), plain(&[90, 30], 1)]).await;
    tiered.offload(0, &[plain(&[40, 60], 1)]).await;
    tiered.append(0, &[plain(&[50, 60], 1)]);
    tiered.expect_offsets(&[(-2, 0), (-3, 2), (-4, 6), (-5, 5), (-6, 6)]).await;
    tiered.expect_offsets(&[(0, 0), (15, 1), (25, 2), (91, -1)]).await;
    tiered.replica(0).delete_records(3).unwrap();
    tiered.expect_offsets(&[(0, 3), (45, 5), (-3, 5)]).await;
    tiered.append(0, &[plain(&[70], 1)]);
    tiered.expect_offsets(&[(65, 8), (-3, 8)]).await;
}

#[tokio::test]
async fn times_out_only_remote_partitions() {
    let tiered = Tiered::start(2, CACHE_BYTES, &[SHORT_WAIT]).await;
    tiered.offload(0, &[plain(&[1], 1)]).await;
    tiered.append(1, &[plain(&[1], 1)]);
    tiered.store.set_mode(StoreMode::Hung);
    let listed = tiered.list(2, 0, 20).await;
    assert_eq!(listed, [(ErrorCode::REQUEST_TIMED_OUT, -1), (ErrorCode::NONE, 0)]);
    assert!(bytes(&tiered.fetch(fetch(&[(0, 0)], 1, 0)).await[0]).is_empty());
}

#[tokio::test]
async fn quota_withholds_only_remote_records() {
    let quota = ("remote.log.manager.fetch.max.bytes.per.second", "1");
    let tiered = Tiered::start(2, CACHE_BYTES, &[quota]).await;
    tiered.offload(0, &[plain(&[1], 10_000)]).await;
    tiered.append(1, &[plain(&[1], 1)]);
    assert_eq!(base_offsets(&tiered.read(0).await), [0]);
    let both = tiered.fetch(fetch(&[(0, 0), (1, 0)], 1, FOREVER_MS)).await;
    assert_eq!(both.iter().map(base_offsets).collect::<Vec<_>>(), [vec![], vec![0]]);
}
