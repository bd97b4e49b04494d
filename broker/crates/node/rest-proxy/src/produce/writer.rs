//! Partitions and batches the records of one request, and sends them to their leaders.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::{
    ClientError, Delivery, Failure, Metadata, Partitioner, Produced, metadata_request, retry,
};
use barnabas_http_api::{ApiError, Operation, Resource};
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_runtime::machine;
use barnabas_wire::api::MetadataRequest;
use bytes::Bytes;
use futures::FutureExt;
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
    /// Whether each partition has a leader. Empty if the topic has yet to be created.
    partitions: Vec<bool>,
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
        let mut results = Vec::with_capacity(self.records.len());
        let mut queues: BTreeMap<i32, Vec<_>> = BTreeMap::new();
        for (number, record) in std::mem::take(&mut self.records).into_iter().enumerate() {
            results.push(record.and_then(|record| {
                let by_key = || Some(partitioner.choose(Some(record.key.as_deref()?)));
                let partition = record.partition.or_else(by_key).unwrap_or(sticky);
                self.check_partition(partition)?;
                let timestamp_ms = record.timestamp_ms.unwrap_or(self.now_ms);
                queues.entry(partition).or_default().push((number, record));
                // `complete` sets the offset, or replaces the result with an error.
                Ok(Stored { partition, offset: -1, timestamp_ms })
            }));
        }
        let (mut numbers, mut batches) = (Vec::new(), BTreeMap::new());
        for (index, queue) in queues {
            numbers.push((index, queue.iter().map(|(number, _)| *number).collect::<Vec<_>>()));
            batches.insert(index, self.batches(queue.into_iter().map(|(_, record)| record)));
        }
        let deadline = self.tree.admitted_at + SEND_TIMEOUT;
        let may_start = || Instant::now() < deadline && !ctx.caller.is_revoked();
        let producer = ctx.session.producer.producer(topic, Delivery::Idempotent);
        let mut produced = producer.send_while(batches, &may_start).boxed().await;
        for (index, numbers) in numbers {
            complete(&mut results, &numbers, produced.remove(&index).unwrap_or_default());
        }
        let failed = results.iter().filter(|result| result.is_err()).count();
        ctx.services.metrics.failed_records.inc_by(failed as u64);
        ctx.services.metrics.produced_records.inc_by((results.len() - failed) as u64);
        Ok(results)
    }

    /// Chooses an online partition for all records without a key, which keeps their order.
    fn sticky_partition(&self) -> i32 {
        let mut online = (0..).zip(&self.partitions).filter(|(_, is_online)| **is_online);
        let chosen = machine::random::<u32>() as usize % online.clone().count().max(1);
        online.nth(chosen).map_or(0, |(index, _)| index)
    }

    /// Encodes the records of one partition, and frees each as soon as it is in a batch.
    fn batches(&self, records: impl Iterator<Item = NewRecord>) -> Vec<Bytes> {
        let (mut records, mut batches) = (records.peekable(), Vec::new());
        while records.peek().is_some() {
            let mut batch = BatchBuilder::new(BatchOptions::default());
            while let Some(record) = records.next_if(|record| {
                batch.is_empty() || batch.uncompressed_size() + record.size() <= BATCH_BYTES
            }) {
                let NewRecord { key, value, headers, timestamp_ms, .. } = &record;
                let headers = headers.iter().map(|(name, it)| (name.as_bytes(), it.as_deref()));
                let (headers, time_ms) =
                    (Vec::from_iter(headers), timestamp_ms.unwrap_or(self.now_ms));
                batch.append_with_headers(time_ms, key.as_deref(), value.as_deref(), &headers);
            }
            batches.push(batch.build().to_bytes());
        }
        batches
    }
}

/// Enters the outcome of one partition, whose records have the positions `numbers` in `results`.
fn complete(results: &mut [Result<Stored>], numbers: &[usize], produced: Produced) {
    let mut numbers = numbers.iter().copied();
    for appended in produced.appended {
        for (offset, number) in
            (appended.base_offset..).zip(numbers.by_ref().take(appended.records))
        {
            if let Ok(stored) = &mut results[number] {
                stored.offset = offset;
                stored.timestamp_ms = appended.log_append_time_ms.unwrap_or(stored.timestamp_ms);
            }
        }
    }
    if let Some(Failure { records, error }) = produced.failure {
        let error = batch_error(error);
        numbers.by_ref().take(records).for_each(|number| results[number] = Err(error.clone()));
    }
    // The client can retry these without reordering records.
    let message = "Not sent, because earlier records failed or took too long. Retry.";
    numbers.for_each(|number| results[number] = Err(ApiError::new(KAFKA_RETRIABLE, message)));
}

fn batch_error(error: ClientError) -> ApiError {
    let outcome = if error.may_be_appended() { "Possibly stored" } else { "Not stored" };
    shorten(within(outcome, from_kafka(error)))
}

fn shorten(mut error: ApiError) -> ApiError {
    error.message = error.message.chars().take(MESSAGE_CHARS_MAX).collect();
    error
}

/// Whether each partition has a leader. Sends Metadata only to create the topic or get an error.
async fn partitions(
    ctx: Context<'_>,
    topic: &str,
    allow_auto_topic_creation: bool,
) -> Result<Vec<bool>, ClientError> {
    if ctx.caller.is_allowed_unaudited(Operation::Describe, Resource::Topic(topic))
        && let Some(partitions) = ctx.services.cluster.online_partitions(topic)
    {
        return Ok(partitions);
    }
    let request = metadata_request(Some(&[topic.to_owned()]));
    let request = MetadataRequest { allow_auto_topic_creation, ..request };
    let metadata = Metadata::from(ctx.session.control.admin(request).await?);
    Ok(metadata.topic(topic)?.partitions.iter().map(|it| it.leader_id >= 0).collect())
}
