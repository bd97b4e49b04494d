//! Reads partitions from their leaders, as long as somebody wants records.

use std::collections::BTreeMap;
use std::io;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

use barnabas_records::{BatchError, Batches, Codec, Record, RecordBatch};
use barnabas_wire::api::fetch::{FetchPartition, FetchTopic, PartitionData};
use barnabas_wire::api::{FetchRequest, FetchResponse};
use barnabas_wire::{ErrorCode, Records};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};

use super::aborted::Aborted;
use super::error::{ClientError, Rejection, Result};
use super::{Client, EARLIEST, Isolation, Metadata};
use crate::PeerAddress;

/// How long a broker waits for new records, ms.
const WAIT_MS: i32 = 500;
const RESPONSE_MAX: i32 = 16 << 20;
const PARTITION_MAX: i32 = 1 << 20;
/// Largest batch after decompression, bytes.
const BATCH_MAX: usize = 256 << 20;
/// How long no leader may answer before that is a failure.
const SILENCE_MAX: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(200);

/// Where a reader is in a partition.
#[derive(Clone, Copy, Debug)]
struct Progress {
    next: i64,
    /// Where it ends; never, if there is none.
    until: Option<i64>,
}

impl Progress {
    fn is_done(&self) -> bool {
        self.until.is_some_and(|until| self.next >= until)
    }
}

/// Where records go.
pub trait Sink {
    /// The error type of the sink and of [`Fetcher::run`].
    type Error: From<ClientError> + From<io::Error>;

    /// Takes a record of a batch with this codec. Breaks when no more are wanted.
    fn take(
        &mut self,
        topic: &str,
        partition: i32,
        codec: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>>;

    /// Is done when what was taken is where it belongs. The reader asks for no more until then. A
    /// failure that may pass would let it go on without these records: it has to be another one.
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

/// Reads partitions of one topic.
pub struct Fetcher<'a> {
    client: &'a Client,
    topic: &'a str,
    metadata: Metadata,
    isolation: Isolation,
    partitions: BTreeMap<i32, Progress>,
    /// Which partition is the first one of a request.
    turn: usize,
    /// When a broker answered last.
    answered: Instant,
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
        let (partitions, answered) = (BTreeMap::new(), Instant::now());
        Self {
            client,
            topic,
            metadata,
            isolation,
            partitions,
            turn: 0,
            answered,
            on_skip: |_, _, _| {},
        }
    }

    /// Sets a callback for offsets of a topic partition that were deleted before they were read.
    #[must_use]
    pub fn on_skip(self, on_skip: fn(&str, i32, Range<i64>)) -> Self {
        Self { on_skip, ..self }
    }

    /// Reads a partition from an offset on, up to another one if there is one.
    pub fn add(&mut self, partition: i32, next: i64, until: Option<i64>) {
        self.partitions.insert(partition, Progress { next, until });
    }

    /// Passes records on until no more are wanted, or all partitions are read to their ends.
    pub async fn run<S: Sink>(&mut self, sink: &mut S) -> Result<(), S::Error> {
        loop {
            let error = match self.read(sink).await {
                Err(FetchError::Client(ClientError::Rejected(refusal)))
                    if refusal.code == ErrorCode::OFFSET_OUT_OF_RANGE =>
                {
                    self.skip_deleted(refusal).await?;
                    continue;
                }
                Err(FetchError::Client(error)) => error,
                Err(FetchError::Sink(error)) => return Err(error),
                Ok(()) => return Ok(()),
            };
            if !may_pass(&error) || self.answered.elapsed() > SILENCE_MAX {
                return Err(error.into());
            }
            sleep(PAUSE).await;
            // The brokers that are left know the new leaders.
            let topic = [self.topic.to_owned()];
            if let Ok(metadata) = self.client.metadata(Some(&topic)).await {
                self.metadata = metadata;
            }
        }
    }

    /// Goes on with the first records that are left: a large topic loses its oldest ones while it
    /// is read.
    async fn skip_deleted(&mut self, refusal: Rejection) -> Result<()> {
        let left = self.partitions.iter().filter(|(_, progress)| !progress.is_done());
        let wanted = left.map(|(index, _)| ((self.topic.to_owned(), *index), EARLIEST)).collect();
        let starts = self.client.offsets(&self.metadata, &wanted, self.isolation).await?;
        let mut has_skipped = false;
        for ((topic, index), start) in starts {
            if let Some(progress) = self.partitions.get_mut(&index)
                && progress.next < start
            {
                (self.on_skip)(&topic, index, progress.next..start);
                progress.next = start;
                has_skipped = true;
            }
        }
        if has_skipped { Ok(()) } else { Err(refusal.into()) }
    }

    async fn read<S: Sink>(&mut self, sink: &mut S) -> Result<(), FetchError<S::Error>> {
        let mut waiting = FuturesUnordered::new();
        let mut leaders = BTreeMap::new();
        for (partition, _) in self.partitions.iter().filter(|(_, progress)| !progress.is_done()) {
            let leader = self.metadata.leader(self.topic, *partition)?;
            leaders.insert(leader.id, leader.clone());
        }
        for leader in leaders.into_values() {
            if let Some(request) = self.request(leader.id) {
                waiting.push(fetch(self.client, leader, request));
            }
        }
        while let Some((leader, response)) = waiting.next().await {
            let is_enough = self.take(response?, sink)?.is_break();
            sink.flush().await.map_err(FetchError::Sink)?;
            // Brokers were not silent while that took its time.
            self.answered = Instant::now();
            if is_enough {
                return Ok(());
            }
            if let Some(request) = self.request(leader.id) {
                waiting.push(fetch(self.client, leader, request));
            }
        }
        Ok(())
    }

    /// Asks a leader for what is not read yet; none when all of that is.
    fn request(&mut self, leader: i32) -> Option<FetchRequest> {
        let is_led = |partition: i32| {
            self.metadata.leader(self.topic, partition).is_ok_and(|found| found.id == leader)
        };
        let left = self.partitions.iter();
        let left = left.filter(|(partition, progress)| !progress.is_done() && is_led(**partition));
        let partition = |(partition, progress): (&i32, &Progress)| FetchPartition {
            partition: *partition,
            fetch_offset: progress.next,
            partition_max_bytes: PARTITION_MAX,
            ..FetchPartition::default()
        };
        let mut partitions: Vec<FetchPartition> = left.map(partition).collect();
        if partitions.is_empty() {
            return None;
        }
        // In a large topic, the first ones fill the answer.
        self.turn = (self.turn + 1) % partitions.len();
        partitions.rotate_left(self.turn);
        let topic = self.topic.to_owned();
        Some(FetchRequest {
            max_wait_ms: WAIT_MS,
            min_bytes: 1,
            max_bytes: RESPONSE_MAX,
            isolation_level: self.isolation.code(),
            topics: vec![FetchTopic { topic, partitions, ..FetchTopic::default() }],
            ..FetchRequest::default()
        })
    }

    fn take<S: Sink>(
        &mut self,
        response: FetchResponse,
        sink: &mut S,
    ) -> Result<ControlFlow<()>, FetchError<S::Error>> {
        Rejection::check(self.topic, response.error_code, None)?;
        self.answered = Instant::now();
        for partition in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            if self.take_partition(partition, sink)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn take_partition<S: Sink>(
        &mut self,
        data: PartitionData,
        sink: &mut S,
    ) -> Result<ControlFlow<()>, FetchError<S::Error>> {
        let (topic, index) = (self.topic, data.partition_index);
        Rejection::check(format!("{topic}-{index}"), data.error_code, None)?;
        let Some(progress) = self.partitions.get_mut(&index) else {
            return Ok(ControlFlow::Continue(()));
        };
        let mut aborted = Aborted::new(data.aborted_transactions.unwrap_or_default());
        let records = data.records.as_ref().and_then(Records::bytes).cloned();
        for batch in Batches::new(records.unwrap_or_default()) {
            let corrupt = |error: BatchError| {
                ClientError::InvalidResponse(format!("invalid batch in {topic}-{index}: {error}"))
            };
            let batch = batch.map_err(corrupt)?;
            if !aborted.hides(&batch.header) {
                let codec = batch.header.codec().map_err(corrupt)?;
                let records = open(&batch).map_err(corrupt)?;
                for record in batch.records(&records) {
                    let record = record.map_err(corrupt)?;
                    let is_past = progress.until.is_some_and(|until| record.offset >= until);
                    if record.offset < progress.next || is_past {
                        continue;
                    }
                    let flow = sink.take(topic, index, codec, &record);
                    if flow.map_err(|error| FetchError::Sink(S::Error::from(error)))?.is_break() {
                        return Ok(ControlFlow::Break(()));
                    }
                }
            }
            progress.next = progress.next.max(batch.header.next_offset());
        }
        Ok(ControlFlow::Continue(()))
    }
}

/// The records of a batch that arrived whole.
fn open(batch: &RecordBatch) -> Result<bytes::Bytes, BatchError> {
    batch.verify()?;
    batch.decompress(BATCH_MAX)
}

/// Whether other leaders, or the same ones in a moment, may answer.
fn may_pass(error: &ClientError) -> bool {
    let is_broken = matches!(error, ClientError::Unreachable(_) | ClientError::NoResponse(_));
    is_broken || error.is_transient()
}

/// Later versions name topics by their ids.
async fn fetch(
    client: &Client,
    leader: PeerAddress,
    request: FetchRequest,
) -> (PeerAddress, Result<FetchResponse>) {
    let response = client.send_in(&leader, 4, 12, request).await;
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
    use barnabas_wire::api::{ApiVersionsResponse, ListOffsetsResponse};
    use barnabas_wire::{ApiKey, Decoder, Message, RequestHeader, encode_response};
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::*;
    use crate::cluster::ClientConfig;

    impl Sink for String {
        type Error = Box<dyn std::error::Error>;

        fn take(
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

    /// The first offset that is left.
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
            let answer = match key {
                ApiKey::ApiVersions => encode_response(key, version, id, &versions()),
                ApiKey::ListOffsets => encode_response(key, version, id, &starts()),
                _ => {
                    let request = FetchRequest::decode(&mut body, version).unwrap();
                    let offset = request.topics[0].partitions[0].fetch_offset;
                    encode_response(key, version, id, &fetched(offset))
                }
            };
            stream.write_all(&answer.unwrap().bytes).await.unwrap();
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

    /// A topic with so many partitions on one broker.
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
    async fn records_that_were_deleted_meanwhile_are_skipped() {
        let client = Client::new(Arc::new(Broker), ClientConfig::new("test", Vec::new()));
        let mut output = String::new();
        let mut reader = Fetcher::new(&client, "t", metadata(1), Isolation::Committed);
        reader.add(0, 2, Some(START + 2));
        reader.run(&mut output).await.unwrap();
        assert_eq!(output, "5=a 6=b ");
    }

    #[tokio::test]
    async fn each_partition_has_its_turn() {
        let client = Client::new(Arc::new(Broker), ClientConfig::new("test", Vec::new()));
        let mut reader = Fetcher::new(&client, "t", metadata(3), Isolation::Committed);
        for index in 0..3 {
            reader.add(index, 0, None);
        }
        let mut first = || reader.request(1).unwrap().topics[0].partitions[0].partition;
        let mut seen = [first(), first(), first()];
        seen.sort_unstable();
        assert_eq!(seen, [0, 1, 2]);
    }
}
