//! A team's resources and everyday applications.

use std::fs;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::steady_producer::SteadyProducer;
use barnabas_testkit::{artifacts, ensure, process};
use serde_json::{Value, json};

use super::CLUSTER;
use crate::frameworks::{TIMEOUT, example, streams_example};
use crate::scenario::application::{Application, PROGRESS};
use crate::scenario::context::Fixture;
use crate::scenario::tenant::Tenant;
use crate::scenario::user::User;

pub(super) const PARTITIONS: u64 = 30;
pub(super) const PRODUCER_BYTE_RATE: u64 = 1 << 20;
/// The producers of a log shipper.
pub(super) const PRODUCERS: u64 = 20;

/// A team's everyday application.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Workload {
    /// `examples/kafka-streams`, which needs the prefix `order`.
    Streams,
    Shipper,
    Replay,
}

pub(super) struct Team<'a> {
    pub workload: Workload,
    fixture: &'a Fixture<'a>,
    prefix: &'static str,
    /// The quiet user, which runs the everyday application, a steady producer and the CLI.
    app: User<'a>,
    /// The user that exceeds the limits.
    bulk: User<'a>,
    running: Option<(Application, SteadyProducer)>,
    /// The number of orders sent to Kafka Streams.
    orders: u32,
}

impl<'a> Team<'a> {
    /// Creates the tenant with its topics and users, and starts its applications.
    pub(super) fn onboard(
        owner: &'a Fixture<'a>,
        fixture: &'a Fixture<'a>,
        prefix: &'static str,
        workload: Workload,
    ) -> Result<Self> {
        let tenant = Tenant { owner, shop: fixture, cluster: CLUSTER };
        let limits = json!({
            "partitions": PARTITIONS,
            "storedBytes": "100Mi",
            "sharedProducerByteRate": PRODUCER_BYTE_RATE,
            "sharedConsumerByteRate": "1Mi",
            // The everyday applications take up to 5 % of a debug build's thread.
            "sharedRequestPercentage": 12,
        });
        let spec = json!({"topicPrefixes": [prefix], "allowTopicAdmin": true, "limits": limits});
        tenant.grant(prefix, spec)?;
        let names = [format!("{prefix}*")];
        let acl = json!({
            "topics": names, "groups": names, "transactionalIds": names, "operations": ["All"],
        });
        for user in ["app", "bulk"] {
            let spec = json!({"authentication": {"type": "scram-sha-512"}, "acls": [acl]});
            tenant.apply("KafkaUser", user, spec)?;
        }
        for topic in ["s", "-counts", "-heartbeats"].map(|suffix| format!("{prefix}{suffix}")) {
            tenant.apply("KafkaTopic", &topic, json!({"partitions": 3}))?;
            fixture.await_ready(&format!("kafkatopic/{topic}"))?;
        }
        let (app, bulk) = (User::load(fixture, "app")?, User::load(fixture, "bulk")?);
        let mut team = Self { workload, fixture, prefix, app, bulk, running: None, orders: 0 };
        team.start()?;
        Ok(team)
    }

    pub(super) fn name(&self) -> &'a str {
        self.fixture.namespace.rsplit('-').next().unwrap_or_default()
    }

    pub(super) fn topic(&self, suffix: &str) -> String {
        format!("{}{suffix}", self.prefix)
    }

    /// Starts the applications once the brokers accept the team's records.
    pub(super) fn start(&mut self) -> Result<()> {
        let (topic, cluster) = (self.topic("s"), self.fixture.local_cluster);
        // Enough records to reach every partition, and so every broker.
        let send = || {
            let mut kcat = self.app.kcat()?;
            kcat.args(["-P", "-t", &topic, "-X", "sticky.partitioning.linger.ms=0"]);
            process::output_with_input(&mut kcat, "start\n".repeat(100).as_bytes()).map(|_| true)
        };
        self.fixture.kubernetes.until("the team can produce", TIMEOUT, send)?;
        let workload = |arguments: String| {
            Application::workload(self.fixture, &self.app, "", &format!("{topic} {arguments}"))
        };
        let application = match self.workload {
            Workload::Shipper => workload(format!("ship {PRODUCERS} {PRODUCERS}"))?,
            Workload::Replay => workload("replay".to_owned())?,
            Workload::Streams => {
                // Like a new pod, it has no state. Streams reports a killed one's state as corrupt.
                let state = self.app.files.dir().join(format!("state-{}", self.orders));
                fs::create_dir_all(&state)?;
                let mut java = cluster.command_in_namespace("java");
                java.args(["-XX:TieredStopAtLevel=1", "-Xmx512m"])
                    .arg("-Dorg.slf4j.simpleLogger.defaultLogLevel=error")
                    .arg(format!("-Djava.io.tmpdir={}", state.display()))
                    .arg("-jar")
                    .arg(example::build(&streams_example::PROJECT)?);
                Application::start(java.arg(self.app.files.path("client.properties")))?
            }
        };
        let configs = fs::read_to_string(self.app.files.kcat()?)?;
        let quiet = SteadyProducer::librdkafka(
            cluster.command_in_namespace("python3"),
            &self.app.files.text("bootstrap.servers")?,
            &self.topic("-heartbeats"),
            &configs.lines().collect::<Vec<_>>(),
        )?;
        self.running = Some((application, quiet));
        Ok(())
    }

    /// Kills the applications, which would fail on the team's own `storedBytes`.
    pub(super) fn stop(&mut self) {
        self.running = None;
    }

    /// Waits for progress of the applications, unless they are stopped, and fails if they have seen
    /// an error. Returns the steady producer's longest send since the previous check.
    pub(super) fn check(&mut self) -> Result<Option<Duration>> {
        let Some((mut application, mut quiet)) = self.running.take() else { return Ok(None) };
        if self.workload == Workload::Streams {
            self.orders += 1;
            self.app.send("orders", &format!("item-{}\n", self.orders))?;
            self.fixture.kubernetes.until("Kafka Streams counts the order", TIMEOUT, || {
                application.is_running()?;
                let keys = ["-C", "-q", "-e", "-t", "order-counts", "-f", "%k=%s\n"];
                let counts = process::output(self.app.kcat()?.args(keys))?;
                Ok(counts.contains(&format!("item-{}=1\n", self.orders)))
            })?;
        } else {
            let count = application.count(PROGRESS)? + 1;
            application.await_lines(PROGRESS, count)?;
        }
        ensure!(application.is_running()?, "the application has exited");
        let longest = quiet.mark()?.longest;
        self.running = Some((application, quiet));
        Ok(Some(longest))
    }

    /// Starts a workload of `workloads.py` as the user `bulk`.
    pub(super) fn flood(&self, topic: &str, workload: &str) -> Result<Application> {
        Application::workload(self.fixture, &self.bulk, "", &format!("{topic} {workload}"))
    }

    /// Runs the CLI with only the Secret of the user `app`.
    pub(super) fn cli(&self, line: &str) -> Result<String> {
        let program = artifacts::cli()?.display().to_string();
        let mut cli = self.fixture.local_cluster.command_in_namespace(&program);
        process::output(cli.arg("--properties").arg(self.app.files.dir()).args(line.split(' ')))
    }

    /// The row of `tenant usage` for a limit.
    pub(super) fn usage(&self, limit: &str) -> Result<Value> {
        let rows: Vec<Value> = serde_json::from_str(&self.cli("tenant usage --output json")?)?;
        rows.into_iter().find(|row| row["of"] == limit).context(format!("no usage of {limit}"))
    }

    pub(super) fn await_status(&self, limit: &str, status: &str) -> Result<Duration> {
        self.fixture.kubernetes.until(&format!("{limit} is {status}"), TIMEOUT, || {
            let row = self.usage(limit)?;
            ensure!(row["status"] == status, "{row}");
            Ok(true)
        })
    }

    /// The end offset of partition 0.
    pub(super) fn end_offset(&self, topic: &str) -> Result<u64> {
        let printed =
            process::output(self.app.kcat()?.args(["-Q", "-t", &format!("{topic}:0:-1")]))?;
        Ok(printed.split_whitespace().last().context("kcat printed no offset")?.parse()?)
    }
}
