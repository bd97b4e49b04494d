//! Clients whose requests need more memory than the broker has. The broker may respond to them or
//! close their connections.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use barnabas_records::{BatchHeader, Codec, EncodedBatch, varint};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, FETCH_VERSION, PRODUCE_VERSION};
use barnabas_testkit::{ensure, fail};
use barnabas_wire::api::create_topics::CreateTopicsRequest;
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::describe_groups::DescribeGroupsRequest;
use barnabas_wire::api::metadata::MetadataRequest;
use barnabas_wire::api::produce::PartitionProduceData;
use bytes::Bytes;

use super::state::{self, BACKLOG, BACKLOG_PARTITIONS, COUNT, OTHER_TOPICS, TARGET};

const ROUNDS_MAX: usize = 1_000;
const PAUSE: Duration = Duration::from_secs(2);
/// How long the broker may delay a request.
const TIMEOUT: Duration = Duration::from_secs(120);
const STALLED_CLIENTS: usize = 400;
/// How long stalled clients stay connected. New ones follow, since the broker may close them.
const STALL: Duration = Duration::from_secs(15);
/// The most entries that a read, a Fetch or a Produce may list.
const ENTRIES_MAX: i32 = 100_000;
const CONFIGS_VERSION: i16 = 4;
const METADATA_VERSION: i16 = 12;
/// The magic number, and a header that asks for 128 MiB, the most that decoders accept by default.
const ZSTD_HEADER: [u8; 6] = [0x28, 0xb5, 0x2f, 0xfd, 0, (27 - 10) << 3];
const ZSTD_VALUE_BYTES: i32 = 100_000;
/// Enough records to fill the window.
const ZSTD_RECORDS: i32 = 1_400;
const ZSTD_CLIENTS: usize = 8;

/// Concurrent clients with one request each.
pub(super) struct Load {
    pub name: &'static str,
    frames: Vec<Bytes>,
    /// Whether the clients never read their responses.
    is_stalled: bool,
}

pub(super) struct Loads {
    /// Run alone and together.
    pub required: Vec<Load>,
    /// Run only alone.
    pub variants: Vec<Load>,
}

impl Loads {
    pub(super) fn encode() -> Result<Self> {
        let load = |name, frames| Load { name, frames, is_stalled: false };
        let stalled =
            |name, frame| Load { name, frames: vec![frame; STALLED_CLIENTS], is_stalled: true };
        let configs = |request| kafka::frame(&request, CONFIGS_VERSION);
        let all_configs = configs(describe_all_configs())?;
        let repeated_configs =
            |count| configs(describe_configs((0..count).map(|_| TARGET.to_owned())));
        let zstd = kafka::produce_request(TARGET, 0, zstd_batch(ZSTD_RECORDS)?);
        let zstd = kafka::frame(&zstd, PRODUCE_VERSION)?;
        let required = vec![
            load("DescribeConfigs of all topics, with documentation", vec![all_configs]),
            load("DescribeGroups of 16 MB", vec![describe_groups(1_600_000)?]),
            load("DescribeConfigs of 14 MB", vec![repeated_configs(640_000)?]),
            load("Produce of 98 MB in tiny batches", vec![produce(1_300_000)?]),
            load("Fetch of 1.5 million partitions", vec![fetch(TARGET, 1_500_000)?]),
            load("CreateTopics of a million topics", vec![create_topics(1_000_000)?]),
            load("zstd batches with the largest window", vec![zstd; ZSTD_CLIENTS]),
            stalled("400 unread Metadata responses", kafka::frame(&metadata(), METADATA_VERSION)?),
            stalled("400 unread Fetch responses", fetch(BACKLOG, BACKLOG_PARTITIONS)?),
        ];
        let at_limit = vec![
            describe_groups(ENTRIES_MAX)?,
            repeated_configs(ENTRIES_MAX)?,
            produce(ENTRIES_MAX)?,
            fetch(TARGET, ENTRIES_MAX)?,
        ];
        let variants = vec![load("requests with 100,000 entries", at_limit)];
        Ok(Self { required, variants })
    }
}

impl Load {
    /// Sends the requests at least once, and until `should_stop`. Prints how the broker reacted.
    pub(super) fn repeat(&self, address: &str, should_stop: &AtomicBool) -> Result<()> {
        let mut reactions = BTreeMap::<String, usize>::new();
        for _ in 0..ROUNDS_MAX {
            for reaction in self.send(address)? {
                *reactions.entry(reaction).or_default() += 1;
            }
            thread::sleep(PAUSE);
            if should_stop.load(Ordering::Relaxed) {
                println!("    {}: {reactions:?}", self.name);
                return Ok(());
            }
        }
        fail!("the tools outlasted {ROUNDS_MAX} rounds");
    }

    fn send(&self, address: &str) -> Result<Vec<String>> {
        let mut clients = Vec::new();
        for frame in &self.frames {
            let mut stream = TcpStream::connect(address)?;
            stream.set_write_timeout(Some(TIMEOUT))?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            clients.push(stream.write_all(frame).map(|()| stream));
        }
        if self.is_stalled {
            thread::sleep(STALL);
            read_metadata(address).context("a client that reads")?;
            return Ok(vec!["stalled".to_owned(); clients.len()]);
        }
        // One thread each, so that no response waits unread for another.
        thread::scope(|scope| {
            let threads = clients.into_iter().map(|it| scope.spawn(|| it.and_then(skip_response)));
            let reaction = |thread: thread::ScopedJoinHandle<'_, io::Result<u64>>| match thread
                .join()
            {
                Ok(Ok(bytes)) => Ok(format!("response of {bytes} bytes")),
                Ok(Err(error)) if error.kind() != ErrorKind::WouldBlock => Ok("closed".to_owned()),
                _ => fail!("neither a response nor a disconnect within {TIMEOUT:?}"),
            };
            Vec::from_iter(threads).into_iter().map(reaction).collect()
        })
    }
}

/// Returns the size of the response.
fn skip_response(mut stream: TcpStream) -> io::Result<u64> {
    let mut size = [0; 4];
    stream.read_exact(&mut size)?;
    let size = u32::from_be_bytes(size).into();
    let read = io::copy(&mut stream.take(size), &mut io::sink())?;
    if read == size { Ok(size) } else { Err(ErrorKind::UnexpectedEof.into()) }
}

fn read_metadata(address: &str) -> Result<()> {
    let topics = Connection::open(address)?.request(&metadata(), METADATA_VERSION)?.topics.len();
    ensure!(topics == OTHER_TOPICS.len() + usize::try_from(COUNT)?, "got {topics} topics");
    Ok(())
}

fn metadata() -> MetadataRequest {
    MetadataRequest { topics: None, ..MetadataRequest::default() }
}

/// Checks the response to the largest valid request of the loads.
pub(super) fn read_all_configs(address: &str) -> Result<()> {
    let request = describe_all_configs();
    let results = Connection::open(address)?.request(&request, CONFIGS_VERSION)?.results;
    let documented =
        results.iter().filter(|it| it.configs.iter().any(|it| it.documentation.is_some()));
    let names = documented.map(|it| &it.resource_name);
    ensure!(names.eq(request.resources.iter().map(|it| &it.resource_name)), "topics are missing");
    Ok(())
}

fn describe_all_configs() -> DescribeConfigsRequest {
    describe_configs((0..COUNT).map(|n| format!("t{n}")))
}

fn describe_configs(topics: impl Iterator<Item = String>) -> DescribeConfigsRequest {
    let resource = |resource_name| DescribeConfigsResource {
        resource_type: 2,
        resource_name,
        configuration_keys: None,
    };
    let resources = topics.map(resource).collect();
    DescribeConfigsRequest { resources, include_synonyms: true, include_documentation: true }
}

fn describe_groups(count: i32) -> Result<Bytes> {
    let groups = (0..count).map(|n| format!("{n:09}")).collect();
    kafka::frame(&DescribeGroupsRequest { groups, ..DescribeGroupsRequest::default() }, 5)
}

fn produce(count: i32) -> Result<Bytes> {
    let batch = kafka::batch(kafka::now_ms(), [b"x".as_slice()]);
    let partition = |index| PartitionProduceData { index, records: Some(batch.clone()) };
    let mut request = kafka::produce_request(TARGET, 0, batch.clone());
    request.topic_data[0].partition_data = (0..count).map(partition).collect();
    kafka::frame(&request, PRODUCE_VERSION)
}

fn fetch(topic: &str, partitions: i32) -> Result<Bytes> {
    let positions = Vec::from_iter((0..partitions).map(|index| (index, 0)));
    kafka::frame(&kafka::fetch_request(topic, &positions), FETCH_VERSION)
}

fn create_topics(count: i32) -> Result<Bytes> {
    let topics = (0..count).map(|n| state::plain_topic(format!("{n:032}"))).collect();
    kafka::frame(&CreateTopicsRequest { topics, ..CreateTopicsRequest::default() }, 7)
}

/// A valid batch of records with zeros as values. Its frame does not state the content size, which
/// would let a decoder use a smaller window. The blocks are written by hand (RFC 8878), because
/// an encoder would need that window too.
fn zstd_batch(records: i32) -> Result<Bytes> {
    const RAW: u32 = 0;
    const RUN: u32 = 2;
    const LAST: u32 = 1;
    let mut frame = ZSTD_HEADER.to_vec();
    let mut block = |kind: u32, size: u32, content: &[u8]| {
        frame.extend([&((size << 3) | kind).to_le_bytes()[..3], content].concat());
    };
    for offset in 0..records {
        // The attributes and the timestamp delta, then the offset delta and the lengths.
        let mut fields = vec![0, 0];
        for number in [offset, -1, ZSTD_VALUE_BYTES] {
            varint::put_varint(&mut fields, number);
        }
        // The value, and the number of headers.
        let zeros = ZSTD_VALUE_BYTES + 1;
        let mut start = Vec::new();
        varint::put_varint(&mut start, i32::try_from(fields.len())? + zeros);
        start.extend(fields);
        block(RAW, start.len().try_into()?, &start);
        block(RUN, zeros.try_into()?, &[0]);
    }
    block(RAW | LAST, 0, &[]);
    let header = BatchHeader {
        attributes: Codec::Zstd.bits(),
        last_offset_delta: records - 1,
        records_count: records,
        ..BatchHeader::parse(&kafka::batch(kafka::now_ms(), [b"".as_slice()]))?
    };
    Ok(EncodedBatch::seal(header, frame.into()).to_bytes())
}

#[cfg(test)]
mod tests {
    use barnabas_records::RecordBatch;

    use super::*;

    #[test]
    fn zstd_batch_is_valid() {
        let batch = RecordBatch::parse(&zstd_batch(3).unwrap()).unwrap();
        batch.verify().unwrap();
        let payload = batch.decompress(1 << 20).unwrap();
        let records = batch.records(&payload).flatten();
        let found = Vec::from_iter(records.map(|it| (it.offset, it.value.unwrap().len())));
        assert_eq!(found, [(0, 100_000), (1, 100_000), (2, 100_000)]);
    }
}
