//! Reads that cover both the local log and the [`RemoteLog`].

use std::sync::Arc;

use barnabas_quotas::Reader;
use barnabas_storage::{ReadError, ReadRequest};

use crate::{
    FoundOffset, PartitionError, Partitions, Prefetch, ReadKind, ReadParams, ReadResult, RemoteLog,
    RemoteMiss, RemoteTimeouts, Replica, TimeQuery,
};

impl Partitions {
    /// Enables reads below the local start offset. Only the first call has an effect.
    pub fn set_remote_log(&self, remote: Box<dyn RemoteLog>) {
        let _ = self.remote_log.set(remote);
    }

    /// The reader of remote segments; `None` without a bucket.
    #[must_use]
    pub fn remote_log(&self) -> Option<&dyn RemoteLog> {
        self.remote_log.get().map(|remote| &**remote)
    }

    /// How long requests wait for the bucket; `None` without one.
    #[must_use]
    pub fn remote_timeouts(&self) -> Option<RemoteTimeouts> {
        self.remote_log().map(RemoteLog::timeouts)
    }

    /// Like [`Replica::locate`], and also finds remote records. Never waits for the bucket: on a
    /// cache miss the result has no records, and the caller repeats the read after the download.
    ///
    /// # Errors
    ///
    /// Fails like [`Replica::locate`], or with [`PartitionError::Bucket`].
    pub async fn locate_or_download(
        &self,
        replica: &Arc<Replica>,
        params: &ReadParams,
        reader: &Reader,
    ) -> Result<(ReadResult, Option<Prefetch>), PartitionError> {
        let mut params = *params;
        loop {
            let local_start = match replica.locate(&params, reader).await {
                Err(PartitionError::Read(ReadError::Remote { local_start, .. })) => local_start,
                located => return Ok((located?, None)),
            };
            let (read, request) = replica.plan_read(&params)?;
            let Some(request) = request else { return Ok((read, None)) };
            let read = ReadResult { aborted: request.aborted.then(Vec::new), ..read };
            if request.max_bytes == 0 && !request.min_one {
                return Ok((read, None));
            }
            let request = ReadRequest { upper: request.upper.min(local_start), ..request };
            match self.require_remote_log()?.read(replica, &request, reader) {
                Ok(Some(found)) => return Ok((read.with_records(found), None)),
                Ok(None) if request.upper < local_start => return Ok((read, None)),
                Ok(None) => {
                    params = ReadParams { offset: local_start, last_fetched_epoch: -1, ..params };
                }
                Err(RemoteMiss::Pending(download)) => return Ok((read, Some(download))),
                Err(RemoteMiss::Failed(cause)) => return Err(PartitionError::Bucket(cause)),
            }
        }
    }

    /// Like [`Partitions::locate_or_download`], but waits for the downloads.
    ///
    /// # Errors
    ///
    /// See [`Partitions::locate_or_download`].
    pub async fn locate(
        &self,
        replica: &Arc<Replica>,
        params: &ReadParams,
        reader: &Reader,
    ) -> Result<ReadResult, PartitionError> {
        loop {
            match self.locate_or_download(replica, params, reader).await? {
                (read, None) => return Ok(read),
                (_, Some(download)) => download.done().await,
            }
        }
    }

    /// The local or remote record that matches `query`, if a reader of `kind` sees it; `None` if
    /// that is not known yet, as with [`Replica::latest`].
    ///
    /// # Errors
    ///
    /// Fails if the log or the bucket cannot be read.
    pub async fn find_by_time(
        &self,
        replica: &Arc<Replica>,
        query: TimeQuery,
        kind: ReadKind,
        reader: &Reader,
    ) -> Result<Option<FoundOffset>, PartitionError> {
        let search = move |replica: &Replica| match query {
            TimeQuery::AtLeast(timestamp) => Ok(replica.log.offset_for_timestamp(timestamp)?),
            TimeQuery::Max => Ok(replica.log.max_timestamp()?),
        };
        let local = replica.search(reader, search).await?;
        // Read after the local search, to cover the segments that were deleted during it.
        let local_start = replica.log.local_start_offset();
        let offsets = replica.log.start_offset()..local_start;
        if offsets.is_empty() {
            return Ok(replica.below_latest(local, kind));
        }
        let remote = self.require_remote_log()?.search(replica, offsets, query, reader).await;
        let remote = remote.map_err(PartitionError::Bucket)?.filter(|remote| {
            query != TimeQuery::Max || local.is_none_or(|local| local.timestamp <= remote.timestamp)
        });
        Ok(replica.below_latest(remote.or(local), kind))
    }

    fn require_remote_log(&self) -> Result<&dyn RemoteLog, PartitionError> {
        self.remote_log().ok_or(PartitionError::NoBucket)
    }
}
