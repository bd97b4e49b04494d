//! Cached access to manifests, indexes and chunks. No lookup waits: a miss starts a download.

use std::io;
use std::sync::Arc;

use barnabas_partitions::{Partitions, Reader, RemoteMiss, Replica};
use barnabas_storage::AbortedTxn;
use barnabas_tiered_storage::ClusterBucket;
use barnabas_tiering::{ObjectId, RemoteSegment};

use crate::aborted::OpenTransactions;
use crate::cache::{Cache, RETRY_AFTER, Size};
use crate::chunks::Chunks;
use crate::downloads::Downloads;
use crate::history::{History, LogVersion};
use crate::index::SegmentIndex;

/// The capacity of each cache in memory.
const CAPACITY: Size = Size { bytes: 32 << 20, entries: 4_096 };

#[derive(Debug)]
pub(crate) struct Sources {
    pub(crate) bucket: Arc<ClusterBucket>,
    pub(crate) downloads: Arc<Downloads>,
    pub(crate) chunks: Arc<Chunks>,
    histories: Cache<LogVersion, History>,
    indexes: Cache<ObjectId, SegmentIndex>,
    later_aborts: Cache<(LogVersion, OpenTransactions), Vec<AbortedTxn>>,
}

/// One reader's access to one partition.
#[derive(Clone, Copy)]
pub(crate) struct Lookup<'a> {
    pub(crate) sources: &'a Sources,
    pub(crate) replica: &'a Arc<Replica>,
    pub(crate) reader: &'a Reader,
}

impl Sources {
    pub(crate) fn new(
        partitions: &Partitions,
        bucket: Arc<ClusterBucket>,
        downloads: Arc<Downloads>,
        cache_bytes: u64,
    ) -> io::Result<Self> {
        let chunks =
            Chunks::new(partitions, Arc::clone(&bucket), Arc::clone(&downloads), cache_bytes)?;
        let (histories, indexes, later_aborts) = Default::default();
        Ok(Self { bucket, downloads, chunks, histories, indexes, later_aborts })
    }

    pub(crate) async fn maintain(&self) {
        self.histories.trim(CAPACITY);
        self.indexes.trim(CAPACITY);
        self.later_aborts.trim(CAPACITY);
        self.chunks.maintain().await;
    }

    /// Drops a cached manifest after a failure, because its segments may have been replaced.
    pub(crate) fn invalidate(&self, replica: &Replica) {
        self.histories.remove_if(&LogVersion::of(replica), |_, age| age >= RETRY_AFTER);
    }
}

impl Lookup<'_> {
    /// A manifest that was read after `offset` was uploaded.
    pub(crate) fn history(self, offset: i64) -> Result<Arc<History>, RemoteMiss> {
        let (cache, version) = (&self.sources.histories, LogVersion::of(self.replica));
        // After a truncation the offset may be local again, and no manifest would ever have it.
        let is_remote = offset < self.replica.log.local_start_offset();
        let previous = cache.remove_if(&version, |it, _| is_remote && it.predates(offset));
        cache.get_or_load(version, || {
            let ticket = self.sources.downloads.enqueue(self.reader)?;
            let (bucket, replica) = (Arc::clone(&self.sources.bucket), Arc::clone(self.replica));
            Ok(async move {
                let _permits = ticket.admit(0).await?;
                History::load(&bucket, &replica, previous.as_deref()).await
            })
        })
    }

    pub(crate) fn index(self, segment: &RemoteSegment) -> Result<Arc<SegmentIndex>, RemoteMiss> {
        self.sources.indexes.get_or_load(segment.id.clone(), || {
            let ticket = self.sources.downloads.enqueue(self.reader)?;
            let (bucket, segment) = (Arc::clone(&self.sources.bucket), segment.clone());
            Ok(async move {
                let _permits = ticket.admit(segment.index_bytes).await?;
                Ok(SegmentIndex::new(bucket.index(&segment).await?))
            })
        })
    }

    pub(crate) fn later_aborts(
        self,
        history: &Arc<History>,
        open: OpenTransactions,
    ) -> Result<Arc<Vec<AbortedTxn>>, RemoteMiss> {
        self.sources.later_aborts.get_or_load((LogVersion::of(self.replica), open), || {
            let ticket = self.sources.downloads.enqueue(self.reader)?;
            let (bucket, replica) = (Arc::clone(&self.sources.bucket), Arc::clone(self.replica));
            let (history, reader) = (Arc::clone(history), self.reader.clone());
            Ok(async move {
                let _permits = ticket.admit(0).await?;
                open.aborted(&bucket, &replica, history, &reader).await
            })
        })
    }
}
