//! The batches of one partition, and the rules for retrying the first of them.

use std::collections::VecDeque;
use std::fmt::Display;

use barnabas_records::{BatchHeader, EncodedBatch, ProducerFields, RecordBatch};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::produce::PartitionProduceResponse;
use bytes::Bytes;
use tokio::sync::OwnedMutexGuard;
use tokio::time::Instant;

use super::split::split;
use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::metadata::Partition;
use crate::cluster::retry::RETRY_TIMEOUT;
use crate::cluster::sequences::{Producers, Sequence};

/// The guarantee for produced batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// `acks=1`, at least once. Timeouts and disconnects are not retried, but a broker that loses
    /// leadership after the append returns an error that is.
    Leader,
    /// [`Delivery::Idempotent`] if the cluster allows it, or else `acks=all` and at least once.
    All,
    /// `acks=all`. A batch is stored at most once, however often it is retried.
    Idempotent,
}

/// The acknowledgement of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// The offset of the first record, or -1 if the leader did not report it.
    pub base_offset: i64,
    /// The number of records.
    pub records: usize,
    /// The timestamp of all records, if the topic uses `LogAppendTime`.
    pub log_append_time_ms: Option<i64>,
}

/// The outcome for a partition's records, in their order. Any further records were not sent.
#[derive(Debug, Default)]
pub struct Produced {
    /// The first records, which are stored.
    pub appended: Vec<Appended>,
    /// The records after those.
    pub failure: Option<Failure>,
}

/// Records that were not acknowledged.
#[derive(Debug)]
pub struct Failure {
    /// The number of records.
    pub records: usize,
    /// [`ClientError::may_be_appended`] reports whether the records may be in the log.
    pub error: ClientError,
}

/// The exclusive use of one producer ID in one partition.
pub(super) struct Claim {
    pub(super) slot: usize,
    pub(super) sequence: OwnedMutexGuard<Sequence>,
    /// Repeated by each retry. `None` until the batch has begun.
    pub(super) fields: Option<ProducerFields>,
}

impl From<(usize, OwnedMutexGuard<Sequence>)> for Claim {
    fn from((slot, sequence): (usize, OwnedMutexGuard<Sequence>)) -> Self {
        Self { slot, sequence, fields: None }
    }
}

/// The state of the first batch.
#[derive(Default)]
struct Attempts {
    claim: Option<Claim>,
    /// The end of retries. Set by the first failed attempt.
    deadline: Option<Instant>,
    needs_backoff: bool,
    /// The number of records that an unacknowledged attempt may have stored.
    in_doubt: usize,
    /// The batch was split while in doubt. Its first part keeps the sequence number, so the leader
    /// accepts that part only if it does not have the whole batch.
    is_split_in_doubt: bool,
}

pub(super) struct Queue {
    pub(super) partition: Partition,
    pub(super) produced: Produced,
    batches: VecDeque<RecordBatch>,
    attempts: Attempts,
    delivery: Delivery,
    is_idempotent: bool,
}

impl Queue {
    pub(super) fn new(
        partition: Partition,
        batches: &[Bytes],
        delivery: Delivery,
        is_idempotent: bool,
    ) -> Self {
        let mut queue = Self {
            partition,
            produced: Produced::default(),
            batches: VecDeque::new(),
            attempts: Attempts::default(),
            delivery,
            is_idempotent,
        };
        match batches.iter().map(RecordBatch::parse).collect() {
            Ok(batches) => queue.batches = batches,
            Err(error) => queue.fail(queue.rejection(ErrorCode::INVALID_RECORD, error)),
        }
        queue
    }

    pub(super) fn has_batches(&self) -> bool {
        !self.batches.is_empty()
    }

    pub(super) fn batch_bytes(&self) -> usize {
        self.batches.front().map_or(0, |batch| batch.bytes().len())
    }

    fn batch_records(&self) -> usize {
        self.batches.front().map_or(0, |batch| batch.header.records_count.unsigned_abs() as usize)
    }

    pub(super) fn needs_backoff(&self) -> bool {
        self.attempts.needs_backoff
    }

    /// Splits the first batch until it is below `rejected_bytes`. Returns whether to send it.
    pub(super) fn prepare(&mut self, may_start: bool, rejected_bytes: usize) -> bool {
        self.attempts.needs_backoff = false;
        if !may_start && self.attempts.deadline.is_none() {
            self.batches.clear();
            self.attempts = Attempts::default();
        }
        // The leader recognizes a duplicate only if it is unchanged.
        let may_split = self.attempts.in_doubt == 0 || self.attempts.is_split_in_doubt;
        while may_split
            && self.batch_bytes() >= rejected_bytes
            && self.batch_records() > 1
            && let Some(batch) = self.batches.pop_front()
        {
            match split(&batch, rejected_bytes / 2) {
                Ok(parts) => parts.into_iter().rev().for_each(|it| self.batches.push_front(it)),
                Err(error) => self.fail(self.rejection(ErrorCode::INVALID_RECORD, error)),
            }
        }
        self.has_batches()
    }

    pub(super) fn needs_slot(&self) -> bool {
        self.is_idempotent && self.attempts.claim.is_none()
    }

    pub(super) fn try_claim(&mut self, producers: &Producers) {
        if self.needs_slot() {
            self.attempts.claim = producers.try_acquire(self.partition.clone()).map(Claim::from);
        }
    }

    pub(super) async fn claim(&mut self, producers: &Producers) {
        self.attempts.claim = Some(producers.acquire(self.partition.clone()).await.into());
    }

    pub(super) fn unbegun_claim(&mut self) -> Option<&mut Claim> {
        self.attempts.claim.as_mut().filter(|claim| claim.fields.is_none())
    }

    /// The first batch as it is sent, or `None` if it still needs a sequence number.
    pub(super) fn records(&self) -> Option<Bytes> {
        let batch = self.batches.front()?;
        if !self.is_idempotent {
            return Some(batch.bytes().clone());
        }
        let ProducerFields { id: producer_id, epoch: producer_epoch, base_sequence } =
            self.attempts.claim.as_ref()?.fields?;
        let header = BatchHeader { producer_id, producer_epoch, base_sequence, ..batch.header };
        Some(EncodedBatch::seal(header, batch.payload()).to_bytes())
    }

    /// Moves on to the next batch, or returns the leader's error.
    pub(super) fn on_response(&mut self, response: PartitionProduceResponse) -> Result<()> {
        // Some brokers acknowledge a retry with this code.
        let is_duplicate = response.error_code == ErrorCode::DUPLICATE_SEQUENCE_NUMBER;
        if !is_duplicate || self.attempts.is_split_in_doubt {
            let (topic, index) = &self.partition;
            let (code, message) = (response.error_code, response.error_message);
            Rejection::check(format_args!("{topic}-{index}"), code, message)
                .map_err(Rejection::by_leader)?;
        }
        self.produced.appended.push(Appended {
            base_offset: response.base_offset,
            records: self.batch_records(),
            log_append_time_ms: Some(response.log_append_time_ms).filter(|ms| *ms >= 0),
        });
        let claim = std::mem::take(&mut self.attempts).claim;
        if let Some(batch) = self.batches.pop_front()
            && let Some(Claim { mut sequence, fields: Some(fields), .. }) = claim
        {
            *sequence = Sequence::after_success(fields, batch.header.records_count);
        }
        Ok(())
    }

    /// Whether the first batch was too large, and has several records.
    pub(super) fn should_split(&self, error: &ClientError) -> bool {
        let code = error.code();
        matches!(code, Some(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE))
            && self.batch_records() > 1
    }

    /// Decides whether an attempt that began at `started` is repeated.
    pub(super) fn on_error(&mut self, error: ClientError, started: Instant) {
        let (code, records, should_split) =
            (error.code(), self.batch_records(), self.should_split(&error));
        let attempts = &mut self.attempts;
        if error.may_be_appended() || code == Some(ErrorCode::NOT_LEADER_OR_FOLLOWER) {
            attempts.in_doubt = attempts.in_doubt.max(records);
        }
        let deadline = *attempts.deadline.get_or_insert(started + RETRY_TIMEOUT);
        if should_split {
            attempts.is_split_in_doubt = attempts.in_doubt > 0;
            // Otherwise the parts are new batches.
            attempts.deadline = attempts.deadline.filter(|_| attempts.is_split_in_doubt);
            return;
        }
        attempts.needs_backoff = true;
        match (code, &mut attempts.claim) {
            _ if Instant::now() >= deadline => self.fail(error),
            // The leader has lost the producer's earlier batches, and does not have this one.
            (
                Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID),
                Some(claim),
            ) if !attempts.is_split_in_doubt => claim.fields = None,
            // Message formats before Kafka 0.11 have no producer fields.
            (Some(ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT), Some(_))
                if self.delivery == Delivery::All && attempts.in_doubt == 0 =>
            {
                (self.is_idempotent, self.attempts) = (false, Attempts::default());
            }
            _ if error.is_transient() || self.is_idempotent && error.is_retriable() => {}
            _ => self.fail(error),
        }
    }

    /// Gives up the first batch and all that follow it.
    pub(super) fn fail(&mut self, mut error: ClientError) {
        let in_doubt = std::mem::take(&mut self.attempts).in_doubt;
        // Brokers validate before they deduplicate, and the rules can change between attempts.
        if in_doubt > 0 && !error.may_be_appended() {
            let message = format!("the batch was not acknowledged, and a retry failed: {error}");
            error = self.rejection(ErrorCode::REQUEST_TIMED_OUT, message);
        }
        let records = self.batch_records().max(in_doubt);
        self.produced.failure = Some(Failure { records, error });
        self.batches.clear();
    }

    pub(super) fn rejection(&self, code: ErrorCode, message: impl Display) -> ClientError {
        let (topic, index) = &self.partition;
        Rejection { resource: format!("{topic}-{index}"), code, message: message.to_string() }
            .into()
    }
}
