//! What a [`Shard`](crate::Shard) needs of the state machine in it.

use std::fmt::Debug;

use bytes::Bytes;

/// The state that a partition of an internal topic keeps: a core (`CoordinatorShard` in Kafka).
///
/// The shard passes the time to it, which never jumps. It appends the records of each step while it
/// holds the lock, so that the log has the changes in the order in which they happened.
pub trait Core: Debug + Send + Sized + 'static {
    /// What the partition is about, for the log of this process: `groups`.
    const CONTENT: &'static str;

    /// Whether timers that are due wait while too few replicas are in sync to write anything. Those
    /// of others run all the same: the log is read again, which begins their time anew. A deadline
    /// that the log has would be over again at once, and the log be read without end.
    const TIMERS_WAIT: bool = false;

    /// What an operator can set.
    type Config: Debug + Send + Sync + 'static;

    /// What one event leads to.
    type Step: Default;

    /// The answer to a request that may have to wait for others.
    type Reply: Debug + Send + 'static;

    /// What is noted about a log while it is replayed.
    type Notes: Default + Send + 'static;

    /// The state before the first record.
    fn new(config: &Self::Config) -> Self;

    /// Takes over one record of the log. One that makes no sense was written by somebody else than
    /// a coordinator, and must not keep everything else from being served.
    fn replay(&mut self, record: LogRecord, notes: &mut Self::Notes);

    /// The log has a marker that ends a producer's transaction.
    fn end_transaction(&mut self, _producer_id: i64, _is_committed: bool) {}

    /// The log has been replayed.
    fn loaded(&mut self, notes: Self::Notes, now_ms: i64, step: &mut Self::Step);

    /// What holds for the records of the next steps.
    fn set_bounds(&mut self, bounds: Bounds);

    /// The config is used next: parts of it may have changed.
    fn refresh(&mut self, _config: &Self::Config) {}

    /// When [`Self::expire`] has something to do.
    fn next_deadline(&self) -> Option<i64>;

    /// Runs the timers that are due.
    fn expire(&mut self, now_ms: i64, step: &mut Self::Step);

    /// The records of all steps so far are in the log, which ends at `end_offset` and is committed
    /// below `high_watermark`.
    fn appended(&mut self, _end_offset: i64, _high_watermark: i64) {}

    /// This broker coordinates no longer: the step answers the requests that wait.
    fn unload(self) -> Self::Step;

    /// What a step asks of the shard.
    fn outcome(step: Self::Step) -> Outcome<Self::Reply>;
}

/// A record of a partition's log.
#[derive(Clone, Debug)]
pub struct LogRecord {
    /// Where it is.
    pub offset: i64,
    /// The producer, if the record is part of a transaction.
    pub transaction_of: Option<i64>,
    /// The encoded key, which the state machine decodes.
    pub key: Bytes,
    /// The value; `None` is a tombstone.
    pub value: Option<Bytes>,
}

/// What holds for records at the moment.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The largest record that the log takes.
    pub record_max_bytes: usize,
    /// By how much the clock on the wall is ahead of the time that the core is given. Records are
    /// for later processes, and have the time on the wall.
    pub wall_ahead_ms: i64,
}

/// What a step asks of the shard (`CoordinatorResult`).
#[derive(Debug)]
pub struct Outcome<R> {
    /// Keys and values to append, in order.
    pub records: Vec<(Bytes, Option<Bytes>)>,
    /// Answers by the number of their request. They leave when all records so far are committed.
    pub replies: Vec<(u64, R)>,
}
