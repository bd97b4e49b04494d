//! The `container` command, configured by environment variables.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::dev::DevBroker;
use crate::{CLUSTER, broker};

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
    let child = container(&[
        ("CLUSTER_ID", cluster),
        ("KAFKA_NODE_ID", "7"),
        ("KAFKA_PROCESS_ROLES", "broker,controller"),
        ("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"),
        ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", "7@127.0.0.1:0"),
        ("KAFKA_LOG_DIRS", &data.display().to_string()),
        ("KAFKA_HEAP_OPTS", "-Xmx1g"),
    ])
    .stderr(Stdio::piped())
    .spawn()
    .expect("broker should start");
    let mut node =
        DevBroker { child, kafka: ([0; 4], 0).into(), http: ([0; 4], 0).into(), page: None };
    let stderr = node.child.stderr.take().expect("output should be piped");
    let mut lines = BufReader::new(stderr).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.contains("serving")));
    assert_eq!(node.terminate(), Some(0));
    let meta =
        std::fs::read_to_string(data.join("meta.properties")).expect("file should be written");
    assert!(meta.contains(&format!("cluster.id={stored}\n")), "{meta}");
    assert!(meta.contains("node.id=7"), "{meta}");
}

#[test]
fn error_names_the_invalid_variable() {
    let output =
        container(&[("KAFKA_NUM_PARTITIONS", "many")]).output().expect("broker should start");
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(message.contains("KAFKA_NUM_PARTITIONS: Invalid value many"), "{message}");
}
