//! The `container` command, and configuration by environment variables.

use std::process::Command;

use tempfile::TempDir;

use crate::support::ports;
use crate::support::process::{CLUSTER, Process, broker};

/// ZooKeeper setups as in tutorials for the images of Confluent, wurstmeister and Bitnami, and one
/// broker of three with ACLs. `$A` and `$B` stand for addresses.
const TUTORIALS: [&str; 4] = [
    "KAFKA_BROKER_ID=1 KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 \
     KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$A,PLAINTEXT_HOST://$B \
     KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT \
     KAFKA_METRIC_REPORTERS=io.confluent.metrics.reporter.ConfluentMetricsReporter \
     KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
    "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 KAFKA_INTER_BROKER_LISTENER_NAME=INSIDE \
     KAFKA_LISTENERS=INSIDE://$A,OUTSIDE://$B KAFKA_ADVERTISED_LISTENERS=INSIDE://$A,OUTSIDE://$B \
     KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT",
    "KAFKA_BROKER_ID=1 KAFKA_CFG_ZOOKEEPER_CONNECT=zookeeper:2181 ALLOW_PLAINTEXT_LISTENER=yes \
     KAFKA_CFG_LISTENERS=PLAINTEXT://$A KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://$A",
    "KAFKA_BROKER_ID=3 KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 KAFKA_DEFAULT_REPLICATION_FACTOR=3 \
     KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$A \
     KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer",
];

const NODE: [(&str, &str); 5] = [
    ("KAFKA_NODE_ID", "7"),
    ("KAFKA_PROCESS_ROLES", "broker,controller"),
    ("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"),
    ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS", "7@127.0.0.1:0"),
];

fn container(variables: &[(&str, &str)]) -> Command {
    let mut command = broker(&["container", "--log-format", "text"]);
    command.envs(variables.iter().copied());
    command
}

#[test]
fn reads_config_from_environment() {
    assert_runs_with_cluster_id(CLUSTER, CLUSTER);
}

#[test]
fn accepts_padded_base64_cluster_id() {
    assert_runs_with_cluster_id(&format!("{CLUSTER}=="), &format!("{CLUSTER}\\=\\="));
}

/// `stored` is the ID as escaped in a Java properties file.
fn assert_runs_with_cluster_id(cluster: &str, stored: &str) {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let dirs = data.display().to_string();
    let own = [("CLUSTER_ID", cluster), ("KAFKA_LOG_DIRS", &dirs), ("KAFKA_HEAP_OPTS", "-Xmx1g")];
    assert_serves(&[&NODE[..], &own].concat());
    let meta =
        std::fs::read_to_string(data.join("meta.properties")).expect("file should be written");
    assert!(meta.contains(&format!("cluster.id={stored}\n")), "{meta}");
    assert!(meta.contains("node.id=7"), "{meta}");
}

fn assert_serves(variables: &[(&str, &str)]) {
    assert_eq!(Process::serving(&mut container(variables)).terminate(), Some(0));
}

#[test]
fn printed_variables_replace_zookeeper() {
    for tutorial in TUTORIALS {
        let dir = TempDir::new().expect("temp dir should be created");
        let data = dir.path().join("data").display().to_string();
        let [a, b, controller] = [(); 3].map(|()| ports::reserved_address().to_string());
        let text = tutorial.replace("$A", &a).replace("$B", &b);
        let mut variables: Vec<_> = text.split(' ').filter_map(|it| it.split_once('=')).collect();
        variables.push(("KAFKA_LOG_DIRS", data.as_str()));
        let output = container(&variables).output().expect("broker should start");
        assert_eq!(output.status.code(), Some(1));
        // Listen only on reserved loopback addresses.
        let advice = String::from_utf8_lossy(&output.stderr).replace("0.0.0.0", "127.0.0.1");
        let advice = advice.replace("127.0.0.1:29093", &controller);
        let printed = advice.lines().filter_map(|line| line.strip_prefix("  ")?.split_once(": "));
        variables.retain(|(name, _)| !name.ends_with("ZOOKEEPER_CONNECT"));
        variables.extend(printed.map(|(name, value)| (name, value.trim_matches('"'))));
        assert_serves(&variables);
    }
}

#[test]
fn setup_prepares_a_start_from_the_written_file() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut setup = broker(&["container-setup", "--default-configs-dir", "/etc/kafka/docker"]);
    setup.arg("--final-configs-dir").arg(dir.path()).envs(NODE);
    setup.env("KAFKA_LOG_DIRS", dir.path().join("data"));
    for _ in 0..2 {
        let output = setup.output().expect("broker should start");
        assert!(output.status.success(), "{output:?}");
    }
    let mut run = broker(&["run", "--in-container", "--config"]);
    run.arg(dir.path().join("server.properties"));
    assert_eq!(Process::serving(&mut run).terminate(), Some(0));
}

#[test]
fn error_names_the_invalid_variable() {
    let output =
        container(&[("KAFKA_NUM_PARTITIONS", "many")]).output().expect("broker should start");
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(message.contains("KAFKA_NUM_PARTITIONS: Invalid value many"), "{message}");
}

#[test]
#[cfg(feature = "jemalloc")]
fn allocator_arenas_follow_the_workers() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = crate::properties(dir.path(), "");
    let mut run = broker(&["run", "--config", &config, "--cluster-id", CLUSTER]);
    let mut node = Process::serving(run.env("TOKIO_WORKER_THREADS", "16"));
    let variables = std::fs::read_to_string(format!("/proc/{}/environ", node.child.id()));
    assert!(variables.expect("broker should run").contains("_RJEM_MALLOC_CONF=narenas:8\0"));
    assert_eq!(node.terminate(), Some(0));
}
