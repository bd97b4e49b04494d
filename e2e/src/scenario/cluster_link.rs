//! An exactly-once Kafka Streams application moves from Apache Kafka to three brokers, through a
//! KafkaClusterLink with TLS and SCRAM. Each word's counts must be consecutive across the move.

use std::slice::from_mut;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::{clients, ensure, repository};
use serde_json::json;
use tempfile::TempDir;

use super::brokers::{Brokers, THREE_NODE_POOL};
use super::connect::apache::Apache;
use super::context::{Fixture, cluster_with_pools, topic_manifest};
use super::link::{self, LINK, SECRET};
use super::store::apply_secret;
use crate::frameworks::jvm::Jvm;
use crate::frameworks::reader::{END, Reader};
use crate::frameworks::word_count::{INPUT, OUTPUT, PARTITIONS, WORDS, line, verify, write_more};
use crate::frameworks::{self, TIMEOUT};

const CLUSTER: &str = "events";
const CLUSTER_SPEC: &str =
    "  config: {offsets.topic.num.partitions: 3, transaction.state.log.num.partitions: 3}
";
/// The source's default, which differs from the target's.
const RETENTION_MS: &str = "2592000000";
const SOURCE_CONFIGS: &[(&str, &str)] = &[
    ("log.retention.ms", RETENTION_MS),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.num.partitions", "1"),
    // Open connections would otherwise outlive a password change.
    ("connections.max.reauth.ms", "10000"),
];
/// Lines per partition in each write to the target.
const LINES: usize = 500;
/// The input, output, repartition and changelog topics.
const TOPICS: u64 = 4;

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&(cluster_with_pools(CLUSTER, THREE_NODE_POOL) + CLUSTER_SPEC))?;
    let source = Apache::start_latest_on(fixture.local_cluster.slot().host(), SOURCE_CONFIGS)?;
    fixture.await_reconciled(CLUSTER, TIMEOUT)?;
    let (brokers, dir) = (Brokers::new(fixture, CLUSTER), tempfile::tempdir()?);
    let mut migration = Migration { fixture, brokers, source, dir, lines: Vec::new() };
    let outcome = migration.run();
    outcome.map_err(|error| migration.source.cluster.with_log_tails(&error))
}

struct Migration<'a> {
    fixture: &'a Fixture<'a>,
    brokers: Brokers<'a>,
    source: Apache,
    dir: TempDir,
    /// The input that must be counted.
    lines: Vec<String>,
}

impl Migration<'_> {
    fn run(&mut self) -> Result<()> {
        let processes = self.processes()?;
        let mut reader = self.count_on_source()?;
        self.apply_link("Promoted")?;
        self.fixture.await_condition(LINK, "Ready", "Promoted")?;
        self.fixture.log("promoted");

        let mut app = self.start_on_target("WordCount", &[self.state_dir().as_str(), "classic"])?;
        self.count_on_target(&mut reader, &mut app)?;
        self.adopt_topic(OUTPUT)?;
        self.revert()?;
        self.count_on_target(&mut reader, &mut app)?;
        app.terminate()?;
        for partition in 0..PARTITIONS {
            self.produce(OUTPUT, partition, &[END.to_owned()])?;
        }
        verify(&self.lines, &reader.records()?)?;
        let after = self.processes()?;
        ensure!(after == processes, "a broker restarted:\n{processes}became\n{after}");
        Ok(())
    }

    /// Links the running application's topics, and stops it with input left to process. Returns a
    /// reader of the copied counts.
    fn count_on_source(&mut self) -> Result<Reader> {
        for topic in [INPUT, OUTPUT] {
            self.source.cluster.create_topic(topic, PARTITIONS, &[])?;
        }
        write_more(&self.source.cluster, &mut self.lines)?;
        let (bootstrap, state) = (self.source.cluster.bootstrap().join(","), self.state_dir());
        let arguments = [bootstrap.as_str(), &state, "classic"];
        let mut app = Jvm::start(self.dir.path(), "on-source", "WordCount", &arguments)?;
        apply_secret(self.fixture, SECRET, &self.source.credentials()?)?;
        self.apply_link("Mirroring")?;
        link::await_mirroring(self.fixture, CLUSTER, TOPICS)?;
        let mut reader = Reader::new(self.start_on_target("Committed", &[OUTPUT])?, OUTPUT);
        reader.await_count(self.lines.len() * WORDS, from_mut(&mut app))?;
        self.fixture.log("the counts are copied");
        self.adopt_topic(INPUT)?;
        self.rotate_password()?;
        self.cancel_blocked_promotion()?;

        let counted = self.lines.len() * WORDS;
        write_more(&self.source.cluster, &mut self.lines)?;
        reader.await_count(counted + 1, from_mut(&mut app))?;
        app.terminate()?;
        write_more(&self.source.cluster, &mut self.lines)?;
        Ok(reader)
    }

    fn count_on_target(&mut self, reader: &mut Reader, app: &mut Jvm) -> Result<()> {
        for partition in 0..PARTITIONS {
            let more: Vec<String> = (self.lines.len()..).take(LINES).map(line).collect();
            self.produce(INPUT, partition, &more)?;
            self.lines.extend(more);
        }
        reader.await_count(self.lines.len() * WORDS, from_mut(app))
    }

    fn rotate_password(&self) -> Result<()> {
        let credentials = self.source.change_password()?;
        self.fixture.await_condition(LINK, "Reconciling", "CredentialsInvalid")?;
        apply_secret(self.fixture, SECRET, &credentials)?;
        link::await_mirroring(self.fixture, CLUSTER, TOPICS)?;
        self.fixture.log("the link uses the new password");
        Ok(())
    }

    fn cancel_blocked_promotion(&self) -> Result<()> {
        self.apply_link("Promoted")?;
        self.fixture.await_object(LINK, "waits for the application", |link| {
            let mut blockers = link["status"]["blockers"].as_array().into_iter().flatten();
            link["status"]["state"] == "Promoting"
                && blockers.any(|it| it["reason"] == "GroupsActive")
        })?;
        self.apply_link("Mirroring")?;
        self.fixture.await_condition(LINK, "Ready", "Mirroring").map(drop)
    }

    /// A KafkaTopic stalls with another value for a copied config, and keeps those that it omits.
    fn adopt_topic(&self, topic: &str) -> Result<()> {
        let spec = format!("  partitions: {PARTITIONS}\n");
        let changed = format!("{spec}  config: {{retention.ms: 1000}}\n");
        self.fixture.apply(&topic_manifest(CLUSTER, topic, &changed))?;
        let object = format!("kafkatopic/{topic}");
        self.fixture.await_condition(&object, "Stalled", "ConfigsNotInSpec")?;
        self.fixture.apply(&topic_manifest(CLUSTER, topic, &spec))?;
        self.fixture.await_topic_reconciled(topic, TIMEOUT)?;
        let retention = self.brokers.query(|it| it.topic_config(topic, "retention.ms"))?;
        ensure!(retention.as_deref() == Some(RETENTION_MS), "{topic} retains for {retention:?} ms");
        Ok(())
    }

    /// Applies the manifest from before the promotion. A later write to the source is reported, and
    /// not copied.
    fn revert(&self) -> Result<()> {
        let before = self.leader(INPUT, 0)?.end_offset(INPUT, 0)?;
        self.apply_link("Mirroring")?;
        self.fixture.await_condition(LINK, "Warning", "AlreadyCutOver")?;
        frameworks::write(&self.source.cluster, INPUT, 0, &["late".to_owned()])?;
        self.fixture.await_object(LINK, "stays promoted and reports the late write", |link| {
            link["status"]["state"] == "Promoted" && link["status"]["cutover"]["lateRecords"] == 1
        })?;
        let after = self.leader(INPUT, 0)?.end_offset(INPUT, 0)?;
        ensure!(after == before, "the revert moved the end of {INPUT}-0 from {before} to {after}");
        Ok(())
    }

    fn apply_link(&self, state: &str) -> Result<()> {
        let spec = json!({
            "topics": [INPUT, OUTPUT, "word-count-*"],
            "followLogStart": ["*-repartition"], "state": state,
        });
        link::apply(self.fixture, CLUSTER, &self.source, spec)
    }

    /// The UID and restart count of each broker pod.
    fn processes(&self) -> Result<String> {
        let path = "jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} \
                    {.status.containerStatuses[*].restartCount}\n{end}";
        self.fixture.kubectl(&["get", "pods", "-l", &self.brokers.label(), "-o", path])
    }

    /// Starts a class in the test cluster's network, with the target as its first argument.
    fn start_on_target(&self, class: &str, arguments: &[&str]) -> Result<Jvm> {
        let java = clients::jvm(&repository().join("e2e/clients"), class)?;
        let bootstrap = format!("{CLUSTER}-bootstrap.{}:9092", self.fixture.namespace);
        let mut command = self.fixture.local_cluster.command_in_namespace("java");
        command.args(java.get_args()).arg(bootstrap).args(arguments);
        Jvm::start_command(self.dir.path(), class, &command)
    }

    fn state_dir(&self) -> String {
        self.dir.path().join("state").display().to_string()
    }

    fn produce(&self, topic: &str, partition: i32, values: &[String]) -> Result<()> {
        let batch = kafka::batch(kafka::now_ms(), values.iter().map(String::as_bytes));
        self.leader(topic, partition)?.produce(topic, partition, batch).map(drop)
    }

    fn leader(&self, topic: &str, partition: i32) -> Result<Connection> {
        let found = self.brokers.topic(topic)?.into_iter().find(|it| it.index == partition);
        let leader = found.context(format!("there is no {topic}-{partition}"))?.leader;
        Connection::open(&format!("{}:9092", self.brokers.by_id(leader)?.address))
    }
}
