//! Backups and the sweeper, observed through the bucket.

use std::fs;
use std::path::{Path, PathBuf};

use barnabas_backup_core::{
    BackupKey, Catalog, GenerationSummary, TopicBackup, catalog_key, unseal_files,
};
use barnabas_backup_store::{BackupReader, Depth, ReadError, verify_generation, verify_topics};
use barnabas_objects::{Bucket, LocalStores, StoreSettings};
use barnabas_tiering::Committer;
use barnabas_wire::{ErrorCode, Uuid};
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::process::{CLUSTER, broker};
use crate::support::{eventually, poll};
use crate::tiered_replicas::{EARLIEST_LOCAL, create, produce, producer_at};

const KEY: [u8; 32] = [b'k'; 32];
const LATEST: i64 = -1;
const BROKER_RESOURCE: i8 = 4;
const GENERATIONS: &str = "barnabas.backup.generations";

/// A bucket, a key file and a secrets directory.
struct Fixture {
    dir: TempDir,
    runtime: Runtime,
    reader: BackupReader,
}

#[test]
fn survives_coordinator_failure_and_retains_deleted_topic() {
    let (bucket, mut nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    let replaced = bucket.path(&bucket.await_backup(1).partitions[0].segments[0].log_key());
    nodes.kill(0);
    eventually(TIMEOUT, || nodes.client(1).leader("t").is_some_and(|leader| leader != 0));
    append(&nodes, 1);
    let topic = bucket.await_backup(2);
    assert_eq!(topic.segments().count(), 1, "small segments are merged");
    let later = bucket.path(&bucket.latest().metadata.key);

    assert_eq!(nodes.client(1).delete(&["t"]), ErrorCode::NONE);
    eventually(TIMEOUT, || bucket.catalog().deleted_topics.len() == 1);
    eventually(TIMEOUT, || !replaced.exists() && !later.exists());
    let retained = bucket.await_backup(2);
    assert!(retained.segments().eq(topic.segments()));
    assert!(bucket.damage(&retained, Depth::Checksums).is_empty());
}

#[test]
fn detects_damage_and_recovers_with_full_backup() {
    let (bucket, mut nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    let topic = bucket.await_backup(1);
    let segment = &topic.partitions[0].segments[0];
    (0..3).for_each(|id| nodes.kill(id));
    bucket.corrupt(&segment.log_key());
    assert!(bucket.damage(&topic, Depth::Sizes).is_empty());
    assert_eq!(bucket.damage(&topic, Depth::Checksums), ["t-0"]);
    fs::remove_file(bucket.path(&segment.index_key())).unwrap();
    assert_eq!(bucket.damage(&topic, Depth::Sizes), ["t-0"]);

    bucket.corrupt(&bucket.catalog().newest().unwrap().topics.key);
    let started = bucket.catalog().last_started;
    (0..3).for_each(|id| nodes.run(id));
    eventually(TIMEOUT, || bucket.latest().generation > started);
    (0..3).for_each(|id| nodes.kill(id));
    let (latest, reader) = (bucket.latest(), &bucket.reader);
    let verify = |key: &BackupKey| {
        bucket.runtime.block_on(verify_generation(reader, &latest, Some(key), Depth::Checksums))
    };
    let key = BackupKey::parse(&KEY).unwrap();
    assert!(verify(&key).unwrap().problems.is_empty());
    let other = BackupKey::parse(&[b'x'; 32]).unwrap();
    assert!(matches!(verify(&other), Err(ReadError::WrongKey { .. })));
    let sealed = bucket.runtime.block_on(reader.sealed_files(&latest)).unwrap().unwrap();
    let files = Vec::from_iter(unseal_files(&key, &sealed).unwrap());
    assert_eq!(files, [("ca.key".to_owned(), b"private".to_vec())]);
}

#[test]
fn replaces_lost_claim_and_segment() {
    let (bucket, nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    let lost = bucket.await_backup(1).partitions[0].segments[0].log_key();
    fs::remove_file(bucket.path(&lost)).unwrap();
    fs::remove_file(bucket.path("cluster.json")).unwrap();
    eventually(TIMEOUT, || bucket.damage(&bucket.await_backup(1), Depth::Checksums).is_empty());
    assert!(bucket.path("cluster.json").exists());
}

#[test]
fn read_back_replaces_corrupt_segment() {
    let (bucket, nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    bucket.corrupt(&bucket.await_backup(1).partitions[0].segments[0].log_key());
    eventually(TIMEOUT, || bucket.damage(&bucket.await_backup(1), Depth::Checksums).is_empty());
    let repaired = bucket.latest().generation;
    let verified = || bucket.catalog().read_back.last_verified;
    eventually(TIMEOUT, || verified().is_some_and(|it| it.generation >= repaired));
}

#[test]
fn records_damage_that_consumer_finds_on_another_broker() {
    let (bucket, nodes) = Fixture::start_with(
        "remote.log.storage.system.enable=true\nremote.log.manager.task.interval.ms=200\n\
         log.retention.check.interval.ms=200\nlog.initial.task.delay.ms=0\n",
    );
    let mut leader = nodes.client(1);
    create(&mut leader, "t", "1");
    (0..2).for_each(|at| append(&nodes, at));
    eventually(TIMEOUT, || leader.offset("t", EARLIEST_LOCAL) == 1);
    let key = poll(TIMEOUT, || {
        let first = bucket.await_backup(2).partitions[0].segments[0].clone();
        matches!(first.id.committer, Committer::Revision(_)).then(|| first.log_key())
    });
    bucket.corrupt(&key);
    eventually(TIMEOUT, || {
        assert_eq!(producer_at(&mut leader, "t", 0), None);
        nodes.stderr(0).contains("a broker has read a damaged object")
    });
    eventually(TIMEOUT, || bucket.catalog().read_back.damaged.contains(&key));
}

#[test]
fn disabled_backups_keep_deleted_topic_and_unknown_topic_needs_purge() {
    let (bucket, mut nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    let topic = bucket.await_backup(1);
    nodes.client(1).delete(&["t"]);
    eventually(TIMEOUT, || bucket.catalog().deleted_topics.iter().any(|it| !it.is_unconfirmed));
    (0..3).for_each(|id| nodes.kill(id));

    let (key, id) = (topic.partitions[0].segments[0].log_key(), Uuid([7; 16]).to_string());
    let unknown = bucket.path(&format!("{CLUSTER}/data/{id}/0/{0:020}-g1-{0:016x}.log", 0));
    let url = format!("--override=barnabas.bucket.url=file://{}", bucket.path("").display());
    let mut purge = broker(&["purge-topic", &url, "--topic-id", &id]);
    assert!(!purge.output().unwrap().status.success(), "the topic has no objects yet");
    fs::create_dir_all(unknown.parent().unwrap()).unwrap();
    fs::write(&unknown, "").unwrap();
    let settings = ["barnabas.backup.enable=false", "barnabas.backup.deleted.topic.retention.ms=0"];
    (0..3).for_each(|id| nodes.run_overriding(id, &settings));
    eventually(TIMEOUT, || nodes.stderr(0).contains(&id));
    assert!(unknown.exists());
    assert!(purge.output().unwrap().status.success());
    eventually(TIMEOUT, || !unknown.exists());
    assert!(bucket.damage(&bucket.await_backup(1), Depth::Checksums).is_empty());

    fs::remove_file(bucket.path(&catalog_key(CLUSTER))).unwrap();
    eventually(TIMEOUT, || !bucket.path(&key).exists());
}

#[test]
fn purge_of_unreadable_backup_resumes_sweeper() {
    let (bucket, mut nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    bucket.await_backup(1);
    (0..3).for_each(|id| nodes.kill(id));
    let (damaged, started) = (bucket.latest(), bucket.catalog().last_started);
    bucket.corrupt(&damaged.topics.key);
    (0..3).for_each(|id| nodes.run_overriding(id, &["barnabas.backup.generations=1000"]));
    eventually(TIMEOUT, || bucket.latest().generation > started);
    let healthy = bucket.latest();

    let url = format!("--override=barnabas.bucket.url=file://{}", bucket.path("").display());
    for dry_run in [Some("--dry-run"), None] {
        assert!(bucket.catalog().generations.contains(&damaged));
        let mut purge = broker(&["purge-unreadable-backups", &url]);
        purge.args(dry_run);
        assert!(purge.output().unwrap().status.success());
    }
    eventually(TIMEOUT, || !bucket.path(&damaged.topics.key).exists());
    assert!(bucket.catalog().generations.contains(&healthy));
    assert!(bucket.damage(&bucket.await_backup(1), Depth::Checksums).is_empty());
}

#[test]
fn keeps_backup_from_before_rolled_back_volumes_until_it_is_purged() {
    let (bucket, mut nodes) = Fixture::start();
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    append(&nodes, 0);
    bucket.await_backup(1);
    let snapshot = |id: i32| bucket.dir.path().join(id.to_string());
    (0..3).for_each(|id| nodes.kill(id));
    (0..3).for_each(|id| copy(&nodes.data(id), &snapshot(id)));
    (0..3).for_each(|id| nodes.run(id));
    append(&nodes, 1);
    let lost = bucket.path(&bucket.await_backup(2).partitions[0].segments[0].log_key());
    (0..3).for_each(|id| nodes.kill(id));
    for id in 0..3 {
        nodes.wipe(id);
        copy(&snapshot(id), &nodes.data(id));
        nodes.run(id);
    }
    let kept = poll(TIMEOUT, || bucket.catalog().rewound_topics().next().cloned());
    let orphan = bucket.path("probes/00000000000000ff");
    fs::create_dir_all(orphan.parent().unwrap()).unwrap();
    fs::write(&orphan, "").unwrap();
    eventually(TIMEOUT, || !orphan.exists());
    let topics = bucket.runtime.block_on(bucket.reader.topics(&kept.topics)).unwrap().topics;
    assert_eq!(topics[0].partitions[0].end_offset, 2);
    assert!(bucket.damage(&topics[0], Depth::Checksums).is_empty());
    assert!(bucket.catalog().find(Some(kept.generation)).is_some());
    assert!((0..3).any(|id| nodes.stderr(id).contains("logs went backwards")));

    let url = format!("--override=barnabas.bucket.url=file://{}", bucket.path("").display());
    let generation = format!("--generation={}", kept.generation);
    let mut purge = broker(&["purge-unreadable-backups", &url, &generation]);
    assert!(purge.output().unwrap().status.success());
    eventually(TIMEOUT, || !lost.exists());
    assert!(!purge.output().unwrap().status.success(), "the generation is gone");
}

#[test]
fn keeps_generations_of_stopped_broker_until_retention_is_set_for_cluster() {
    let (bucket, mut nodes) = Fixture::start();
    nodes.kill(0);
    nodes.run_overriding(0, &[&format!("{GENERATIONS}=1000")]);
    let first = poll(TIMEOUT, || {
        let catalog = bucket.catalog();
        catalog.retentions.get(&0).filter(|it| it.generations == 1000)?;
        catalog.latest().map(|it| it.generation)
    });
    nodes.terminate(0);
    let started = bucket.catalog().last_started;
    eventually(TIMEOUT, || bucket.latest().generation > started);
    assert!(bucket.catalog().find(Some(first)).is_some());
    eventually(TIMEOUT, || {
        nodes.client(1).set_config(BROKER_RESOURCE, "", GENERATIONS, "1") == ErrorCode::NONE
    });
    eventually(TIMEOUT, || bucket.catalog().generations.len() == 1);
    eventually(TIMEOUT, || (1..3).any(|id| nodes.stderr(id).contains("backup expired")));
}

fn copy(from: &Path, to: &Path) {
    let status = std::process::Command::new("cp").arg("-R").args([from, to]).status();
    assert!(status.expect("cp should start").success());
}

/// Produces the record with the offset `at`.
fn append(nodes: &TestCluster, at: i64) {
    eventually(TIMEOUT, || {
        let Some(leader) = nodes.client(1).leader("t") else { return false };
        let mut client = nodes.client(leader);
        client.offset("t", LATEST) == at && produce(&mut client, "t", at) == at
    });
}

impl Fixture {
    fn start() -> (Self, TestCluster) {
        Self::start_with("")
    }

    fn start_with(settings: &str) -> (Self, TestCluster) {
        let dir = TempDir::new().expect("temp dir should be created");
        let root = dir.path().display().to_string();
        // The layout of a mounted Secret.
        fs::create_dir_all(format!("{root}/secrets/..data"))
            .and_then(|()| fs::write(format!("{root}/secrets/..data/ca.key"), "private"))
            .and_then(|()| {
                std::os::unix::fs::symlink("..data/ca.key", format!("{root}/secrets/ca.key"))
            })
            .and_then(|()| fs::write(format!("{root}/key"), KEY))
            .and_then(|()| fs::create_dir(format!("{root}/bucket")))
            .expect("temp dir should be writable");
        let url = format!("file://{root}/bucket");
        let nodes = TestCluster::start(&format!(
            "barnabas.bucket.url={url}\nbarnabas.bucket.orphan.grace.ms=200\n\
             barnabas.backup.enable=true\nbarnabas.backup.interval.ms=300\n\
             barnabas.backup.generations=1\nbarnabas.backup.key.file={root}/key\n\
             barnabas.backup.secrets.dir={root}/secrets\n{settings}"
        ));
        let settings = StoreSettings::new(url.parse().expect("URL should be valid"));
        let store = Bucket::open(&LocalStores, &settings).expect("bucket should open");
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.expect("runtime should start");
        (Self { dir, runtime, reader: BackupReader::new(&store, CLUSTER) }, nodes)
    }

    fn path(&self, key: &str) -> PathBuf {
        self.dir.path().join("bucket").join(key)
    }

    /// Zeroes an object without changing its size.
    fn corrupt(&self, key: &str) {
        let size = fs::read(self.path(key)).expect("object should exist").len();
        fs::write(self.path(key), vec![0; size]).expect("object should be writable");
    }

    fn catalog(&self) -> Catalog {
        self.runtime.block_on(self.reader.catalog()).expect("catalog should be readable")
    }

    fn latest(&self) -> GenerationSummary {
        self.catalog().latest().cloned().expect("a backup should be complete")
    }

    fn await_backup(&self, end_offset: i64) -> TopicBackup {
        poll(TIMEOUT, || {
            let topic = self.runtime.block_on(self.reader.choose_topic("t", None)).ok()?.topic;
            (topic.partitions[0].end_offset == end_offset).then_some(topic)
        })
    }

    /// The partitions of the damaged objects.
    fn damage(&self, topic: &TopicBackup, depth: Depth) -> Vec<String> {
        let check = verify_topics(&self.reader, std::slice::from_ref(topic), depth);
        let problems = self.runtime.block_on(check).expect("bucket should be readable").problems;
        problems.into_iter().map(|(partition, _)| partition).collect()
    }
}
