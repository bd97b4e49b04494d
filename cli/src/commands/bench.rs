//! `barnabas bench`: throughput and latency benchmarks.

mod arrivals;
mod schedule;
mod tally;
mod writer;

use std::cell::RefCell;
use std::time::Duration;

use barnabas_client::cluster::{Fetcher, creatable_topic};
use barnabas_runtime::machine;
use clap::{Args, Subcommand, ValueEnum};
use tokio::signal;
use tokio::time::{Instant, sleep};

use self::arrivals::Arrivals;
use self::schedule::Schedule;
use self::tally::Tally;
use self::writer::{Writer, value};
use crate::cluster::position::{Position, locate};
use crate::cluster::{ACKS_ALL, Cluster, Isolation, Metadata, Partition};
use crate::connection::Connector;
use crate::error::{Error, Result};
use crate::output::Report;

/// Default limits, used if neither `--records` nor `--seconds` is set.
const DEFAULT_RECORDS: u64 = 100_000;
const DEFAULT_SECONDS: u32 = 10;
/// Records per second. An unthrottled end-to-end run would only measure queueing delay.
const DEFAULT_E2E_RATE: u32 = 1000;
/// How long to wait for the consumer to receive the last records.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Debug, Subcommand)]
pub(crate) enum BenchCommand {
    /// Measure producer throughput and acknowledgement latency.
    Produce {
        #[command(flatten)]
        load: Workload,
        /// Records per second (default: unlimited).
        #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
        rate: Option<u32>,
    },
    /// Measure consumer throughput on an existing or temporary topic.
    // Producer flags do not apply to an existing topic, which is only read.
    #[command(mut_arg("size", |size| size.conflicts_with("topic")))]
    #[command(mut_arg("acks", |acks| acks.conflicts_with("topic")))]
    Consume(Workload),
    /// Measure end-to-end latency from producer to consumer.
    #[command(name = "e2e")]
    EndToEnd {
        #[command(flatten)]
        load: Workload,
        /// Records per second.
        #[arg(long, value_name = "COUNT", default_value_t = DEFAULT_E2E_RATE)]
        #[arg(value_parser = clap::value_parser!(u32).range(1..))]
        rate: u32,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Workload {
    /// Existing topic to use; produced records are not cleaned up. Defaults to a temporary topic.
    #[arg(value_name = "TOPIC")]
    topic: Option<String>,
    /// Record size in bytes.
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    #[arg(value_parser = clap::value_parser!(u32).range(16..=1_000_000))]
    size: u32,
    /// Stop after this many records. Without --records or --seconds, producing stops after 100000
    /// records or 10 seconds, whichever is first.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    records: Option<u64>,
    /// Stop after this many seconds.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    seconds: Option<u32>,
    /// Required acknowledgements.
    #[arg(long, value_enum, default_value_t)]
    acks: Acks,
    /// Number of partitions of the temporary topic.
    #[arg(short, long, value_name = "COUNT", default_value_t = 6, conflicts_with = "topic")]
    #[arg(value_parser = clap::value_parser!(i32).range(1..=1000))]
    partitions: i32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum Acks {
    /// Leader only.
    #[value(name = "1")]
    Leader,
    /// All in-sync replicas.
    #[default]
    All,
}

impl Workload {
    fn schedule(&self, rate: Option<u32>) -> Schedule {
        let (records, end_us) = match (self.records, self.seconds) {
            (None, None) => (DEFAULT_RECORDS, seconds_to_us(DEFAULT_SECONDS)),
            (records, seconds) => {
                (records.unwrap_or(u64::MAX), seconds.map_or(u64::MAX, seconds_to_us))
            }
        };
        Schedule { rate, records, end_us, taken: 0 }
    }
}

fn seconds_to_us(seconds: u32) -> u64 {
    u64::from(seconds) * 1_000_000
}

/// Uses separate clients to produce and consume. Brokers respond in order on each connection, so a
/// long-polling fetch would block produce requests.
struct Benchmark<'a> {
    producer: Cluster,
    consumer: Cluster,
    load: &'a Workload,
    topic: &'a str,
}

pub(crate) async fn run(connector: &Connector, command: &BenchCommand) -> Result<Report> {
    let (BenchCommand::Produce { load, .. }
    | BenchCommand::Consume(load)
    | BenchCommand::EndToEnd { load, .. }) = command;
    let cluster = || connector.cluster();
    let temporary = format!("barnabas-bench-{:08x}", machine::random::<u32>());
    let topic = load.topic.as_deref().unwrap_or(&temporary);
    let bench = Benchmark { producer: cluster()?, consumer: cluster()?, load, topic };
    if load.topic.is_some() {
        return Box::pin(bench.measure(command)).await;
    }
    Box::pin(create_topic(&bench.producer, topic, load.partitions)).await?;
    let measured = tokio::select! {
        measured = Box::pin(bench.measure(command)) => measured,
        interrupted = signal::ctrl_c() => match interrupted {
            Ok(()) => Err(Error::Failed("interrupted".to_owned())),
            Err(error) => Err(error.into()),
        },
    };
    let mut report = measured.unwrap_or_else(Report::failed);
    report.failures.extend(Box::pin(delete_topic(&bench.producer, topic)).await.err());
    Ok(report)
}

async fn create_topic(cluster: &Cluster, name: &str, partitions: i32) -> Result<()> {
    let topic = creatable_topic(name, partitions, -1, std::iter::empty::<(&String, &String)>());
    for (_, created) in cluster.create_topics(vec![topic], false).await? {
        created?;
    }
    Ok(cluster.await_topics(&[name.to_owned()]).await.map(drop)?)
}

async fn delete_topic(cluster: &Cluster, name: &str) -> Result<()> {
    let outcomes = cluster.delete_topics(&[name.to_owned()]).await?;
    Ok(outcomes.into_iter().try_for_each(|(_, deleted)| deleted)?)
}

impl Benchmark<'_> {
    async fn measure(&self, command: &BenchCommand) -> Result<Report> {
        let names = [self.topic.to_owned()];
        let metadata = self.producer.metadata(Some(&names)).await?;
        let partitions = metadata.partitions(self.topic)?;
        // Open the connections before the measurement starts.
        let (end, all) = (Position::End, Isolation::Uncommitted);
        locate(&self.producer, &metadata, &partitions, end, all).await?;
        match command {
            BenchCommand::Produce { rate, .. } => {
                let writer = self.writer(&metadata, *rate);
                writer.run().await?;
                let elapsed = writer.started.elapsed();
                Ok(writer.tally.into_inner().report("produce", elapsed))
            }
            BenchCommand::Consume(load) => {
                if load.topic.is_none() {
                    self.writer(&metadata, None).run().await?;
                }
                self.consume(&metadata, &partitions).await
            }
            BenchCommand::EndToEnd { rate, .. } => {
                self.end_to_end(&metadata, &partitions, *rate).await
            }
        }
    }

    fn writer<'a>(&'a self, metadata: &'a Metadata, rate: Option<u32>) -> Writer<'a> {
        Writer {
            cluster: &self.producer,
            metadata,
            topic: self.topic,
            acks: if self.load.acks == Acks::All { ACKS_ALL } else { 1 },
            value: value(usize::try_from(self.load.size).unwrap_or(usize::MAX)),
            schedule: RefCell::new(self.load.schedule(rate)),
            tally: RefCell::default(),
            started: Instant::now(),
        }
    }

    async fn reader(
        &self,
        metadata: &Metadata,
        partitions: &[Partition],
        from: Position,
    ) -> Result<Fetcher<'_>> {
        let all = Isolation::Uncommitted;
        let ranges = locate(&self.consumer, metadata, partitions, from, all).await?;
        let mut reader = self.consumer.fetcher(self.topic, metadata.clone(), all);
        for ((_, index), range) in ranges {
            reader.add(index, range.start, (from == Position::Start).then_some(range.end));
        }
        Ok(reader)
    }

    async fn consume(&self, metadata: &Metadata, partitions: &[Partition]) -> Result<Report> {
        let mut reader = self.reader(metadata, partitions, Position::Start).await?;
        let (tally, started) = (RefCell::default(), Instant::now());
        let records = self.load.records.unwrap_or(u64::MAX);
        let end_us = self.load.seconds.map_or(u64::MAX, seconds_to_us);
        reader
            .run(&mut Arrivals { tally: &tally, started, template: None, records, end_us })
            .await?;
        let tally: Tally = tally.into_inner();
        if tally.records == 0 {
            return Err(Error::NotFound(format!("{} has no records to read", self.topic)));
        }
        Ok(tally.report("consume", started.elapsed()))
    }

    async fn end_to_end(
        &self,
        metadata: &Metadata,
        partitions: &[Partition],
        rate: u32,
    ) -> Result<Report> {
        let mut reader = self.reader(metadata, partitions, Position::End).await?;
        let writer = self.writer(metadata, Some(rate));
        let (tally, started) = (RefCell::default(), writer.started);
        let template = Some(&writer.value[..]);
        let (records, end_us) = (u64::MAX, u64::MAX);
        let mut arrivals = Arrivals { tally: &tally, started, template, records, end_us };
        tokio::select! {
            read = reader.run(&mut arrivals) => read?,
            arrived = produce_and_await_delivery(&writer, &tally) => arrived?,
        }
        let report = tally.borrow().report("e2e", started.elapsed());
        Ok(report)
    }
}

/// Produces all records and waits until the consumer has received them.
async fn produce_and_await_delivery(writer: &Writer<'_>, arrived: &RefCell<Tally>) -> Result<()> {
    writer.run().await?;
    let sent = writer.tally.borrow().records;
    let deadline = Instant::now() + DELIVERY_TIMEOUT;
    while arrived.borrow().records < sent {
        if Instant::now() >= deadline {
            let found = arrived.borrow().records;
            let text = format!("the consumer received only {found} of {sent} records");
            return Err(Error::Failed(text));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
