//! Produces record batches, with one request for all partitions of a leader.

mod ids;
mod queue;
mod split;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::ProduceRequest;
use barnabas_wire::api::produce::{PartitionProduceData, TopicProduceData};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep, sleep_until};

use self::queue::Queue;
pub use self::queue::{Appended, Delivery, Failure, Produced};
use super::Client;
use super::error::{ClientError, Result};
use super::retry::RETRY_BACKOFF;
use crate::PeerAddress;

/// Requests above 2 MiB share a small pool in the broker. A larger batch is sent alone.
const REQUEST_BYTES: usize = 2_000_000;
/// How often a throttled producer checks whether its caller still waits.
const THROTTLE_STEP: Duration = Duration::from_secs(1);

/// Partitions whose next batches may share a request.
type Group<'q> = Vec<&'q mut Queue>;

/// Writes to one topic, and learns which batches are too large for it.
#[derive(Debug)]
pub struct Producer<'a> {
    client: &'a Client,
    topic: &'a str,
    delivery: Delivery,
    /// The size of the smallest batch of several records that was rejected as too large.
    rejected_bytes: AtomicUsize,
}

impl Client {
    /// Creates a producer. All producers of a client share its connections and producer IDs.
    #[must_use]
    pub fn producer<'a>(&'a self, topic: &'a str, delivery: Delivery) -> Producer<'a> {
        Producer { client: self, topic, delivery, rejected_bytes: AtomicUsize::new(usize::MAX) }
    }

    /// Sends one batch with [`Delivery::Leader`] if `acks` is 1, or else with [`Delivery::All`].
    pub async fn produce(&self, topic: &str, index: i32, batch: Bytes, acks: i16) -> Result<()> {
        let delivery = if acks == 1 { Delivery::Leader } else { Delivery::All };
        self.producer(topic, delivery).send_one(index, batch).await.map(drop)
    }
}

impl Producer<'_> {
    /// Sends one batch, and returns the acknowledgement of its first records. If the batch has to
    /// be split, an error applies to only one of its parts.
    pub async fn send_one(&self, index: i32, batch: Bytes) -> Result<Appended> {
        let produced = self.send(BTreeMap::from([(index, vec![batch])])).await;
        let Produced { appended, failure } = produced.into_values().next().unwrap_or_default();
        let missing = || ClientError::InvalidResponse("no acknowledgement".to_owned());
        failure.map_or_else(|| appended.first().copied().ok_or_else(missing), |it| Err(it.error))
    }

    /// Sends each partition's batches in order, until one fails. Other partitions continue. A batch
    /// that is too large for the topic is split.
    ///
    /// Concurrent calls are not ordered. Cancellation does not affect later batches.
    pub async fn send(&self, batches: BTreeMap<i32, Vec<Bytes>>) -> BTreeMap<i32, Produced> {
        self.send_while(batches, &|| true).await
    }

    /// Like [`Producer::send`], but starts no batch once `may_start` returns false.
    pub async fn send_while(
        &self,
        batches: BTreeMap<i32, Vec<Bytes>>,
        may_start: &(dyn Fn() -> bool + Sync),
    ) -> BTreeMap<i32, Produced> {
        let is_idempotent = match self.delivery {
            Delivery::Leader => false,
            Delivery::All => Box::pin(self.client.has_producer_id()).await,
            Delivery::Idempotent => true,
        };
        let mut queues = Vec::with_capacity(batches.len());
        for (index, batches) in batches {
            let partition = (self.topic.to_owned(), index);
            queues.push(Queue::new(partition, &batches, self.delivery, is_idempotent));
        }
        let mut steps = FuturesUnordered::new();
        steps.push(self.step(queues.iter_mut().collect(), may_start));
        while let Some(groups) = steps.next().await {
            for group in groups {
                steps.push(self.step(group, may_start));
            }
        }
        drop(steps);
        queues.into_iter().map(|queue| (queue.partition.1, queue.produced)).collect()
    }

    /// Sends one request for the group, or else divides the group. Returns the groups that
    /// continue, each at its own pace, so that a slow leader delays only its partitions.
    async fn step<'q>(
        &self,
        mut group: Group<'q>,
        may_start: &(dyn Fn() -> bool + Sync),
    ) -> Vec<Group<'q>> {
        if group.iter().any(|queue| queue.needs_backoff()) {
            sleep(RETRY_BACKOFF).await;
        }
        let may_start = self.await_quota(may_start).await;
        let rejected_bytes = self.rejected_bytes.load(Ordering::Relaxed);
        group.retain_mut(|queue| queue.prepare(may_start, rejected_bytes));
        let mut groups = self.route(group).await;
        if groups.len() == 1
            && let Some((Some(leader), group)) = groups.iter_mut().next()
        {
            self.claim_slots(group).await;
            // The rest follows later, because a request behind a throttled one could time out.
            let count = fitting(group);
            self.begin_batches(&mut group[..count]).await;
            self.request(leader, &mut group[..count]).await;
            group.rotate_left(count);
        }
        let unfinished = |(_, mut group): (_, Group<'q>)| {
            group.retain(|queue| queue.has_batches());
            (!group.is_empty()).then_some(group)
        };
        groups.into_iter().filter_map(unfinished).collect()
    }

    /// Waits out a throttle, during which a request could time out unread (KIP-219).
    /// Returns whether batches may start.
    async fn await_quota(&self, may_start: &(dyn Fn() -> bool + Sync)) -> bool {
        while may_start() {
            let now = Instant::now();
            match self.client.throttled_until() {
                Some(until) if until > now => sleep_until(until.min(now + THROTTLE_STEP)).await,
                _ => return true,
            }
        }
        false
    }

    /// Divides a group by leader. Partitions without a known leader count a failed attempt.
    async fn route<'q>(&self, group: Group<'q>) -> BTreeMap<Option<PeerAddress>, Group<'q>> {
        let started = Instant::now();
        let indexes: Vec<i32> = group.iter().map(|queue| queue.partition.1).collect();
        let leaders = self.client.leaders_of(self.topic, &indexes).await;
        let mut groups = BTreeMap::<_, Group<'q>>::new();
        for (queue, leader) in group.into_iter().zip(leaders) {
            let leader = leader.map_err(|error| self.on_error(queue, error, started)).ok();
            groups.entry(leader).or_default().push(queue);
        }
        groups
    }

    /// Takes the free producer slots. Waits for one only while the group holds none, so concurrent
    /// calls cannot deadlock. Partitions without a slot join a later request.
    async fn claim_slots(&self, group: &mut Group<'_>) {
        let producers = &self.client.producers;
        group.iter_mut().for_each(|queue| queue.try_claim(producers));
        if group.iter().all(|queue| queue.needs_slot())
            && let Some(first) = group.first_mut()
        {
            first.claim(producers).await;
            group.iter_mut().for_each(|queue| queue.try_claim(producers));
        }
    }

    /// Assigns sequence numbers. If no producer ID is available, the new batches fail together.
    async fn begin_batches(&self, group: &mut [&mut Queue]) {
        let mut outcome = Ok(());
        for queue in group {
            let Some(claim) = queue.unbegun_claim() else { continue };
            if outcome.is_ok() {
                let fields = self.client.begin_batch(claim.slot, &mut claim.sequence).await;
                outcome = fields.map(|fields| claim.fields = Some(fields));
            }
            if let Err(error) = &outcome {
                queue.fail(error.clone());
            }
        }
    }

    async fn request(&self, leader: &PeerAddress, group: &mut [&mut Queue]) {
        let (mut sent, mut partition_data) = (Vec::new(), Vec::new());
        for queue in group {
            if let records @ Some(_) = queue.records() {
                partition_data.push(PartitionProduceData { index: queue.partition.1, records });
                sent.push(queue);
            }
        }
        if sent.is_empty() {
            return;
        }
        let name = self.topic.to_owned();
        let request = ProduceRequest {
            transactional_id: None,
            acks: if self.delivery == Delivery::Leader { 1 } else { -1 },
            timeout_ms: self.client.config.operation_timeout_ms,
            topic_data: vec![TopicProduceData { name, partition_data, ..Default::default() }],
        };
        let started = Instant::now();
        // Later versions identify topics by ID.
        let mut responses = self.client.send_in(leader, 3, 12, request).await.map(|response| {
            let partitions = response.responses.into_iter().flat_map(|it| it.partition_responses);
            partitions.map(|it| (it.index, it)).collect::<BTreeMap<_, _>>()
        });
        for queue in sent {
            let outcome = match responses.as_mut().map(|all| all.remove(&queue.partition.1)) {
                Ok(Some(response)) => queue.on_response(response),
                Ok(None) => Err(queue
                    .rejection(ErrorCode::REQUEST_TIMED_OUT, "the response omits the partition")),
                // Nothing was sent, and another leader is likely to be elected soon.
                Err(error @ ClientError::Unreachable(_)) => {
                    Err(queue.rejection(ErrorCode::LEADER_NOT_AVAILABLE, error))
                }
                Err(error) => Err(error.clone()),
            };
            if let Err(error) = outcome {
                self.on_error(queue, error, started);
            }
        }
    }

    fn on_error(&self, queue: &mut Queue, error: ClientError, started: Instant) {
        self.client.leaders.lock().unpoisoned().invalidate(self.topic, queue.partition.1);
        if queue.should_split(&error) {
            self.rejected_bytes.fetch_min(queue.batch_bytes(), Ordering::Relaxed);
        }
        queue.on_error(error, started);
    }
}

/// The number of partitions, from the first on, whose next batches share a request.
fn fitting(group: &[&mut Queue]) -> usize {
    let mut bytes = 0;
    let fits = |queue: &&&mut Queue| {
        let is_first = bytes == 0;
        bytes += queue.batch_bytes();
        is_first || bytes <= REQUEST_BYTES
    };
    group.iter().take_while(fits).count()
}
