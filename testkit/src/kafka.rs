//! A minimal Kafka test client: one connection, with optional pipelining. It never follows
//! Metadata, so it works through a port-forward, and its overhead is negligible in benchmarks.

mod admin;
mod authentication;
pub mod bulk;
mod socket;
mod state;

pub use authentication::ClientSecurity;
pub use socket::Socket;
pub use state::{Partition, Quorum};

use std::io::{Read, Write};
use std::time::{Duration, Instant};

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic};
use barnabas_wire::api::produce::{
    PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData,
};
use barnabas_wire::{Decoder, ErrorCode, Message, Request, ResponseHeader, encode_request};
use bytes::{Bytes, BytesMut};

use crate::error::{Context, Failure, Result};
use crate::{ensure, fail};

/// A Produce version that uses topic names and that both Barnabas and Apache Kafka 4.4 support.
pub const PRODUCE_VERSION: i16 = 11;
/// A Fetch version that uses topic names and that both Barnabas and Apache Kafka 4.4 support.
pub const FETCH_VERSION: i16 = 12;

/// The maximum response size in bytes.
const RESPONSE_MAX: usize = 128 * 1024 * 1024;
const CLIENT_ID: Option<&str> = Some("barnabas-e2e");

/// A connection to one broker.
pub struct Connection {
    stream: Socket,
    /// Reused once the previous response is dropped. musl would map and fault in each large one.
    buffer: BytesMut,
    sent: u64,
    received: u64,
}

impl Connection {
    fn new(stream: Socket) -> Self {
        Self { stream, buffer: BytesMut::new(), sent: 0, received: 0 }
    }

    /// Opens a plaintext connection.
    ///
    /// # Errors
    ///
    /// Fails if the address is unreachable.
    pub fn open(address: &str) -> Result<Self> {
        Ok(Self::new(Socket::connect(address)?))
    }

    /// Sets the timeout for reading responses.
    ///
    /// # Errors
    ///
    /// Fails if the socket option cannot be set.
    pub fn set_read_timeout(&self, limit: Duration) -> Result<()> {
        Ok(self.stream.tcp().set_read_timeout(Some(limit))?)
    }

    /// Connects, retrying until the broker listens.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses.
    pub fn open_within(address: &str, limit: Duration) -> Result<Self> {
        let deadline = Instant::now() + limit;
        loop {
            match Self::open(address) {
                Ok(connection) => return Ok(connection),
                Err(error) if Instant::now() > deadline => return Err(error),
                Err(_) => std::thread::sleep(Duration::from_millis(1)),
            }
        }
    }

    /// A second handle on the same connection, to read while another thread writes.
    ///
    /// # Errors
    ///
    /// Fails if the socket cannot be duplicated or uses TLS.
    pub fn try_clone(&self) -> Result<Self> {
        Ok(Self::new(self.stream.try_clone()?))
    }

    /// Sends a request and waits for its response.
    ///
    /// # Errors
    ///
    /// Fails if the connection closes or the response is malformed.
    pub fn request<R: Request>(&mut self, request: &R, version: i16) -> Result<R::Response> {
        self.send(&frame(request, version)?)?;
        self.receive::<R>(version)
    }

    /// The bytes sent and received through this handle, without TLS overhead.
    pub fn transferred(&self) -> [u64; 2] {
        [self.sent, self.received]
    }

    /// Sends an encoded frame.
    ///
    /// # Errors
    ///
    /// Fails if the connection is closed.
    pub fn send(&mut self, frame: &[u8]) -> Result<()> {
        self.sent += frame.len() as u64;
        Ok(self.stream.write_all(frame)?)
    }

    /// Waits for the response to the oldest in-flight request.
    ///
    /// # Errors
    ///
    /// Fails if the connection closes or the response is malformed.
    pub fn receive<R: Request>(&mut self, version: i16) -> Result<R::Response> {
        let mut decoder = Decoder::new(self.receive_bytes()?);
        ResponseHeader::decode(&mut decoder, R::KEY, version)?;
        Ok(R::Response::decode(&mut decoder, version)?)
    }

    /// Reads a frame and strips its size prefix.
    ///
    /// # Errors
    ///
    /// Fails if the connection closes or the frame is too large.
    pub fn receive_bytes(&mut self) -> Result<Bytes> {
        let mut size = [0; 4];
        self.stream.read_exact(&mut size).context("the broker closed the connection")?;
        let size = usize::try_from(i32::from_be_bytes(size)).unwrap_or(usize::MAX);
        ensure!(size <= RESPONSE_MAX, "response too large: {size} bytes");
        self.buffer.resize(size, 0);
        self.stream.read_exact(&mut self.buffer).context("the response is truncated")?;
        self.received += (size_of::<i32>() + size) as u64;
        Ok(self.buffer.split().freeze())
    }

    /// Produces a batch, retrying until the partition has a leader.
    ///
    /// # Errors
    ///
    /// Fails if the error is not transient or persists for 60 s.
    pub fn produce(&mut self, topic: &str, partition: i32, batch: Bytes) -> Result<i64> {
        let request = produce_request(topic, partition, batch);
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let response = self.request(&request, PRODUCE_VERSION)?;
            match acknowledged(&response) {
                Ok(offset) => return Ok(offset),
                Err(code) if !is_transient(code) || Instant::now() > deadline => {
                    fail!("producing to {topic}-{partition}: {code:?}");
                }
                Err(_) => std::thread::sleep(Duration::from_millis(1)),
            }
        }
    }

    /// Produces a record to partition 0, in a transaction that stays open for 10 minutes.
    ///
    /// # Errors
    ///
    /// Fails if the broker returns an error.
    pub fn produce_uncommitted(
        &mut self,
        transactional_id: &str,
        topic: &str,
        value: &[u8],
    ) -> Result<()> {
        let (id, epoch) = self.begin_transaction(transactional_id, topic, 600_000)?;
        let mut batch = BatchBuilder::new(BatchOptions {
            producer: ProducerFields { id, epoch, base_sequence: 0 },
            transactional: true,
            ..BatchOptions::default()
        });
        batch.append(now_ms(), None, Some(value));
        let mut request = produce_request(topic, 0, batch.build().to_bytes());
        request.transactional_id = Some(transactional_id.to_owned());
        let response = self.request(&request, PRODUCE_VERSION)?;
        ensure!(acknowledged(&response).is_ok(), "failed to produce: {response:?}");
        Ok(())
    }

    /// Fetches from the given `(partition, offset)` positions.
    ///
    /// # Errors
    ///
    /// Fails if any partition returns an error.
    pub fn fetch(&mut self, topic: &str, from: &[(i32, i64)]) -> Result<FetchResponse> {
        self.fetch_with(topic, &fetch_request(topic, from))
    }

    /// Like [`Connection::fetch`], with a custom request.
    ///
    /// # Errors
    ///
    /// See [`Connection::fetch`].
    pub fn fetch_with(&mut self, topic: &str, request: &FetchRequest) -> Result<FetchResponse> {
        let response = self.request(request, FETCH_VERSION)?;
        for partition in response.responses.iter().flat_map(|topic| &topic.partitions) {
            let code = partition.error_code;
            let index = partition.partition_index;
            ensure!(code == ErrorCode::NONE, "fetching {topic}-{index}: {code:?}");
        }
        Ok(response)
    }
}

/// Encodes a request with its size prefix.
///
/// # Errors
///
/// Fails if the request cannot be encoded in this version.
pub fn frame<R: Request>(request: &R, version: i16) -> Result<Bytes> {
    Ok(encode_request(version, 1, CLIENT_ID, request)?.bytes)
}

/// A request to append a batch, acknowledged by all replicas.
pub fn produce_request(topic: &str, partition: i32, batch: Bytes) -> ProduceRequest {
    ProduceRequest {
        transactional_id: None,
        acks: -1,
        timeout_ms: 30_000,
        topic_data: vec![TopicProduceData {
            name: topic.to_owned(),
            partition_data: vec![PartitionProduceData { index: partition, records: Some(batch) }],
            ..TopicProduceData::default()
        }],
    }
}

/// Returns the base offset of the acknowledged batch.
///
/// # Errors
///
/// Fails if a partition returns an error, with the first error code.
pub fn acknowledged(response: &ProduceResponse) -> std::result::Result<i64, ErrorCode> {
    let mut offset = -1;
    for partition in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
        if partition.error_code != ErrorCode::NONE {
            return Err(partition.error_code);
        }
        offset = partition.base_offset;
    }
    Ok(offset)
}

/// A batch of records, all with the same timestamp and without keys.
pub fn batch<'a>(timestamp_ms: i64, values: impl IntoIterator<Item = &'a [u8]>) -> Bytes {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for value in values {
        builder.append(timestamp_ms, None, Some(value));
    }
    builder.build().to_bytes()
}

/// Milliseconds since the Unix epoch.
pub fn now_ms() -> i64 {
    let now = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

/// A Fetch request for the given `(partition, offset)` positions.
pub fn fetch_request(topic: &str, from: &[(i32, i64)]) -> FetchRequest {
    let partitions = from
        .iter()
        .map(|(partition, offset)| FetchPartition {
            partition: *partition,
            fetch_offset: *offset,
            partition_max_bytes: 1024 * 1024,
            ..FetchPartition::default()
        })
        .collect();
    FetchRequest {
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 50 * 1024 * 1024,
        topics: vec![FetchTopic { topic: topic.to_owned(), partitions, ..FetchTopic::default() }],
        ..FetchRequest::default()
    }
}

fn is_transient(code: ErrorCode) -> bool {
    [
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode::LEADER_NOT_AVAILABLE,
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::NOT_COORDINATOR,
    ]
    .contains(&code)
}

/// Reads a partition's record values from `start` until `end` is reached.
///
/// # Errors
///
/// Fails if a fetch fails or a batch is malformed.
pub fn read_values(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    start: i64,
    end: i64,
) -> Result<Vec<Vec<u8>>> {
    let mut values = Vec::new();
    let mut offset = start;
    while offset < end {
        let response = connection.fetch(topic, &[(partition, offset)])?;
        let before = offset;
        for data in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            let records = data.records.unwrap_or_default();
            let Some(bytes) = records.bytes().cloned() else { continue };
            for batch in barnabas_records::Batches::new(bytes) {
                let batch = batch.map_err(|error| Failure::new(format!("{error}")))?;
                batch.verify()?;
                let payload = batch.decompress(RESPONSE_MAX)?;
                for record in batch.records(&payload) {
                    let record = record?;
                    // A fetch may begin with earlier records of the same batch.
                    if record.offset < start {
                        continue;
                    }
                    values.push(record.value.unwrap_or_default().to_vec());
                }
                offset = offset.max(batch.header.last_offset() + 1);
            }
        }
        ensure!(offset > before, "empty fetch from {topic}-{partition} at {offset}");
    }
    Ok(values)
}
