//! The broker's [`RemoteLog`]: configs, quota, metrics and error reports around the lookups.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_metadata::live::key;
use barnabas_metrics::Metrics;
use barnabas_partitions::{
    Partitions, Reader, RemoteLog, RemoteMiss, RemoteTimeouts, Replica, TimeQuery,
};
use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_storage::{FileRange, ReadRequest, ReadResult, TimestampOffset};
use barnabas_tiered_storage::ClusterBucket;
use futures::future::BoxFuture;

use crate::downloads::Downloads;
use crate::quota::FetchQuota;
use crate::sources::{Lookup, Sources};

const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum time between two logged failures.
const LOG_INTERVAL_MS: i64 = 10_000;

/// Lets `partitions` read from `bucket`, through a disk cache of up to `cache_bytes`.
///
/// # Errors
///
/// Fails if a thread cannot be spawned.
pub fn start(
    partitions: &Partitions,
    bucket: Arc<ClusterBucket>,
    cache_bytes: u64,
    live: &LiveConfig,
) -> io::Result<()> {
    let pending_max = live.get(&key::REMOTE_READER_MAX_PENDING_TASKS);
    let downloads = Downloads::new(usize::try_from(pending_max).unwrap_or(1));
    let reads = RemoteReads {
        sources: Arc::new(Sources::new(partitions, bucket, downloads, cache_bytes)?),
        clock: Arc::clone(partitions.clock()),
        metrics: Arc::clone(&partitions.metrics),
        quota: Mutex::default(),
        timeouts: Mutex::default(),
        next_log_ms: AtomicI64::new(i64::MIN),
    };
    reads.configure(live);
    machine::spawn(maintain(Arc::downgrade(&reads.sources), Arc::clone(&reads.metrics)));
    partitions.set_remote_log(Box::new(reads));
    Ok(())
}

async fn maintain(sources: Weak<Sources>, metrics: Arc<Metrics>) {
    while let Some(sources) = sources.upgrade() {
        metrics.remote_reads().pending_downloads.set(sources.downloads.pending() as i64);
        sources.maintain().await;
        drop(sources);
        tokio::time::sleep(MAINTENANCE_INTERVAL).await;
    }
}

#[derive(Debug)]
struct RemoteReads {
    sources: Arc<Sources>,
    clock: Arc<dyn Clock>,
    metrics: Arc<Metrics>,
    quota: Mutex<FetchQuota>,
    timeouts: Mutex<RemoteTimeouts>,
    next_log_ms: AtomicI64,
}

impl RemoteReads {
    fn count(&self, replica: &Replica, bytes: Option<usize>) {
        self.metrics.remote_reads().record(self.metrics.topics.label(replica.topic()), bytes);
    }

    fn failed(&self, replica: &Replica, error: &str) {
        self.count(replica, None);
        self.sources.invalidate(replica);
        let now_ms = self.clock.monotonic_ms();
        if now_ms >= self.next_log_ms.load(Ordering::Relaxed) {
            self.next_log_ms.store(now_ms + LOG_INTERVAL_MS, Ordering::Relaxed);
            let (topic, partition) = (replica.topic(), replica.key.partition);
            tracing::warn!(topic, partition, error, "failed to read from the bucket");
        }
    }
}

impl RemoteLog for RemoteReads {
    fn read(
        &self,
        replica: &Arc<Replica>,
        request: &ReadRequest,
        reader: &Reader,
    ) -> Result<Option<ReadResult>, RemoteMiss> {
        let now_ms = self.clock.monotonic_ms();
        self.quota.lock().unpoisoned().check(&self.metrics.tiering().fetch_throttle, now_ms)?;
        let result = Lookup { sources: &self.sources, replica, reader }.read(request);
        match &result {
            Ok(Some(found)) => {
                let bytes = found.range.as_ref().map_or(0, FileRange::len);
                self.quota.lock().unpoisoned().throttle.record(bytes as u64, now_ms);
                self.count(replica, Some(bytes));
            }
            Err(RemoteMiss::Failed(cause)) => self.failed(replica, cause),
            Ok(None) | Err(RemoteMiss::Pending(_)) => {}
        }
        result
    }

    fn search<'a>(
        &'a self,
        replica: &'a Arc<Replica>,
        offsets: Range<i64>,
        query: TimeQuery,
        reader: &'a Reader,
    ) -> BoxFuture<'a, Result<Option<TimestampOffset>, Arc<str>>> {
        Box::pin(async move {
            let lookup = Lookup { sources: &self.sources, replica, reader };
            lookup.search(offsets, query).await.inspect_err(|cause| self.failed(replica, cause))
        })
    }

    fn configure(&self, live: &LiveConfig) {
        let rate = live.get(&key::REMOTE_FETCH_MAX_BYTES_PER_SECOND);
        self.quota.lock().unpoisoned().throttle.set_rate(rate, self.clock.monotonic_ms());
        *self.timeouts.lock().unpoisoned() = RemoteTimeouts {
            fetch_ms: live.get(&key::REMOTE_FETCH_MAX_WAIT_MS),
            list_offsets_ms: live.get(&key::REMOTE_LIST_OFFSETS_TIMEOUT_MS),
        };
    }

    fn timeouts(&self) -> RemoteTimeouts {
        *self.timeouts.lock().unpoisoned()
    }
}
