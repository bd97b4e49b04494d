//! Edits of `min.insync.replicas` in the file of a node that has run before.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use crate::properties;
use crate::support::eventually;
use crate::support::process::{CLUSTER, Process, broker};

/// Starts and stops the node with this value in its file, and returns its log.
fn run(dir: &Path, value: i32, variables: &[&str]) -> String {
    let (file, log) = (properties(dir, &format!("min.insync.replicas={value}\n")), dir.join("log"));
    let mut command = broker(&["run", "--config", &file, "--cluster-id", CLUSTER]);
    command.envs(variables.iter().map(|name| (name, "1")));
    let mut node = Process::spawn(command.stderr(File::create(&log).expect("log should open")));
    let read = || fs::read_to_string(&log).expect("log should be readable");
    eventually(Duration::from_secs(60), || read().contains("serving"));
    assert_eq!(node.terminate(), Some(0));
    read()
}

#[test]
fn higher_value_is_stored_and_lower_one_logs_command() {
    let dir = TempDir::new().expect("temp dir should be created");
    run(dir.path(), 1, &[]);
    run(dir.path(), 2, &[]);
    let log = run(dir.path(), 1, &[]);
    assert!(log.contains("the cluster-wide 2 applies"), "{log}");
    assert!(log.contains("config alter broker default --set min.insync.replicas=1"), "{log}");
}

#[test]
fn pod_of_operator_does_not_raise_stored_value() {
    let dir = TempDir::new().expect("temp dir should be created");
    run(dir.path(), 2, &[]);
    run(dir.path(), 3, &["POD_NAME", "NODE_ID", "CONTROLLERS"]);
    let log = run(dir.path(), 1, &[]);
    assert!(log.contains("the cluster-wide 2 applies"), "{log}");
}
