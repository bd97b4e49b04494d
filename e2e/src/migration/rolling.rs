//! Replaces the nodes of a secured Apache Kafka cluster with Barnabas one at a time under load,
//! and puts them back. `Replacement.java` runs the clients and checks what they see.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{ChildStdout, Command, Stdio};
use std::time::Duration;

use barnabas_testkit::clients::security::SCRAM_LOGIN;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure, ports, progress};
use serde_json::Value;

const PASSWORD: &str = "replacement-secret";
const STOP_TIMEOUT: Duration = Duration::from_secs(300);
/// The exit code of a preflight that found blockers.
const BLOCKED: i32 = 3;
/// These override [`SecurityConfig::properties`].
const CONFIGS: [&str; 9] = [
    "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SSL",
    "listener.name.controller.ssl.client.auth=required",
    "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin;User:CN=broker",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    // Each implementation starts from a snapshot that the other wrote.
    "metadata.log.max.record.bytes.between.snapshots=4096",
];

/// Replaces the current release of Apache Kafka, with a dynamic quorum.
///
/// # Errors
///
/// Fails if a client fails or stalls, a record is lost or repeated, or an ACL is not enforced.
pub fn current(binary: &Path) -> Result<()> {
    run(binary, |_| Ok(()))
}

/// Replaces the previous release of Apache Kafka, with a static quorum.
///
/// # Errors
///
/// See [`current`].
pub fn previous(binary: &Path) -> Result<()> {
    run(binary, |node| {
        node.use_previous_kafka()?;
        node.use_static_quorum()
    })
}

fn run(binary: &Path, configure: fn(&mut Node) -> Result<()>) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let security = SecurityConfig::create(dir.path(), PASSWORD)?;
    let kafka = System::Apache;
    let cluster = Cluster::launch(&ClusterOptions::three_nodes(&kafka), dir.path(), |node| {
        let [http] = ports::free()?;
        node.append_configs(&security.lines("SASL_SSL"))?;
        node.append_configs(&CONFIGS.map(str::to_owned))?;
        node.append_configs(&[
            format!("barnabas.http.listener=127.0.0.1:{http}"),
            format!(
                "listener.name.plaintext.scram-sha-512.sasl.jaas.config={SCRAM_LOGIN} \
                 username=\"{ADMIN}\" password=\"{PASSWORD}\";"
            ),
        ])?;
        node.add_scram_user(ADMIN, PASSWORD);
        node.set_jvm_options("-XX:TieredStopAtLevel=1 -Xms256m -Xmx512m".to_owned());
        configure(node)
    })?;
    let clients = Clients::spawn(&cluster, dir.path())?;
    let mut test = Replacement { binary, clients, cluster };
    test.round_trip().map_err(|error| test.cluster.with_log_tails(&error))
}

struct Replacement<'a> {
    binary: &'a Path,
    clients: Clients,
    cluster: Cluster,
}

impl Replacement<'_> {
    fn round_trip(&mut self) -> Result<()> {
        progress::step("start Apache Kafka and the clients", || self.clients.execute("start"))?;
        progress::step("the preflight reports a plugin", || self.expect_plugin_blocker())?;
        self.replace_all(&System::Barnabas(self.binary.to_owned()))?;
        self.replace_all(&System::Apache)?;
        println!("ok    {}", self.clients.execute("finish")?);
        Ok(())
    }

    /// Replaces the active controller last, and kills it before that. Each implementation thus
    /// leads a mixed quorum, and takes over from a crashed leader of the other.
    fn replace_all(&mut self, system: &System) -> Result<()> {
        let last: i32 = self.clients.execute("controller")?.parse()?;
        for id in self.cluster.brokers().into_iter().filter(|id| *id != last) {
            self.replace(id, system)?;
            self.clients.execute("expect-extensions-rejected")?;
        }
        progress::step(&format!("kill node {last} of the mixed cluster"), || {
            let node = self.cluster.node_mut(last)?;
            node.ensure_alive()?;
            node.kill();
            self.rejoin(last)
        })?;
        self.clients.execute("expect-extensions-rejected")?;
        self.replace(last, system)
    }

    fn replace(&mut self, id: i32, system: &System) -> Result<()> {
        progress::step(&format!("node {id} becomes {}", system.name()), || {
            if system.is_barnabas() {
                self.preflight(&self.cluster.node(id)?.properties(), 0)?;
            }
            let node = self.cluster.node_mut(id)?;
            node.terminate_within(STOP_TIMEOUT)?;
            node.set_system(system.clone());
            self.rejoin(id)
        })
    }

    /// Starts a stopped node. Every client must make progress both without it and with it.
    fn rejoin(&mut self, id: i32) -> Result<()> {
        self.clients.execute("progress")?;
        self.cluster.node_mut(id)?.start()?;
        self.clients.execute("settle").map(drop)
    }

    fn expect_plugin_blocker(&self) -> Result<()> {
        let original = self.cluster.node(0)?.properties();
        let copy = original.with_file_name("plugin.properties");
        let plugin = "create.topic.policy.class.name=com.example.Policy\n";
        fs::write(&copy, fs::read_to_string(original)? + plugin)?;
        let report = self.preflight(&copy, BLOCKED)?;
        let findings = report["findings"].as_array().context("the report has no findings")?;
        let is_reported =
            findings.iter().any(|it| it["severity"] == "blocker" && it["category"] == "plugin");
        ensure!(is_reported, "the plugin is not a blocker: {report}");
        Ok(())
    }

    fn preflight(&self, properties: &Path, exit_code: i32) -> Result<Value> {
        let mut command = Command::new(self.binary);
        command.args(["preflight", "--output", "json", "--config"]).arg(properties);
        let output = command.output()?;
        let printed = format!("{output:?}");
        ensure!(
            output.status.code() == Some(exit_code),
            "the preflight did not exit with {exit_code}: {printed}"
        );
        ensure!(!printed.contains(PASSWORD), "the preflight printed a password");
        Ok(serde_json::from_slice(&output.stdout)?)
    }
}

/// The process of `Replacement.java`, which enforces the timeouts of its commands.
struct Clients {
    process: ChildGuard,
    responses: BufReader<ChildStdout>,
    log: PathBuf,
}

impl Clients {
    fn spawn(cluster: &Cluster, dir: &Path) -> Result<Self> {
        let log = dir.join("clients.log");
        let sources = barnabas_testkit::repository().join("e2e/clients");
        let mut java = clients::jvm(&sources, "Replacement")?;
        java.arg(cluster.bootstrap().join(",")).arg(dir.join("ca.crt")).arg(PASSWORD);
        java.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&log)?);
        let mut process = ChildGuard(java.spawn()?);
        let responses = BufReader::new(process.0.stdout.take().context("no pipe from Java")?);
        Ok(Self { process, responses, log })
    }

    fn execute(&mut self, command: &str) -> Result<String> {
        let commands = self.process.0.stdin.as_mut().context("no pipe to Java")?;
        let mut response = String::new();
        let is_running =
            writeln!(commands, "{command}").is_ok() && self.responses.read_line(&mut response)? > 0;
        ensure!(is_running, "`{command}` failed:\n{}", fs::read_to_string(&self.log)?);
        Ok(response.trim_end().to_owned())
    }
}
