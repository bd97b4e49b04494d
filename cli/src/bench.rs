//! `barnabas bench`: how fast a cluster takes records, and gives them back.

mod arrivals;
mod histogram;
mod schedule;
mod tally;
mod writer;

use std::cell::RefCell;
use std::time::Duration;

use barnabas_client::cluster::Fetcher;
use barnabas_runtime::machine;
use clap::{Args, Subcommand, ValueEnum};
use tokio::signal;
use tokio::time::{Instant, sleep};

use self::arrivals::Arrivals;
use self::schedule::Schedule;
use self::tally::Tally;
use self::writer::{Writer, value};
use crate::cluster::{Cluster, Isolation, Metadata, Partition};
use crate::connection::Reach;
use crate::error::{Error, Result};
use crate::output::Report;
use crate::position::{Position, locate};
use crate::produce::ALL_IN_SYNC;
use crate::topic::{self, Create, TopicCommand};

/// The limits of a benchmark that is given neither records nor seconds.
const RECORDS: u64 = 100_000;
const SECONDS: u32 = 10;
/// Records a second from end to end. At full speed they would only wait for each other.
const GENTLE: u32 = 1000;
/// How long the last records may take to their consumer.
const ARRIVAL_MAX: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(5);

#[derive(Debug, Subcommand)]
pub(crate) enum BenchCommand {
    /// How fast records are stored, and how long each waits for its acknowledgement.
    Produce {
        #[command(flatten)]
        load: Load,
        /// Records a second; without it, as many as are acknowledged.
        #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
        rate: Option<u32>,
    },
    /// How fast records are read: all of a topic, or new ones.
    // Nothing is sent to a topic that is named.
    #[command(mut_arg("size", |size| size.conflicts_with("topic")))]
    #[command(mut_arg("acks", |acks| acks.conflicts_with("topic")))]
    Consume(Load),
    /// How long records take from a producer to a consumer.
    #[command(name = "e2e")]
    EndToEnd {
        #[command(flatten)]
        load: Load,
        /// Records a second.
        #[arg(long, value_name = "COUNT", default_value_t = GENTLE)]
        #[arg(value_parser = clap::value_parser!(u32).range(1..))]
        rate: u32,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Load {
    /// The topic. Records that are sent stay there. Without it, one is created, and deleted at the
    /// end.
    #[arg(value_name = "TOPIC")]
    topic: Option<String>,
    /// The size of a record.
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    #[arg(value_parser = clap::value_parser!(u32).range(16..=1_000_000))]
    size: u32,
    /// Ends after so many records. With neither this nor --seconds, it sends 100000 records, or as
    /// many as go in 10 seconds.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    records: Option<u64>,
    /// Ends after so many seconds.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    seconds: Option<u32>,
    /// Who has to have a record before it is acknowledged.
    #[arg(long, value_enum, default_value_t)]
    acks: Acks,
    /// How many partitions the new topic gets.
    #[arg(short, long, value_name = "COUNT", default_value_t = 6, conflicts_with = "topic")]
    #[arg(value_parser = clap::value_parser!(i32).range(1..=1000))]
    partitions: i32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum Acks {
    /// The leader.
    #[value(name = "1")]
    Leader,
    /// All replicas in sync.
    #[default]
    All,
}

impl Load {
    fn schedule(&self, rate: Option<u32>) -> Schedule {
        let (records, end_us) = match (self.records, self.seconds) {
            (None, None) => (RECORDS, us(SECONDS)),
            (records, seconds) => (records.unwrap_or(u64::MAX), seconds.map_or(u64::MAX, us)),
        };
        Schedule { rate, records, end_us, taken: 0 }
    }
}

fn us(seconds: u32) -> u64 {
    u64::from(seconds) * 1_000_000
}

/// Brokers answer the requests of a connection in their order: a reader that waits for records must
/// not share it with their writer.
struct Bench<'a> {
    writing: Cluster,
    reading: Cluster,
    load: &'a Load,
    topic: &'a str,
}

pub(crate) async fn run(reach: &Reach, command: &BenchCommand) -> Result<Report> {
    let (BenchCommand::Produce { load, .. }
    | BenchCommand::Consume(load)
    | BenchCommand::EndToEnd { load, .. }) = command;
    let cluster = || reach.cluster();
    let own = format!("barnabas-bench-{:08x}", machine::random::<u32>());
    let topic = load.topic.as_deref().unwrap_or(&own);
    let bench = Bench { writing: cluster()?, reading: cluster()?, load, topic };
    if load.topic.is_some() {
        return Box::pin(bench.measure(command)).await;
    }
    let create = TopicCommand::Create(Create::one(own.clone(), load.partitions));
    change(&bench.writing, &create).await?;
    let measured = tokio::select! {
        measured = Box::pin(bench.measure(command)) => measured,
        interrupted = signal::ctrl_c() => match interrupted {
            Ok(()) => Err(Error::Failed("interrupted".to_owned())),
            Err(error) => Err(error.into()),
        },
    };
    let mut report = measured.unwrap_or_else(Report::failed);
    let delete =
        TopicCommand::Delete { topics: vec![own.clone()], internal: false, dry_run: false };
    report.failures.extend(change(&bench.writing, &delete).await.err());
    Ok(report)
}

async fn change(cluster: &Cluster, command: &TopicCommand) -> Result<()> {
    let report = Box::pin(topic::run(cluster, command)).await?;
    report.failures.into_iter().next().map_or(Ok(()), Err)
}

impl Bench<'_> {
    async fn measure(&self, command: &BenchCommand) -> Result<Report> {
        let names = [self.topic.to_owned()];
        let metadata = self.writing.metadata(Some(&names)).await?;
        let partitions = metadata.partitions(self.topic)?;
        // Opens the connections, which is not to be measured.
        let (end, all) = (Position::End, Isolation::Uncommitted);
        locate(&self.writing, &metadata, &partitions, end, all).await?;
        match command {
            BenchCommand::Produce { rate, .. } => {
                let writer = self.writer(&metadata, *rate);
                writer.run().await?;
                let elapsed = writer.begun.elapsed();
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
            cluster: &self.writing,
            metadata,
            topic: self.topic,
            acks: if self.load.acks == Acks::All { ALL_IN_SYNC } else { 1 },
            value: value(usize::try_from(self.load.size).unwrap_or(usize::MAX)),
            schedule: RefCell::new(self.load.schedule(rate)),
            tally: RefCell::default(),
            begun: Instant::now(),
        }
    }

    async fn reader(
        &self,
        metadata: &Metadata,
        partitions: &[Partition],
        from: Position,
    ) -> Result<Fetcher<'_>> {
        let all = Isolation::Uncommitted;
        let places = locate(&self.reading, metadata, partitions, from, all).await?;
        let mut reader = self.reading.fetcher(self.topic, metadata.clone(), all);
        for ((_, index), place) in places {
            reader.add(index, place.at, (from == Position::Start).then_some(place.end));
        }
        Ok(reader)
    }

    async fn consume(&self, metadata: &Metadata, partitions: &[Partition]) -> Result<Report> {
        let mut reader = self.reader(metadata, partitions, Position::Start).await?;
        let (tally, begun) = (RefCell::default(), Instant::now());
        let records = self.load.records.unwrap_or(u64::MAX);
        let end_us = self.load.seconds.map_or(u64::MAX, us);
        reader.run(&mut Arrivals { tally: &tally, begun, like: None, records, end_us }).await?;
        let tally: Tally = tally.into_inner();
        if tally.records == 0 {
            return Err(Error::NotFound(format!("{} has no records to read", self.topic)));
        }
        Ok(tally.report("consume", begun.elapsed()))
    }

    async fn end_to_end(
        &self,
        metadata: &Metadata,
        partitions: &[Partition],
        rate: u32,
    ) -> Result<Report> {
        let mut reader = self.reader(metadata, partitions, Position::End).await?;
        let writer = self.writer(metadata, Some(rate));
        let (tally, begun) = (RefCell::default(), writer.begun);
        let like = Some(&writer.value[..]);
        let (records, end_us) = (u64::MAX, u64::MAX);
        let mut arrivals = Arrivals { tally: &tally, begun, like, records, end_us };
        tokio::select! {
            read = reader.run(&mut arrivals) => read?,
            arrived = all_arrive(&writer, &tally) => arrived?,
        }
        let report = tally.borrow().report("e2e", begun.elapsed());
        Ok(report)
    }
}

/// Sends all records, and waits for the last one at the other end.
async fn all_arrive(writer: &Writer<'_>, arrived: &RefCell<Tally>) -> Result<()> {
    writer.run().await?;
    let sent = writer.tally.borrow().records;
    let deadline = Instant::now() + ARRIVAL_MAX;
    while arrived.borrow().records < sent {
        if Instant::now() >= deadline {
            let found = arrived.borrow().records;
            let text = format!("only {found} of {sent} records arrived at the consumer");
            return Err(Error::Failed(text));
        }
        sleep(PAUSE).await;
    }
    Ok(())
}
