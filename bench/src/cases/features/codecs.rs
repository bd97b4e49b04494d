//! The broker's CPU time for compressed batches, lookups by time and compaction, beside Kafka's.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use barnabas_records::BatchHeader;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use bytes::Bytes;

use super::orders::{self, Compression, Order};
use super::{ROUNDS, on_topic, without_syncs};
use crate::cases::deployment::Deployment;
use crate::cases::jit;
use crate::cases::session::Session;
use crate::measurements::GB;
use crate::report::{CPU, Metric};
use crate::{cluster, load};

/// The orders in a batch of 16 KB, before compression.
const USUAL: usize = 50;
/// The name, the client's compression, the topic's `compression.type`, the orders per batch and the
/// batches per turn.
const BATCHES: [(&str, Compression, &str, usize, usize); 8] = [
    ("zstd batches of 3 KB", Compression::Zstd, "producer", 10, 15_000),
    ("zstd batches of 16 KB", Compression::Zstd, "producer", USUAL, 10_000),
    ("zstd batches of 160 KB", Compression::Zstd, "producer", 500, 2_000),
    ("lz4 batches of 3 KB", Compression::Lz4, "producer", 10, 15_000),
    ("lz4 batches of 3 KB, 4 MiB blocks", Compression::WideLz4, "producer", 10, 15_000),
    ("lz4 batches of 16 KB", Compression::Lz4, "producer", USUAL, 10_000),
    ("lz4 batches of 160 KB", Compression::Lz4, "producer", 500, 2_000),
    ("batches of 16 KB, recompressed to zstd", Compression::None, "zstd", USUAL, 2_500),
];
/// The number of different batches that a turn repeats.
const DISTINCT_BATCHES: usize = 50;
const LOOKUPS: usize = 5_000;
/// A prime, so that consecutive lookups hit different batches.
const LOOKUP_STRIDE: usize = 7_919;
const HOUR_MS: i64 = 3_600_000;
const COMPACTION_TIMEOUT: Duration = Duration::from_secs(60);
/// The limits of the JVM's first warm-up, and of the later ones.
const WARM_UPS: [Duration; 2] = [Duration::from_secs(60), Duration::from_secs(12)];

/// The work of a turn.
struct Work<'a> {
    name: &'a str,
    unit: &'a str,
    operations: usize,
    /// The number of orders that all operations together decode, at most.
    orders: usize,
}

pub(super) fn run(
    session: &mut Session,
    brokers: &mut [Deployment],
    orders: &[Order],
) -> Result<()> {
    let divisor = session.scaled(1, 50);
    for (name, compression, stored, size, count) in BATCHES {
        let count = count / divisor;
        let sample = &orders[..orders.len().min(size * DISTINCT_BATCHES)];
        let batches = orders::batches(sample, size, compression, kafka::now_ms())?;
        let work = Work { name, unit: "µs/batch", operations: count, orders: count * size };
        compare(session, brokers, &work, |broker| produce(broker, &batches, stored, &work));
    }
    let first_ms = kafka::now_ms() - 2 * HOUR_MS;
    let plain = orders::batches(orders, USUAL, Compression::None, first_ms)?;
    let zstd = orders::batches(orders, USUAL, Compression::Zstd, first_ms)?;
    for (name, batches) in [("lookups by time", &plain), ("lookups by time in zstd", &zstd)] {
        let operations = LOOKUPS / divisor;
        let work = Work { name, unit: "µs/lookup", operations, orders: operations * USUAL };
        compare(session, brokers, &work, |broker| {
            look_up(broker, batches, (first_ms, orders.len()), operations)
        });
    }
    session.attempt_all(brokers, "shorten the cleaner's pause", |broker| {
        cluster::set_default(&broker.cluster, "log.cleaner.backoff.ms", "250")
    });
    let (name, count) = ("zstd compaction", orders.len());
    let work = Work { name, unit: "µs/record", operations: count, orders: count };
    compare(session, brokers, &work, |broker| compact(broker, &zstd, orders));
    Ok(())
}

/// `turn` returns the broker's CPU seconds.
fn compare(
    session: &mut Session,
    brokers: &mut [Deployment],
    work: &Work<'_>,
    turn: impl Fn(&Deployment) -> Result<f64>,
) {
    let workload = &format!("{} (Kafka)", work.name);
    let turn = |broker: &Deployment| broker.supervise(|| turn(broker));
    let gigabytes = (work.orders * orders::BYTES) as f64 / GB;
    let limit = WARM_UPS[usize::from(!session.report.warm_ups.is_empty())];
    session.warm_up_all(brokers, workload, limit, |broker| Ok(turn(broker)? / gigabytes));
    session.take_turns(brokers, workload, ROUNDS, session.time_share(8), |broker| {
        Ok(vec![(Metric::cost(CPU, work.unit), 1e6 * turn(broker)? / work.operations as f64)])
    });
}

/// The broker's CPU seconds during `work`, without a JIT compiler's, since the warm-ups are short.
fn cpu_seconds(broker: &Deployment, work: impl FnOnce() -> Result<()>) -> Result<f64> {
    let before = broker.cpu_seconds()?;
    let ((), jit_percent) = jit::observe(&broker.pids(), work)?;
    Ok((broker.cpu_seconds()? - before) * (1.0 - jit_percent / 100.0).max(0.0))
}

fn produce(broker: &Deployment, batches: &[Bytes], stored: &str, work: &Work<'_>) -> Result<f64> {
    let configs = [without_syncs(&broker.cluster), vec![("compression.type", stored)]].concat();
    on_topic(&broker.cluster, (1, &configs), work.orders, |topic| {
        let request = |batch: &Bytes| kafka::produce_request(topic, 0, batch.clone());
        let frames = batches.iter().map(|batch| kafka::frame(&request(batch), PRODUCE_VERSION));
        let frames = frames.collect::<Result<Vec<_>>>()?;
        let mut connection = broker.cluster.connect(0)?;
        cpu_seconds(broker, || {
            frames.iter().cycle().take(work.operations).try_for_each(|frame| {
                connection.send(frame)?;
                load::expect_acknowledged(&mut connection)
            })
        })
    })
}

fn look_up(
    broker: &Deployment,
    batches: &[Bytes],
    (first_ms, records): (i64, usize),
    lookups: usize,
) -> Result<f64> {
    on_topic(&broker.cluster, (1, &without_syncs(&broker.cluster)), records, |topic| {
        let mut connection = fill(broker, topic, batches)?;
        cpu_seconds(broker, || {
            for lookup in 0..lookups {
                let expected = i64::try_from(lookup * LOOKUP_STRIDE % records)?;
                let offset = connection.offset_at(topic, 0, first_ms + expected)?;
                ensure!(offset == expected, "found offset {offset} instead of {expected}");
            }
            Ok(())
        })
    })
}

/// Compacts one closed segment. The `batches` must be older than an hour.
fn compact(broker: &Deployment, batches: &[Bytes], orders: &[Order]) -> Result<f64> {
    let configs = [without_syncs(&broker.cluster), vec![("segment.ms", "3600000")]].concat();
    on_topic(&broker.cluster, (1, &configs), orders.len() + 1, |topic| {
        // The last record starts a new segment.
        let last = orders::batches(&orders[..1], 1, Compression::Zstd, kafka::now_ms())?;
        let mut connection = fill(broker, topic, &[batches, &last].concat())?;
        let original = first_checksum(&mut connection, topic)?;
        let seconds = cpu_seconds(broker, || {
            connection.set_topic_config(topic, "cleanup.policy", "compact")?;
            let deadline = Instant::now() + COMPACTION_TIMEOUT;
            while first_checksum(&mut connection, topic)? == original {
                ensure!(Instant::now() < deadline, "not compacted in {COMPACTION_TIMEOUT:?}");
                std::thread::sleep(Duration::from_millis(200));
            }
            Ok(())
        })?;
        let end = connection.end_offset(topic, 0)?;
        let left = kafka::read_values(&mut connection, topic, 0, 0, end)?.len();
        let expected = orders.iter().map(|it| &it.key).collect::<HashSet<_>>().len() + 1;
        ensure!(left == expected, "compaction left {left} records instead of {expected}");
        Ok(seconds)
    })
}

/// Writes `batches`, and flushes them so that the measurement does not include that.
fn fill(broker: &Deployment, topic: &str, batches: &[Bytes]) -> Result<Connection> {
    let mut connection = broker.cluster.connect(0)?;
    for batch in batches {
        connection.produce(topic, 0, batch.clone())?;
    }
    broker.volume.flush()?;
    Ok(connection)
}

/// The CRC of the partition's first batch.
fn first_checksum(connection: &mut Connection, topic: &str) -> Result<u32> {
    let mut request = kafka::fetch_request(topic, &[(0, 0)]);
    request.max_bytes = 1;
    let topics = connection.fetch_with(topic, &request)?.responses;
    let records = topics.into_iter().flat_map(|it| it.partitions).find_map(|it| it.records);
    Ok(BatchHeader::parse(records.as_ref().and_then(|it| it.bytes()).context("no batch")?)?.crc)
}
