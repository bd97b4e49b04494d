//! The interface between a [`Shard`](crate::Shard) and its state machine.

use std::fmt::Debug;

use bytes::Bytes;

/// The state machine of an internal topic partition (`CoordinatorShard` in Kafka).
///
/// The shard supplies a monotonic time. It appends the records of each call under its lock, so log
/// order matches the order of changes.
pub trait Core: Debug + Send + Sized + 'static {
    /// The name of the state in log messages, such as `groups`.
    const CONTENT: &'static str;

    /// Whether to defer expired timers while too few replicas are in sync. Otherwise the timer
    /// runs, its append fails, and the reload restarts it. Set this if deadlines are persisted:
    /// they would expire again immediately and cause endless reloads.
    const TIMERS_WAIT: bool = false;

    /// The state machine's configs.
    type Config: Debug + Send + Sync + 'static;

    /// The output of one operation.
    type Output: Default;

    /// The response to a request that may be deferred.
    type Reply: Debug + Send + 'static;

    /// Statistics collected during log replay.
    type ReplayStats: Default + Send + 'static;

    /// Creates the empty state.
    fn new(config: &Self::Config) -> Self;

    /// Applies one log record. An invalid record was not written by a coordinator and must not
    /// prevent the shard from serving.
    fn replay(&mut self, record: LogRecord, stats: &mut Self::ReplayStats);

    /// Applies a producer's commit or abort marker.
    fn end_transaction(&mut self, _producer_id: i64, _is_committed: bool) {}

    /// Called when log replay is complete.
    fn loaded(&mut self, stats: Self::ReplayStats, now_ms: i64, output: &mut Self::Output);

    /// Sets the size limit and clock offset for subsequent records.
    fn set_bounds(&mut self, bounds: Bounds);

    /// Called before each operation to pick up config changes.
    fn refresh(&mut self, _config: &Self::Config) {}

    /// The time at which [`Self::expire`] must next be called.
    fn next_deadline(&self) -> Option<i64>;

    /// Runs the timers that are due.
    fn expire(&mut self, now_ms: i64, output: &mut Self::Output);

    /// Notes that all records so far have been appended. The log ends at `end_offset` and is
    /// committed below `high_watermark`.
    fn appended(&mut self, _end_offset: i64, _high_watermark: i64) {}

    /// Resigns as coordinator and returns the replies to pending requests.
    fn unload(self) -> Self::Output;

    /// Extracts the records and replies of an operation.
    fn into_result(output: Self::Output) -> CoordinatorResult<Self::Reply>;
}

/// A record of a partition's log.
#[derive(Clone, Debug)]
pub struct LogRecord {
    /// The record's offset.
    pub offset: i64,
    /// The producer, if the record is part of a transaction.
    pub txn_producer_id: Option<i64>,
    /// The encoded key, which the state machine decodes.
    pub key: Bytes,
    /// The value; `None` is a tombstone.
    pub value: Option<Bytes>,
}

/// The current parameters for writing records.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The maximum record size.
    pub record_max_bytes: usize,
    /// The offset of the wall clock from the monotonic time. Records outlive the process, so they
    /// store wall-clock time.
    pub wall_ahead_ms: i64,
}

/// The records and replies of one operation, as in Kafka's `CoordinatorResult`.
#[derive(Debug)]
pub struct CoordinatorResult<R> {
    /// Keys and values to append, in order.
    pub records: Vec<(Bytes, Option<Bytes>)>,
    /// Replies by request number, sent once all records so far are committed.
    pub replies: Vec<(u64, R)>,
}
