//! The cluster that links copy into.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, thread};

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers, Node, until};
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, process};
use serde_json::Value;
use tempfile::TempDir;

use crate::frameworks::{SETTINGS, SINGLE_BROKER_SETTINGS};

pub(super) const TIMEOUT: Duration = Duration::from_secs(120);
/// A link rejects a source with its own cluster ID, and sources have the fixtures' default.
pub(super) const TARGET_ID: &str = "bGluay10YXJnZXQtdGVzdA";
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A Barnabas cluster, and the CLI.
pub(super) struct Target {
    pub cluster: Cluster,
    cli: PathBuf,
}

impl Target {
    pub(super) fn start(cli: &Path, broker: &Path, configs: &[(&str, &str)]) -> Result<Self> {
        Self::start_as(cli, broker, TARGET_ID, configs)
    }

    pub(super) fn start_as(
        cli: &Path,
        broker: &Path,
        cluster_id: &'static str,
        configs: &[(&str, &str)],
    ) -> Result<Self> {
        Self::start_nodes(cli, broker, cluster_id, 1, &[SINGLE_BROKER_SETTINGS, configs].concat())
    }

    pub(super) fn start_nodes(
        cli: &Path,
        broker: &Path,
        cluster_id: &'static str,
        brokers: usize,
        configs: &[(&str, &str)],
    ) -> Result<Self> {
        Self::start_with(cli, broker, brokers, configs, |node| node.set_cluster_id(cluster_id))
    }

    pub(super) fn start_with(
        cli: &Path,
        broker: &Path,
        brokers: usize,
        configs: &[(&str, &str)],
        prepare: impl Fn(&mut Node),
    ) -> Result<Self> {
        let system = System::Barnabas(broker.to_owned());
        let properties = [SETTINGS, configs].concat();
        let options = ClusterOptions {
            system: &system,
            brokers,
            controllers: Controllers::Combined,
            properties: &properties,
        };
        let cluster = Cluster::launch(&options, &std::env::temp_dir(), |node| {
            prepare(node);
            Ok(())
        })?;
        cluster.await_brokers(brokers, TIMEOUT).map_err(|error| cluster.with_log_tails(&error))?;
        Ok(Self::new(cli, cluster))
    }

    pub(super) fn new(cli: &Path, cluster: Cluster) -> Self {
        Self { cluster, cli: cli.to_owned() }
    }

    pub(super) fn address(&self) -> String {
        self.cluster.bootstrap().join(",")
    }

    /// Runs the CLI with the words of `line`.
    pub(super) fn cli(&self, line: &str) -> Result<String> {
        process::output(self.command().args(line.split(' ')))
    }

    /// The values that a `read_committed` consumer gets.
    pub(super) fn values(&self, topic: &str) -> Result<Vec<String>> {
        Ok(self.cli(&format!("consume {topic} --exit"))?.lines().map(str::to_owned).collect())
    }

    /// Runs `barnabas link`.
    pub(super) fn link(&self, arguments: &[&str]) -> Result<String> {
        process::output(self.command().arg("link").args(arguments))
    }

    /// Runs `barnabas link`, checks its exit code, and returns its JSON output.
    pub(super) fn report(&self, arguments: &[&str], code: i32) -> Result<Value> {
        let output =
            self.command().arg("link").args(arguments).args(["--output", "json"]).output()?;
        ensure!(output.status.code() == Some(code), "link {arguments:?}: {output:?}");
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Sends the first batch of an idempotent producer to partition 0, and returns its offset.
    pub(super) fn write_as(&self, topic: &str, id: i64, epoch: i16, value: &str) -> Result<i64> {
        let producer = ProducerFields { id, epoch, base_sequence: 0 };
        let mut batch = BatchBuilder::new(BatchOptions { producer, ..BatchOptions::default() });
        batch.append(kafka::now_ms(), None, Some(value.as_bytes()));
        let (batch, mut offset) = (batch.build().to_bytes(), -1);
        until(&format!("{topic} accepts {value:?}"), TIMEOUT, || {
            offset = self.cluster.connect_to_leader(topic)?.produce(topic, 0, batch.clone())?;
            Ok(None)
        })?;
        Ok(offset)
    }

    pub(super) fn connect(&self) -> Result<Connection> {
        let connection = self.cluster.connect(0)?;
        connection.set_read_timeout(TIMEOUT)?;
        Ok(connection)
    }

    /// Creates a link with a short quiet period.
    pub(super) fn create(&self, name: &str, source: &str, settings: &[&str]) -> Result<()> {
        let create = ["create", name, "--source-bootstrap", source, "--quiet-period", "2s"];
        self.link(&[create.as_slice(), settings].concat()).map(drop)
    }

    /// Waits until a link reports a problem with this reason.
    pub(super) fn await_problem(&self, name: &str, reason: &str) -> Result<()> {
        until(&format!("link {name} reports {reason}"), TIMEOUT, || {
            thread::sleep(POLL_INTERVAL);
            let report = self.report(&["describe", name], 0)?;
            let mut problems = report["problems"].as_array().into_iter().flatten();
            let is_reported = problems.any(|problem| problem["reason"] == reason);
            Ok((!is_reported).then(|| report.to_string()))
        })
        .map(drop)
    }

    /// Waits until the copy of a partition ends at `offset`.
    pub(super) fn await_end(&self, topic: &str, partition: i32, offset: i64) -> Result<()> {
        until(&format!("{topic}-{partition} is copied up to {offset}"), TIMEOUT, || {
            let end = self.cluster.query(|it| it.end_offset(topic, partition))?;
            Ok((end != offset).then(|| format!("it ends at {end}")))
        })
        .map(drop)
    }

    /// Appends a link's status and the broker's log to an error.
    pub(super) fn explain(&self, name: &str, error: &Failure) -> Failure {
        let status = self.link(&["describe", name]).unwrap_or_else(|cause| cause.to_string());
        self.cluster.with_log_tails(&Failure::new(format!("{error}\n{status}")))
    }

    pub(super) fn command(&self) -> Command {
        let mut command = Command::new(&self.cli);
        command.args(["--bootstrap", &self.address()]);
        command
    }
}

/// Creates a bucket in a directory, and returns its URL.
pub(super) fn bucket(parent: &TempDir, name: &str) -> Result<String> {
    let path = parent.path().join(name);
    fs::create_dir(&path)?;
    Ok(format!("file://{}", path.display()))
}
