//! A broker with one tiered partition, on a simulated disk and clock.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::image::{ConfigResourceType, Delta, Provenance};
use barnabas_metadata::record::{
    ConfigRecord, FeatureLevelRecord, MetadataRecord, PartitionRecord, TopicRecord,
};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_objects::{Bucket, Operation};
use barnabas_partitions::{
    AppendSource, LogDir, PartitionError, PartitionKey, Partitions, Replica, Replicated,
};
use barnabas_records::{BatchBuilder, BatchOptions, EncodedBatch};
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::Clock;
use barnabas_runtime::machine::{self, Sandbox};
use barnabas_storage::{Disk, Origin, SimDisk};
use barnabas_tiering::Manifest;
use barnabas_wire::Uuid;
use tokio::time::Instant;

use super::store::FaultyStore;
use crate::{ClusterBucket, TieredStorage, partition_id};

pub(super) const KEY: PartitionKey = PartitionKey { topic: Uuid([9; 16]), partition: 0 };
/// From this leader epoch on, the partition looks like a restored one.
pub(super) const RESTORED_EPOCH: i32 = 10_000;
pub(super) const VOTER: i32 = 9;
const DIR_ID: Uuid = Uuid([7; 16]);

#[derive(Debug)]
struct TokioClock(Instant);

impl Clock for TokioClock {
    fn wall_ms(&self) -> i64 {
        self.monotonic_ms() + 1_000
    }

    fn monotonic_ms(&self) -> i64 {
        self.0.elapsed().as_millis().try_into().unwrap()
    }
}

/// Runs a test with an empty store, in simulated time.
pub(super) fn simulate<F>(test: impl FnOnce(Arc<FaultyStore>) -> F)
where
    F: Future<Output = ()> + Send + 'static,
{
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build().unwrap();
    let sandbox = Sandbox::new(1, Box::new(|| Duration::from_millis(1)));
    runtime.block_on(async { sandbox.spawn(test(Arc::default())).await }).unwrap();
}

pub(super) fn bucket(cluster_id: &str, store: &Arc<FaultyStore>) -> ClusterBucket {
    let store = Bucket::new(Arc::clone(store) as _, Duration::from_secs(30));
    ClusterBucket::new(cluster_id.into(), store, None, Arc::new(TokioClock(Instant::now())))
        .unwrap()
}

pub(super) struct Broker {
    pub(super) disk: SimDisk,
    pub(super) bucket: Arc<ClusterBucket>,
    pub(super) partitions: Arc<Partitions>,
    pub(super) service: Arc<TieredStorage>,
    pub(super) image: Arc<ArcSwap<Image>>,
}

impl Broker {
    /// Starts the only replica of `t-0` on an empty disk. Each record gets its own segment, which
    /// is deleted after its upload.
    pub(super) async fn start(store: &Arc<FaultyStore>, leader_epoch: i32) -> Self {
        let (disk, path) = (SimDisk::new(1), Path::new("/data"));
        disk.create_dir(path).unwrap();
        let dirs = vec![Arc::new(LogDir::open(Arc::new(disk.clone()), path, DIR_ID, 1).unwrap())];
        let file =
            [("remote.log.storage.system.enable", "true"), ("barnabas.bucket.url", "file:///b")]
                .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let (file, bucket) = (Arc::new(BTreeMap::from(file)), Arc::new(bucket("c", store)));
        let config =
            Config { node: NodeId(1), replica_lag_time_max_ms: 1_000, replica_silence_max_ms: 100 };
        let (clock, live) = (Arc::clone(&bucket.clock), LiveConfig::new(Arc::clone(&file)));
        let partitions = Arc::new(Partitions::new(
            config,
            clock,
            Arc::new(live.clone()),
            dirs,
            vec![],
            Arc::default(),
        ));
        partitions.set_started();
        let image = Arc::<ArcSwap<Image>>::default();
        let service =
            TieredStorage::new(bucket.clone(), partitions.clone(), image.clone(), 1, live);
        let broker = Self { disk, bucket, partitions, service: Arc::new(service), image };
        broker
            .apply(FeatureLevelRecord { name: "metadata.version".into(), feature_level: 23 })
            .await;
        broker.apply(TopicRecord { name: "t".into(), topic_id: KEY.topic }).await;
        broker.set("remote.storage.enable", "true").await;
        broker.set("internal.segment.bytes", "1500").await;
        broker.set("local.retention.bytes", "1").await;
        broker.lead(leader_epoch).await;
        machine::spawn(Arc::clone(&broker.service).run(Arc::new(|| vec![VOTER])));
        broker
    }

    pub(super) async fn lead(&self, leader_epoch: i32) {
        self.assign(vec![1], leader_epoch).await;
    }

    /// Sets the replicas, of which the first leads. This broker has id 1.
    pub(super) async fn assign(&self, replicas: Vec<i32>, leader_epoch: i32) {
        self.assign_with_isr(replicas.clone(), replicas, leader_epoch).await;
    }

    pub(super) async fn assign_with_isr(
        &self,
        replicas: Vec<i32>,
        isr: Vec<i32>,
        leader_epoch: i32,
    ) {
        let partition = PartitionRecord {
            topic_id: KEY.topic,
            partition_id: KEY.partition,
            directories: vec![DIR_ID; replicas.len()],
            isr,
            leader: replicas[0],
            replicas,
            leader_epoch,
            partition_epoch: leader_epoch % RESTORED_EPOCH,
            ..PartitionRecord::default()
        };
        self.apply(partition).await;
    }

    /// Sets a config of the topic.
    pub(super) async fn set(&self, name: &str, value: &str) {
        self.apply(config(ConfigResourceType::Topic, "t", name, value)).await;
    }

    pub(super) async fn set_copy_quota(&self, bytes_per_second: &str) {
        let name = "remote.log.manager.copy.max.bytes.per.second";
        self.apply(config(ConfigResourceType::Broker, "", name, bytes_per_second)).await;
    }

    pub(super) fn replica(&self) -> Arc<Replica> {
        self.partitions.get(&KEY).unwrap()
    }

    pub(super) fn produce(&self, records: usize) {
        let clock = self.bucket.clock.as_ref();
        for _ in 0..records {
            let batch = self.batch(BatchOptions::default()).to_bytes();
            self.replica().produce(&batch, false, true, clock).unwrap();
        }
    }

    /// Tries to append one record, and returns its offset.
    pub(super) fn try_produce(&self, options: BatchOptions) -> Result<i64, PartitionError> {
        self.append(self.batch(options))
    }

    pub(super) fn append(&self, batch: EncodedBatch) -> Result<i64, PartitionError> {
        let (replica, clock) = (self.replica(), self.bucket.clock.as_ref());
        let source =
            AppendSource { origin: Origin::Replication, acks_all: false, leader_epoch: None };
        let appended = replica.append(&[batch], source, clock, &self.partitions.waiters)?;
        Ok(appended.0.first_offset)
    }

    /// Appends as a follower would, with a record at each offset and leader epoch. Every broker
    /// gets the same bytes.
    pub(super) fn replicate(&self, records: &[(i64, i32)]) {
        let (replica, clock) = (self.replica(), self.bucket.clock.as_ref());
        for &(base_offset, partition_leader_epoch) in records {
            let options =
                BatchOptions { base_offset, partition_leader_epoch, ..Default::default() };
            let records = batch_at(0, options).to_bytes();
            let (_, position) = replica.following().unwrap();
            let sent = Replicated {
                leader_epoch: position.leader_epoch,
                offset: position.offset,
                records,
                high_watermark: base_offset + 1,
                log_start_offset: 0,
                removal_bound: 0,
            };
            replica.append_replicated(&sent, clock).unwrap();
        }
    }

    pub(super) fn batch(&self, options: BatchOptions) -> EncodedBatch {
        batch_at(self.bucket.clock.wall_ms(), options)
    }

    pub(super) async fn manifest(&self) -> Manifest {
        self.bucket.manifest(partition_id(KEY), None).await.unwrap().unwrap()
    }

    /// The log start offset, the local start offset and the number of remote segments.
    pub(super) async fn extent(&self) -> (i64, i64, usize) {
        let (segments, replica) = (self.manifest().await.segments().len(), self.replica());
        (replica.log.start_offset(), replica.log.local_start_offset(), segments)
    }

    pub(super) fn requests(&self) -> u64 {
        Operation::ALL.iter().map(|it| self.bucket.reader().counts(*it).requests).sum()
    }

    pub(super) fn metrics(&self) -> String {
        self.service.update_metrics();
        self.partitions.metrics.render()
    }

    pub(super) async fn apply(&self, record: impl Into<MetadataRecord>) {
        let image = self.image.load_full();
        let mut delta = Delta::new(&image);
        delta.replay(&record.into()).unwrap();
        let offset = image.provenance.offset + 1;
        let (image, changes) = delta.finish(Provenance { offset, ..Provenance::default() });
        self.partitions.apply(&image, &changes).await;
        self.image.store(Arc::new(image));
        self.service.metadata_changed();
    }
}

fn batch_at(timestamp_ms: i64, options: BatchOptions) -> EncodedBatch {
    let mut batch = BatchBuilder::new(options);
    batch.append(timestamp_ms, None, Some(&[7; 1000]));
    batch.build()
}

fn config(kind: ConfigResourceType, resource: &str, name: &str, value: &str) -> ConfigRecord {
    ConfigRecord {
        resource_type: kind.value(),
        resource_name: resource.to_owned(),
        name: name.to_owned(),
        value: Some(value.to_owned()),
    }
}
