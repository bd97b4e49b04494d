//! Startup with an incomplete or corrupt log.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::PartitionImage;
use barnabas_storage::disk::{CrashKind, OpenMode};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;
use barnabas_wire::api::broker_registration::{BrokerRegistrationRequest, Feature};
use barnabas_wire::api::elect_leaders::ElectLeadersRequest;
use barnabas_wire::{ErrorCode, Uuid};

use super::{DiskBroker, id};
use crate::support::requests;

/// A broker that exists in the metadata only.
const OTHER: i32 = 2;

type InjectLoss = fn(&SimDisk);

/// Each kind of loss, and the log end offset that it leaves.
const LOSSES: [(&str, InjectLoss, i64); 5] = [
    ("first segment", |disk| remove_without_evidence(disk, 0), 3),
    ("middle segment", |disk| remove_without_evidence(disk, 1), 3),
    ("last segment", |disk| remove_without_evidence(disk, 2), 2),
    ("partition directory", |disk| disk.remove_dir(Path::new("/a/t-0")).unwrap(), 0),
    ("log directory", |disk| disk.remove_dir(Path::new("/a")).unwrap(), 0),
];

fn remove_segment(disk: &SimDisk, base: i64) {
    disk.remove_file(Path::new(&format!("/a/t-0/{base:020}.log"))).unwrap();
}

/// Also removes the segment list, without which the segment cannot be repaired.
fn remove_without_evidence(disk: &SimDisk, base: i64) {
    remove_segment(disk, base);
    remove_list(disk);
}

fn remove_list(disk: &SimDisk) {
    let dir = Path::new("/a/t-0");
    for file in disk.list(dir).unwrap().iter().filter(|it| it.name.ends_with(".snapshot.deleted")) {
        disk.remove_file(&dir.join(&file.name)).unwrap();
    }
}

fn partition(image: &Image) -> Arc<PartitionImage> {
    Arc::clone(image.topics.by_name("t").unwrap().partition(0).unwrap())
}

async fn start(disk: &SimDisk) -> DiskBroker {
    DiskBroker::start_on(disk.restart(CrashKind::Kill, 1), &["/a"]).await
}

/// The disk of broker 1 after a clean stop. It led `t` as the only in-sync replica, and has three
/// segments of one record each.
async fn stopped(replicas: &[i32]) -> SimDisk {
    let broker = start(&SimDisk::new(1)).await;
    let image = broker.node.cluster.image.load_full();
    let feature = |name: &str| Feature {
        name: name.into(),
        min_supported_version: 0,
        max_supported_version: i16::MAX,
    };
    let other = BrokerRegistrationRequest {
        broker_id: OTHER,
        cluster_id: "cluster".into(),
        incarnation_id: Uuid([2; 16]),
        features: image
            .features
            .iter()
            .map(|it| it.0)
            .chain(["kraft.version"])
            .map(feature)
            .collect(),
        log_dirs: vec![id(5)],
        ..BrokerRegistrationRequest::default()
    };
    assert_eq!(
        broker.node.cluster.controller.call(other).await.unwrap().error_code,
        ErrorCode::NONE
    );
    let request = requests::create_topics([requests::assigned_topic("t", 1, replicas, &[])]);
    broker.node.cluster.controller.call(request).await.unwrap();
    let replica = broker.in_dir("/a");
    for _ in 0..3 {
        replica.log.roll(0).unwrap();
        broker.produce(&replica).unwrap();
    }
    drop(replica);
    broker.stop().await
}

impl DiskBroker {
    /// Unfences or fences the other broker.
    async fn set_other_fenced(&self, want_fence: bool) {
        let request = BrokerHeartbeatRequest {
            broker_id: OTHER,
            broker_epoch: self.node.cluster.image.load().cluster.broker(OTHER).unwrap().epoch,
            current_metadata_offset: i64::MAX,
            want_fence,
            ..BrokerHeartbeatRequest::default()
        };
        assert_eq!(self.node.cluster.controller.call(request).await.unwrap().is_fenced, want_fence);
    }

    /// Elects the other broker, and waits until this one has opened its log.
    async fn follow_other(&self) {
        self.set_other_fenced(false).await;
        let unclean = ElectLeadersRequest {
            election_type: 1,
            topic_partitions: None,
            ..ElectLeadersRequest::default()
        };
        self.node.cluster.controller.call(unclean).await.unwrap();
        self.until(|image| partition(image).directory(1) == Some(id(0))).await;
    }

    fn assert_lost(&self, why: &str) {
        let partition = partition(&self.node.cluster.image.load());
        assert_eq!(partition.directory(1), Some(Uuid::LOST_DIR), "{why}");
        assert!(partition.isr.is_empty() && partition.elr.is_empty(), "{why}");
        assert_eq!((partition.leader, partition.leader_epoch), (-1, 1), "{why}: it was elected");
        assert!(self.node.replicas.partitions.all().is_empty(), "{why}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replica_with_data_loss_rejoins_as_follower() {
    for (why, lose, end) in LOSSES {
        let disk = stopped(&[1, OTHER]).await;
        lose(&disk);
        let broker = start(&disk).await;
        broker.assert_lost(why);
        let broker = start(&broker.stop().await).await;
        broker.assert_lost(why);

        broker.follow_other().await;
        assert_eq!(partition(&broker.node.cluster.image.load()).leader, OTHER, "{why}");
        let expected_end = if end == 3 { 0 } else { end };
        assert_eq!(
            broker.in_dir("/a").log.end_offset(),
            expected_end,
            "{why}: log should have no gap"
        );
        broker.set_other_fenced(true).await;
        broker.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_replica_reuses_no_offset_that_it_knows_of() {
    let after_crash: InjectLoss = |disk| {
        disk.remove_file(Path::new("/a/.kafka_cleanshutdown")).unwrap();
        remove_segment(disk, 2);
    };
    for (why, lose, end) in LOSSES.into_iter().chain([("crash", after_crash, 2)]) {
        let mut disk = stopped(&[1]).await;
        lose(&disk);
        let known = if ["crash", "partition directory"].contains(&why) { 3 } else { end };
        for next in known..known + 2 {
            let broker = start(&disk).await;
            broker.until(|image| partition(image).leader == 1).await;
            let replica = broker.in_dir("/a");
            assert_eq!(broker.produce(&replica).unwrap().info.first_offset, next, "{why}");
            let lost = replica.log.damaged_offsets().pop();
            assert_eq!(lost, (end < known).then_some(end..known), "{why}");
            drop(replica);
            disk = broker.stop().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_replica_returns_to_the_directory_that_has_its_offsets() {
    let broker = start(&stopped(&[1]).await).await;
    let replica = broker.in_dir("/a");
    broker.create("other", 2).await;
    broker.produce(&replica).unwrap();
    // Only the journal has this end, which it may record after the sync.
    let is_recorded = || replica.high_watermark() == 4 && replica.log.sync_plan().entry.is_none();
    crate::support::until("a journal entry", async || is_recorded()).await;
    let disk = broker.disk.restart(CrashKind::Kill, 1);
    drop((replica, broker));
    disk.remove_dir(Path::new("/a/t-0")).unwrap();
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    broker.until(|image| partition(image).leader == 1).await;
    assert_eq!(broker.node.replicas.partitions.damaged()[0].log.end_offset(), 4);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_replica_keeps_the_offsets_of_a_missing_segment() {
    for base in 0..3 {
        let disk = stopped(&[1]).await;
        remove_segment(&disk, base);
        let broker = start(&disk).await;
        broker.until(|image| partition(image).leader == 1).await;
        let replica = broker.in_dir("/a");
        assert_eq!(replica.log.damaged_offsets().pop(), Some(base..base + 1));
        assert_eq!(broker.produce(&replica).unwrap().info.first_offset, 3);
        drop(replica);
        broker.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn elects_last_leader_after_files_are_restored() {
    let disk = stopped(&[1, OTHER]).await;
    let (log, backup) = (Path::new("/a/t-0"), Path::new("/a/backup"));
    disk.rename(log, backup).unwrap();
    let broker = start(&disk).await;
    broker.assert_lost("moved away");
    let disk = broker.stop().await;
    disk.rename(backup, log).unwrap();
    let broker = start(&disk).await;
    broker.until(|image| partition(image).leader == 1).await;
    assert_eq!(broker.in_dir("/a").log.end_offset(), 3);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_that_does_not_open_is_replicated_again() {
    let disk = stopped(&[1, OTHER]).await;
    let segment = disk.open(Path::new("/a/t-0/00000000000000000002.log"), OpenMode::Write);
    // The length of the batch.
    segment.unwrap().write_at(&[IoSlice::new(&[0xff; 4])], 8).unwrap();
    remove_list(&disk);
    let broker = start(&disk).await;
    broker.assert_lost("corrupt");
    broker.follow_other().await;
    assert_eq!(broker.in_dir("/a").log.end_offset(), 0);
    broker.set_other_fenced(true).await;
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn orphaned_index_is_not_data_loss() {
    let broker = start(&stopped(&[1, OTHER]).await).await;
    broker.in_dir("/a").delete_records(1).unwrap();
    let disk = broker.stop().await;
    remove_segment(&disk, 0);
    let broker = start(&disk).await;
    assert_eq!(partition(&broker.node.cluster.image.load()).leader, 1);
    assert_eq!(broker.in_dir("/a").log.start_offset(), 1);
    broker.stop().await;
}
