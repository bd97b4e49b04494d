//! A source cluster with records, a group, a schema and a backup, and a target with a mirror of it.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf, absolute};
use std::process::{Command, ExitStatus, Output};
use std::thread;
use std::time::Duration;

use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{kafka, ports, process};
use serde_json::json;
use tempfile::TempDir;

use crate::scenario::cli_ui;

const TIMEOUT: Duration = Duration::from_secs(120);
const BACKUP_KEY: &str = "3q2+7wAAAAC7u7u7zMzMzN3d3d3u7u7u/////wECAwQ=\n";
const PROPERTIES: &[(&str, &str)] =
    &[("offsets.topic.num.partitions", "1"), ("transaction.state.log.num.partitions", "1")];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    Healthy,
    /// Two of three nodes are dead, and still in the metadata.
    NoQuorum,
    /// One of three nodes is dead, with the only replica of a partition.
    BrokerDown,
    /// ACLs deny the topic, the group, and Describe on the cluster.
    Denied,
    /// An acknowledged record follows the record of an open transaction.
    OpenTransaction,
}

pub(super) struct Fixture {
    _clusters: [Cluster; 2],
    pub cli: Cli,
}

/// Runs the CLI in a directory with the client configs `source` (the default), `target` and `kube`.
pub(super) struct Cli {
    program: PathBuf,
    dir: TempDir,
}

impl Fixture {
    pub(super) fn start(program: &Path, broker: &Path, condition: Condition) -> Result<Self> {
        let cli = Cli { program: absolute(program)?, dir: tempfile::tempdir()? };
        let dir = cli.dir.path();
        fs::write(dir.join("key"), BACKUP_KEY)?;
        fs::write(dir.join("order.avsc"), r#""string""#)?;
        let mut configs = vec![
            "remote.log.storage.system.enable=true".to_owned(),
            "barnabas.backup.enable=true".to_owned(),
            "barnabas.backup.interval.ms=1000".to_owned(),
            "barnabas.backup.generations=1000".to_owned(),
            format!("barnabas.backup.key.file={}/key", dir.display()),
            format!("barnabas.bucket.url={}", cli.bucket()),
        ];
        if condition == Condition::Denied {
            configs.push(format!("authorizer.class.name={AUTHORIZER}"));
            configs.push("allow.everyone.if.no.acl.found=true".to_owned());
        }
        let loses_nodes = matches!(condition, Condition::NoQuorum | Condition::BrokerDown);
        let brokers = if loses_nodes { 3 } else { 1 };
        let mut source = start_cluster(broker, brokers, &configs, &dir.join("source"))?;
        let target = start_cluster(broker, 1, &[], &dir.join("target"))?;
        serve_mirror(&source.bootstrap().join(","), &dir.join("kube"))?;
        source.create_topic_with_replicas("orders", 3, 1, &[])?;
        for index in 0..3 {
            let mut produce = cli.command(&format!("produce orders -p {index}"));
            process::output_with_input(&mut produce, format!("first\nlast-{index}\n").as_bytes())?;
        }
        cli.until_success("group reset readers --topic orders --to end")?;
        cli.until_success("topic copy orders orders --to-properties target")?;
        cli.until_success("schema register orders-value order.avsc")?;
        cli.until_success("backup verify BUCKET --topic orders")?;
        cli.until_success("status")?;
        inject(condition, &mut source, &cli)?;
        Ok(Self { _clusters: [source, target], cli })
    }
}

impl Cli {
    /// Runs a command. The output of `ui` is the data of its overview.
    pub(super) fn output(&self, line: &str) -> Result<Output> {
        if line != "ui" {
            return Ok(self.command(line).output()?);
        }
        let (_ui, link) = cli_ui::start(self.program())?;
        let stdout = cli_ui::fetch_cluster(&link)?.into_bytes();
        Ok(Output { status: ExitStatus::default(), stdout, stderr: Vec::new() })
    }

    fn program(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.current_dir(self.dir.path()).env_clear().env("BARNABAS_PROPERTIES", "source");
        command
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.program();
        command.args(line.split(' ').map(|word| word.replace("BUCKET", &self.bucket())));
        command.args(["--output", "json"]);
        command
    }

    fn bucket(&self) -> String {
        format!("file://{}/bucket", self.dir.path().display())
    }

    fn until_success(&self, line: &str) -> Result<()> {
        self.until_shown(line, "")
    }

    fn until_shown(&self, line: &str, text: &str) -> Result<()> {
        until(&format!("`{line}` succeeds"), TIMEOUT, || {
            let printed = process::output(&mut self.command(line))?;
            Ok((!printed.contains(text)).then_some(printed))
        })?;
        Ok(())
    }
}

/// Writes a client config for node 0 to `client`.
fn start_cluster(
    broker: &Path,
    brokers: usize,
    configs: &[String],
    client: &Path,
) -> Result<Cluster> {
    let system = System::Barnabas(broker.to_owned());
    let options = ClusterOptions { brokers, ..ClusterOptions::three_nodes(&system) };
    Cluster::start_with(&options.with_properties(PROPERTIES), |node| {
        let [port] = ports::free()?;
        if node.id() == 0 {
            let address = node.address().context("node 0 is not a broker")?;
            let registry = format!("schema.registry.url=http://127.0.0.1:{port}");
            fs::write(client, format!("bootstrap.servers={address}\n{registry}\n"))?;
        }
        let mut configs = configs.to_vec();
        configs.push(format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{port}"));
        node.append_configs(&configs)
    })
}

fn inject(condition: Condition, cluster: &mut Cluster, cli: &Cli) -> Result<()> {
    match condition {
        Condition::Healthy => Ok(()),
        Condition::NoQuorum => {
            // Node 1 must not help to fence node 2.
            cluster.node_mut(1)?.suspend()?;
            cluster.node_mut(2)?.kill();
            cluster.node_mut(1)?.kill();
            until("the controller resigns", TIMEOUT, || {
                let mut connection = cluster.connect(0)?;
                connection.set_read_timeout(Duration::from_secs(3))?;
                Ok(connection.quorum().ok().map(|quorum| format!("{quorum:?}")))
            })?;
            Ok(())
        }
        Condition::BrokerDown => {
            cluster.node_mut(2)?.kill();
            cli.until_shown("topic describe orders", r#""leader": null"#)?;
            cli.until_shown("group list", "readers")
        }
        Condition::Denied => {
            for acl in [
                "cluster --operation all",
                "topic:orders --operation all --deny",
                "group:readers --operation all --deny",
                "cluster --operation describe --deny",
            ] {
                cli.until_success(&format!("acl create User:ANONYMOUS --on {acl}"))?;
            }
            cli.until_shown("group list", "[]")
        }
        Condition::OpenTransaction => open_transaction(cluster),
    }
}

fn open_transaction(cluster: &Cluster) -> Result<()> {
    let mut connection = cluster.connect(0)?;
    connection.produce_uncommitted("open", "orders", b"undecided")?;
    connection.produce("orders", 0, kafka::batch(kafka::now_ms(), [b"hidden".as_slice()]))?;
    Ok(())
}

/// Starts a mock API server for the rest of the process. Its only object is both the KafkaMirror
/// and the KafkaConnect.
fn serve_mirror(bootstrap: &str, kubeconfig: &Path) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let server = format!("http://{}", listener.local_addr()?);
    let config = json!({
        "current-context": "m",
        "contexts": [{"name": "m", "context": {"cluster": "m"}}],
        "clusters": [{"name": "m", "cluster": {"server": server}}],
    });
    fs::write(kubeconfig, config.to_string())?;
    let object = json!({
        "metadata": {"name": "m"},
        "spec": {
            "clusterRef": {"name": "m"}, "connectRef": {"name": "m"},
            "source": {"bootstrapServers": bootstrap}, "topics": ["orders"], "groups": [],
        },
        "status": {
            "conditions": [{"type": "Ready", "status": "True"}],
            "storage": {"groupId": "g", "configTopic": "c", "offsetTopic": "o", "statusTopic": "s"},
        },
    });
    let response = format!("HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{object}");
    thread::spawn(move || {
        while let Ok((mut stream, _)) = listener.accept() {
            let has_head = BufReader::new(&stream)
                .lines()
                .map_while(std::io::Result::ok)
                .any(|it| it.is_empty());
            if has_head {
                let _ = stream.write_all(response.as_bytes());
            }
        }
    });
    Ok(())
}
