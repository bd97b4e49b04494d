//! The interface to the records below a log's local start offset.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;

use barnabas_metadata::LiveConfig;
use barnabas_quotas::Reader;
use barnabas_storage::{ReadRequest, ReadResult, TimestampOffset};
use futures::future::BoxFuture;

use crate::{Prefetch, Replica};

/// Reads remote segments. One instance serves all partitions of a broker.
pub trait RemoteLog: Debug + Send + Sync {
    /// Locates cached records without waiting; `None` if compaction left no batch in the range.
    /// `request.upper` must not exceed the local start offset.
    ///
    /// # Errors
    ///
    /// See [`RemoteMiss`].
    fn read(
        &self,
        replica: &Arc<Replica>,
        request: &ReadRequest,
        reader: &Reader,
    ) -> Result<Option<ReadResult>, RemoteMiss>;

    /// Finds the first record in `offsets` that matches `query`.
    fn search<'a>(
        &'a self,
        replica: &'a Arc<Replica>,
        offsets: Range<i64>,
        query: TimeQuery,
        reader: &'a Reader,
    ) -> BoxFuture<'a, Result<Option<TimestampOffset>, Arc<str>>>;

    /// Applies the broker's current configs.
    fn configure(&self, live: &LiveConfig);

    /// How long requests wait for the bucket.
    fn timeouts(&self) -> RemoteTimeouts;
}

/// Why remote records are not available now.
#[derive(Clone, Debug)]
pub enum RemoteMiss {
    /// The read waits for a download or a limit. Repeat it when this is done.
    Pending(Prefetch),
    /// The bucket failed, or its content is missing or corrupt. The cause is already logged.
    Failed(Arc<str>),
}

/// A lookup by timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeQuery {
    /// The first record with at least this timestamp, in milliseconds.
    AtLeast(i64),
    /// The first record with the largest timestamp.
    Max,
}

/// The time limits of requests that read remote segments.
#[derive(Clone, Copy, Debug, Default)]
pub struct RemoteTimeouts {
    /// `remote.fetch.max.wait.ms`.
    pub fetch_ms: i64,
    /// `remote.list.offsets.request.timeout.ms`.
    pub list_offsets_ms: i64,
}
