use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::{Delta, Provenance};
use barnabas_metadata::record::{FeatureLevelRecord, MetadataRecord, PartitionRecord, TopicRecord};
use barnabas_metrics::Metrics;
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::SystemClock;
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::disk::{CrashKind, Fault, FaultKind};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::Uuid;

use crate::{LogDir, PartitionKey, Partitions};

const DIR: &str = "/data";
const DIR_ID: Uuid = Uuid([7; 16]);
const KEY: PartitionKey = PartitionKey { topic: Uuid([9; 16]), partition: 0 };

/// Broker 1, not registered yet.
fn start(disk: &SimDisk, absent: Vec<PathBuf>) -> Arc<Partitions> {
    disk.create_dir(Path::new(DIR)).unwrap();
    let dir = LogDir::open(Arc::new(disk.clone()), Path::new(DIR), DIR_ID, 1).unwrap();
    let config =
        Config { node: NodeId(1), replica_lag_time_max_ms: 1_000, replica_silence_max_ms: 100 };
    let (clock, metrics) = (Arc::new(SystemClock::default()), Arc::new(Metrics::new()));
    Arc::new(Partitions::new(config, clock, Arc::default(), vec![Arc::new(dir)], absent, metrics))
}

/// Applies `t-0` on brokers 1 and 2, led by the first member of the ISR. Any other is in the ELR.
async fn apply(partitions: &Arc<Partitions>, directory: Uuid, isr: &[i32]) {
    let partition = PartitionRecord {
        topic_id: KEY.topic,
        partition_id: KEY.partition,
        replicas: vec![1, 2],
        directories: vec![directory, Uuid([8; 16])],
        isr: isr.to_vec(),
        eligible_leader_replicas: Some((1..=2).filter(|id| !isr.contains(id)).collect()),
        leader: isr[0],
        ..PartitionRecord::default()
    };
    let version = FeatureLevelRecord { name: "metadata.version".into(), feature_level: 23 };
    let topic = TopicRecord { name: "t".into(), topic_id: KEY.topic };
    let image = Image::default();
    let mut delta = Delta::new(&image);
    for record in [MetadataRecord::from(version), topic.into(), partition.into()] {
        delta.replay(&record).unwrap();
    }
    let provenance = Provenance { offset: 1, epoch: 1, last_contained_log_timestamp: 0 };
    let (image, changes) = delta.finish(provenance);
    partitions.apply(&image, &changes).await;
}

/// The disk after a clean shutdown, with an empty log.
async fn stopped() -> SimDisk {
    let disk = SimDisk::new(0);
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    partitions.remove_strays().await;
    apply(&partitions, DIR_ID, &[2, 1]).await;
    partitions.close(5).await.unwrap();
    disk.restart(CrashKind::Kill, 0)
}

fn fail_to_open(disk: &SimDisk) {
    let kind = FaultKind::Full;
    disk.inject(Fault { operation: "list", path: "t-0", after: 0, times: u64::MAX, kind });
}

#[tokio::test]
async fn a_log_that_fails_to_open_keeps_its_place_in_the_elr() {
    let disk = stopped().await;
    let partitions = start(&disk, Vec::new());
    fail_to_open(&disk);
    apply(&partitions, DIR_ID, &[2, 1]).await;
    assert!(!partitions.assignments.has_lost(), "the ISR may be from before the shutdown");
    partitions.set_started();
    apply(&partitions, DIR_ID, &[2]).await;
    assert!(partitions.have_failed() && !partitions.assignments.has_lost());
}

#[tokio::test]
async fn a_replica_that_gave_way_withdraws_when_it_is_needed_or_its_log_opens() {
    let disk = stopped().await;
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    fail_to_open(&disk);
    for (isr, is_lost) in [(&[2, 1][..], true), (&[1], false), (&[2, 1], true)] {
        apply(&partitions, DIR_ID, isr).await;
        assert_eq!(partitions.assignments.has_lost(), is_lost, "{isr:?}");
    }
    disk.heal();
    apply(&partitions, DIR_ID, &[2, 1]).await;
    assert!(partitions.get(&KEY).is_some());
    assert_eq!(partitions.assignments.take().await[&KEY].directory, DIR_ID);
}

#[tokio::test]
async fn a_leader_whose_log_may_be_in_an_absent_directory_keeps_looking_for_a_successor() {
    let partitions = start(&SimDisk::new(0), vec!["/absent".into()]);
    apply(&partitions, Uuid::UNASSIGNED_DIR, &[2]).await;
    partitions.set_started();
    apply(&partitions, Uuid::UNASSIGNED_DIR, &[1]).await;
    assert!(partitions.have_failed() && !partitions.assignments.has_lost());
}

#[tokio::test]
async fn a_log_that_ends_too_early_is_not_recovered_again_while_it_waits() {
    let disk = stopped().await;
    let synced = [(TopicPartition::new("t", 0), 5)].into_iter().collect();
    OffsetCheckpoint::RecoveryPoint.store(&disk, Path::new(DIR), &synced).unwrap();
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[2]).await;
    assert!(partitions.assignments.has_lost());
    fail_to_open(&disk);
    apply(&partitions, DIR_ID, &[2]).await;
    assert_eq!(disk.failures(), 0);

    disk.heal();
    apply(&partitions, Uuid::LOST_DIR, &[2]).await;
    assert!(partitions.get(&KEY).is_some());
}
