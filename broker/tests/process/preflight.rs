//! `barnabas-broker preflight`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use crate::support::process::{Process, broker};
use crate::{expect_failure, output, properties};

/// The configs that Apache Kafka 4 ships with, except for the node's identity and `log.dirs`.
const STOCK: &str = "controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,\
SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3\nnum.io.threads=8\nnum.partitions=1\nnum.recovery.threads.per.data.dir=2
socket.send.buffer.bytes=102400\nsocket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600\noffsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1
log.retention.hours=168\nlog.segment.bytes=1073741824\nlog.retention.check.interval.ms=300000";
const SECRET: &str = "s3cr3t-value";
const SASL: &str = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAINTEXT";

/// A running node and the parent of its log directory.
fn node() -> (TempDir, Process) {
    let dir = TempDir::new().expect("temp dir should be created");
    let node = Process::dev(&dir.path().join("data"));
    (dir, node)
}

/// The blockers as `category subject`. Checks the exit code, and that no secret is printed.
fn blockers(config: &str, java_options: &str) -> Vec<String> {
    let mut command = broker(&["preflight", "--config", config, "--output", "json"]);
    let output = command.env("KAFKA_OPTS", java_options).output().expect("command should start");
    assert!(!format!("{output:?}").contains(SECRET), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).expect("report should be JSON");
    let findings = report["findings"].as_array().expect("report should have findings");
    let blockers: Vec<String> = findings
        .iter()
        .filter(|it| it["severity"] == "blocker")
        .map(|it| format!("{} {}", it["category"], it["subject"]).replace('"', ""))
        .collect();
    assert_eq!(report["ok"], blockers.is_empty());
    assert_eq!(output.status.code(), Some(if blockers.is_empty() { 0 } else { 3 }));
    blockers
}

fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files(&entry.path())).collect(),
        Err(_) => [(path.to_owned(), std::fs::read(path).expect("file should be readable"))].into(),
    }
}

#[test]
fn accepts_stock_properties_and_changes_no_file() {
    let (dir, node) = node();
    let config = properties(dir.path(), &format!("controller.quorum.voters=\n{STOCK}"));
    let result = output(&["preflight", "--config", &config]);
    assert!(result.status.success(), "{result:?}");
    assert!(String::from_utf8_lossy(&result.stdout).contains("Barnabas can replace this node"));
    drop(node);
    let before = files(dir.path());
    blockers(&config, "");
    assert_eq!(files(dir.path()), before);
}

#[test]
fn reports_all_rejected_configs_at_once() {
    let (dir, _node) = node();
    let plugins = [
        "authorizer.class.name",
        "config.providers",
        "create.topic.policy.class.name",
        "group.consumer.assignors",
        "listener.name.plaintext.plain.sasl.server.callback.handler.class",
        "metric.reporters",
        "principal.builder.class",
    ];
    let classes = plugins.map(|name| format!("{name}=com.example.Plugin")).join("\n");
    let extra = format!(
        "{classes}\n{SASL}\nsasl.enabled.mechanisms=GSSAPI\nssl.key.password=${{env:{SECRET}}}\n\
         remote.log.storage.system.enable=true\nrsm.config.key={SECRET}\nnum.partitions=many"
    );
    let found = blockers(&properties(dir.path(), &extra), "");
    let others = [
        "plugin sasl.enabled.mechanisms",
        "plugin ssl.key.password",
        "tiered-data remote.log.storage.system.enable",
        "tiered-data rsm.config.key",
        "config num.partitions",
    ];
    let mut expected = plugins.map(|name| format!("plugin {name}")).to_vec();
    expected.extend(others.map(str::to_owned));
    assert_eq!(found, expected);
}

#[test]
fn blocks_http_listener_on_port_of_kafka_listener() {
    let (dir, _node) = node();
    for (port, expected) in [(9092, vec!["config barnabas.http.listener"]), (8080, vec![])] {
        let extra =
            format!("controller.quorum.voters=\n{STOCK}\nbarnabas.http.listener=127.0.0.1:{port}");
        assert_eq!(blockers(&properties(dir.path(), &extra), ""), expected);
    }
}

#[test]
fn never_advises_removing_authorizer() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "authorizer.class.name=com.example.Plugin");
    let result = output(&["preflight", "--config", &config]);
    let report = String::from_utf8_lossy(&result.stdout);
    assert!(report.contains("full access") && !report.contains("remove the config"), "{report}");
}

#[test]
fn loads_jaas_file_and_key_stores() {
    let (dir, _node) = node();
    let jaas = dir.path().join("jaas.conf");
    let text = format!(
        "KafkaServer {{ org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"a\" password=\"{SECRET}\" user_a=\"{SECRET}\"; }};"
    );
    std::fs::write(&jaas, text).expect("path should be writable");
    let plain = "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN";
    let config = properties(dir.path(), &format!("{SASL}\n{plain}"));
    assert_eq!(blockers(&config, ""), ["config sasl.jaas.config"]);
    let option = format!("-Djava.security.auth.login.config={}", jaas.display());
    assert_eq!(blockers(&config, &option), Vec::<String>::new());

    let tls = format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n\
         ssl.keystore.location={}\nssl.keystore.password={SECRET}",
        jaas.display()
    );
    let mut found = blockers(&properties(dir.path(), &tls), "");
    found.dedup();
    assert_eq!(found, ["config ssl.*"]);
}

#[test]
fn fails_without_readable_cluster() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "");
    assert_eq!(blockers(&config, ""), ["config log.dirs", "cluster metadata log"]);
    assert!(!dir.path().join("data").exists());
    std::fs::write(&config, "broker.id=1\nzookeeper.connect=zk.invalid:2181")
        .expect("path should be writable");
    assert_eq!(blockers(&config, ""), ["cluster zookeeper.connect"]);
    std::fs::remove_file(&config).expect("file should exist");
    assert!(expect_failure(&["preflight", "--config", &config]).contains("cannot read"));
}
