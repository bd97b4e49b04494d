//! A broker with one replica on a simulated disk, for tests.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::{Delta, Provenance};
use barnabas_metadata::record::{
    ConfigRecord, FeatureLevelRecord, MetadataRecord, PartitionRecord, TopicRecord,
};
use barnabas_metrics::Metrics;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::SystemClock;
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::Uuid;
use bytes::Bytes;

use crate::{LogDir, PartitionKey, Partitions, Replica};

pub(crate) const DIR: &str = "/data";
pub(crate) const DIR_ID: Uuid = Uuid([7; 16]);
pub(crate) const KEY: PartitionKey = PartitionKey { topic: Uuid([9; 16]), partition: 0 };

/// Broker 1, not registered yet.
pub(crate) fn start(disk: &SimDisk, absent: Vec<PathBuf>) -> Arc<Partitions> {
    disk.create_dir(Path::new(DIR)).unwrap();
    let dir = LogDir::open(Arc::new(disk.clone()), Path::new(DIR), DIR_ID, 1).unwrap();
    let config =
        Config { node: NodeId(1), replica_lag_time_max_ms: 1_000, replica_silence_max_ms: 100 };
    let (clock, metrics) = (Arc::new(SystemClock::default()), Arc::new(Metrics::new()));
    Arc::new(Partitions::new(config, clock, Arc::default(), vec![Arc::new(dir)], absent, metrics))
}

/// Applies `t-0` on brokers 1 and 2, led by the first member of the ISR. Any other is in the ELR.
pub(crate) async fn apply(partitions: &Arc<Partitions>, directory: Uuid, isr: &[i32]) {
    apply_with(partitions, directory, isr, &[]).await;
}

/// Like [`apply`], with the topic configs in `enabled`: `name=value`, or `name` for `true`.
pub(crate) async fn apply_with(
    partitions: &Arc<Partitions>,
    directory: Uuid,
    isr: &[i32],
    enabled: &[&str],
) {
    let mut configs: Vec<MetadataRecord> = Vec::new();
    for &entry in enabled {
        let (name, value) = entry.split_once('=').unwrap_or((entry, "true"));
        let (name, value) = (name.into(), Some(value.into()));
        let config = ConfigRecord { resource_type: 2, resource_name: "t".into(), name, value };
        configs.push(config.into());
    }
    apply_records(partitions, directory, isr, &configs).await;
}

/// Like [`apply`], followed by `records`. Returns the image.
pub(crate) async fn apply_records(
    partitions: &Arc<Partitions>,
    directory: Uuid,
    isr: &[i32],
    records: &[MetadataRecord],
) -> Image {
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
    for record in records {
        delta.replay(record).unwrap();
    }
    let provenance = Provenance { offset: 1, epoch: 1, last_contained_log_timestamp: 0 };
    let (image, changes) = delta.finish(provenance);
    partitions.apply(&image, &changes).await;
    image
}

/// A batch of one record.
pub(crate) fn record() -> Bytes {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(0, None, Some(b"value"));
    builder.build().to_bytes()
}

/// Starts a broker that leads [`KEY`] with this ISR.
pub(crate) async fn leader(isr: &[i32]) -> (Arc<Partitions>, Arc<Replica>) {
    let partitions = start(&SimDisk::new(1), Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, isr).await;
    let replica = partitions.get(&KEY).unwrap();
    (partitions, replica)
}
