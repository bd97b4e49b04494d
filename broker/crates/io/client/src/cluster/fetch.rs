//! Fetches records from partition leaders.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

use barnabas_records::{BatchError, Codec, Record};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::PartitionData;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};

use super::error::{ClientError, Rejection, Result};
use super::fetched::FetchedBatches;
use super::{Client, EARLIEST, FetchOptions, FetchedPartitions, Isolation, Metadata, Partition};
use crate::PeerAddress;

const WAIT: Duration = Duration::from_millis(500);
const RESPONSE_MAX: i32 = 16 << 20;
const PARTITION_MAX: i32 = 1 << 20;
/// The maximum size of a decompressed batch, in bytes.
const BATCH_MAX: usize = 256 << 20;
/// Retries stop after this long without a response from any leader.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_BACKOFF: Duration = Duration::from_millis(200);

/// The fetch position in a partition.
#[derive(Clone, Copy, Debug)]
struct Position {
    next: i64,
    /// The exclusive end offset, or `None` to keep fetching.
    until: Option<i64>,
}

impl Position {
    fn is_done(&self) -> bool {
        self.until.is_some_and(|until| self.next >= until)
    }
}

/// Receives the records of a [`Fetcher`].
pub trait Sink {
    /// The error type of the sink and of [`Fetcher::run`].
    type Error: From<ClientError> + From<io::Error>;

    /// Handles a record from a batch compressed with `codec`. Returns `Break` to stop fetching.
    fn on_record(
        &mut self,
        topic: &str,
        partition: i32,
        codec: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>>;

    /// Called after each batch: all records before the offset `next` were delivered. The offset
    /// also passes transaction markers and aborted records.
    fn on_progress(&mut self, _partition: &Partition, _next: i64) {}

    /// Called after each response. No further request is sent until it completes.
    fn flush(&mut self) -> impl Future<Output = Result<(), Self::Error>>;
}

/// Separates sink errors, which are never retried, from client errors.
enum FetchError<E> {
    Client(ClientError),
    Sink(E),
}

impl<E, C: Into<ClientError>> From<C> for FetchError<E> {
    fn from(error: C) -> Self {
        Self::Client(error.into())
    }
}

/// Reads partitions, with one request in flight per leader.
pub struct Fetcher<'a> {
    client: &'a Client,
    topic: &'a str,
    metadata: Metadata,
    isolation: Isolation,
    partitions: BTreeMap<Partition, Position>,
    /// Rotates the order of partitions in requests.
    rotation: usize,
    last_response: Instant,
    on_skip: fn(&str, i32, Range<i64>),
}

impl<'a> Fetcher<'a> {
    /// Creates a fetcher without partitions. `metadata` provides the initial leaders.
    pub fn new(
        client: &'a Client,
        topic: &'a str,
        metadata: Metadata,
        isolation: Isolation,
    ) -> Self {
        let (partitions, last_response) = (BTreeMap::new(), Instant::now());
        Self {
            client,
            topic,
            metadata,
            isolation,
            partitions,
            rotation: 0,
            last_response,
            on_skip: |_, _, _| {},
        }
    }

    /// Sets a callback for offsets of a topic partition that were deleted before they were read.
    #[must_use]
    pub fn on_skip(self, on_skip: fn(&str, i32, Range<i64>)) -> Self {
        Self { on_skip, ..self }
    }

    /// Assigns a partition, to be read from `next` up to the optional, exclusive offset `until`.
    pub fn add(&mut self, partition: i32, next: i64, until: Option<i64>) {
        self.assign((self.topic.to_owned(), partition), next, until);
    }

    /// Like [`Fetcher::add`], for a partition of any topic in the metadata.
    pub fn assign(&mut self, partition: Partition, next: i64, until: Option<i64>) {
        self.partitions.insert(partition, Position { next, until });
    }

    /// Delivers records until the sink breaks or all partitions reach their end offsets.
    pub async fn run<S: Sink>(&mut self, sink: &mut S) -> Result<(), S::Error> {
        loop {
            let error = match self.read(sink).await {
                Err(FetchError::Client(ClientError::Rejected(rejection)))
                    if rejection.code == ErrorCode::OFFSET_OUT_OF_RANGE =>
                {
                    self.skip_deleted(rejection).await?;
                    continue;
                }
                Err(FetchError::Client(error)) => error,
                Err(FetchError::Sink(error)) => return Err(error),
                Ok(()) => return Ok(()),
            };
            if !error.is_retriable() || self.last_response.elapsed() > RETRY_TIMEOUT {
                return Err(error.into());
            }
            sleep(RETRY_BACKOFF).await;
            // Leaders may have changed.
            let topics: BTreeSet<&String> = self.partitions.keys().map(|it| &it.0).collect();
            let topics: Vec<String> = topics.into_iter().cloned().collect();
            if let Ok(metadata) = self.client.metadata(Some(&topics)).await {
                self.metadata = metadata;
            }
        }
    }

    /// Advances to the log start offsets, because retention may delete records during a long read.
    async fn skip_deleted(&mut self, rejection: Rejection) -> Result<()> {
        let unfinished = self.partitions.iter().filter(|(_, position)| !position.is_done());
        let timestamps = unfinished.map(|(partition, _)| (partition.clone(), EARLIEST)).collect();
        let starts = self.client.offsets(&self.metadata, &timestamps, self.isolation).await?;
        let mut has_skipped = false;
        for (partition, start) in starts {
            if let Some(position) = self.partitions.get_mut(&partition)
                && position.next < start
            {
                (self.on_skip)(&partition.0, partition.1, position.next..start);
                position.next = start;
                has_skipped = true;
            }
        }
        if has_skipped { Ok(()) } else { Err(rejection.into()) }
    }

    async fn read<S: Sink>(&mut self, sink: &mut S) -> Result<(), FetchError<S::Error>> {
        let mut in_flight = FuturesUnordered::new();
        let mut leaders = BTreeMap::new();
        for (partition, _) in self.partitions.iter().filter(|(_, position)| !position.is_done()) {
            let leader = self.metadata.leader(&partition.0, partition.1)?;
            leaders.insert(leader.id, leader.clone());
        }
        for leader in leaders.into_values() {
            if let Some(positions) = self.positions(leader.id) {
                in_flight.push(fetch(self.client, leader, positions, self.isolation));
            }
        }
        while let Some((leader, response)) = in_flight.next().await {
            let flow = self.handle_response(response?, sink);
            // Other partitions may have delivered records before one failed.
            if !matches!(flow, Err(FetchError::Sink(_))) {
                sink.flush().await.map_err(FetchError::Sink)?;
            }
            let should_stop = flow?.is_break();
            // Time spent in the sink is excluded from the retry timeout.
            self.last_response = Instant::now();
            if should_stop {
                return Ok(());
            }
            if let Some(positions) = self.positions(leader.id) {
                in_flight.push(fetch(self.client, leader, positions, self.isolation));
            }
        }
        Ok(())
    }

    /// Returns the leader's unfinished partitions, if there are any.
    fn positions(&mut self, leader: i32) -> Option<Vec<(Partition, i64)>> {
        let is_led = |(topic, index): &Partition| {
            self.metadata.leader(topic, *index).is_ok_and(|found| found.id == leader)
        };
        let mut partitions: Vec<(&Partition, &Position)> = self.partitions.iter().collect();
        partitions.retain(|&(partition, position)| !position.is_done() && is_led(partition));
        if partitions.is_empty() {
            return None;
        }
        // Without rotation, the first partitions could fill every response.
        self.rotation = (self.rotation + 1) % partitions.len();
        partitions.rotate_left(self.rotation);
        Some(partitions.into_iter().map(|(it, position)| (it.clone(), position.next)).collect())
    }

    fn handle_response<S: Sink>(
        &mut self,
        response: FetchedPartitions,
        sink: &mut S,
    ) -> Result<ControlFlow<()>, FetchError<S::Error>> {
        self.last_response = Instant::now();
        for (partition, data) in response {
            if self.handle_partition(&partition, data, sink)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn handle_partition<S: Sink>(
        &mut self,
        partition: &Partition,
        data: PartitionData,
        sink: &mut S,
    ) -> Result<ControlFlow<()>, FetchError<S::Error>> {
        let (topic, index) = (partition.0.as_str(), partition.1);
        Rejection::check(format!("{topic}-{index}"), data.error_code, None)?;
        let Some(position) = self.partitions.get_mut(partition) else {
            return Ok(ControlFlow::Continue(()));
        };
        for batch in FetchedBatches::new(data, BATCH_MAX) {
            let corrupt = |error: BatchError| {
                ClientError::InvalidResponse(format!("invalid batch in {topic}-{index}: {error}"))
            };
            let batch = batch.map_err(corrupt)?;
            for record in batch.records() {
                let record = record.map_err(corrupt)?;
                let is_past = position.until.is_some_and(|until| record.offset >= until);
                if record.offset < position.next || is_past {
                    continue;
                }
                let flow = sink.on_record(topic, index, batch.codec, &record);
                if flow.map_err(|error| FetchError::Sink(S::Error::from(error)))?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            position.next = position.next.max(batch.next_offset());
            sink.on_progress(partition, position.next.min(position.until.unwrap_or(i64::MAX)));
        }
        Ok(ControlFlow::Continue(()))
    }
}

async fn fetch(
    client: &Client,
    leader: PeerAddress,
    positions: Vec<(Partition, i64)>,
    isolation: Isolation,
) -> (PeerAddress, Result<FetchedPartitions>) {
    let options = FetchOptions {
        wait: WAIT,
        partition_bytes: PARTITION_MAX,
        ..FetchOptions::new(isolation, RESPONSE_MAX)
    };
    let response = client.fetch(&leader, positions, options).await;
    (leader, response)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use barnabas_records::{BatchBuilder, BatchOptions};
    use barnabas_runtime::network::{Dialer, PeerStream};
    use barnabas_wire::api::api_versions::ApiVersion;
    use barnabas_wire::api::fetch::FetchableTopicResponse;
    use barnabas_wire::api::list_offsets::{
        ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
    };
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};
    use barnabas_wire::api::{
        ApiVersionsResponse, FetchRequest, FetchResponse, ListOffsetsResponse,
    };
    use barnabas_wire::{ApiKey, Decoder, Message, Records, RequestHeader, encode_response};
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::*;
    use crate::cluster::ClientConfig;

    impl Sink for String {
        type Error = Box<dyn std::error::Error>;

        fn on_record(
            &mut self,
            _: &str,
            _: i32,
            _: Codec,
            record: &Record<'_>,
        ) -> io::Result<ControlFlow<()>> {
            self.push_str(&format!("{}={} ", record.offset, record.value.unwrap().escape_ascii()));
            Ok(ControlFlow::Continue(()))
        }

        async fn flush(&mut self) -> Result<(), Self::Error> {
            Ok(())
        }
    }

    /// The log start offset.
    const START: i64 = 5;

    /// A broker that has two records.
    #[derive(Debug)]
    struct Broker;

    impl Dialer for Broker {
        fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            Box::pin(async {
                let (near, far) = duplex(1 << 16);
                tokio::spawn(serve(far));
                Ok(Box::new(near) as Box<dyn PeerStream>)
            })
        }
    }

    async fn serve(mut stream: DuplexStream) {
        while let Ok(size) = stream.read_u32().await {
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await.unwrap();
            let mut body = Decoder::new(frame.into());
            let header = RequestHeader::decode(&mut body).unwrap();
            let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
            let response = match key {
                ApiKey::ApiVersions => encode_response(key, version, id, &versions()),
                ApiKey::ListOffsets => encode_response(key, version, id, &starts()),
                _ => {
                    let request = FetchRequest::decode(&mut body, version).unwrap();
                    let offset = request.topics[0].partitions[0].fetch_offset;
                    encode_response(key, version, id, &fetched(offset))
                }
            };
            stream.write_all(&response.unwrap().bytes).await.unwrap();
        }
    }

    fn versions() -> ApiVersionsResponse {
        let api = |api_key, max_version| ApiVersion { api_key, min_version: 1, max_version };
        let api_keys = vec![api(1, 12), api(2, 7)];
        ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() }
    }

    fn starts() -> ListOffsetsResponse {
        let partition = ListOffsetsPartitionResponse {
            offset: START,
            ..ListOffsetsPartitionResponse::default()
        };
        let topic = ListOffsetsTopicResponse { name: "t".to_owned(), partitions: vec![partition] };
        ListOffsetsResponse { topics: vec![topic], ..ListOffsetsResponse::default() }
    }

    fn fetched(offset: i64) -> FetchResponse {
        let data = if offset < START {
            let error_code = ErrorCode::OFFSET_OUT_OF_RANGE;
            PartitionData { error_code, ..PartitionData::default() }
        } else {
            let options = BatchOptions { base_offset: START, ..BatchOptions::default() };
            let mut batch = BatchBuilder::new(options);
            batch.append(0, None, Some(b"a"));
            batch.append(0, None, Some(b"b"));
            let records = Some(Records::Inline(batch.build().to_bytes()));
            PartitionData { records, ..PartitionData::default() }
        };
        let topic = "t".to_owned();
        let partitions = vec![data];
        let topic =
            FetchableTopicResponse { topic, partitions, ..FetchableTopicResponse::default() };
        FetchResponse { responses: vec![topic], ..FetchResponse::default() }
    }

    /// A topic with `count` partitions on one broker.
    fn metadata(count: i32) -> Metadata {
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: 1,
            ..MetadataResponsePartition::default()
        };
        let partitions = (0..count).map(partition).collect();
        let topic = MetadataResponseTopic { partitions, ..MetadataResponseTopic::default() };
        let broker = PeerAddress { id: 1, host: "b".to_owned(), port: 9092 };
        let (brokers, topics) = ([(1, broker)].into(), [("t".to_owned(), topic)].into());
        Metadata { brokers, topics, ..Metadata::default() }
    }

    #[tokio::test]
    async fn skips_deleted_records() {
        let client = Client::new(Arc::new(Broker), ClientConfig::new("test", Vec::new()));
        let mut output = String::new();
        let mut fetcher = Fetcher::new(&client, "t", metadata(1), Isolation::Committed);
        fetcher.add(0, 2, Some(START + 2));
        fetcher.run(&mut output).await.unwrap();
        assert_eq!(output, "5=a 6=b ");
    }

    #[tokio::test]
    async fn requests_several_topics_together() {
        let client = Client::new(Arc::new(Broker), ClientConfig::new("test", Vec::new()));
        let mut metadata = metadata(1);
        let topic = metadata.topics["t"].clone();
        metadata.topics.insert("u".to_owned(), topic);
        let mut fetcher = Fetcher::new(&client, "t", metadata, Isolation::Committed);
        fetcher.add(0, 3, None);
        fetcher.assign(("u".to_owned(), 0), 7, None);
        let expected = [(("u".to_owned(), 0), 7), (("t".to_owned(), 0), 3)];
        assert_eq!(fetcher.positions(1).unwrap(), expected);
    }

    #[tokio::test]
    async fn rotates_partitions_between_requests() {
        let client = Client::new(Arc::new(Broker), ClientConfig::new("test", Vec::new()));
        let mut fetcher = Fetcher::new(&client, "t", metadata(3), Isolation::Committed);
        for index in 0..3 {
            fetcher.add(index, 0, None);
        }
        let mut first = || fetcher.positions(1).unwrap()[0].0.1;
        let mut seen = [first(), first(), first()];
        seen.sort_unstable();
        assert_eq!(seen, [0, 1, 2]);
    }
}
