//! Single-partition consumers, and the final full read.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use barnabas_records::{BatchError, Batches};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use bytes::Bytes;
use tokio::sync::watch;

use super::{NoResponse, Router};
use crate::history::{History, Partition, Read, Value};

const VERSION: i16 = 11;
const BACKOFF: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const WAIT_MS: i32 = 500;
/// `IsolationLevel.READ_UNCOMMITTED`.
pub(super) const UNCOMMITTED: i8 = 0;

/// Consumes a partition from the beginning, occasionally seeking backwards.
#[derive(Debug)]
pub struct Consumer {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The partition to consume.
    pub partition: Partition,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl Consumer {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let mut offset = 0;
        while !*self.stop.borrow() {
            match fetch(&mut self.router, &self.partition, offset, WAIT_MS).await {
                Ok(fetched) => {
                    fetched.record(&self.history, &self.partition, offset);
                    offset = fetched.next(offset);
                    if offset > 0 && self.router.random().chance(0.002) {
                        let back = self.router.random().within(0..offset.unsigned_abs());
                        offset = i64::try_from(back).unwrap_or(0);
                    }
                }
                Err(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                    self.history.out_of_range(&self.partition, offset);
                    offset = self.history.start(&self.partition);
                    tokio::time::sleep(BACKOFF).await;
                }
                Err(_) => {
                    self.router.invalidate_leader(&self.partition);
                    tokio::time::sleep(BACKOFF).await;
                }
            }
        }
    }

    /// Fetches from the log start and from random older offsets, until stopped.
    pub async fn replay(mut self) {
        let mut high_watermark = 0;
        while !*self.stop.borrow() {
            tokio::time::sleep(self.router.random().millis(100..1_500)).await;
            let mut offset = self.history.start(&self.partition);
            let older = high_watermark - offset;
            if older > 0 && self.router.random().chance(0.7) {
                offset += self.router.random().within(0..older.unsigned_abs()) as i64;
            }
            match fetch(&mut self.router, &self.partition, offset, WAIT_MS).await {
                Ok(fetched) => {
                    fetched.record(&self.history, &self.partition, offset);
                    high_watermark = high_watermark.max(fetched.high_watermark);
                }
                // A deposed leader may end below the offsets that only other clients have seen.
                Err(ErrorCode::OFFSET_OUT_OF_RANGE) if offset <= high_watermark => {
                    self.history.out_of_range(&self.partition, offset);
                }
                Err(_) => self.router.invalidate_leader(&self.partition),
            }
        }
    }
}

/// Reads the records in `range`, retrying without a limit. Returns `None` if an offset is out of
/// range.
pub async fn read_range(
    router: &mut Router,
    partition: &Partition,
    range: Range<i64>,
) -> Option<Vec<Read>> {
    let (mut all, mut offset) = (Vec::new(), range.start);
    while offset < range.end {
        match fetch(router, partition, offset, WAIT_MS).await {
            Ok(fetched) => {
                offset = fetched.next(offset);
                all.extend(fetched.decoded.reads.into_iter().filter(|it| it.offset < range.end));
            }
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => return None,
            Err(_) => {
                router.invalidate_leader(partition);
                tokio::time::sleep(BACKOFF).await;
            }
        }
    }
    Some(all)
}

/// Reads a partition from the highest requested deletion offset to the high watermark, and at least
/// to the end offset that clients have seen.
///
/// # Errors
///
/// Returns the last error code on timeout.
pub async fn read_all(
    router: &mut Router,
    partition: &Partition,
    history: &History,
    max_wait: Duration,
) -> Result<Vec<Read>, ErrorCode> {
    let deadline = tokio::time::Instant::now() + max_wait;
    let end = history.end(partition);
    let mut all = Vec::new();
    let mut offset = history.start(partition);
    loop {
        match fetch(router, partition, offset, 0).await {
            Ok(fetched) => {
                fetched.record(history, partition, offset);
                offset = fetched.next(offset);
                all.extend(fetched.decoded.reads);
                let is_complete = offset >= fetched.high_watermark.max(end);
                if is_complete {
                    return Ok(all);
                }
                // Records above a high watermark that does not advance are not known to be lost.
                if tokio::time::Instant::now() > deadline {
                    return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
                }
                if offset >= fetched.high_watermark {
                    tokio::time::sleep(BACKOFF).await;
                }
            }
            Err(code) if tokio::time::Instant::now() > deadline => return Err(code),
            Err(_) => {
                router.invalidate_leader(partition);
                tokio::time::sleep(BACKOFF).await;
            }
        }
    }
}

pub(super) struct Fetched {
    pub(super) high_watermark: i64,
    pub(super) decoded: Decoded,
}

impl Fetched {
    pub(super) fn next(&self, offset: i64) -> i64 {
        self.decoded.reads.last().map_or(offset, |read| read.offset + 1)
    }

    fn record(&self, history: &History, partition: &Partition, offset: i64) {
        history.read(partition, offset, &self.decoded.reads);
        if let Some(base) = self.decoded.corrupt {
            history.corrupt_batch(partition, base);
        }
    }
}

pub(super) async fn fetch(
    router: &mut Router,
    partition: &Partition,
    offset: i64,
    max_wait_ms: i32,
) -> Result<Fetched, ErrorCode> {
    let data = fetch_partition(router, partition, offset, max_wait_ms, UNCOMMITTED).await?;
    let decoded = reads(&data, offset).map_err(|_| ErrorCode::CORRUPT_MESSAGE)?;
    Ok(Fetched { high_watermark: data.high_watermark, decoded })
}

/// Fetches from the partition leader, starting at `offset`.
pub(super) async fn fetch_partition(
    router: &mut Router,
    partition: &Partition,
    offset: i64,
    max_wait_ms: i32,
    isolation_level: i8,
) -> Result<PartitionData, ErrorCode> {
    let lost = |_: NoResponse| ErrorCode::NETWORK_EXCEPTION;
    let connection = router.leader(partition).await.map_err(lost)?;
    let max_bytes = if router.random().chance(0.2) { 200 } else { 1 << 20 };
    let requested = FetchPartition {
        partition: partition.number,
        fetch_offset: offset,
        current_leader_epoch: router.leader_epoch(partition),
        partition_max_bytes: max_bytes,
        ..FetchPartition::default()
    };
    let request = FetchRequest {
        replica_id: -1,
        max_wait_ms,
        min_bytes: 1,
        max_bytes: 1 << 20,
        isolation_level,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: partition.topic.to_string(),
            partitions: vec![requested],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    };
    let response = connection.call(VERSION, &request, REQUEST_TIMEOUT).await.map_err(lost)?;
    if response.error_code != ErrorCode::NONE {
        return Err(response.error_code);
    }
    let mut partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
    let data = partitions.next().ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)?;
    if data.error_code == ErrorCode::NONE { Ok(data) } else { Err(data.error_code) }
}

/// The records at and above the offset; an incomplete batch at the end is left out.
fn reads(data: &PartitionData, offset: i64) -> Result<Decoded, BatchError> {
    let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned());
    decode(bytes.unwrap_or_default(), offset)
}

#[derive(Debug, Default)]
pub(super) struct Decoded {
    /// Records before the first corrupt batch.
    pub(super) reads: Vec<Read>,
    /// The base offset of the first corrupt batch.
    corrupt: Option<i64>,
}

/// The records of batches, at and above an offset.
fn decode(bytes: Bytes, offset: i64) -> Result<Decoded, BatchError> {
    let mut decoded = Decoded::default();
    for batch in Batches::new(bytes) {
        let batch = batch?;
        if batch.verify().is_err() {
            decoded.corrupt = Some(batch.header.base_offset);
            break;
        }
        if batch.header.is_control() {
            continue;
        }
        let payload = batch.decompress(1 << 20)?;
        for record in batch.records(&payload) {
            let record = record?;
            if record.offset >= offset {
                let value = record.value.and_then(Value::parse);
                let epoch = batch.header.partition_leader_epoch;
                decoded.reads.push(Read { offset: record.offset, epoch, value });
            }
        }
    }
    Ok(decoded)
}
