//! Three brokers with a bucket, their clients and the CLI.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure, process};
use barnabas_wire::api::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use tempfile::TempDir;

use super::client::Client;
use super::topic::{self, Kind, Topic};
use super::{Options, TIMEOUT, files};
use crate::tiered_storage::requests::{self, EARLIEST_LOCAL, INTERVALS, LATEST_TIERED};

/// Fills at least three segments.
const FIRST_WRITES: u32 = 45;
const CLI_CONFIG: &str = "cli.properties";

/// The fields are dropped in order: clients, brokers, bucket.
pub(super) struct Fixture {
    java: Client,
    librdkafka: Client,
    pub(super) cluster: Cluster,
    cli: PathBuf,
    topics: Vec<&'static str>,
    dir: TempDir,
}

impl Fixture {
    pub(super) fn start(options: Options<'_>) -> Result<Self> {
        let dir = TempDir::with_prefix("barnabas-damage-")?;
        let bucket = format!("file://{}/bucket", dir.path().display());
        let own = [
            ("remote.log.storage.system.enable", "true"),
            ("barnabas.bucket.url", bucket.as_str()),
            ("log.cleaner.backoff.ms", "200"),
        ];
        let (system, properties) =
            (System::Barnabas(options.broker.into()), [own, INTERVALS].concat());
        let cluster =
            Cluster::start(&ClusterOptions::three_nodes(&system).with_properties(&properties))?;
        let servers = cluster.bootstrap().join(",");
        fs::write(dir.path().join(CLI_CONFIG), format!("bootstrap.servers={servers}\n"))?;
        let sources = barnabas_testkit::repository().join("e2e/clients");
        let mut java = clients::jvm(&sources, "Scripted")?;
        let level = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn";
        java.env("JAVA_TOOL_OPTIONS", format!("-XX:+UseSerialGC {level}"));
        let java = Client::start("Java", java.arg(&servers), dir.path())?;
        let mut python = clients::python(&sources, "scripted.py")?;
        let librdkafka = Client::start("librdkafka", python.arg(&servers), dir.path())?;
        Ok(Self { java, librdkafka, cluster, cli: options.cli.into(), topics: Vec::new(), dir })
    }

    /// Creates a topic with several segments. The first of a tiered topic is only in the bucket.
    pub(super) fn create(&mut self, kind: Kind, seed: u64) -> Result<Topic> {
        let mut topic = Topic::new(kind, seed);
        let name = topic.name();
        let replicas = if matches!(kind, Kind::Sole | Kind::Uploaded) { 1 } else { 3 };
        self.cluster.create_topic_with_replicas(name, 1, replicas, &topic.configs())?;
        self.topics.push(name);
        (0..FIRST_WRITES).try_for_each(|_| self.produce(&mut topic)).context(name)?;
        if matches!(kind, Kind::Tiered | Kind::Uploaded) {
            let bound = if kind == Kind::Tiered { EARLIEST_LOCAL } else { LATEST_TIERED };
            until("the first segment is in the bucket", TIMEOUT, || {
                let mut leader = self.cluster.connect_to_leader(name)?;
                let found = requests::list_offset(&mut leader, name, bound)?;
                Ok((found.offset <= 0).then(|| format!("{found:?}")))
            })?;
        }
        Ok(topic)
    }

    pub(super) fn dir_of(&self, topic: &Topic, id: i32) -> Result<PathBuf> {
        Ok(self.cluster.node(id)?.data().join(format!("{}-0", topic.name())))
    }

    pub(super) fn leader(&self, topic: &Topic) -> Result<i32> {
        Ok(self.cluster.topic(topic.name())?.first().context("no partition")?.leader)
    }

    /// Starts a stopped broker, and waits until it is in sync.
    pub(super) fn start_broker(&mut self, id: i32) -> Result<()> {
        self.cluster.node_mut(id)?.start()?;
        self.cluster.await_brokers(self.cluster.brokers().len(), TIMEOUT)?;
        self.topics.iter().try_for_each(|it| self.cluster.await_in_sync(it, TIMEOUT).map(drop))
    }

    /// Makes a broker the preferred leader, and repeats the election until it leads.
    pub(super) fn elect(&self, topic: &Topic, id: i32) -> Result<()> {
        let (name, mut replicas) = (topic.name(), self.cluster.brokers());
        replicas.sort_by_key(|it| *it != id);
        let moves = [(0, replicas)];
        let partitions = vec![TopicPartitions { topic: name.to_owned(), partitions: vec![0] }];
        let request = ElectLeadersRequest {
            topic_partitions: Some(partitions),
            timeout_ms: 30_000,
            ..ElectLeadersRequest::default()
        };
        until(&format!("broker {id} leads"), TIMEOUT, || {
            let mut broker = self.cluster.connect(id)?;
            let state = broker.topic_state(name)?.pop().context("no partition")?;
            if state.leader == id {
                return Ok(None);
            }
            if state.replicas.first() != Some(&id) {
                broker.reassign(name, &moves)?;
            }
            Ok(Some(format!("{state:?}, {:?}", broker.request(&request, 2)?)))
        })?;
        Ok(())
    }

    pub(super) fn produce(&mut self, topic: &mut Topic) -> Result<()> {
        topic.produce(&mut self.java)
    }

    /// Reads the whole topic with both clients at once. By default, only Java's consumer returns
    /// aborted records.
    pub(super) fn consume(&mut self, topic: &Topic) -> Result<()> {
        let command = format!("read {} {}", topic.name(), topic.last_offset());
        self.librdkafka.send(&command)?;
        self.java.send(&command)?;
        for (client, has_aborted) in [(&self.java, true), (&self.librdkafka, false)] {
            let lines = client.receive()?;
            topic.compare(&lines, 0, has_aborted).context(format!("{} consumer", client.name))?;
        }
        Ok(())
    }

    /// Has the brokers verify and repair the topic, and then checks their files.
    pub(super) fn await_complete(&mut self, topic: &Topic) -> Result<()> {
        let wait = format!("--wait={}s", TIMEOUT.as_secs());
        process::output(self.partition_command("verify", topic).arg(wait))?;
        self.cluster.await_in_sync(topic.name(), TIMEOUT)?;
        let replicas = self.cluster.topic(topic.name())?.pop().context("no partition")?.replicas;
        // Transaction markers, the cleaner and retention may still change the files.
        until("all replicas are complete", TIMEOUT, || {
            self.compare_replicas(topic, &replicas).map(|()| None)
        })?;
        replicas.iter().try_for_each(|id| self.cluster.node_mut(*id)?.ensure_alive())
    }

    pub(super) fn check(&mut self, topic: &Topic) -> Result<()> {
        self.consume(topic)?;
        self.await_complete(topic)
    }

    /// `barnabas partition VERB TOPIC`.
    pub(super) fn partition_command(&self, verb: &str, topic: &Topic) -> Command {
        let mut command = Command::new(&self.cli);
        command.env_clear().env("BARNABAS_PROPERTIES", self.dir.path().join(CLI_CONFIG));
        command.args(["partition", verb, topic.name()]);
        command
    }

    /// Each replica must have all records, and the same batches unless it compacts them.
    fn compare_replicas(&self, topic: &Topic, replicas: &[i32]) -> Result<()> {
        let (mut logs, mut common_start) = (Vec::new(), 0);
        for &id in replicas {
            let (start, batches) = files::read_log(&self.dir_of(topic, id)?)?;
            let start = if topic.kind == Kind::Tiered { start } else { 0 };
            let lines = topic::lines_of(&batches)?;
            topic.compare(&lines, start, true).context(format!("the files of broker {id}"))?;
            common_start = common_start.max(start);
            logs.push((id, batches));
        }
        if topic.kind == Kind::Compacted {
            return Ok(());
        }
        for (_, batches) in &mut logs {
            batches.retain(|it| it.header.base_offset >= common_start);
        }
        for [(id, own), (peer, other)] in logs.array_windows() {
            let index = own.iter().zip(other).take_while(|(own, other)| own == other).count();
            let [own, other] = [own, other].map(|it| it.get(index).map(|batch| batch.header));
            ensure!(
                own.is_none() && other.is_none(),
                "broker {id} has the batch {own:?}, but broker {peer} has {other:?}"
            );
        }
        Ok(())
    }
}
