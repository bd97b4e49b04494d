//! Partitions and batches the records of one request, and sends them to their leaders.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::{ClientError, Metadata, Partitioner, metadata_request, retry};
use barnabas_http_api::{ApiError, Operation, Resource};
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::MetadataRequest;
use barnabas_wire::api::metadata::MetadataResponsePartition;
use bytes::Bytes;
use futures::{FutureExt, StreamExt, stream};
use tokio::time::Instant;

use super::fields::Header;
use super::tree::TreeMemory;
use crate::context::Context;
use crate::error::{KAFKA_RETRIABLE, Result, from_kafka, within};
use crate::metadata::unknown_partition;
use crate::sessions::check_quota;

pub(super) const RECORDS_MAX: usize = 10_000;
/// Schema defaults can make records larger than the request: by this factor, plus 1 MiB.
const EXPANSION_MAX: usize = 4;
/// The approximate memory of an empty record and its result.
const RECORD_OVERHEAD_BYTES: usize = 256;
/// Data is in memory as the body, as records and as batches.
pub(crate) const BODY_COPIES: usize = 3;
/// Below the default `max.message.bytes`. A larger record is sent alone.
const BATCH_BYTES: usize = 512 << 10;
const PARTITIONS_IN_FLIGHT: usize = 32;
/// No batch is started later than this after the body was admitted for parsing.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
/// An error message is repeated for every record of its batch.
const MESSAGE_CHARS_MAX: usize = 500;

#[derive(Debug)]
pub(super) struct NewRecord {
    pub partition: Option<i32>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<Header>,
    pub timestamp_ms: Option<i64>,
}

impl NewRecord {
    fn size(&self) -> usize {
        let length = |data: &Option<Vec<u8>>| data.as_ref().map_or(0, Vec::len);
        let headers = self.headers.iter().map(|(name, value)| name.len() + length(value));
        length(&self.key) + length(&self.value) + headers.sum::<usize>()
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Stored {
    pub partition: i32,
    pub offset: i64,
    pub timestamp_ms: i64,
}

pub(super) struct Writer<'a> {
    ctx: Context<'a>,
    topic: &'a str,
    /// Empty if the topic has yet to be created.
    partitions: Vec<MetadataResponsePartition>,
    records: Vec<Result<NewRecord>>,
    bytes: usize,
    /// The memory of `records` besides their `bytes`.
    overhead_bytes: usize,
    now_ms: i64,
    /// The body and, without a lease, its tree.
    input_bytes: usize,
    pub tree: TreeMemory<'a>,
}

impl<'a> Writer<'a> {
    /// Checks the caller's ACLs and quota, and that the topic exists or can be created. Then waits
    /// until the body may be parsed.
    pub(super) async fn open(ctx: Context<'a>, topic: &'a str) -> Result<Self> {
        ctx.authorize_topic(Operation::Write, topic)?;
        check_quota(&ctx.session.producer)?;
        let may_create = |resource| ctx.caller.is_allowed_unaudited(Operation::Create, resource);
        let is_creatable = || {
            ctx.services.config.creates_topics
                && (may_create(Resource::Topic(topic)) || may_create(Resource::Cluster))
        };
        let partitions = match partitions(ctx, topic, false).await {
            Err(error) if error.is_not_found() && is_creatable() => Vec::new(),
            found => found.map_err(from_kafka)?,
        };
        let body = &ctx.request.body;
        let principal = ctx.caller.principal();
        let tree = TreeMemory::admit(ctx.cpu, &ctx.services.cpu, principal, body).await?;
        // A small tree has no lease, but stays in memory while its schema is resolved.
        let input_bytes = body.len() + if tree.has_lease() { 0 } else { tree.bytes };
        ctx.request.reserve(input_bytes.max(BODY_COPIES * body.len()))?;
        let now_ms = ctx.services.clock.wall_ms();
        let records = Vec::new();
        Ok(Self {
            ctx,
            topic,
            partitions,
            records,
            bytes: 0,
            overhead_bytes: 0,
            now_ms,
            input_bytes,
            tree,
        })
    }

    /// Adds a record, or the error to report in its place.
    pub(super) async fn push(&mut self, record: Result<NewRecord>) -> Result<()> {
        self.bytes += record.as_ref().map_or(0, NewRecord::size);
        let max_bytes = EXPANSION_MAX * self.ctx.request.body.len() + (1 << 20);
        if self.records.len() == RECORDS_MAX || self.bytes > max_bytes {
            let message = format!(
                "The request exceeds {RECORDS_MAX} records or {max_bytes} encoded bytes. Split it."
            );
            return Err(ApiError::new(413, message));
        }
        let record = record.map_err(shorten);
        self.overhead_bytes += RECORD_OVERHEAD_BYTES
            + match &record {
                Ok(record) => size_of_val(record.headers.as_slice()),
                Err(error) => error.message.len(),
            };
        self.records.push(record);
        let held = self.input_bytes + (BODY_COPIES - 1) * self.bytes + self.overhead_bytes;
        self.ctx.request.reserve(held.max(BODY_COPIES * self.ctx.request.body.len()))?;
        self.ctx.cpu.check_limit()?;
        self.ctx.cpu.admit(0).await;
        Ok(())
    }

    /// Fails if the topic exists without this partition.
    pub(super) fn check_partition(&self, index: i32) -> Result<()> {
        let count = self.partitions.len();
        if usize::try_from(index).is_ok_and(|index| index < count || count == 0) {
            return Ok(());
        }
        Err(unknown_partition(self.topic, index))
    }

    /// Sends the records and returns their results in request order. Drop the parsed body first: it
    /// is many times larger than the records, and acknowledgements can take long.
    pub(super) async fn finish(mut self) -> Result<Vec<Result<Stored>>> {
        // Validating the batches may need the same memory.
        self.tree.release();
        let (ctx, topic) = (self.ctx, self.topic);
        if self.partitions.is_empty() && self.records.iter().any(Result::is_ok) {
            let is_pending = |error: &ClientError| error.is_not_found() || error.is_transient();
            let created = retry(is_pending, || partitions(ctx, topic, true)).boxed().await;
            self.partitions = created.map_err(from_kafka)?;
        }
        let count = i32::try_from(self.partitions.len()).unwrap_or(i32::MAX);
        let (partitioner, sticky) = (Partitioner::new(count, 0), self.sticky_partition());
        let mut results = BTreeMap::new();
        let mut queues: BTreeMap<i32, Vec<_>> = BTreeMap::new();
        for (number, record) in std::mem::take(&mut self.records).into_iter().enumerate() {
            let placed = record.and_then(|record| {
                let by_key = || Some(partitioner.choose(Some(record.key.as_deref()?)));
                let index = record.partition.or_else(by_key).unwrap_or(sticky);
                self.check_partition(index).map(|()| (index, record))
            });
            match placed {
                Ok((index, record)) => queues.entry(index).or_default().push((number, record)),
                Err(error) => _ = results.insert(number, Err(error)),
            }
        }
        let sends = queues.into_iter().map(|(index, queue)| self.send(index, queue).boxed());
        let sent = stream::iter(sends).buffer_unordered(PARTITIONS_IN_FLIGHT).concat().boxed();
        results.extend(sent.await);
        let failed = results.values().filter(|result| result.is_err()).count();
        ctx.services.metrics.failed_records.inc_by(failed as u64);
        ctx.services.metrics.produced_records.inc_by((results.len() - failed) as u64);
        Ok(results.into_values().collect())
    }

    /// Chooses an online partition for all records without a key, which keeps their order.
    fn sticky_partition(&self) -> i32 {
        let mut online = self.partitions.iter().filter(|partition| partition.leader_id >= 0);
        let chosen = machine::random::<u32>() as usize % online.clone().count().max(1);
        online.nth(chosen).map_or(0, |partition| partition.partition_index)
    }

    /// Stops at the first failed batch, so that the client can retry without reordering records.
    async fn send(
        &self,
        partition: i32,
        queue: Vec<(usize, NewRecord)>,
    ) -> Vec<(usize, Result<Stored>)> {
        let (mut results, mut max_count) = (Vec::new(), queue.len());
        while results.len() < queue.len()
            && Instant::now() < self.tree.admitted_at + SEND_TIMEOUT
            && !self.ctx.caller.is_revoked()
        {
            let (batch, records) = self.batch(&queue[results.len()..], max_count);
            let producer = &self.ctx.session.producer;
            match producer.produce_idempotent(self.topic, partition, &batch).await {
                Ok(appended) => {
                    for (offset, (number, record)) in (appended.base_offset..).zip(records) {
                        let timestamp_ms = appended.log_append_time_ms.or(record.timestamp_ms);
                        let timestamp_ms = timestamp_ms.unwrap_or(self.now_ms);
                        results.push((*number, Ok(Stored { partition, offset, timestamp_ms })));
                    }
                }
                Err(error)
                    if error.code() == Some(ErrorCode::MESSAGE_TOO_LARGE) && records.len() > 1 =>
                {
                    max_count = records.len() / 2;
                }
                Err(error) => {
                    let error = batch_error(error);
                    results.extend(records.iter().map(|(number, _)| (*number, Err(error.clone()))));
                    break;
                }
            }
        }
        for (number, _) in &queue[results.len()..] {
            let message = "Not sent, because earlier records failed or took too long. Retry.";
            results.push((*number, Err(ApiError::new(KAFKA_RETRIABLE, message))));
        }
        results
    }

    /// Builds a batch from the start of `queue`, and returns it with the records that it holds.
    fn batch<'q>(
        &self,
        queue: &'q [(usize, NewRecord)],
        max_count: usize,
    ) -> (Bytes, &'q [(usize, NewRecord)]) {
        let (mut batch, mut count) = (BatchBuilder::new(BatchOptions::default()), 0);
        for (_, record) in queue.iter().take(max_count) {
            if count > 0 && batch.uncompressed_size() + record.size() > BATCH_BYTES {
                break;
            }
            let NewRecord { key, value, headers, timestamp_ms, .. } = record;
            let headers: Vec<_> =
                headers.iter().map(|(name, value)| (name.as_bytes(), value.as_deref())).collect();
            let timestamp_ms = timestamp_ms.unwrap_or(self.now_ms);
            batch.append_with_headers(timestamp_ms, key.as_deref(), value.as_deref(), &headers);
            count += 1;
        }
        (batch.build().to_bytes(), &queue[..count])
    }
}

fn batch_error(error: ClientError) -> ApiError {
    let outcome = if error.may_be_appended() { "Possibly stored" } else { "Not stored" };
    shorten(within(outcome, from_kafka(error)))
}

fn shorten(mut error: ApiError) -> ApiError {
    error.message = error.message.chars().take(MESSAGE_CHARS_MAX).collect();
    error
}

async fn partitions(
    ctx: Context<'_>,
    topic: &str,
    allow_auto_topic_creation: bool,
) -> Result<Vec<MetadataResponsePartition>, ClientError> {
    let request = metadata_request(Some(&[topic.to_owned()]));
    let request = MetadataRequest { allow_auto_topic_creation, ..request };
    let metadata = Metadata::from(ctx.session.control.admin(request).await?);
    Ok(metadata.topic(topic)?.partitions.clone())
}
