//! The broker process: startup, startup errors, probes and shutdown.

#![expect(clippy::expect_used, reason = "a test fails by panicking")]

mod acls;
mod check_bucket;
mod configs;
mod container;
mod disks;
mod http_apis;
mod metadata;
mod min_isr;
mod preflight;
mod schema_registry;
#[path = "../support/mod.rs"]
mod support;

use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use rustix::process::Signal;
use tempfile::TempDir;

use support::process::{BINARY, CLUSTER, PROBES, Process, broker};
use support::{http, ports};

fn output(arguments: &[&str]) -> Output {
    broker(arguments).output().expect("broker should start")
}

/// Asserts that the command fails, and returns its standard error.
fn expect_failure(arguments: &[&str]) -> String {
    let output = output(arguments);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// A properties file for a node on free ports, with its data beside it.
fn properties(dir: &Path, extra: &str) -> String {
    let file = dir.join("server.properties");
    let text = format!(
        "process.roles=broker,controller\nnode.id=1\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:0\n\
         log.dirs={}\n{extra}",
        dir.join("data").display()
    );
    std::fs::write(&file, text).expect("path should be writable");
    file.display().to_string()
}

#[test]
fn starts_empty_serves_probes_and_stops_cleanly() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let mut dev = Process::dev(&data);
    TcpStream::connect(dev.kafka()).expect("connect should succeed");
    assert!(dev.get("/livez").starts_with("HTTP/1.1 200"));
    assert!(dev.get("/readyz").starts_with("HTTP/1.1 200"));
    let metrics = dev.get("/metrics");
    for line in [
        "kafka_controller_kafkacontroller_activecontrollercount 1",
        "kafka_controller_kafkacontroller_activebrokercount 1",
        "kafka_server_kafkaserver_brokerstate 3",
    ] {
        assert!(metrics.contains(line), "{line} is missing in {metrics}");
    }
    let marker = data.join(".kafka_cleanshutdown");
    assert!(!marker.exists());
    assert_eq!(dev.terminate(), Some(0));
    assert!(marker.exists());
    let mut second_run = Process::dev(&data);
    assert!(!marker.exists());
    assert_eq!(second_run.terminate(), Some(0));
}

#[test]
fn serves_developer_page_unless_secured() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let dev = Process::dev(&data);
    let page = dev.page().expect("broker should print the web UI address");
    assert!(http::get(page, "/").contains("<title>Barnabas</title>"));
    assert!(http::get(page, "/api/cluster").contains(&dev.kafka().to_string()));
    assert!(http::get(page, "/api/features").contains("\"actions\":[]"));
    drop(dev);
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let authorizer = format!("authorizer.class.name={authorizer}");
    let secured = Process::dev_with(&data, &[&authorizer, "super.users=User:ANONYMOUS"]);
    assert_eq!(secured.page(), None);
}

#[test]
fn stops_cleanly_while_waiting_for_quorum() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    assert_eq!(Process::dev(&data).terminate(), Some(0));
    let marker = data.join(".kafka_cleanshutdown");
    let before = std::fs::read(&marker).expect("file should be written");
    // The other voter never responds.
    let silent = TcpListener::bind("127.0.0.1:0").expect("bind should succeed");
    let other = silent.local_addr().expect("socket should be bound");
    let voters = format!("controller.quorum.voters=1@127.0.0.1:0,2@{other}");
    let http = ports::reserved_address();
    let mut command = broker(&["dev", "--port", "0", "--http", &http.to_string()]);
    let mut waiting =
        Process::spawn(command.args(["--dir", &data.display().to_string(), "--override", &voters]));
    while TcpStream::connect(http).is_err() {
        let ended = waiting.child.try_wait().expect("process status should be available");
        assert_eq!(ended, None, "broker exited during startup");
        std::thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(waiting.terminate(), Some(0));
    assert_eq!(std::fs::read(&marker).expect("clean shutdown marker should remain"), before);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs GNU env")]
fn stops_cleanly_on_sighup_and_sigquit() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let marker = data.join(".kafka_cleanshutdown");
    for signal in [Signal::HUP, Signal::QUIT] {
        // The test runner may itself ignore SIGHUP.
        let mut terminal = Command::new("env");
        terminal.args(["--default-signal=HUP", BINARY]);
        let mut dev = Process::dev_as(&mut terminal, &data, &PROBES, &[]);
        assert!(!marker.exists());
        assert_eq!(dev.stop_with_signal(signal), Some(0), "{signal:?}");
        assert!(marker.exists(), "{signal:?}");
    }
    // Ignore SIGHUP, as `nohup` does.
    let mut nohup = Command::new("sh");
    nohup.args(["-c", "trap '' HUP; exec \"$0\" \"$@\"", BINARY]);
    let mut dev = Process::dev_as(&mut nohup, &data, &PROBES, &[]);
    dev.send(Signal::HUP);
    assert!(dev.get("/readyz").starts_with("HTTP/1.1 200"));
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn rejects_reformat_and_mismatched_ids() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "");
    let run = expect_failure(&["run", "--config", &config]);
    assert!(run.contains("is not formatted") && run.contains("--cluster-id"), "{run}");
    let format = ["format", "--config", &config, "--cluster-id", CLUSTER];
    let first = output(&format);
    assert!(first.status.success(), "{first:?}");
    let meta = std::fs::read_to_string(dir.path().join("data/meta.properties"))
        .expect("file should be written");
    assert!(meta.contains(&format!("cluster.id={CLUSTER}")), "{meta}");
    assert!(meta.contains("node.id=1") && meta.contains("version=1"), "{meta}");
    assert!(dir.path().join("data/bootstrap.checkpoint").exists());
    assert!(expect_failure(&format).contains("is already formatted"));
    let second_run = output(&[&format[..], &["--ignore-formatted"]].concat());
    assert!(second_run.status.success(), "{second_run:?}");

    let other = expect_failure(&["run", "--config", &config, "--cluster-id", "another"]);
    assert!(other.contains(&format!("belongs to cluster {CLUSTER}")), "{other}");
    let node = expect_failure(&[
        "run",
        "--config",
        &config,
        "--override",
        "node.id=2",
        "--override",
        "controller.quorum.voters=2@127.0.0.1:0",
    ]);
    assert!(node.contains("belongs to node 1, not to 2"), "{node}");

    let beside = format!("--override=log.dirs={}", dir.path().join("kafka-log2").display());
    let run = ["run", "--config", &config, "--cluster-id", CLUSTER, "--exclusive-volume", &beside];
    assert!(expect_failure(&run).contains("has the data of node 1"));
    assert!(!dir.path().join("kafka-log2/meta.properties").exists());
}

#[test]
fn repeated_format_warns_that_users_were_not_added() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "");
    let format = ["format", "--config", &config, "--cluster-id", CLUSTER, "--ignore-formatted"];
    let user = ["--add-scram", "SCRAM-SHA-512=[name=alice,password=hunter2]"];
    let with_user = [&format[..], &user].concat();
    let stderr_of = |arguments: &[&str]| {
        let output = output(arguments);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    assert_eq!(stderr_of(&with_user), "", "first format should not warn");
    let second_run = stderr_of(&with_user);
    assert!(
        second_run.contains("were not added") && second_run.contains("kafka-configs.sh"),
        "{second_run}"
    );
    assert!(!second_run.contains("hunter2"), "{second_run}");
    assert_eq!(stderr_of(&format), "", "format without --add-scram should not warn");
}

#[test]
fn starts_standalone_dynamic_quorum() {
    let dir = TempDir::new().expect("temp dir should be created");
    let voters = "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=localhost:1\n";
    let config = properties(dir.path(), voters);
    let format = ["format", "--config", &config, "--cluster-id", CLUSTER];
    let message = expect_failure(&format);
    assert!(message.contains("--standalone") && !dir.path().join("data").exists(), "{message}");
    assert_eq!(expect_failure(&["run", "--config", &config, "--cluster-id", CLUSTER]), message);
    let format = output(&[&format[..], &["--standalone"]].concat());
    assert!(format.status.success(), "{format:?}");
    let snapshot = "data/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
    assert!(dir.path().join(snapshot).exists());
    let mut node =
        Process::serving(&mut broker(&["run", "--config", &config, "--log-format", "text"]));
    assert_eq!(node.terminate(), Some(0));
}

#[test]
fn config_errors_report_location_and_remedy() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "log.dris=/x\n");
    let message = expect_failure(&["run", "--config", &config, "--cluster-id", CLUSTER]);
    assert!(message.contains("server.properties:7:"), "{message}");
    assert!(message.contains("Did you mean log.dirs?"), "{message}");
    // With --ignore-unknown, startup continues until the format check.
    let message = expect_failure(&["run", "--config", &config, "--ignore-unknown"]);
    assert!(message.contains("is not formatted"), "{message}");

    let config = properties(dir.path(), "");
    let message = expect_failure(&["run", "--config", &config, "--override", "num.partitions=x"]);
    assert!(message.contains("--override: Invalid value x"), "{message}");
    let message = expect_failure(&["run", "--config", &config, "--cluster-id", "no good"]);
    assert!(message.contains("is not a cluster id"), "{message}");
    let message = expect_failure(&["run", "--config", "/nowhere/server.properties"]);
    assert!(message.contains("cannot read /nowhere/server.properties"), "{message}");
}

#[test]
fn reports_port_in_use() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("bind should succeed");
    let port = taken.local_addr().expect("socket should be bound").port();
    let dir = TempDir::new().expect("temp dir should be created");
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:0\n");
    let config = properties(dir.path(), &listeners);
    let message = expect_failure(&["run", "--config", &config, "--cluster-id", CLUSTER]);
    assert!(
        message.contains(&format!("cannot listen on 127.0.0.1:{port} (PLAINTEXT)")),
        "{message}"
    );
}

#[test]
fn rejects_locked_log_dir() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let mut dev = Process::dev(&data);
    let second = expect_failure(&["dev", "--port", "0", "--dir", &data.display().to_string()]);
    assert!(second.contains("another process uses the log directory"), "{second}");
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn rejects_invalid_streams_group_settings() {
    let dir = TempDir::new().expect("temp dir should be created");
    for (setting, expected) in [
        ("group.streams.rack.aware.assignment.tags=zone,zone\n", "list zone only once"),
        ("group.streams.task.offset.interval.ms=14999\n", "14999 must be at least"),
    ] {
        let config = properties(dir.path(), setting);
        let message = expect_failure(&["format", "--config", &config, "--cluster-id", CLUSTER]);
        assert!(message.contains(expected), "{message}");
    }
}
