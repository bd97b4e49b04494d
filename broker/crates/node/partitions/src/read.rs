//! Reads for Fetch.

use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_replication::{LeaderEpoch, LogEnds, NodeId};
use barnabas_storage::{AbortedTxn, EpochEnd, FileRange, ReadError, ReadRequest};

use crate::replica::Bounds;
use crate::{PartitionError, Replica};

/// The isolation level of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadKind {
    /// A consumer, up to the last stable offset; aborted transactions are listed.
    Committed,
    /// A consumer, up to the high watermark.
    Uncommitted,
    /// A follower, up to the log's end.
    Replica,
}

/// The parameters of a partition read.
#[derive(Clone, Copy, Debug)]
pub struct ReadParams {
    /// First offset.
    pub offset: i64,
    /// Maximum bytes to return.
    pub max_bytes: usize,
    /// Return the first batch whole even if it is larger.
    pub min_one: bool,
    /// The isolation level.
    pub kind: ReadKind,
    /// Whether only the leader may serve the read (consumers before KIP-392, and followers).
    pub leader_only: bool,
    /// The reader's current leader epoch; -1 if not given.
    pub current_leader_epoch: i32,
    /// The epoch of the reader's last record; -1 if not given.
    pub last_fetched_epoch: i32,
}

/// The result of a partition read.
#[derive(Debug)]
pub struct ReadResult {
    /// The high watermark.
    pub high_watermark: i64,
    /// The last stable offset.
    pub last_stable_offset: i64,
    /// Start of the log.
    pub log_start_offset: i64,
    /// See [`barnabas_replication::Partition::removal_bound`].
    pub removal_bound: i64,
    /// Records, if there are any.
    pub range: Option<FileRange>,
    /// Respond without waiting for more records, for example because the segment is closed.
    pub is_final: bool,
    /// Aborted transactions in the range, with [`ReadKind::Committed`].
    pub aborted: Option<Vec<AbortedTxn>>,
    /// The reader's log diverges: its last epoch ends here (KIP-595). There are no records then.
    pub diverging: Option<EpochEnd>,
    /// The log's end.
    pub end_offset: i64,
    /// This broker's current leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The baseline for [`Replica::watch`].
    pub(crate) ends: LogEnds,
    /// Whether an open transaction hides records from the reader.
    pub(crate) awaits_marker: bool,
    /// The preferred read replica (KIP-392). If set, there are no records.
    pub preferred: Option<NodeId>,
    /// The log's truncation count before the lookup.
    pub(crate) truncations: u64,
}

impl ReadResult {
    pub(crate) fn with_records(self, found: barnabas_storage::ReadResult) -> Self {
        Self { range: found.range, is_final: found.is_final, aborted: found.aborted, ..self }
    }
}

impl Replica {
    /// Locates local records, reading only indexes and batch headers. Blocks on the disk;
    /// request handlers use [`Replica::locate`].
    ///
    /// # Errors
    ///
    /// Fails with `NotLeader`, `Epoch`, `OutOfRange` or a log error.
    pub fn read(&self, params: &ReadParams) -> Result<ReadResult, PartitionError> {
        let (read, request) = self.plan_read(params)?;
        let Some(request) = request else { return Ok(read) };
        Ok(read.with_records(self.log.read(&request).map_err(|error| self.read_failed(error))?))
    }

    /// Like [`Replica::read`], but returns `None` instead of waiting for the disk.
    ///
    /// # Errors
    ///
    /// See [`Replica::read`].
    pub fn read_cached(&self, params: &ReadParams) -> Result<Option<ReadResult>, PartitionError> {
        let (read, request) = self.plan_read(params)?;
        let Some(request) = request else { return Ok(Some(read)) };
        let found = self.log.read_cached(&request).map_err(|error| self.read_failed(error))?;
        Ok(found.map(|found| read.with_records(found)))
    }

    fn read_failed(&self, error: ReadError) -> PartitionError {
        let error = error.into();
        self.handle_error(&error);
        error
    }

    /// The result without records, and the log read that finds them, unless the reader diverges.
    pub(crate) fn plan_read(
        &self,
        params: &ReadParams,
    ) -> Result<(ReadResult, Option<ReadRequest>), PartitionError> {
        self.check_online()?;
        let truncations = self.log.truncations();
        let bounds = self.check_readable(params)?;
        let mut read = ReadResult { truncations, ..self.without_records(&bounds) };
        if params.last_fetched_epoch >= 0 {
            read.diverging = self.divergence(params)?;
        } else if params.kind == ReadKind::Replica && params.current_leader_epoch >= 0 {
            read.diverging = self.divergence_without_epoch(params.offset);
        }
        if read.diverging.is_some() {
            return Ok((read, None));
        }
        let committed = params.kind == ReadKind::Committed;
        read.awaits_marker = committed && bounds.last_stable < bounds.ends.high_watermark;
        let upper = match params.kind {
            ReadKind::Committed => bounds.last_stable,
            ReadKind::Uncommitted if is_seeded(Bug::ReadUncommitted) => bounds.ends.end_offset,
            ReadKind::Uncommitted => bounds.ends.high_watermark,
            ReadKind::Replica => bounds.ends.end_offset,
        };
        if params.offset > bounds.ends.end_offset {
            return Err(PartitionError::OutOfRange);
        }
        let request = ReadRequest {
            offset: params.offset,
            max_bytes: params.max_bytes,
            upper,
            min_one: params.min_one,
            aborted: committed,
        };
        Ok((read, Some(request)))
    }

    /// A result that redirects the reader to another replica.
    #[must_use]
    pub fn redirected(&self, preferred: NodeId) -> ReadResult {
        let bounds = self.bounds(&self.core());
        ReadResult { preferred: Some(preferred), ..self.without_records(&bounds) }
    }

    fn without_records(&self, bounds: &Bounds) -> ReadResult {
        ReadResult {
            high_watermark: bounds.ends.high_watermark,
            last_stable_offset: bounds.last_stable,
            log_start_offset: self.log.start_offset(),
            removal_bound: bounds.removal_bound,
            range: None,
            is_final: false,
            aborted: None,
            diverging: None,
            end_offset: bounds.ends.end_offset,
            leader_epoch: bounds.leader_epoch,
            ends: bounds.ends,
            awaits_marker: false,
            preferred: None,
            truncations: 0,
        }
    }

    fn check_readable(&self, params: &ReadParams) -> Result<Bounds, PartitionError> {
        let core = self.core();
        core.check_epoch(LeaderEpoch(params.current_leader_epoch))?;
        if !core.is_leader() {
            if params.leader_only {
                return Err(PartitionError::NotLeader);
            }
            self.has_readers.store(true, Ordering::Relaxed);
        } else if params.kind != ReadKind::Replica {
            self.check_history(&core)?;
        }
        Ok(self.bounds(&core))
    }

    /// The diverging epoch and its end offset, if the reader's log diverges.
    fn divergence(&self, params: &ReadParams) -> Result<Option<EpochEnd>, PartitionError> {
        let end = self.end_of_epoch(params.last_fetched_epoch);
        if end == EpochEnd::UNDEFINED {
            return Err(PartitionError::OutOfRange);
        }
        let diverges = end.epoch < params.last_fetched_epoch || end.end_offset < params.offset;
        let diverges = diverges && !is_seeded(Bug::HideDivergence);
        Ok(diverges.then_some(end))
    }
}
