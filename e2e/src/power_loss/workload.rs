//! The clients, which are never restarted: producers and consumers of Java and librdkafka, and an
//! exactly-once word count of the Java producer's lines.

use std::slice::from_mut;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::Cluster;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{clients, ensure, fail, kafka};
use tempfile::TempDir;

use super::history::{self, Duplicates};
use super::machines::Machines;
use crate::frameworks::TIMEOUT;
use crate::frameworks::jvm::Jvm;
use crate::frameworks::reader::Reader;
use crate::frameworks::word_count::{self, INPUT, OUTPUT, WORDS};

const PARTITIONS: i32 = 3;
const TOPIC_CONFIGS: &[(&str, &str)] = &[("segment.bytes", "1048576")];
const INTERNAL_TOPICS: [&str; 4] = [
    "__consumer_offsets",
    "__transaction_state",
    "word-count-counted-repartition",
    "word-count-counted-changelog",
];
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A producer and a consumer of one topic.
struct Client {
    topic: &'static str,
    /// Arguments of `audited.py`. `None` runs `Audited.java`.
    librdkafka: Option<&'static [&'static str]>,
    duplicates: Duplicates,
}

const CLIENTS: [Client; 3] = [
    Client { topic: INPUT, librdkafka: None, duplicates: Duplicates::Forbidden },
    Client { topic: "librdkafka", librdkafka: Some(&[]), duplicates: Duplicates::OfRetries },
    Client {
        topic: "librdkafka-idempotent",
        librdkafka: Some(&["enable.idempotence=true"]),
        duplicates: Duplicates::Forbidden,
    },
];

pub(super) struct Workload {
    /// The process of each of [`CLIENTS`].
    clients: Vec<Jvm>,
    streams: Jvm,
    counts: Reader,
    dir: TempDir,
}

impl Workload {
    /// All topics that the clients use.
    pub(super) fn topics() -> Vec<&'static str> {
        CLIENTS.iter().map(|client| client.topic).chain([OUTPUT]).chain(INTERNAL_TOPICS).collect()
    }

    pub(super) fn start(cluster: &Cluster) -> Result<Self> {
        let dir = TempDir::with_prefix("barnabas-power-loss-clients-")?;
        let servers = cluster.bootstrap().join(",");
        cluster.create_topic(OUTPUT, PARTITIONS, TOPIC_CONFIGS)?;
        let start = |&Client { topic, librdkafka, .. }: &Client| {
            cluster.create_topic(topic, PARTITIONS, TOPIC_CONFIGS)?;
            let arguments = [&[servers.as_str(), topic], librdkafka.unwrap_or_default()].concat();
            match librdkafka {
                None => Jvm::start(dir.path(), topic, "Audited", &arguments),
                Some(_) => {
                    Jvm::start_with(clients::python, dir.path(), topic, "audited.py", &arguments)
                }
            }
        };
        let clients = CLIENTS.iter().map(start).collect::<Result<_>>()?;
        let state = dir.path().join("state").display().to_string();
        let arguments = [servers.as_str(), &state, "classic"];
        let streams = Jvm::start(dir.path(), "word-count", "WordCount", &arguments)?;
        let counts = Reader::start(cluster, dir.path(), OUTPUT)?;
        Ok(Self { clients, streams, counts, dir })
    }

    /// Waits until each client has written and committed more on every partition, and Kafka Streams
    /// has committed more output. Returns the time that this took.
    pub(super) fn await_progress(&mut self, machines: &mut Machines) -> Result<Duration> {
        let started_at = Instant::now();
        let printed = self.clients.iter().map(|client| Ok(client.printed()?.len()));
        let printed: Vec<usize> = printed.collect::<Result<_>>()?;
        for (index, from) in printed.into_iter().enumerate() {
            self.wait(machines, |this| {
                let client = &this.clients[index];
                let has_progress = history::has_progress(&client.printed()?[from..], PARTITIONS);
                Ok((!has_progress).then(|| client.tail()))
            })?;
        }
        // By now, the reader has printed what it fetched before the cut.
        let counted = self.counts.count()?;
        self.wait(machines, |this| {
            Ok((this.counts.count()? == counted).then(|| this.streams.tail()))
        })?;
        Ok(started_at.elapsed())
    }

    /// Stops the clients, and compares what they were told with the logs.
    pub(super) fn verify(mut self, cluster: &Cluster) -> Result<()> {
        let mut lines = Vec::new();
        self.clients.iter_mut().try_for_each(Jvm::terminate)?;
        for (Client { topic, duplicates, .. }, process) in CLIENTS.iter().zip(&self.clients) {
            let log = read_log(cluster, topic)?;
            let summary = history::verify(&process.printed()?, &log, *duplicates).context(topic)?;
            println!("    {topic}: {summary}");
            if *topic == INPUT {
                lines = log.concat();
            }
        }
        self.counts.await_count(lines.len() * WORDS, from_mut(&mut self.streams))?;
        self.streams.terminate()?;
        word_count::verify(&lines, &self.counts.end(cluster)?).context("read during the cuts")?;
        let again = self.dir.path().join("again");
        std::fs::create_dir(&again)?;
        let stored = Reader::start(cluster, &again, OUTPUT)?.records()?;
        word_count::verify(&lines, &stored).context("read after the cuts")
    }

    /// Polls until `stalled` returns no client's log. Fails at once if a process exits.
    fn wait(
        &mut self,
        machines: &mut Machines,
        stalled: impl Fn(&mut Self) -> Result<Option<String>>,
    ) -> Result<()> {
        let deadline = Instant::now() + TIMEOUT;
        while let Some(log) = stalled(self)? {
            machines.ensure_alive()?;
            self.clients.iter_mut().chain([&mut self.streams]).try_for_each(Jvm::ensure_alive)?;
            ensure!(Instant::now() < deadline, "no progress within {TIMEOUT:?} of {log}");
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}

/// The values of a topic without transactions, by partition and offset.
fn read_log(cluster: &Cluster, topic: &str) -> Result<Vec<Vec<String>>> {
    let mut log = Vec::new();
    for partition in cluster.topic(topic)? {
        let mut leader = cluster.connect(partition.leader)?;
        let end = leader.await_end_offset(topic, partition.index)?;
        let values = kafka::read_values(&mut leader, topic, partition.index, 0, end)?;
        if i64::try_from(values.len())? != end {
            fail!("{topic}-{} has {} records below {end}", partition.index, values.len());
        }
        log.push(values.into_iter().map(|it| Ok(String::from_utf8(it)?)).collect::<Result<_>>()?);
    }
    Ok(log)
}
