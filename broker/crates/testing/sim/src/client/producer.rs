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

use super::connection::Answer;
use super::{Lost, Router};
use crate::history::{Guarantee, History, Partition, Value};

const VERSION: i16 = 9;
const INIT_VERSION: i16 = 4;
/// `max.in.flight.requests.per.connection` of an idempotent producer.
const WINDOW_MAX: u64 = 5;
/// `retry.backoff.ms`, about.
const BACKOFF: Duration = Duration::from_millis(100);
/// `request.timeout.ms`.
const REQUEST: Duration = Duration::from_secs(10);
/// `delivery.timeout.ms`.
const DELIVERY: Duration = Duration::from_secs(40);
/// Large and small records alternate in runs of this many.
const BURST_RECORDS: u32 = 32;
/// Share of batches with a wrong checksum, for a producer that sends any.
const CORRUPT_SHARE: f64 = 0.1;

/// Produces values that are never repeated, until it is stopped.
#[derive(Debug)]
pub struct Producer {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down what it did.
    pub history: Arc<History>,
    /// Its number; makes its values unique.
    pub number: u32,
    /// The partition that it writes to.
    pub partition: Partition,
    /// What it asks for.
    pub guarantee: Guarantee,
    /// Mean pause between two rounds, ms.
    pub pause_ms: u64,
    /// Size to which the values of a burst are padded; 0 for no bursts.
    pub burst_bytes: usize,
    /// Whether some batches have a wrong checksum at the first attempt. The broker has to reject
    /// them, and the batches that are in flight behind them.
    pub corrupts: bool,
    /// Says when to stop.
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

/// Producer id and epoch, and what follows in sequence.
#[derive(Clone, Copy, Debug)]
struct Session {
    fields: ProducerFields,
    next_sequence: i32,
}

enum Verdict {
    Acked(Option<i64>),
    Retry {
        uncertain: bool,
    },
    /// The broker does not know this producer as it should.
    Fatal(ErrorCode),
}

impl Producer {
    /// Runs until stopped; what is in flight then is still finished or given up. If the faults
    /// kept the partition from acknowledging anything, the producer continues until it does.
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
                    self.router.forget_leader(&self.partition);
                    if let Some(code) = end {
                        self.history.sequence_lost(&self.partition, code, self.guarantee);
                    }
                    let expired = window.front().is_some_and(|b| b.since.elapsed() > DELIVERY);
                    if end.is_some() || expired {
                        self.give_up(&mut window);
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
                    Err(Lost) => {
                        tokio::time::sleep(BACKOFF).await;
                        return None;
                    }
                },
            };
            *session = Some(Session { fields, next_sequence: 0 });
        }
        session.map(|session| session.fields)
    }

    async fn init_producer_id(&mut self) -> Result<ProducerFields, Lost> {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        let response = self.router.any(INIT_VERSION, &request, REQUEST).await?;
        if response.error_code != ErrorCode::NONE {
            self.history.refused("a producer id", response.error_code);
            return Err(Lost);
        }
        self.history.producer_id(response.producer_id, response.producer_epoch);
        Ok(ProducerFields {
            id: response.producer_id,
            epoch: response.producer_epoch,
            base_sequence: 0,
        })
    }

    fn fill(&self, window: &mut VecDeque<Batch>, session: &mut Session, next_value: &mut u32) {
        let random = self.router.random();
        let max = if self.guarantee.idempotent { random.within(1..WINDOW_MAX + 1) } else { 1 };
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
            session.next_sequence += i32::try_from(values.len()).unwrap_or(0);
            // A leader accepts any sequence from a producer of which it has no batch yet.
            let is_known = window.front().map_or(sequence, |first| first.sequence) > 0;
            let is_corrupt = self.corrupts && is_known && random.chance(CORRUPT_SHARE);
            let since = Instant::now();
            window.push_back(Batch { values, sequence, since, uncertain: false, is_corrupt });
        }
    }

    /// Sends everything in the window and takes the answers.
    async fn round(
        &mut self,
        window: &mut VecDeque<Batch>,
        fields: ProducerFields,
    ) -> Result<(), Option<ErrorCode>> {
        let connection = self.router.leader(&self.partition).await.map_err(|_| None)?;
        let mut answers: Vec<Answer<ProduceRequest>> = Vec::new();
        let mut failed = None;
        for batch in window.iter_mut() {
            let mut request = self.request(batch, fields);
            if std::mem::take(&mut batch.is_corrupt) {
                corrupt(&mut request);
            }
            let sent = tokio::time::timeout(REQUEST, connection.send(VERSION, &request)).await;
            match sent {
                Ok(Ok(answer)) => answers.push(answer),
                _ => {
                    batch.uncertain = true;
                    failed = Some(None);
                    break;
                }
            }
        }
        let mut acked = Vec::new();
        let mut first = true;
        for (index, answer) in answers.into_iter().enumerate() {
            let answer = answer.receive(REQUEST).await.ok();
            let answer = answer
                .as_ref()
                .and_then(|answer| answer.responses.first()?.partition_responses.first());
            let verdict =
                answer.map_or(Verdict::Retry { uncertain: true }, |answer| judge(answer, first));
            match verdict {
                Verdict::Acked(offset) => {
                    self.history.acked(&self.partition, &window[index].values, offset);
                    acked.push(index);
                }
                Verdict::Retry { uncertain } => {
                    window[index].uncertain |= uncertain;
                    failed.get_or_insert(None);
                    first = false;
                }
                Verdict::Fatal(code) => {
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

    fn give_up(&self, window: &mut VecDeque<Batch>) {
        for batch in window.drain(..) {
            self.history.gave_up(&self.partition, &batch.values, batch.uncertain);
        }
    }
}

/// Sends a batch with `acks=all` once. After a failure the next request looks up the leader again.
pub(super) async fn produce_once(
    router: &mut Router,
    partition: &Partition,
    batch: BatchBuilder,
) -> Result<ErrorCode, Lost> {
    let request = produce_request(partition, -1, batch);
    let response = router.leader(partition).await?.call(VERSION, &request, REQUEST).await;
    let code = response.and_then(|response| {
        let topic = response.responses.first().ok_or(Lost)?;
        Ok(topic.partition_responses.first().ok_or(Lost)?.error_code)
    });
    if code != Ok(ErrorCode::NONE) {
        router.forget_leader(partition);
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

/// `first`: everything before it in sequence is acknowledged.
fn judge(answer: &PartitionProduceResponse, first: bool) -> Verdict {
    match answer.error_code {
        ErrorCode::NONE => Verdict::Acked(Some(answer.base_offset)),
        ErrorCode::DUPLICATE_SEQUENCE_NUMBER => Verdict::Acked(None),
        code @ (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
        | ErrorCode::UNKNOWN_PRODUCER_ID
        | ErrorCode::INVALID_PRODUCER_EPOCH) => {
            if first {
                Verdict::Fatal(code)
            } else {
                Verdict::Retry { uncertain: true }
            }
        }
        ErrorCode::NOT_ENOUGH_REPLICAS => Verdict::Retry { uncertain: false },
        _ => Verdict::Retry { uncertain: true },
    }
}
