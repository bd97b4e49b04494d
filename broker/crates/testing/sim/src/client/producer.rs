//! A producer of one partition, with several batches in flight and Java's retries.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use tokio::sync::watch;
use tokio::time::Instant;

use super::connection::PendingResponse;
use super::{NoResponse, Router};
use crate::history::{Guarantee, History, Partition, Value};

const VERSION: i16 = 9;
const INIT_VERSION: i16 = 4;
/// `max.in.flight.requests.per.connection` of an idempotent producer.
const WINDOW_MAX: u64 = 5;
/// Approximates `retry.backoff.ms`.
const BACKOFF: Duration = Duration::from_millis(100);
/// `request.timeout.ms`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// `delivery.timeout.ms`.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(40);
/// Large and small records alternate in runs of this many.
const BURST_RECORDS: u32 = 32;
/// Share of batches with a wrong checksum, for a producer that sends any.
const CORRUPT_SHARE: f64 = 0.1;

/// Produces unique values until stopped.
#[derive(Debug)]
pub struct Producer {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// Producer number, which makes its values unique.
    pub number: u32,
    /// The partition to produce to.
    pub partition: Partition,
    /// Acks and idempotence settings.
    pub guarantee: Guarantee,
    /// Mean pause between two rounds, in milliseconds.
    pub pause_ms: u64,
    /// Size to which the values of a burst are padded; 0 for no bursts.
    pub burst_bytes: usize,
    /// Whether some batches have a wrong checksum at the first attempt. The broker has to reject
    /// them, and the batches that are in flight behind them.
    pub corrupts: bool,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

#[derive(Debug)]
struct Batch {
    values: Vec<Value>,
    sequence: i32,
    since: Instant,
    /// Whether a broker may have appended it.
    uncertain: bool,
    /// Whether the next attempt has a wrong checksum.
    is_corrupt: bool,
}

/// Producer id, epoch and next sequence number.
#[derive(Clone, Copy, Debug)]
struct Session {
    fields: ProducerFields,
    next_sequence: i32,
}

enum ProduceOutcome {
    Acked(Option<i64>),
    Retry {
        uncertain: bool,
    },
    /// The broker's producer state does not match the client's.
    Fatal(ErrorCode),
}

impl Producer {
    /// Runs until stopped, then completes or abandons in-flight batches. If faults prevented any
    /// acknowledgement on the partition, continues until there is one.
    pub async fn run(mut self) {
        let mut next_value = 0;
        let mut window: VecDeque<Batch> = VecDeque::new();
        let mut session: Option<Session> = None;
        loop {
            let stopping = *self.stop.borrow();
            if stopping && window.is_empty() && self.history.has_acked(&self.partition) {
                return;
            }
            let Some(fields) = self.session(&mut session).await else { continue };
            if let Some(session) = session.as_mut().filter(|_| !stopping || window.is_empty()) {
                self.fill(&mut window, session, &mut next_value);
            }
            match self.round(&mut window, fields).await {
                Ok(()) => {
                    let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
                    tokio::time::sleep(pause).await;
                }
                Err(end) => {
                    self.router.invalidate_leader(&self.partition);
                    if let Some(code) = end {
                        self.history.sequence_lost(&self.partition, code, self.guarantee);
                    }
                    let expired =
                        window.front().is_some_and(|b| b.since.elapsed() > DELIVERY_TIMEOUT);
                    if end.is_some() || expired {
                        self.abandon(&mut window);
                        session = None;
                    }
                    tokio::time::sleep(BACKOFF).await;
                }
            }
        }
    }

    async fn session(&mut self, session: &mut Option<Session>) -> Option<ProducerFields> {
        if session.is_none() {
            let fields = match self.guarantee.idempotent {
                false => ProducerFields::NONE,
                true => match self.init_producer_id().await {
                    Ok(fields) => fields,
                    Err(NoResponse) => {
                        tokio::time::sleep(BACKOFF).await;
                        return None;
                    }
                },
            };
            *session = Some(Session { fields, next_sequence: self.first_sequence() });
        }
        session.map(|session| session.fields)
    }

    async fn init_producer_id(&mut self) -> Result<ProducerFields, NoResponse> {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        let response = self.router.send_to_any(INIT_VERSION, &request, REQUEST_TIMEOUT).await?;
        if response.error_code != ErrorCode::NONE {
            self.history.rejected("a producer id", response.error_code);
            return Err(NoResponse);
        }
        self.history.producer_id(response.producer_id, response.producer_epoch);
        Ok(ProducerFields {
            id: response.producer_id,
            epoch: response.producer_epoch,
            base_sequence: 0,
        })
    }

    /// In an aged partition, the sequence numbers soon wrap around.
    fn first_sequence(&self) -> i32 {
        let is_aged = self.history.origin(&self.partition) > 0;
        if is_aged { i32::MAX - (self.number * 37 % 100) as i32 } else { 0 }
    }

    fn fill(&self, window: &mut VecDeque<Batch>, session: &mut Session, next_value: &mut u32) {
        let random = self.router.random();
        let max = if self.guarantee.idempotent { random.within(1..WINDOW_MAX + 1) } else { 1 };
        // A leader accepts any sequence number from an unknown producer.
        let oldest = window.front().map_or(session.next_sequence, |first| first.sequence);
        let is_known = oldest != self.first_sequence();
        // A real producer reaches high sequence numbers only after the leader knows it.
        let max = if is_known || oldest == 0 { max } else { 1 };
        while (window.len() as u64) < max {
            let count = random.within(1..4);
            let values = (0..count).map(|_| {
                let value = Value { producer: self.number, number: *next_value };
                *next_value += 1;
                self.history.sent(&self.partition, value, self.guarantee);
                value
            });
            let values: Vec<Value> = values.collect();
            let sequence = session.next_sequence;
            session.next_sequence = sequence.wrapping_add(values.len() as i32) & i32::MAX;
            let is_corrupt = self.corrupts && is_known && random.chance(CORRUPT_SHARE);
            let since = Instant::now();
            window.push_back(Batch { values, sequence, since, uncertain: false, is_corrupt });
        }
    }

    /// Sends all batches in the window and processes the responses.
    async fn round(
        &mut self,
        window: &mut VecDeque<Batch>,
        fields: ProducerFields,
    ) -> Result<(), Option<ErrorCode>> {
        let connection = self.router.leader(&self.partition).await.map_err(|_| None)?;
        let mut responses: Vec<PendingResponse<ProduceRequest>> = Vec::new();
        let mut failed = None;
        for batch in window.iter_mut() {
            let mut request = self.request(batch, fields);
            if std::mem::take(&mut batch.is_corrupt) {
                corrupt(&mut request);
            }
            let sent =
                tokio::time::timeout(REQUEST_TIMEOUT, connection.send(VERSION, &request)).await;
            match sent {
                Ok(Ok(response)) => responses.push(response),
                _ => {
                    batch.uncertain = true;
                    failed = Some(None);
                    break;
                }
            }
        }
        let mut acked = Vec::new();
        let mut first = true;
        for (index, response) in responses.into_iter().enumerate() {
            let response = response.receive(REQUEST_TIMEOUT).await.ok();
            let response = response
                .as_ref()
                .and_then(|response| response.responses.first()?.partition_responses.first());
            let outcome = response.map_or(ProduceOutcome::Retry { uncertain: true }, |response| {
                classify(response, first)
            });
            match outcome {
                ProduceOutcome::Acked(offset) => {
                    self.history.acked(&self.partition, &window[index].values, offset);
                    acked.push(index);
                }
                ProduceOutcome::Retry { uncertain } => {
                    window[index].uncertain |= uncertain;
                    failed.get_or_insert(None);
                    first = false;
                }
                ProduceOutcome::Fatal(code) => {
                    failed = Some(failed.flatten().or(Some(code)));
                    first = false;
                }
            }
        }
        for index in acked.into_iter().rev() {
            window.remove(index);
        }
        failed.map_or(Ok(()), Err)
    }

    fn request(&self, batch: &Batch, fields: ProducerFields) -> ProduceRequest {
        let sequence = if self.guarantee.idempotent { batch.sequence } else { -1 };
        let producer = ProducerFields { base_sequence: sequence, ..fields };
        let options = BatchOptions { producer, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        for value in &batch.values {
            let mut text = value.to_string().into_bytes();
            if (value.number / BURST_RECORDS).is_multiple_of(2) {
                text.resize(self.burst_bytes.max(text.len()), b' ');
            }
            builder.append(value.timestamp_ms(), None, Some(&text));
        }
        produce_request(&self.partition, self.guarantee.acks, builder)
    }

    fn abandon(&self, window: &mut VecDeque<Batch>) {
        for batch in window.drain(..) {
            self.history.abandoned(&self.partition, &batch.values, batch.uncertain);
        }
    }
}

/// Sends a batch with `acks=all` once. After a failure the next request looks up the leader again.
pub(super) async fn produce_once(
    router: &mut Router,
    partition: &Partition,
    batch: BatchBuilder,
) -> Result<ErrorCode, NoResponse> {
    let request = produce_request(partition, -1, batch);
    let response = router.leader(partition).await?.call(VERSION, &request, REQUEST_TIMEOUT).await;
    let code = response.and_then(|response| {
        let topic = response.responses.first().ok_or(NoResponse)?;
        Ok(topic.partition_responses.first().ok_or(NoResponse)?.error_code)
    });
    if code != Ok(ErrorCode::NONE) {
        router.invalidate_leader(partition);
    }
    code
}

pub(super) fn produce_request(
    partition: &Partition,
    acks: i16,
    batch: BatchBuilder,
) -> ProduceRequest {
    let records = Some(batch.build().to_bytes());
    ProduceRequest {
        acks,
        timeout_ms: 5_000,
        topic_data: vec![TopicProduceData {
            name: partition.topic.to_string(),
            partition_data: vec![PartitionProduceData { index: partition.number, records }],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    }
}

/// Flips a bit in the last value. Only the checksum reveals that.
fn corrupt(request: &mut ProduceRequest) {
    let partitions = request.topic_data.iter_mut().flat_map(|topic| &mut topic.partition_data);
    for records in partitions.filter_map(|partition| partition.records.as_mut()) {
        let mut bytes = records.to_vec();
        // The last byte is the record's number of headers.
        if let [.., byte, _] = bytes.as_mut_slice() {
            *byte ^= 1;
        }
        *records = bytes.into();
    }
}

/// `first` is true if all earlier batches are acknowledged.
fn classify(response: &PartitionProduceResponse, first: bool) -> ProduceOutcome {
    match response.error_code {
        ErrorCode::NONE => ProduceOutcome::Acked(Some(response.base_offset)),
        ErrorCode::DUPLICATE_SEQUENCE_NUMBER => ProduceOutcome::Acked(None),
        code @ (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
        | ErrorCode::UNKNOWN_PRODUCER_ID
        | ErrorCode::INVALID_PRODUCER_EPOCH) => {
            if first {
                ProduceOutcome::Fatal(code)
            } else {
                ProduceOutcome::Retry { uncertain: true }
            }
        }
        ErrorCode::NOT_ENOUGH_REPLICAS => ProduceOutcome::Retry { uncertain: false },
        _ => ProduceOutcome::Retry { uncertain: true },
    }
}
