//! Asynchronous reads. Each is tried on the calling thread, from the page cache. After a miss it
//! goes through the log directory's [`ReadQueue`], with no lock held.

use std::io;
use std::sync::{Arc, Mutex};

use barnabas_quotas::Reader;
use barnabas_replication::NodeId;
use barnabas_runtime::network::{FileSlice, Pager};
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_storage::disk::ReadMode;
use barnabas_storage::{Boundary, FileRange};
use futures::future::{BoxFuture, try_join_all};

use crate::prefetch::{Claim, Extent};
use crate::{PartitionError, Prefetch, ReadParams, ReadQueue, ReadResult, Replica};

/// Bytes paged in by one scheduled read.
const CHUNK: usize = 256 << 10;

impl Replica {
    /// Locates records like [`Replica::read`], without blocking the thread.
    ///
    /// # Errors
    ///
    /// See [`Replica::read`] and [`ReadQueue::admit`].
    pub async fn locate(
        self: &Arc<Self>,
        params: &ReadParams,
        reader: &Reader,
    ) -> Result<ReadResult, PartitionError> {
        if let Some(read) = self.read_cached(params)? {
            return Ok(read);
        }
        let (dir, replica, params) = (self.dir(), Arc::clone(self), *params);
        Box::pin(dir.reads.run(reader, 0, move || replica.read(&params))).await
    }

    /// Verifies located records, reads them into memory and releases their file, without blocking
    /// the thread.
    ///
    /// # Errors
    ///
    /// Fails on damage or a disk error, or with `NotLeader` if the log was truncated since the
    /// lookup.
    pub async fn load(
        self: &Arc<Self>,
        read: &mut ReadResult,
        reader: &Reader,
        clock: &dyn Clock,
    ) -> Result<(), PartitionError> {
        let Some(range) = &mut read.range else { return Ok(()) };
        let bytes = match range.read_cached(|| clock.wall_ms()).transpose() {
            Some(cached) => cached.map_err(PartitionError::from),
            None => {
                let (dir, replica, cold) = (self.dir(), Arc::clone(self), range.clone());
                let job = move || Ok(replica.log.load(&cold)?);
                Box::pin(dir.reads.run(reader, range.len(), job)).await
            }
        };
        self.check_not_truncated(read.truncations)?;
        *range = FileRange::in_memory(bytes?, range.position());
        Ok(())
    }

    /// Runs a search of the log, such as one by timestamp, without blocking the thread.
    ///
    /// # Errors
    ///
    /// Fails if `search` does, or with `ReadQueueFull`.
    pub async fn search<T: Send + 'static>(
        self: &Arc<Self>,
        reader: &Reader,
        search: impl FnOnce(&Self) -> Result<T, PartitionError> + Send + 'static,
    ) -> Result<T, PartitionError> {
        let (dir, replica) = (self.dir(), Arc::clone(self));
        dir.reads.search(reader, move || search(&replica)).await
    }

    /// Located records as a slice that is paged in and verified while it is sent. `None` unless
    /// they are in a file of the operating system.
    #[must_use]
    pub fn file_slice(
        self: &Arc<Self>,
        read: &ReadResult,
        reader: &Reader,
        clock: &Arc<dyn Clock>,
    ) -> Option<FileSlice> {
        let range = read.range.as_ref()?;
        let file = Arc::clone(range.os_file()?);
        let pager: Arc<dyn Pager> = Arc::new(RangePager {
            replica: Arc::clone(self),
            range: range.clone(),
            truncations: read.truncations,
            reader: reader.clone(),
            clock: Arc::clone(clock),
            verified: Mutex::new(None),
        });
        Some(FileSlice { file, position: range.position(), len: range.len(), pager: Some(pager) })
    }

    /// Like [`Replica::locate`], for a follower that is catching up. Its response also carries live
    /// records of other partitions, so cold records are left out and read in the background. The
    /// first call after that read returns them.
    ///
    /// # Errors
    ///
    /// See [`Replica::locate`].
    pub async fn locate_or_prefetch(
        self: &Arc<Self>,
        params: &ReadParams,
        follower: NodeId,
    ) -> Result<(ReadResult, Option<Prefetch>), PartitionError> {
        let prefetch = match self.dir().prefetches.claim(&(self.key, follower)) {
            Some(Claim::Running(prefetch)) => prefetch,
            Some(Claim::Done(done)) if done.offset == params.offset => {
                let max_bytes = params.max_bytes.min(done.max_bytes);
                let params = ReadParams { max_bytes, ..*params };
                let mut read = self.locate(&params, &Reader::Replication).await?;
                // After a wait the records would be probed again.
                read.is_final |= read.range.is_some();
                return Ok((read, None));
            }
            _ => match self.read_cached(params)? {
                Some(read) if read.range.as_ref().is_none_or(FileRange::is_cached) => {
                    return Ok((read, None));
                }
                cold => {
                    let len = cold.and_then(|read| read.range).map(|range| range.len());
                    self.prefetch(params, follower, len)
                }
            },
        };
        let empty = ReadParams { max_bytes: 0, min_one: false, ..*params };
        Ok((self.locate(&empty, &Reader::Replication).await?, Some(prefetch)))
    }

    /// Locates and pages in records in the background. `len` is their size, if known.
    fn prefetch(
        self: &Arc<Self>,
        params: &ReadParams,
        follower: NodeId,
        len: Option<usize>,
    ) -> Prefetch {
        let bytes = len.unwrap_or_else(|| self.log.size().min(params.max_bytes as u64) as usize);
        let (replica, params) = (Arc::clone(self), ReadParams { min_one: true, ..*params });
        let extent = Extent { offset: params.offset, max_bytes: params.max_bytes };
        self.dir().prefetches.start((self.key, follower), extent, bytes, async move {
            // The fetch that sends the records reports any error.
            let located = replica.locate(&params, &Reader::Background).await;
            if let Some(range) = located.ok().and_then(|read| read.range) {
                let _ = page_in(&replica.dir().reads, &range, &Reader::Background).await;
                let _ = replica.verify_range(&range, None, range.len(), &Reader::Background).await;
            }
        })
    }

    /// Runs [`Log::verify`](barnabas_storage::Log::verify) on bytes that were just paged in.
    async fn verify_range(
        self: &Arc<Self>,
        range: &FileRange,
        from: Option<Boundary>,
        len: usize,
        reader: &Reader,
    ) -> Result<Option<Boundary>, PartitionError> {
        let (dir, replica, range) = (self.dir(), Arc::clone(self), range.clone());
        dir.reads.run(reader, 0, move || Ok(replica.log.verify(&range, from, len)?)).await
    }

    /// After a truncation, a located range may hold another leader's records.
    fn check_not_truncated(&self, truncations: u64) -> Result<(), PartitionError> {
        if self.log.truncations() == truncations { Ok(()) } else { Err(PartitionError::NotLeader) }
    }
}

async fn page_in(
    queue: &Arc<ReadQueue>,
    range: &FileRange,
    reader: &Reader,
) -> Result<(), PartitionError> {
    let mut reads = Vec::new();
    for skip in (0..range.len()).step_by(CHUNK) {
        let chunk = range.slice(skip, CHUNK);
        reads.push(queue.run(reader, chunk.len(), move || {
            match chunk.read_with(ReadMode::Exact) {
                // The verification reports damage, and any error that lasts.
                Err(error) if chunk.is_verified() => Err(error.into()),
                _ => Ok(()),
            }
        }));
    }
    try_join_all(reads).await.map(drop)
}

#[derive(Debug)]
struct RangePager {
    replica: Arc<Replica>,
    range: FileRange,
    truncations: u64,
    reader: Reader,
    clock: Arc<dyn Clock>,
    /// Where the verification of the next window starts.
    verified: Mutex<Option<Boundary>>,
}

impl RangePager {
    async fn prepare(&self, skip: usize, len: usize) -> Result<(), PartitionError> {
        let (window, replica) = (self.range.slice(skip, len), &self.replica);
        if !window.is_cached() {
            page_in(&replica.dir().reads, &window, &self.reader).await?;
        } else if window.is_verified() {
            return Ok(());
        }
        let from = *self.verified.lock().unpoisoned();
        let next = replica.verify_range(&self.range, from, skip + len, &self.reader).await?;
        *self.verified.lock().unpoisoned() = next;
        Ok(())
    }
}

impl Pager for RangePager {
    fn check(&self) -> io::Result<()> {
        self.replica.check_not_truncated(self.truncations).map_err(io::Error::other)
    }

    fn is_live(&self) -> bool {
        self.range.is_live(self.clock.wall_ms())
    }

    fn page_in(self: Arc<Self>, skip: usize, len: usize) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async move {
            let (loaded, replica) = (self.prepare(skip, len).await, &self.replica);
            replica.check_not_truncated(self.truncations).and(loaded).map_err(|error| {
                if error.is_internal() {
                    tracing::error!(partition = %replica.key, %error, "failed to read records");
                }
                io::Error::other(error)
            })
        })
    }
}

#[cfg(test)]
mod tests;
