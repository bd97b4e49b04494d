//! A node's handle to its cluster's part of the bucket.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use barnabas_objects::{Bucket, Version};
use barnabas_runtime::Clock;
use barnabas_runtime::disk::DiskThreads;
use barnabas_tiering::{Manifest, PartitionId, RemoteSegment};
use tokio::sync::watch;

use crate::error::BucketError;
use crate::quota::CopyQuota;

/// Threads that read segments for uploads.
const DISK_THREADS: usize = 4;
/// The limit of the corrupt objects that wait to be reported.
const CORRUPT_KEYS_MAX: usize = 100;

/// The manifest that this broker wrote last, unless a write has failed since. The lock serializes
/// the broker's writers.
pub(crate) type ManifestSlot = Arc<tokio::sync::Mutex<Option<(Arc<Manifest>, Version)>>>;

/// The manifests and segments of one cluster. Writes fail until the prefix is claimed.
#[derive(Debug)]
pub struct ClusterBucket {
    cluster_id: Arc<str>,
    /// Only the claim may use this handle directly.
    pub(crate) unclaimed: Bucket,
    reader: Bucket,
    source: Option<Bucket>,
    /// Whether the broker may write.
    pub(crate) access: watch::Sender<Result<(), BucketError>>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) manifests: Mutex<BTreeMap<PartitionId, ManifestSlot>>,
    /// The last manifest that the task of a local replica has seen. Its pages are not read again.
    pub(crate) recent: Mutex<BTreeMap<PartitionId, Arc<Manifest>>>,
    pub(crate) quota: CopyQuota,
    /// The monotonic time at which an upload last made progress.
    pub(crate) progress_ms: AtomicI64,
    /// The log keys of the segments that failed a read since the last report.
    corrupt: Mutex<BTreeSet<String>>,
    threads: DiskThreads,
}

impl ClusterBucket {
    /// Makes no request. `source` is the bucket from which the cluster is restored.
    ///
    /// # Errors
    ///
    /// Fails if a thread cannot be spawned.
    pub fn new(
        cluster_id: Arc<str>,
        store: Bucket,
        source: Option<&Bucket>,
        clock: Arc<dyn Clock>,
    ) -> io::Result<Self> {
        Ok(Self {
            cluster_id,
            reader: store.read_only(),
            unclaimed: store,
            source: source.map(Bucket::read_only),
            access: watch::Sender::new(Err(BucketError::Connecting)),
            clock,
            manifests: Mutex::default(),
            recent: Mutex::default(),
            quota: CopyQuota::default(),
            progress_ms: AtomicI64::new(i64::MIN),
            corrupt: Mutex::default(),
            threads: DiskThreads::start("bucket", DISK_THREADS)?,
        })
    }

    /// The id of this cluster.
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// The writable store. Fails until the store is probed and claimed, which only brokers do.
    pub fn store(&self) -> Result<&Bucket, BucketError> {
        self.access.borrow().clone().map(|()| &self.unclaimed)
    }

    /// Waits until [`store`](Self::store) succeeds.
    pub async fn claimed(&self) {
        // Cannot fail, because `self` owns the sender.
        let _ = self.access.subscribe().wait_for(Result::is_ok).await;
    }

    /// The store, read-only. Needs no claim.
    pub fn reader(&self) -> &Bucket {
        &self.reader
    }

    /// Notes that a segment has failed a read, unless it is in the restore source.
    pub fn add_corrupt(&self, segment: &RemoteSegment) {
        let mut keys = self.corrupt.lock().unpoisoned();
        if keys.len() < CORRUPT_KEYS_MAX && !segment.is_foreign(&self.cluster_id) {
            keys.insert(segment.log_key());
        }
    }

    /// Removes and returns the log keys of the [noted](Self::add_corrupt) segments.
    pub fn take_corrupt(&self) -> BTreeSet<String> {
        std::mem::take(&mut self.corrupt.lock().unpoisoned())
    }

    /// The restore source, read-only.
    pub fn source(&self) -> Option<&Bucket> {
        self.source.as_ref()
    }

    /// The store that has the objects of `segment`, read-only.
    pub fn store_of(&self, segment: &RemoteSegment) -> Result<&Bucket, BucketError> {
        if segment.is_foreign(&self.cluster_id) {
            self.source().ok_or_else(|| BucketError::NoSource(segment.id.cluster_id.clone()))
        } else {
            Ok(&self.reader)
        }
    }

    /// Runs disk I/O on threads that no client request waits for.
    pub async fn blocking<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, BucketError> {
        self.threads.run(job).await.map_err(BucketError::local)
    }
}
