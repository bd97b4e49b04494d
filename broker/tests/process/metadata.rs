//! Nodes whose metadata log is corrupt, unwritable or stalled.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fs, thread};

use barnabas_metadata::record::FeatureLevelRecord;
use barnabas_metadata_log::write_bootstrap;
use barnabas_storage::RealDisk;
use barnabas_wire::ErrorCode;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::ports::reserved_address;
use crate::support::process::{BINARY, CLUSTER, PROBES, Process, broker};
use crate::support::{eventually, http};
use crate::{expect_failure, output, properties};

/// Generous enough for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);
const LOG: &str = "__cluster_metadata-0";
const FIRST_SEGMENT: &str = "00000000000000000000.log";

fn create(node: &Process, name: &str) {
    assert_eq!(node.client().create_with(name, 1), ErrorCode::NONE);
}

fn start_failure(data: &Path) -> String {
    expect_failure(&["dev", "--port", "0", "--dir", &data.display().to_string()])
}

/// The data directory of a node of [`CLUSTER`].
fn formatted(dir: &TempDir, node: u8) -> PathBuf {
    let data = dir.path().join(node.to_string());
    fs::create_dir(&data).expect("path should be writable");
    let id = format!("{node}8aAPcfLQt2bqs1JT_rMgQ");
    let meta = format!("version=1\ncluster.id={CLUSTER}\nnode.id={node}\ndirectory.id={id}\n");
    fs::write(data.join("meta.properties"), meta).expect("path should be writable");
    data
}

/// Node 1, the only controller, which others reach at `advertised`. No session expires.
fn controller(dir: &TempDir, listener: SocketAddr, advertised: SocketAddr) -> Process {
    let overrides = [
        &format!("listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{listener}"),
        &format!("advertised.listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{advertised}"),
        &format!("controller.quorum.voters=1@{advertised}"),
        "broker.session.timeout.ms=600000",
        "barnabas.broker.silence.timeout.ms=60000",
    ];
    Process::dev_with(&formatted(dir, 1), &overrides)
}

/// Node 2, a broker only. Its log is in `child.stderr`.
fn second_broker(mut command: Command, dir: &TempDir, controller: SocketAddr) -> Process {
    let overrides = [
        "process.roles=broker",
        "node.id=2",
        "listeners=PLAINTEXT://127.0.0.1:0",
        &format!("controller.quorum.voters=1@{controller}"),
        "broker.heartbeat.interval.ms=200",
        "broker.session.timeout.ms=2000",
        "controller.quorum.request.timeout.ms=1000",
        "controller.quorum.fetch.timeout.ms=1000",
    ];
    Process::dev_as(command.stderr(Stdio::piped()), &formatted(dir, 2), &PROBES, &overrides)
}

fn log_of(node: &mut Process) -> String {
    io::read_to_string(node.child.stderr.take().expect("output should be piped"))
        .expect("log should be readable")
}

#[test]
fn missing_snapshot_prevents_startup() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let short = [
        "metadata.log.segment.ms=1",
        "metadata.log.max.record.bytes.between.snapshots=1",
        "metadata.max.retention.bytes=1",
    ];
    let mut node = Process::dev_with(&data, &short);
    create(&node, "kept");
    eventually(TIMEOUT, || !data.join(LOG).join(FIRST_SEGMENT).exists());
    assert_eq!(node.terminate(), Some(0));
    for entry in fs::read_dir(data.join(LOG)).expect("path should exist") {
        let path = entry.expect("read should succeed").path();
        if path.extension().is_some_and(|extension| extension == "checkpoint") {
            fs::remove_file(path).expect("file should be removable");
        }
    }
    let message = start_failure(&data);
    assert!(message.contains("snapshot") && message.contains(LOG), "{message}");
    assert!(message.contains("docs/troubleshooting/metadata-recovery.md"), "{message}");
    assert!(data.join("kept-0").exists());
}

#[test]
fn corruption_prevents_startup_but_torn_tail_does_not() {
    for signal in [Signal::TERM, Signal::KILL] {
        let dir = TempDir::new().expect("temp dir should be created");
        let data = dir.path().join("data");
        let mut node = Process::dev(&data);
        create(&node, "first");
        create(&node, "second");
        node.stop_with_signal(signal);
        let segment = data.join(LOG).join(FIRST_SEGMENT);
        let mut bytes = fs::read(&segment).expect("path should exist");
        let name = bytes
            .windows(5)
            .position(|window| window == b"first")
            .expect("segment should contain the topic name");
        bytes[name] ^= 1;
        fs::write(&segment, &bytes).expect("path should be writable");
        let message = start_failure(&data);
        assert!(message.contains(&format!("{} is corrupt", segment.display())), "{message}");
        assert_eq!(fs::read(&segment).expect("path should exist"), bytes);

        bytes[name] ^= 1;
        bytes.extend_from_within(..40);
        fs::write(&segment, &bytes).expect("path should be writable");
        assert_eq!(Process::dev(&data).client().topics().len(), 2);
    }
}

#[test]
fn static_voter_reads_bootstrap_snapshot() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "");
    let user = "SCRAM-SHA-512=[name=alice,password=hunter2]";
    let format =
        output(&["format", "--config", &config, "--cluster-id", CLUSTER, "--add-scram", user]);
    assert!(format.status.success(), "{format:?}");
    // Reproduce the layout of Apache Kafka 4.4.
    let data = dir.path().join("data");
    fs::create_dir(data.join(LOG)).expect("path should be writable");
    let snapshot = data.join(LOG).join("00000000000000000000-0000000000.checkpoint");
    fs::rename(data.join("bootstrap.checkpoint"), snapshot).expect("rename should succeed");
    assert_eq!(Process::dev(&data).terminate(), Some(0));
    let log = fs::read(data.join(LOG).join(FIRST_SEGMENT)).expect("path should exist");
    assert!(log.windows(5).any(|window| window == b"alice"));
}

#[test]
fn rejects_unsupported_bootstrap_feature_levels() {
    for (name, feature_level) in [("metadata.version", 34), ("later.version", 1)] {
        let dir = TempDir::new().expect("temp dir should be created");
        let data = formatted(&dir, 1);
        let record = FeatureLevelRecord { name: name.to_owned(), feature_level };
        write_bootstrap(&RealDisk, &data, vec![record.into()]).expect("path should be writable");
        let message = start_failure(&data);
        assert!(message.contains(&format!("{name} level {feature_level}")), "{message}");
        assert_eq!(fs::read_dir(&data).expect("path should exist").count(), 2, "no file was added");
    }
}

#[test]
fn rejects_log_with_newer_metadata_version() {
    for file in [FIRST_SEGMENT, "00000000000000000005-0000000001.checkpoint"] {
        let dir = TempDir::new().expect("temp dir should be created");
        let data = formatted(&dir, 1);
        let name = || "metadata.version".to_owned();
        let levels =
            [33, 34].map(|feature_level| FeatureLevelRecord { name: name(), feature_level });
        // Segments and snapshots are both sequences of batches.
        write_bootstrap(&RealDisk, &data, levels.into_iter().map(Into::into).collect())
            .expect("path should be writable");
        fs::create_dir(data.join(LOG)).expect("path should be writable");
        fs::rename(data.join("bootstrap.checkpoint"), data.join(LOG).join(file))
            .expect("rename should succeed");
        let message = start_failure(&data);
        assert!(message.contains("metadata.version level 34"), "{message}");
        assert!(message.contains("docs/data/from-kafka.md"), "{message}");
        let count = |dir: &Path| fs::read_dir(dir).expect("path should exist").count();
        assert_eq!((count(&data), count(&data.join(LOG))), (2, 1), "no file was added");
    }
}

#[test]
fn starts_with_formatted_feature_levels() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "");
    let levels = ["--release-version", "4.0", "--feature", "transaction.version=1"];
    let format = output(&[&["format", "-c", &config, "-t", CLUSTER][..], &levels].concat());
    assert!(String::from_utf8_lossy(&format.stdout).contains("4.0-IV3"), "{format:?}");
    let level = feature_levels(&dir);
    assert_eq!(level("metadata.version"), Some(25));
    assert_eq!(level("transaction.version"), Some(1));
    assert_eq!(level("share.version"), None);
}

#[test]
fn run_formats_with_release_version() {
    let dir = TempDir::new().expect("temp dir should be created");
    let config = properties(dir.path(), "");
    let mut run = broker(&["run", "--config", &config, "--cluster-id", CLUSTER]);
    let node = Process::spawn(run.env("BARNABAS_RELEASE_VERSION", "4.3").stderr(Stdio::null()));
    eventually(TIMEOUT, || dir.path().join("data").join(LOG).join(FIRST_SEGMENT).exists());
    drop(node);
    let levels = ["metadata.version", "share.version"].map(feature_levels(&dir));
    assert_eq!(levels, [Some(30), Some(1)]);
}

/// Starts a formatted node, and returns its finalized levels by name.
fn feature_levels(dir: &TempDir) -> impl Fn(&str) -> Option<i16> {
    let node = Process::dev(&dir.path().join("data"));
    move |name: &str| node.client().feature_level(name)
}

#[test]
fn broker_exits_on_metadata_log_write_failure() {
    let (dir, address) = (TempDir::new().expect("temp dir should be created"), reserved_address());
    let first = controller(&dir, address, address);
    let mut limited = Command::new("sh");
    let script = "trap '' XFSZ; ulimit -f 16; exec \"$0\" \"$@\"";
    limited.args(["-c", script, BINARY]);
    let mut second = second_broker(limited, &dir, address);
    eventually(TIMEOUT, || first.client().brokers() == 2);
    let mut topics = 0..;
    eventually(TIMEOUT, || {
        create(&first, &format!("{:0200}", topics.next().expect("range should be unbounded")));
        first.client().brokers() == 1
    });
    let log = log_of(&mut second);
    assert_eq!(second.wait(), Some(1));
    assert!(log.contains("failed to append to the metadata log"), "{log}");
    assert!(log.contains(FIRST_SEGMENT), "{log}");
}

#[test]
fn fences_broker_while_metadata_is_stalled() {
    let (dir, address) = (TempDir::new().expect("temp dir should be created"), reserved_address());
    let (proxy, is_blocking) = start_proxy(address);
    let first = controller(&dir, address, proxy);
    let mut second = second_broker(broker(&[]), &dir, proxy);
    eventually(TIMEOUT, || first.client().brokers() == 2);
    is_blocking.store(true, Ordering::Relaxed);
    eventually(TIMEOUT, || first.client().brokers() == 1);
    let probe = second.get("/readyz");
    assert!(probe.starts_with("HTTP/1.1 503") && probe.contains("stalled"), "{probe}");
    create(&first, "meanwhile");
    is_blocking.store(false, Ordering::Relaxed);
    eventually(TIMEOUT, || second.get("/readyz").starts_with("HTTP/1.1 200"));
    assert_eq!(second.client().topics().len(), 1);
    eventually(TIMEOUT, || first.client().brokers() == 2);
    assert_eq!(second.terminate(), Some(0));
    let log = log_of(&mut second);
    assert!(log.contains("fetches make no progress"), "{log}");
}

#[test]
fn readiness_reports_missing_quorum_peers() {
    let (dir, address) = (TempDir::new().expect("temp dir should be created"), reserved_address());
    let http = reserved_address();
    let alone = format!(
        "process.roles=controller\nlisteners=CONTROLLER://{address}\ncontroller.quorum.voters=\n\
         controller.quorum.bootstrap.servers={address}\nbarnabas.http.listener={http}\n"
    );
    let config = properties(dir.path(), &alone);
    let run = ["run", "--config", &config, "--cluster-id", CLUSTER, "--no-initial-controllers"];
    let _node = Process::spawn(&mut broker(&run));
    eventually(TIMEOUT, || TcpStream::connect(http).is_ok());
    eventually(TIMEOUT, || http::get(http, "/readyz").contains("no controller to fetch"));
    assert!(http::get(http, "/readyz").starts_with("HTTP/1.1 503"));
}

/// Proxies connections to a controller. While the flag is set, closes Raft connections but still
/// forwards heartbeats.
fn start_proxy(controller: SocketAddr) -> (SocketAddr, Arc<AtomicBool>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("bind should succeed");
    let address = listener.local_addr().expect("socket should be bound");
    let is_blocking = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_blocking);
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let flag = Arc::clone(&flag);
            thread::spawn(move || forward(client, controller, &flag));
        }
    });
    (address, is_blocking)
}

fn forward(mut client: TcpStream, to: SocketAddr, is_blocking: &AtomicBool) -> io::Result<()> {
    let mut server = TcpStream::connect(to)?;
    let (mut responses, mut back) = (server.try_clone()?, client.try_clone()?);
    thread::spawn(move || io::copy(&mut responses, &mut back));
    let mut buffer = [0; 4096];
    loop {
        let read = client.read(&mut buffer)?;
        let is_quorum = buffer[..read].windows(11).any(|window| window == b"raft-client");
        if read == 0 || (is_quorum && is_blocking.load(Ordering::Relaxed)) {
            server.shutdown(Shutdown::Both)?;
            return client.shutdown(Shutdown::Both);
        }
        server.write_all(&buffer[..read])?;
    }
}
