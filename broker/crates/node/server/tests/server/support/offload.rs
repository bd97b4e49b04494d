//! Moves a replica's records to a bucket on demand, for tests of remote reads.

use std::ops::Range;
use std::sync::Arc;

use barnabas_metadata::LiveConfig;
use barnabas_objects::{
    Bucket, Condition, MemoryStore, Object, ObjectStore, Page, Reply, StoreError, Upload, Version,
};
use barnabas_partitions::Replica;
use barnabas_server::Node;
use barnabas_storage::{ExportRequest, LocalRetention, LogConfig};
use barnabas_tiered_storage::{ClusterBucket, partition_id};
use barnabas_tiering::RemoteSegment;
use bytes::Bytes;
use tokio::sync::watch;

use super::TIMEOUT;

/// How the store responds to reads of records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum StoreMode {
    #[default]
    Healthy,
    Hung,
    Failing,
    Corrupting,
}

#[derive(Debug, Default)]
struct FaultyStore {
    objects: MemoryStore,
    mode: watch::Sender<StoreMode>,
    range_reads: watch::Sender<usize>,
}

pub(crate) struct Offloader {
    pub bucket: Arc<ClusterBucket>,
    store: Arc<FaultyStore>,
    node: Arc<Node>,
}

impl Offloader {
    /// Enables remote reads on `node`, with these broker configs.
    pub(crate) async fn attach(
        node: &Arc<Node>,
        cache_bytes: u64,
        configs: &[(&str, &str)],
    ) -> Self {
        let (store, partitions) = (Arc::new(FaultyStore::default()), &node.replicas.partitions);
        let objects = Bucket::new(Arc::clone(&store) as Arc<dyn ObjectStore>, 10 * TIMEOUT);
        let bucket = ClusterBucket::new("cluster".into(), objects, None, Arc::clone(&node.clock));
        let bucket = Arc::new(bucket.unwrap());
        bucket.claim(&node.cluster.image.load_full(), partitions.dirs()).await.unwrap();
        let live = LiveConfig::from_iter(configs);
        barnabas_remote_reads::start(partitions, Arc::clone(&bucket), cache_bytes, &live).unwrap();
        Self { bucket, store, node: Arc::clone(node) }
    }

    /// Uploads all local records as one segment, and deletes them locally.
    pub(crate) async fn offload(&self, replica: &Replica) -> RemoteSegment {
        let (log, now_ms) = (&replica.log, self.node.clock.wall_ms());
        let local_retention = Some(LocalRetention { ms: -1, bytes: 0 });
        let config = LogConfig::clone(&log.config());
        log.set_config(Arc::new(LogConfig { is_tiered: true, local_retention, ..config }));
        log.roll(now_ms).unwrap();
        let (from, until) = (log.local_start_offset(), log.end_offset());
        let request = ExportRequest { from, until, max_bytes: u64::MAX, previous: None };
        let slice = Arc::new(log.export(&request).unwrap().unwrap());
        let id = partition_id(replica.key);
        let mut writer = self.bucket.edit(id, replica.topic(), 0).await.unwrap();
        let mut manifest = writer.manifest().clone();
        let segment = self.bucket.upload(id, manifest.next_committer(), &slice).await.unwrap();
        manifest.append(segment.clone()).unwrap();
        writer.commit(manifest).await.unwrap();
        assert!(log.set_uploaded(until, 0));
        log.apply_retention(now_ms).unwrap();
        assert_eq!(log.local_start_offset(), until);
        segment
    }

    pub(crate) fn set_mode(&self, mode: StoreMode) {
        self.store.mode.send_replace(mode);
    }

    /// Waits until at least `count` reads of records have started, and returns their number.
    pub(crate) async fn await_downloads(&self, count: usize) -> usize {
        let mut reads = self.store.range_reads.subscribe();
        *tokio::time::timeout(TIMEOUT, reads.wait_for(|it| *it >= count)).await.unwrap().unwrap()
    }
}

impl ObjectStore for FaultyStore {
    fn get<'a>(&'a self, key: &'a str) -> Reply<'a, Object> {
        self.objects.get(key)
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        if !key.ends_with(".log") {
            return self.objects.get_range(key, range);
        }
        Box::pin(async move {
            self.range_reads.send_modify(|count| *count += 1);
            let mode = *self.mode.subscribe().wait_for(|it| *it != StoreMode::Hung).await.unwrap();
            let mut bytes = self.objects.get_range(key, range).await?.to_vec();
            match mode {
                StoreMode::Failing => return Err(StoreError::Unavailable("injected".to_owned())),
                StoreMode::Corrupting => *bytes.last_mut().unwrap() ^= 1,
                StoreMode::Healthy | StoreMode::Hung => {}
            }
            Ok(Bytes::from(bytes))
        })
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        self.objects.size(key)
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes, condition: Condition) -> Reply<'a, Version> {
        self.objects.put(key, bytes, condition)
    }

    fn upload<'a>(&'a self, key: &'a str) -> Reply<'a, Box<dyn Upload>> {
        self.objects.upload(key)
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.objects.delete(key)
    }

    fn list<'a>(&'a self, prefix: &'a str, token: Option<&'a str>) -> Reply<'a, Page> {
        self.objects.list(prefix, token)
    }
}
