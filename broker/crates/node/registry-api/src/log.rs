//! The registry's access to the partition `_schemas-0`.

use std::fmt::Debug;
use std::time::Duration;

use barnabas_records::EncodedBatch;
use barnabas_registry::{Code, Error};
use barnabas_wire::Uuid;
use barnabas_wire::api::fetch::AbortedTransaction;
use bytes::Bytes;
use futures::future::BoxFuture;

/// The partition, on this broker or another. Calls fail if `leader` is outdated.
pub trait SchemaLog: Debug + Send + Sync {
    /// The leader in this broker's metadata.
    ///
    /// # Errors
    ///
    /// Fails if the topic does not exist or has no leader.
    fn leader(&self) -> Result<Leader, LogError>;

    /// The state of the topic, if a cluster link copies or has copied it.
    fn link(&self) -> Option<TopicLink>;

    /// Makes one attempt to create the topic.
    fn create(&self) -> BoxFuture<'_, ()>;

    /// Reads committed batches from `offset`, waiting a few seconds if there are none. `last_epoch`
    /// is the leader epoch of the previous batch, or -1.
    fn fetch(
        &self,
        leader: Leader,
        offset: i64,
        last_epoch: i32,
    ) -> BoxFuture<'_, Result<Fetched, LogError>>;

    /// Asks the leader for an offset.
    fn offset(&self, leader: Leader, bound: LogBound) -> BoxFuture<'_, Result<i64, LogError>>;

    /// The log end offset, including uncommitted records.
    ///
    /// # Errors
    ///
    /// Fails unless this broker is the leader.
    fn end_offset(&self, leader: Leader) -> Result<i64, LogError>;

    /// Appends `batch` if this broker leads and the log ends at `offset`, and waits for all in-sync
    /// replicas. [`Code::UnknownLeader`] guarantees that nothing was appended.
    fn append(
        &self,
        leader: Leader,
        offset: i64,
        batch: EncodedBatch,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<(), Error>>;
}

/// A leader of the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// Changes if the topic is deleted and created again.
    pub topic_id: Uuid,
    /// The leading broker.
    pub node_id: i32,
    /// The leader epoch.
    pub epoch: i32,
}

/// The state of a topic that comes from another cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicLink {
    /// Only the link writes to the topic.
    ReadOnly {
        /// The name of the link.
        link: String,
    },
    /// The topic is writable, and has all of the source's records.
    Promoted,
    /// The topic is writable, and may lack the source's last records.
    FailedOver {
        /// Copied batches have lower leader epochs, and local batches do not.
        epoch_floor: i32,
    },
}

/// An end of the committed log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogBound {
    /// The log start offset.
    Start,
    /// The last stable offset. A new leader withholds it until it covers all earlier commits.
    Committed,
    /// Like `Committed`, if the in-sync replicas confirm that the leader has not been replaced.
    Confirmed,
}

/// The result of a `read_committed` fetch.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    /// Record batches. The last one may be incomplete.
    pub records: Bytes,
    /// Aborted transactions among the batches.
    pub aborted: Vec<AbortedTransaction>,
}

/// Why the partition cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LogError {
    /// The topic is not in this broker's metadata.
    #[error("the topic _schemas does not exist yet: {0}")]
    Missing(String),
    /// The log no longer continues from the reader's position.
    #[error("the topic _schemas was truncated")]
    Truncated,
    /// Any other failure.
    #[error("the topic _schemas is unavailable: {0}")]
    Unavailable(String),
}

impl From<LogError> for Error {
    fn from(error: LogError) -> Self {
        Code::UnknownLeader.with(format!("Retry later; {error}"))
    }
}
