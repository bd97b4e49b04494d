//! The three-node cluster of the standalone guide, with a network and a UTS namespace per node.
//!
//! The namespaces are anonymous and have no link to the host. Their host names do not resolve, so
//! nodes reach each other only at the addresses in their files.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::test_cluster::packages;
use serde_json::Value;
use tempfile::TempDir;

use crate::docs::{DocTest, Page};

/// Reserved for documentation by RFC 5737. Node `n` has the address `SUBNET.n`.
const SUBNET: &str = "198.51.100";
const TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Forms the quorum, makes it dynamic and restarts all nodes.
///
/// # Errors
///
/// Fails without root, if a node does not join, or if a record is lost.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    packages::ensure(&[("ip", "iproute2"), ("nsenter", "util-linux"), ("hostname", "hostname")])?;
    let page = Page::section(
        "docs/standalone/run.md",
        "Start a three-node cluster",
        DocTest::Configuration,
    )?;
    let dir = TempDir::with_prefix("barnabas-standalone-")?;
    let client = Host::create("client")?;
    client.ip("link add switch up type bridge")?;
    client.ip(&format!("address add {SUBNET}.254/24 dev switch"))?;
    let mut nodes = Vec::new();
    for id in 1..=3 {
        let host = Host::create(&format!("node{id}"))?;
        let peer = format!("peer name eth0 netns {}", host.pid());
        client.ip(&format!("link add port{id} up master switch type veth {peer}"))?;
        host.ip(&format!("address add {SUBNET}.{id}/24 dev eth0"))?;
        host.ip("link set eth0 up")?;
        let data = dir.path().join(format!("node{id}"));
        let config = data.with_extension("properties");
        fs::write(&config, properties(page.configuration("HOST1")?, id, &data)?)?;
        let mut format = host.command(broker);
        format.args(["format", "--cluster-id", CLUSTER_ID, "--config"]).arg(&config);
        process::output(&mut format)?;
        nodes.push((host, config));
    }
    let log = dir.path().join("log");
    let outcome = Network { cli, broker, client, nodes, log: File::create(&log)? }.check();
    if outcome.is_err() {
        println!("{}", fs::read_to_string(log)?);
    }
    outcome
}

/// Edits the guide's file for one node.
fn properties(template: &str, id: i32, data: &Path) -> Result<String> {
    let mut text = template.to_owned();
    for (from, to) in [
        ("node.id=1", format!("node.id={id}")),
        ("//HOST1", format!("//HOST{id}")),
        ("HOST", format!("{SUBNET}.")),
        ("/var/lib/barnabas-broker", data.display().to_string()),
    ] {
        ensure!(text.contains(from), "the guide's three-node file has no {from}");
        text = text.replace(from, &to);
    }
    Ok(text)
}

struct Network<'a> {
    cli: &'a Path,
    broker: &'a Path,
    client: Host,
    /// Each node's host and properties file.
    nodes: Vec<(Host, PathBuf)>,
    log: File,
}

impl Network<'_> {
    fn check(&self) -> Result<()> {
        let running = self.start().context("static quorum")?;
        process::output(&mut self.command(1, "topic create orders --partitions 1"))?;
        process::output_with_input(&mut self.command(1, "produce orders"), b"one\n")?;
        // The upgrade stores the voters' endpoints, and is rejected until all voters are known.
        self.retry(1, "feature upgrade kraft.version=1", |_| true)?;
        drop(running);

        let _running = self.start().context("dynamic quorum")?;
        process::output_with_input(&mut self.command(2, "produce orders"), b"two\n")?;
        let records = process::output(&mut self.command(3, "consume orders --exit"))?;
        ensure!(records == "one\ntwo\n", "read {records:?}");
        Ok(())
    }

    /// Starts the nodes, and waits until each reports three healthy brokers.
    fn start(&self) -> Result<Vec<ChildGuard>> {
        let mut running = Vec::new();
        for (host, config) in &self.nodes {
            let mut node = host.command(self.broker);
            node.args(["run", "--config"]).arg(config).stderr(self.log.try_clone()?);
            running.push(ChildGuard(node.spawn()?));
        }
        for id in 1..=3 {
            self.retry(id, "status", |it| it["brokers"].as_array().map(Vec::len) == Some(3))?;
        }
        Ok(running)
    }

    fn retry(&self, id: i32, line: &str, is_done: fn(&Value) -> bool) -> Result<()> {
        until(&format!("`{line}` succeeds on node {id}"), TIMEOUT, || {
            std::thread::sleep(RETRY_INTERVAL);
            let printed = process::output(self.command(id, line).arg("--output=json"))?;
            let result: Value = serde_json::from_str(&printed)?;
            Ok((!is_done(&result)).then_some(printed))
        })
        .map(drop)
    }

    /// A CLI command that bootstraps from node `id`.
    fn command(&self, id: i32, line: &str) -> Command {
        let mut command = self.client.command(self.cli);
        command.arg(format!("--bootstrap={SUBNET}.{id}:9092")).args(line.split(' '));
        command
    }
}

/// A process that holds a pair of namespaces until it is dropped or the harness exits.
struct Host(ChildGuard);

impl Host {
    fn create(name: &str) -> Result<Self> {
        let script = format!("hostname {name}.invalid && ip link set lo up && echo && exec cat");
        let mut unshare = Command::new("unshare");
        unshare.args(["--net", "--uts", "sh", "-c", &script]);
        let mut holder = ChildGuard(unshare.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
        // Before the first output, the process may still be in the namespaces of the harness.
        let output = holder.0.stdout.as_mut().context("no pipe from unshare")?;
        output.read_exact(&mut [0]).context("cannot create namespaces: run as root")?;
        Ok(Self(holder))
    }

    fn pid(&self) -> u32 {
        self.0.0.id()
    }

    fn command(&self, program: &Path) -> Command {
        let mut nsenter = Command::new("nsenter");
        nsenter.args(["--target", &self.pid().to_string(), "--net", "--uts", "--"]).arg(program);
        nsenter
    }

    fn ip(&self, line: &str) -> Result<()> {
        process::output(self.command(Path::new("ip")).args(line.split(' '))).map(drop)
    }
}
