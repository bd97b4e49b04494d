//! An idempotent producer for one partition. Like Kafka's, it has up to five batches in flight and
//! retries failed batches one at a time, in sequence order.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::produce::ProduceResponse;
use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout_at};

use super::client::{Client, Leader, MetadataCache};
use super::connection::NoResponse;
use super::history::{Ack, History};
use super::record::Id;
use crate::kafka::{self, PRODUCE_VERSION};

/// `max.in.flight.requests.per.connection`, here for each partition.
const IN_FLIGHT: usize = 5;
/// `batch.size`.
const BATCH_BYTES: usize = 16 * 1024;

/// Records scheduled for a partition.
#[derive(Debug)]
pub(super) struct Due {
    /// The scheduled time of the first record.
    pub at: Instant,
    pub ids: Vec<Id>,
}

/// The producer of one partition.
pub(super) struct PartitionProducer {
    client: Arc<Client>,
    history: Arc<Mutex<History>>,
    partition: i32,
    record_bytes: usize,
    producer: (i64, i16),
    due: mpsc::UnboundedReceiver<Due>,
    next_sequence: i32,
    /// Unbatched records and their scheduled times.
    unbatched: VecDeque<(Instant, Id)>,
    /// Batches to retry, in sequence order.
    retry_queue: VecDeque<Batch>,
    in_flight: FuturesUnordered<BoxFuture<'static, Sent>>,
    /// Failed batches, held until no others are in flight.
    failed_batches: Vec<Batch>,
    hold: Option<SendPause>,
    /// A batch failed permanently, so the broker rejects all later sequence numbers.
    has_gap: bool,
}

struct Batch {
    sequence: i32,
    ids: Vec<Id>,
    bytes: Bytes,
    due: Instant,
    attempts: u32,
}

/// Pauses sending until a deadline or a leader change.
#[derive(Clone, Copy)]
struct SendPause {
    until: Instant,
    leader: Option<Leader>,
}

struct Sent {
    batch: Batch,
    leader: Leader,
    result: Result<ProduceResponse, NoResponse>,
}

impl PartitionProducer {
    /// Creates a producer for the records received on `due`.
    pub(super) fn new(
        client: &Arc<Client>,
        history: &Arc<Mutex<History>>,
        partition: i32,
        record_bytes: usize,
        producer: (i64, i16),
        due: mpsc::UnboundedReceiver<Due>,
    ) -> Self {
        Self {
            client: Arc::clone(client),
            history: Arc::clone(history),
            partition,
            record_bytes,
            producer,
            due,
            next_sequence: 0,
            unbatched: VecDeque::new(),
            retry_queue: VecDeque::new(),
            in_flight: FuturesUnordered::new(),
            failed_batches: Vec::new(),
            hold: None,
            has_gap: false,
        }
    }

    /// Runs until the channel closes and every record is acknowledged or has failed.
    pub(super) async fn run(mut self) {
        let mut views = self.client.view();
        let mut open = true;
        loop {
            self.dispatch();
            let idle = self.retry_queue.is_empty() && self.in_flight.is_empty();
            if idle && self.unbatched.is_empty() && !open {
                return;
            }
            tokio::select! {
                biased;
                Some(sent) = self.in_flight.next(), if !self.in_flight.is_empty() => {
                    self.handle_response(sent);
                }
                () = unpaused(&mut views, self.hold, self.partition), if self.hold.is_some() => {
                    self.hold = None;
                }
                due = self.due.recv(), if open => match due {
                    Some(due) => self.unbatched.extend(due.ids.iter().map(|id| (due.at, *id))),
                    None => open = false,
                },
            }
        }
    }

    fn dispatch(&mut self) {
        while self.hold.is_none() && self.failed_batches.is_empty() {
            // Retries are sent one at a time.
            let limit = if self.retry_queue.is_empty() { IN_FLIGHT } else { 1 };
            let is_drained = self.retry_queue.is_empty() && self.unbatched.is_empty();
            if is_drained || self.in_flight.len() >= limit {
                return;
            }
            let Some(leader) = self.client.leader(self.partition) else {
                self.client.request_metadata();
                self.pause(0, None);
                return;
            };
            let Some(batch) = self.retry_queue.pop_front().or_else(|| self.build()) else { return };
            let client = Arc::clone(&self.client);
            let partition = self.partition;
            self.in_flight.push(Box::pin(async move {
                let request =
                    kafka::produce_request(client.topic(), partition, batch.bytes.clone());
                let result = client.call(leader.id, &request, PRODUCE_VERSION).await;
                Sent { batch, leader, result }
            }));
        }
    }

    /// Builds a batch from pending records, up to [`BATCH_BYTES`].
    fn build(&mut self) -> Option<Batch> {
        let (due, _) = *self.unbatched.front()?;
        let (id, epoch) = self.producer;
        let fields = ProducerFields { id, epoch, base_sequence: self.next_sequence };
        let mut builder =
            BatchBuilder::new(BatchOptions { producer: fields, ..BatchOptions::default() });
        let now = kafka::now_ms();
        let mut ids = Vec::new();
        while builder.uncompressed_size() + self.record_bytes < BATCH_BYTES || ids.is_empty() {
            let Some((_, id)) = self.unbatched.pop_front() else { break };
            builder.append(now, Some(&id.key.to_be_bytes()), Some(&id.value(self.record_bytes)));
            ids.push(id);
        }
        let sequence = self.next_sequence;
        self.next_sequence += builder.count();
        Some(Batch { sequence, bytes: builder.build().to_bytes(), ids, due, attempts: 0 })
    }

    fn handle_response(&mut self, sent: Sent) {
        let Sent { batch, leader, result } = sent;
        let code = match &result {
            Ok(response) => match kafka::acknowledged(response) {
                Ok(offset) => return self.acked(&batch, Some(offset)),
                Err(ErrorCode::DUPLICATE_SEQUENCE_NUMBER) => return self.acked(&batch, None),
                Err(code) => Some(code),
            },
            Err(NoResponse) => None,
        };
        if let Ok(response) = &result {
            self.update_leader(response);
        }
        self.client.request_metadata();
        let is_first = self.is_oldest(&batch);
        let out_of_order = code == Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
        // Batches after a failed batch are rejected as out of order until it is appended.
        let may_retry = code.is_none_or(ErrorCode::is_retriable) || (out_of_order && !is_first);
        let timeouts = self.client.timeouts();
        if !may_retry || batch.due.elapsed() > timeouts.delivery {
            self.lock().failed(&batch.ids);
            if let Some(code) = code.filter(|_| !may_retry && !self.has_gap) {
                let (partition, sequence) = (self.partition, batch.sequence);
                self.lock()
                    .record_violation(format!("{code:?} for {partition} sequence {sequence}"));
            }
            self.has_gap = true;
        } else {
            self.failed_batches.push(Batch { attempts: batch.attempts + 1, ..batch });
        }
        if self.in_flight.is_empty() {
            self.requeue_failed(leader);
        }
    }

    /// Moves failed batches to the front of the retry queue, once nothing is in flight.
    fn requeue_failed(&mut self, leader: Leader) {
        self.failed_batches.sort_by_key(|batch| std::cmp::Reverse(batch.sequence));
        let attempts = self.failed_batches.iter().map(|batch| batch.attempts).max();
        for batch in self.failed_batches.drain(..) {
            self.retry_queue.push_front(batch);
        }
        if let Some(attempts) = attempts {
            let now = self.client.leader(self.partition);
            if now.is_none_or(|now| now == leader) {
                self.pause(attempts - 1, Some(leader));
            }
        }
    }

    fn acked(&mut self, batch: &Batch, offset: Option<i64>) {
        let ack = Ack {
            partition: self.partition,
            due: batch.due.into_std(),
            at: std::time::Instant::now(),
            records: u32::try_from(batch.ids.len()).unwrap_or(u32::MAX),
        };
        self.lock().acked(ack, &batch.ids, offset.filter(|offset| *offset >= 0));
        if self.in_flight.is_empty() && !self.failed_batches.is_empty() {
            let leader = self.client.leader(self.partition).unwrap_or(Leader { id: -1, epoch: -1 });
            self.requeue_failed(leader);
        }
    }

    fn update_leader(&self, response: &ProduceResponse) {
        for result in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
            let leader = &result.current_leader;
            if leader.leader_id >= 0 {
                let leader = Leader { id: leader.leader_id, epoch: leader.leader_epoch };
                self.client.update_leader(result.index, leader);
            }
        }
    }

    fn is_oldest(&self, batch: &Batch) -> bool {
        self.failed_batches.iter().all(|other| other.sequence > batch.sequence)
            && self.in_flight.is_empty()
    }

    fn pause(&mut self, attempts: u32, leader: Option<Leader>) {
        let until = Instant::now() + self.client.timeouts().retry.delay(attempts);
        self.hold = Some(SendPause { until, leader });
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, History> {
        self.history.lock().unpoisoned()
    }
}

async fn unpaused(
    views: &mut watch::Receiver<MetadataCache>,
    hold: Option<SendPause>,
    partition: i32,
) {
    let Some(hold) = hold else { return };
    let moved = views.wait_for(|view| {
        let leader = view.leader(partition);
        leader.is_some() && leader != hold.leader
    });
    // The timeout also ends the pause.
    let _ignored = timeout_at(hold.until, moved).await;
}
