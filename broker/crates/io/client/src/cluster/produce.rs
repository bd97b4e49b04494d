//! Produces record batches to partition leaders.

use std::time::Duration;

use barnabas_records::{BatchHeader, EncodedBatch, ProducerFields, RecordBatch};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::api::produce::{PartitionProduceData, TopicProduceData};
use barnabas_wire::api::{InitProducerIdRequest, ProduceRequest};
use barnabas_wire::{ApiKey, ErrorCode};
use bytes::Bytes;
use tokio::time::{Instant, sleep, timeout};

use super::error::{ClientError, Rejection, Result};
use super::retry::{RETRY_BACKOFF, RETRY_TIMEOUT};
use super::sequences::Sequence;
use super::{Client, retry};
use crate::versions::stable_versions;

const ACKS_ALL: i16 = -1;
/// How long [`Client::produce`] waits for a producer ID, which may need an active controller.
const PRODUCER_ID_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it then produces without an ID before it requests one again.
const PRODUCER_ID_BACKOFF: Duration = Duration::from_secs(60);

/// The acknowledgement of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// The offset of the first record, or -1 if the leader did not report it.
    pub base_offset: i64,
    /// The timestamp of all records, if the topic uses `LogAppendTime`.
    pub log_append_time_ms: Option<i64>,
}

impl Client {
    /// Sends a batch and waits for its acknowledgement, so `acks` must be 1 or -1 (all).
    ///
    /// With `acks=all` this is [`Client::produce_idempotent`], if the cluster grants a producer ID.
    /// Otherwise delivery is at least once: timeouts and disconnects are not retried, but a broker
    /// that loses leadership after the append returns an error that is.
    pub async fn produce(&self, topic: &str, index: i32, batch: Bytes, acks: i16) -> Result<()> {
        if acks == ACKS_ALL && Box::pin(self.has_producer_id()).await {
            let result = Box::pin(self.produce_idempotent(topic, index, &batch)).await;
            match result.as_ref().err().and_then(ClientError::code) {
                // Message formats before Kafka 0.11 have no producer fields.
                Some(ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT) => {}
                _ => return result.map(drop),
            }
        }
        let attempt = || self.produce_once(topic, index, batch.clone(), acks);
        retry(ClientError::is_transient, attempt).await.map(drop)
    }

    /// Sends one batch with `acks=all`, and stores it at most once however often it is retried.
    /// Concurrent calls are not ordered. Cancellation does not affect later batches.
    ///
    /// # Errors
    ///
    /// [`ClientError::may_be_appended`] reports whether a failed batch may be in the log.
    pub async fn produce_idempotent(
        &self,
        topic: &str,
        index: i32,
        batch: &Bytes,
    ) -> Result<Appended> {
        let rejection = |code, message| {
            ClientError::from(Rejection { resource: format!("{topic}-{index}"), code, message })
        };
        let batch = RecordBatch::parse(batch)
            .map_err(|error| rejection(ErrorCode::INVALID_RECORD, error.to_string()))?;
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let (slot, mut sequence) = self.producers.acquire((topic.to_owned(), index)).await;
        let mut fields = self.begin_batch(slot, &mut sequence).await?;
        let mut is_in_doubt = false;
        let error = loop {
            let stamped = with_producer(&batch, fields);
            let error = match self.produce_once(topic, index, stamped, ACKS_ALL).await {
                Ok(appended) => {
                    *sequence = Sequence::after_success(fields, batch.header.records_count);
                    return Ok(appended);
                }
                Err(error) => error,
            };
            is_in_doubt |=
                error.may_be_appended() || error.code() == Some(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            match error.code() {
                _ if Instant::now() >= deadline => break error,
                // The leader has lost the producer's earlier batches, and does not have this one.
                Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID) => {
                    match self.begin_batch(slot, &mut sequence).await {
                        Ok(next) => fields = next,
                        Err(error) => break error,
                    }
                }
                _ if error.is_retriable() => {}
                _ => break error,
            }
            sleep(RETRY_BACKOFF).await;
        };
        // Brokers validate before they deduplicate, and the rules can change between attempts.
        if is_in_doubt && !error.may_be_appended() {
            let message = format!("the batch was not acknowledged, and a retry failed: {error}");
            return Err(rejection(ErrorCode::REQUEST_TIMED_OUT, message));
        }
        Err(error)
    }

    /// Returns the fields of the next batch, which counts as failed until it is acknowledged.
    async fn begin_batch(&self, slot: usize, sequence: &mut Sequence) -> Result<ProducerFields> {
        let fields = match *sequence {
            Sequence::Next(fields) => fields,
            Sequence::Unused => self.producer_id(slot).await?,
            Sequence::Exhausted => self.init_producer_id().await?,
        };
        *sequence = Sequence::after_failure(fields);
        Ok(fields)
    }

    /// Before Kafka 2.8, a producer ID requires the IdempotentWrite ACL.
    async fn has_producer_id(&self) -> bool {
        let unavailable_until = &self.producers.unavailable_until;
        if unavailable_until.lock().unpoisoned().is_some_and(|until| Instant::now() < until) {
            return false;
        }
        let has_id = matches!(timeout(PRODUCER_ID_TIMEOUT, self.producer_id(0)).await, Ok(Ok(_)));
        if !has_id {
            tracing::debug!("no producer ID is available; producing without idempotence");
            *unavailable_until.lock().unpoisoned() = Some(Instant::now() + PRODUCER_ID_BACKOFF);
        }
        has_id
    }

    async fn producer_id(&self, slot: usize) -> Result<ProducerFields> {
        self.producers.ids[slot].get_or_try_init(|| self.init_producer_id()).await.copied()
    }

    async fn init_producer_id(&self) -> Result<ProducerFields> {
        let attempt = || async {
            let request = InitProducerIdRequest {
                transactional_id: None,
                transaction_timeout_ms: i32::MAX,
                ..InitProducerIdRequest::default()
            };
            let versions = stable_versions(ApiKey::InitProducerId);
            let response = self.send_to_any(versions, request).await?;
            Rejection::check("producer ID", response.error_code, None)?;
            let (id, epoch) = (response.producer_id, response.producer_epoch);
            Ok(ProducerFields { id, epoch, base_sequence: 0 })
        };
        Box::pin(retry(ClientError::is_retriable, attempt)).await
    }

    async fn produce_once(
        &self,
        topic: &str,
        index: i32,
        batch: Bytes,
        acks: i16,
    ) -> Result<Appended> {
        let request = ProduceRequest {
            transactional_id: None,
            acks,
            timeout_ms: self.config.operation_timeout_ms,
            topic_data: vec![TopicProduceData {
                name: topic.to_owned(),
                partition_data: vec![PartitionProduceData { index, records: Some(batch) }],
                ..TopicProduceData::default()
            }],
        };
        let result = self.send_to_leader(topic, index, request).await;
        result.inspect_err(|_| self.leaders.lock().unpoisoned().invalidate(topic, index))
    }

    async fn send_to_leader(
        &self,
        topic: &str,
        index: i32,
        request: ProduceRequest,
    ) -> Result<Appended> {
        let leader = self.leader(topic, index).await?;
        let resource = format!("{topic}-{index}");
        // Later versions identify topics by ID.
        let response = match self.send_in(&leader, 3, 12, request).await {
            // Nothing was sent, and another leader is likely to be elected soon.
            Err(error @ ClientError::Unreachable(_)) => {
                let code = ErrorCode::LEADER_NOT_AVAILABLE;
                return Err(Rejection { resource, code, message: error.to_string() }.into());
            }
            response => response?,
        };
        let mut appended = Appended { base_offset: -1, log_append_time_ms: None };
        for partition in response.responses.into_iter().flat_map(|it| it.partition_responses) {
            // Some brokers acknowledge a retry with this code.
            if partition.error_code != ErrorCode::DUPLICATE_SEQUENCE_NUMBER {
                Rejection::check(&resource, partition.error_code, partition.error_message)
                    .map_err(Rejection::by_leader)?;
            }
            let log_append_time_ms = Some(partition.log_append_time_ms).filter(|ms| *ms >= 0);
            appended = Appended { base_offset: partition.base_offset, log_append_time_ms };
        }
        Ok(appended)
    }
}

fn with_producer(batch: &RecordBatch, fields: ProducerFields) -> Bytes {
    let ProducerFields { id: producer_id, epoch: producer_epoch, base_sequence } = fields;
    let header = BatchHeader { producer_id, producer_epoch, base_sequence, ..batch.header };
    EncodedBatch::seal(header, batch.payload()).to_bytes()
}
