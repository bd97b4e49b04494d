//! Downloads chunks into the cache, which keeps them in memory or in files.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_metrics::Metrics;
use barnabas_partitions::{Partitions, Reader, RemoteMiss};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::disk::{DiskThreads, Overloaded};
use barnabas_storage::FileRange;
use barnabas_tiered_storage::ClusterBucket;
use barnabas_tiering::{ObjectId, RemoteSegment};
use bytes::Bytes;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

use crate::cache::{Cache, Cached, Size};
use crate::chunk::{self, Chunk};
use crate::downloads::{Downloads, Ticket};
use crate::error::LoadError;
use crate::index::Span;
use crate::resident::Resident;
use crate::volumes::Volumes;

/// Threads that verify and write chunks, and close evicted files.
const THREADS: usize = 2;
/// Bounds of the number of cached chunks. Each is an open file.
const FILES_MIN: usize = 64;
const FILES_MAX: usize = 4_096;
/// The cache's size while the volumes have no space and chunks stay in memory.
const FALLBACK_BYTES: u64 = 32 << 20;
/// Chunks that were read to their end keep only this fraction of the cache. A fast replay then
/// frees its pages before they are written back or displace live records from the page cache.
const CONSUMED_SHARE: u64 = 8;
const CONSUMED_BYTES_MIN: u64 = 32 << 20;
/// Age at which a resident chunk moves to a file, so that slow readers do not hold the memory.
const RESIDENT_FOR: Duration = Duration::from_secs(2);
/// Interval at which the first download in line checks a full cache.
const FULL_RECHECK: Duration = Duration::from_millis(10);

/// A segment, and the position of a chunk in it.
type Key = (ObjectId, u64);

#[derive(Debug)]
pub(crate) struct Chunks {
    bucket: Arc<ClusterBucket>,
    downloads: Arc<Downloads>,
    metrics: Arc<Metrics>,
    cache: Cache<Key, Chunk>,
    resident: Mutex<Resident<Key>>,
    volumes: Volumes,
    threads: DiskThreads,
    configured: Size,
    /// The latest [`Volumes::allowance`].
    allowance: AtomicU64,
    /// Orders the downloads that wait for space.
    admission: tokio::sync::Mutex<()>,
}

/// Records in memory. They hold their permit until no response refers to them.
struct Charged {
    bytes: Bytes,
    _memory: OwnedSemaphorePermit,
}

impl Charged {
    fn range(bytes: Bytes, memory: OwnedSemaphorePermit) -> FileRange {
        FileRange::in_memory(Bytes::from_owner(Self { bytes, _memory: memory }), 0)
    }
}

impl AsRef<[u8]> for Charged {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Chunks {
    pub(crate) fn new(
        partitions: &Partitions,
        bucket: Arc<ClusterBucket>,
        downloads: Arc<Downloads>,
        cache_bytes: u64,
    ) -> io::Result<Arc<Self>> {
        let files = partitions.dirs().first().map_or(0, |dir| dir.disk.open_files().limit() / 2);
        Ok(Arc::new(Self {
            bucket,
            downloads,
            metrics: Arc::clone(&partitions.metrics),
            cache: Cache::default(),
            resident: Mutex::new(Resident::new()),
            volumes: Volumes::new(partitions.dirs()),
            threads: DiskThreads::start("remote", THREADS)?,
            configured: Size { bytes: cache_bytes, entries: files.clamp(FILES_MIN, FILES_MAX) },
            allowance: AtomicU64::new(0),
            admission: tokio::sync::Mutex::default(),
        }))
    }

    pub(crate) fn get(
        self: &Arc<Self>,
        segment: &RemoteSegment,
        span: &Span,
        reader: &Reader,
    ) -> Result<Arc<Chunk>, RemoteMiss> {
        self.cache.get_or_load(key(segment, span), || {
            let ticket = self.downloads.enqueue(reader)?;
            Ok(Arc::clone(self).download(segment.clone(), span.clone(), ticket, false))
        })
    }

    /// Starts a download unless it would queue, or displace chunks that readers still need.
    /// Returns whether the chunk is now cached or requested.
    pub(crate) fn prefetch(
        self: &Arc<Self>,
        segment: &RemoteSegment,
        span: &Span,
        reader: &Reader,
    ) -> bool {
        let key = key(segment, span);
        if let Some(known) = self.cache.get(&key) {
            return !matches!(known, Err(RemoteMiss::Failed(_)));
        }
        // Queued downloads have not reserved their space yet.
        let needed = (self.downloads.pending() as u64 + 1) * span.size();
        let limit = self.limit(0);
        let Some(bytes) = (limit.bytes / 4 * 3).checked_sub(needed) else { return false };
        let share = Size { bytes, entries: limit.entries / 4 * 3 };
        if !self.downloads.has_free_turn(reader) || !self.cache.active_size().fits_in(share) {
            return false;
        }
        // The read that needs the chunk reports any error.
        let _ = self.cache.get_or_load(key, || {
            let ticket = self.downloads.enqueue(reader)?;
            Ok(Arc::clone(self).download(segment.clone(), span.clone(), ticket, true))
        });
        true
    }

    /// Drops expired chunks, yields space to the logs, and moves old resident chunks to files.
    pub(crate) async fn maintain(self: &Arc<Self>) {
        if self.cache.size().entries > 0 {
            // The next call retries.
            let _ = self.measure_volumes().await;
        }
        self.trim(self.limit(0));
        self.metrics.remote_reads().cache_bytes.set(self.cache.size().bytes as i64);
        // Chunks that age during the loop are left to the next call, so that the loop ends.
        let started_at = Instant::now();
        let is_old = |chunk: &Chunk, age: Duration| {
            chunk.is_resident() && age >= RESIDENT_FOR + started_at.elapsed()
        };
        while let Some((key, chunk)) = self.cache.find(is_old) {
            let chunks = Arc::clone(self);
            let spill = move || chunk.spill(|bytes| chunks.volumes.store(bytes));
            if !matches!(self.threads.run(spill).await, Ok(Some(()))) {
                self.cache.remove_if(&key, is_old);
            }
        }
    }

    fn admit_resident(&self, key: &Key, bytes: usize) -> Option<OwnedSemaphorePermit> {
        let is_spent = |chunk: &Chunk, _: Duration| chunk.is_resident() && chunk.is_consumed();
        self.resident.lock().unpoisoned().admit(key, bytes, || {
            let (victim, _) = self.cache.find(is_spent)?;
            self.cache.remove_if(&victim, is_spent)?;
            Some(victim)
        })
    }

    async fn download(
        self: Arc<Self>,
        segment: RemoteSegment,
        span: Span,
        ticket: Ticket,
        is_prefetched: bool,
    ) -> Result<Chunk, LoadError> {
        let _turn = ticket.turn().await;
        self.reserve(&key(&segment, &span), span.size()).await?;
        let mut memory = ticket.memory(span.size()).await?;
        let bytes = self.bucket.read_range(&segment, span.bytes.clone()).await?;
        self.metrics.remote_reads().downloaded_bytes.inc_by(bytes.len() as u64);
        let chunks = Arc::clone(&self);
        let store = move || -> Result<Chunk, LoadError> {
            let batches = chunk::verify(&segment.log_key(), &span, &bytes)
                .inspect_err(|_| chunks.bucket.add_corrupt(&segment))?;
            let resident = chunks.admit_resident(&key(&segment, &span), bytes.len());
            let is_resident = AtomicBool::new(resident.is_some());
            let stored = match resident {
                Some(permit) => Some(Charged::range(bytes.clone(), permit)),
                None => chunks.volumes.store(&bytes),
            };
            let is_transient = stored.is_none();
            let records = Mutex::new(stored.unwrap_or_else(|| {
                let memory = memory.split(bytes.len()).unwrap_or(memory);
                Charged::range(bytes, memory)
            }));
            let is_consumed = AtomicBool::new(false);
            Ok(Chunk { records, batches, is_resident, is_transient, is_prefetched, is_consumed })
        };
        self.threads.run(store).await?
    }

    /// Waits for `bytes` of the cache. A chunk that exceeds the cache gets all of it.
    async fn reserve(self: &Arc<Self>, key: &Key, bytes: u64) -> Result<(), Overloaded> {
        let _first_in_line = self.admission.lock().await;
        if self.cache.size().entries == 0 {
            self.measure_volumes().await?;
        }
        loop {
            let limit = self.limit(FALLBACK_BYTES);
            let rest =
                Size { bytes: limit.bytes.saturating_sub(bytes), entries: limit.entries - 1 };
            self.trim(rest);
            if self.cache.size().fits_in(rest) {
                self.cache.reserve(key, bytes);
                return Ok(());
            }
            tokio::time::sleep(FULL_RECHECK).await;
        }
    }

    /// The cache's capacity, assuming that the volumes allow at least `floor` bytes.
    fn limit(&self, floor: u64) -> Size {
        let allowed = self.allowance.load(Ordering::Relaxed).max(floor);
        Size { bytes: self.configured.bytes.min(allowed), ..self.configured }
    }

    async fn measure_volumes(self: &Arc<Self>) -> Result<(), Overloaded> {
        let chunks = Arc::clone(self);
        let measure = move || chunks.volumes.allowance(chunks.cache.size().bytes);
        self.allowance.store(self.threads.run(measure).await?, Ordering::Relaxed);
        Ok(())
    }

    fn trim(&self, limit: Size) {
        let consumed_max = (limit.bytes / CONSUMED_SHARE).max(CONSUMED_BYTES_MIN);
        let mut evicted = self.cache.trim_consumed(consumed_max);
        evicted.extend(self.cache.trim(limit));
        if !evicted.is_empty() {
            // Closing an unlinked file can block. A rejected job closes the files here.
            let _ = self.threads.submit(move || drop(evicted));
        }
    }
}

fn key(segment: &RemoteSegment, span: &Span) -> Key {
    (segment.id.clone(), span.bytes.start)
}
