//! The metadata thread on simulated and real disks.

mod crash;
mod dump;
mod follower;
mod recovery;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use barnabas_controller::{Request, Response, bootstrap_records};
use barnabas_metadata::feature::MetadataVersion;
use barnabas_quorum::{NodeId, ReplicaKey, Voter, VoterSet};
use barnabas_runtime::SystemClock;
use barnabas_storage::{Disk, RealDisk};
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;
use barnabas_wire::api::broker_registration::{BrokerRegistrationRequest, Feature, Listener};
use barnabas_wire::api::create_topics::{CreatableTopic, CreateTopicsRequest};
use barnabas_wire::{ErrorCode, Uuid};

use super::*;

/// Options for standalone node 1.
fn options(disk: Arc<dyn Disk>, dir: &Path) -> MetadataOptions {
    let clock = Arc::new(SystemClock::default());
    MetadataOptions::standalone(disk, clock, dir.to_path_buf(), Uuid([9; 16]))
}

fn registration(incarnation: u8) -> Request {
    let feature = |name: &str, min, max| Feature {
        name: name.into(),
        min_supported_version: min,
        max_supported_version: max,
    };
    let mut features = vec![feature("metadata.version", 7, 33), feature("kraft.version", 0, 1)];
    features.extend(
        barnabas_metadata::feature::FEATURES
            .iter()
            .map(|supported| feature(supported.name, supported.min_level, supported.max_level)),
    );
    features.push(feature("barnabas.format.version", 0, 1));
    Request::BrokerRegistration(BrokerRegistrationRequest {
        broker_id: 1,
        cluster_id: "cluster".into(),
        incarnation_id: Uuid([incarnation; 16]),
        listeners: vec![Listener {
            name: "PLAINTEXT".into(),
            host: "127.0.0.1".into(),
            port: 9092,
            security_protocol: 0,
        }],
        features,
        rack: None,
        is_migrating_zk_broker: false,
        log_dirs: vec![Uuid([9; 16])],
        previous_broker_epoch: -1,
        has_durable_logs: false,
    })
}

fn heartbeat(broker_epoch: i64) -> Request {
    Request::BrokerHeartbeat(BrokerHeartbeatRequest {
        broker_id: 1,
        broker_epoch,
        current_metadata_offset: i64::MAX,
        ..BrokerHeartbeatRequest::default()
    })
}

fn create(names: impl Iterator<Item = String>) -> Request {
    let topic = |name| CreatableTopic {
        name,
        num_partitions: 1,
        replication_factor: 1,
        assignments: Vec::new(),
        configs: Vec::new(),
        ..CreatableTopic::default()
    };
    let topics = names.map(topic).collect();
    Request::CreateTopics(CreateTopicsRequest { topics, timeout_ms: 0, validate_only: false })
}

/// Registers and unfences broker 1, as soon as there is a controller.
async fn register(link: &MetadataLink, incarnation: u8) {
    let epoch = loop {
        match link.submit(registration(incarnation)).await {
            Ok(ControllerReply { response: Response::BrokerRegistration(response), .. }) => {
                assert_eq!(response.error_code, ErrorCode::NONE);
                break response.broker_epoch;
            }
            Ok(other) => panic!("{other:?}"),
            Err(NotController) => tokio::time::sleep(Duration::from_millis(1)).await,
        }
    };
    link.submit(heartbeat(epoch)).await.unwrap();
}

/// A started node with broker 1 registered and unfenced.
struct RunningNode {
    link: MetadataLink,
    newest: tokio::task::JoinHandle<Option<Vec<String>>>,
}

impl RunningNode {
    async fn start(options: MetadataOptions, incarnation: u8) -> Self {
        let mut thread = start(options).unwrap();
        let link = MetadataLink::new(&thread);
        let newest = tokio::spawn(async move {
            let mut newest = None;
            while let Some(published) = thread.published.recv().await {
                let topics = published.image.topics.iter().map(|topic| topic.name.to_string());
                newest = Some(topics.collect());
            }
            newest
        });
        register(&link, incarnation).await;
        Self { link, newest }
    }

    async fn create(&self, names: impl Iterator<Item = String>) -> Vec<ErrorCode> {
        match self.link.submit(create(names)).await.unwrap().response {
            Response::CreateTopics(response) => {
                response.topics.iter().map(|topic| topic.error_code).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    /// Stops the node and returns the topics in its last image.
    async fn stop(self) -> Vec<String> {
        self.link.shut_down().await;
        self.newest.await.unwrap().unwrap_or_default()
    }
}

fn real(dir: &tempfile::TempDir) -> (Arc<dyn Disk>, PathBuf) {
    (Arc::new(RealDisk), dir.path().to_path_buf())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_keeps_metadata_and_bumps_epoch() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    let running = RunningNode::start(options(Arc::clone(&disk), &path), 1).await;
    running.create(["one".to_owned()].into_iter()).await;
    let first = running.link.describe_quorum().await.unwrap();
    assert_eq!(running.stop().await, ["one"]);
    let running = RunningNode::start(options(disk, &path), 2).await;
    let second = running.link.describe_quorum().await.unwrap();
    assert!(second.epoch > first.epoch);
    assert!(second.high_watermark > first.high_watermark);
    assert_eq!(running.stop().await, ["one"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarts_from_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    let small = |disk| MetadataOptions {
        snapshot_bytes: 2_000,
        retention_bytes: 4_000,
        segment_bytes: 1_000_000,
        ..options(disk, &path)
    };
    let running = RunningNode::start(small(Arc::clone(&disk)), 1).await;
    for n in 0..200 {
        running.create([format!("topic-{n:03}")].into_iter()).await;
    }
    running.stop().await;
    let names = || -> Vec<String> {
        let entries = std::fs::read_dir(path.join(METADATA_DIR)).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.ends_with(".checkpoint")).collect()
    };
    assert!(!names().is_empty(), "a snapshot should be written");
    let running = RunningNode::start(small(disk), 2).await;
    assert_eq!(running.stop().await.len(), 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn busy_broker_does_not_block_quorum() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    let mut options = options(disk, &path);
    // No heartbeats are sent, and a fenced broker gets no topics.
    options.controller.session_timeout_ms = 3_600_000;
    let mut thread = start(options).unwrap();
    let link = MetadataLink::new(&thread);
    register(&link, 1).await;
    // Publish far more images than the channel holds, without receiving any.
    for n in 0..200 {
        link.submit(create([format!("topic-{n:03}")].into_iter())).await.unwrap();
    }
    let mut seen = BTreeSet::new();
    let mut topics = 0;
    while topics < 200 {
        let published = thread.published.recv().await.unwrap();
        seen.extend(published.changes.topics.into_keys());
        topics = published.image.topics.len();
    }
    assert_eq!(seen.len(), 200, "every change should be published");
    link.shut_down().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn creates_thousand_topics_in_one_request() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    let running = RunningNode::start(options(disk, &path), 1).await;
    let codes = running.create((0..1_000).map(|n| format!("topic-{n}"))).await;
    assert!(codes.iter().all(|code| *code == ErrorCode::NONE));
    assert_eq!(running.stop().await.len(), 1_000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn splits_large_changes_into_batches() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    // No heartbeats are sent, so the session must outlast the test even on a slow machine.
    let long_session = |disk: &Arc<dyn Disk>| {
        let mut options = options(Arc::clone(disk), &path);
        options.controller.session_timeout_ms = 3_600_000;
        options
    };
    let running = RunningNode::start(long_session(&disk), 1).await;
    for part in 0..3 {
        let names = (0..4_000).map(|n| format!("topic-{part}-{n}"));
        let codes = running.create(names).await;
        assert!(codes.iter().all(|code| *code == ErrorCode::NONE));
    }
    running.stop().await;
    // After the restart, 12,000 partitions lose their leader until its first heartbeat.
    let running = RunningNode::start(long_session(&disk), 2).await;
    let end = running.link.describe_quorum().await.unwrap().high_watermark.unwrap();
    assert_eq!(running.stop().await.len(), 12_000);
    let log = std::fs::read(path.join(METADATA_DIR).join("00000000000000000000.log")).unwrap();
    let number = |at: usize| u32::from_be_bytes(log[at..at + 4].try_into().unwrap()) as usize;
    let (mut at, mut counts) = (0, Vec::new());
    while at < log.len() {
        counts.push(number(at + 57));
        at += 12 + number(at + 8);
    }
    assert!(counts.iter().all(|count| *count <= 10_000), "{counts:?}");
    assert!(counts.iter().sum::<usize>() >= end as usize);
    assert_eq!(counts.iter().filter(|count| **count == 10_000).count(), 2, "{counts:?}");
}

#[test]
fn quorum_state_round_trips_in_both_versions() {
    use barnabas_quorum::{ElectionState, Epoch};
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(state::load(&RealDisk, dir.path()).unwrap(), ElectionState::default());
    let election = ElectionState {
        epoch: Epoch(7),
        leader: Some(NodeId(1)),
        voted: Some(ReplicaKey { id: NodeId(1), directory: None }),
    };
    for version in [0, 1] {
        let voters = [NodeId(1)].into_iter();
        state::store(&RealDisk, dir.path(), &election, version, voters).unwrap();
        assert_eq!(state::load(&RealDisk, dir.path()).unwrap(), election);
    }
}

#[test]
fn bootstrap_checkpoint_round_trips() {
    let dir = tempfile::tempdir().unwrap();
    let records = bootstrap_records(MetadataVersion::LATEST_PRODUCTION);
    assert_eq!(read_bootstrap(&RealDisk, dir.path()).unwrap(), []);
    write_bootstrap(&RealDisk, dir.path(), records.clone()).unwrap();
    assert_eq!(read_bootstrap(&RealDisk, dir.path()).unwrap(), records);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keeps_static_voters_if_bootstrap_snapshot_has_none() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    let records = bootstrap_records(MetadataVersion::LATEST_PRODUCTION);
    write_bootstrap(&RealDisk, &path, records.clone()).unwrap();
    std::fs::create_dir(path.join(METADATA_DIR)).unwrap();
    let snapshot = path.join(METADATA_DIR).join("00000000000000000000-0000000000.checkpoint");
    std::fs::rename(path.join("bootstrap.checkpoint"), snapshot).unwrap();
    assert_eq!(read_bootstrap(&RealDisk, &path).unwrap(), records);
    let driver = driver::Driver::start(&mut options(disk, &path), None).unwrap();
    assert!(driver.raft.leading().is_some());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn starts_dynamic_quorum_from_formatted_voters() {
    let dir = tempfile::tempdir().unwrap();
    let (disk, path) = real(&dir);
    let mut dynamic = options(Arc::clone(&disk), &path);
    dynamic.static_voters = VoterSet::default();
    let voter = Voter {
        key: dynamic.quorum.key(),
        endpoints: dynamic.quorum.endpoints.clone(),
        kraft_version_min: 0,
        kraft_version_max: 1,
    };
    write_voters(disk.as_ref(), &path, VoterSet::new([voter.clone()])).unwrap();
    let running = RunningNode::start(dynamic, 1).await;
    let view = running.link.describe_quorum().await.unwrap();
    assert_eq!(view.nodes, [voter]);
    running.stop().await;
    let state = std::fs::read_to_string(path.join(METADATA_DIR).join("quorum-state")).unwrap();
    assert!(state.contains("\"data_version\":1"), "{state}");
}
