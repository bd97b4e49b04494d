//! Fetches records within the [`ScanLimits`](crate::ScanLimits).
//!
//! Unlike the client's `Fetcher`, a reader has one response in memory, processes it off the I/O
//! threads, and continues with the other partitions if one fails.

use std::collections::BTreeMap;
use std::mem;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::cluster::{
    AbortedFilter, Client, ClientError, EARLIEST, FetchOptions, FetchedPartitions, Isolation,
    LATEST, Metadata, Partition, Rejection,
};
use barnabas_client::{PeerAddress, PeerError, ResponseBudget};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::{ErrorCode, FrameError, Records};
use bytes::Bytes;
use futures::future::join_all;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::backend::Backend;
use crate::batches::{Span, TOO_LARGE, Traversal, Visitor};
use crate::decoding::Decoder;
use crate::limits::Slot;
use crate::query::{TIMEOUT, error_text, explain, timed};
use crate::source::SourceError;

/// `fetch.max.bytes`.
pub(crate) const FETCH_BYTES: i32 = 1 << 20;
const FETCH_PARTITIONS_MAX: usize = 200;
/// Only existing offsets are fetched, so a broker waits only for its storage.
const FETCH_WAIT: Duration = Duration::from_millis(500);
const EMPTY_BACKOFF: Duration = Duration::from_millis(50);
/// How long a response may keep its slot while schemas are looked up.
const SCHEMA_WAIT: Duration = Duration::from_millis(250);
/// How long the search for the end of an oversized batch may start new fetches.
const PROBE_TIME: Duration = Duration::from_secs(1);
/// Metadata refreshes per request, after leader changes.
const REFRESHES_MAX: usize = 3;
pub(crate) const TRUNCATED: &str = "The log was truncated. Start again.";
pub(crate) const DELAYED: &str = "A quota or slow storage delays reading. Try again.";
const PERMISSION: &str = "Read on this topic";

/// Keeps a user's connections between fetches. One client suffices, because an owner has one slot.
#[derive(Debug, Default)]
pub(crate) struct Readers(Mutex<Option<Box<Client>>>);

impl Readers {
    /// The caller must hold the owner's slot.
    pub(crate) fn take(&self, backend: &Backend) -> Box<Client> {
        let idle = self.0.lock().unpoisoned().take();
        idle.unwrap_or_else(|| {
            let budget = ResponseBudget::new(backend.limits.response_bytes, 4 * TIMEOUT);
            Box::new((backend.connect)(Some(budget)))
        })
    }

    pub(crate) fn put(&self, client: Box<Client>) {
        *self.0.lock().unpoisoned() = Some(client);
    }
}

/// Reads one topic for one request.
pub(crate) struct Reader<'a, V> {
    backend: &'a Backend,
    readers: &'a Readers,
    topic: &'a str,
    metadata: Metadata,
    refreshes: usize,
    /// The last stable offsets by partition.
    stable: BTreeMap<i32, i64>,
    fetch_partitions_max: usize,
    pub topic_id: String,
    pub partitions: Vec<i32>,
    /// `max.partition.fetch.bytes`.
    pub partition_bytes: i32,
    pub traversal: Traversal<V>,
    /// The partitions that failed, with the cause. A later request may succeed.
    pub unavailable: BTreeMap<i32, String>,
    pub throttled_until: Option<Instant>,
}

/// Indexes of spans by partition.
type Requested = BTreeMap<i32, usize>;

impl<'a, V: Visitor> Reader<'a, V> {
    /// Selects one partition, or all.
    pub(crate) async fn open(
        backend: &'a Backend,
        readers: &'a Readers,
        topic: &'a str,
        partition: Option<i32>,
    ) -> Result<Self, SourceError> {
        let topics = [topic.to_owned()];
        let metadata = timed(backend.client.metadata(Some(&topics))).await;
        let metadata = metadata.map_err(|error| explain(&error, PERMISSION))?;
        let found = metadata.topic(topic).map_err(|error| explain(&error, PERMISSION))?;
        let mut partitions: Vec<i32> =
            found.partitions.iter().map(|it| it.partition_index).collect();
        partitions.retain(|it| partition.is_none_or(|wanted| wanted == *it));
        if partitions.is_empty() {
            return Err(SourceError::not_found("Partition"));
        }
        let decoder = Decoder::new(backend.schemas.is_some());
        Ok(Self {
            backend,
            readers,
            topic,
            topic_id: found.topic_id.to_string(),
            metadata,
            refreshes: 0,
            stable: BTreeMap::new(),
            fetch_partitions_max: FETCH_PARTITIONS_MAX,
            partitions,
            partition_bytes: FETCH_BYTES / 8,
            traversal: Traversal { decoder, ..Traversal::default() },
            unavailable: BTreeMap::new(),
            throttled_until: None,
        })
    }

    /// Looks up a timestamp as `Client::offsets` does. Omits the unavailable partitions.
    pub(crate) async fn offsets(&mut self, partitions: &[i32], time: i64) -> BTreeMap<i32, i64> {
        self.list_offsets(partitions, time, Isolation::Uncommitted).await
    }

    pub(crate) async fn list_offsets(
        &mut self,
        partitions: &[i32],
        time: i64,
        isolation: Isolation,
    ) -> BTreeMap<i32, i64> {
        let mut by_leader: BTreeMap<i32, BTreeMap<Partition, i64>> = BTreeMap::new();
        for partition in partitions {
            if let Some(leader) = self.leader(*partition) {
                let times = by_leader.entry(leader.id).or_default();
                times.insert((self.topic.to_owned(), *partition), time);
            }
        }
        let (client, mut lookups) = (&self.backend.client, Vec::new());
        for times in by_leader.values() {
            lookups.push(timed(client.offsets(&self.metadata, times, isolation)));
        }
        let results = join_all(lookups).await;
        let mut offsets = BTreeMap::new();
        for (times, result) in by_leader.values().zip(results) {
            match result {
                Ok(found) => offsets.extend(found.into_iter().map(|(it, offset)| (it.1, offset))),
                Err(error) => {
                    self.unavailable.extend(times.keys().map(|it| (it.1, error_text(&error))));
                }
            }
        }
        offsets
    }

    /// Reads the spans until the visitor needs no more. Starts no fetch after `deadline`, which
    /// slow lookups extend, because every request would otherwise end without progress.
    pub(crate) async fn read(&mut self, mut deadline: Instant) -> Result<(), SourceError> {
        let started = Instant::now();
        let partitions = self.lacking_stable_offset();
        let stable = self.list_offsets(&partitions, LATEST, Isolation::Committed).await;
        self.stable.extend(stable);
        deadline += started.elapsed();
        while let Some((leader, requested)) = self.select() {
            // A throttled user waits without a slot.
            let now = Instant::now();
            let start = self.throttled_until.map_or(now, |until| until.max(now));
            if start >= deadline {
                break;
            }
            if start > now {
                sleep_until(start).await;
            }
            let slot = self.backend.limits.slot(&self.backend.owner).await?;
            let Some(response) = Box::pin(self.fetch(&leader, &requested)).await else { continue };
            let (out_of_range, has_moved) = self.accept(response, &requested)?;
            let is_empty = !self.traversal.has_fetched();
            Box::pin(self.process(Arc::new(slot), &mut deadline)).await?;
            if has_moved {
                self.refreshes += 1;
                let topics = [self.topic.to_owned()];
                if let Ok(metadata) = timed(self.backend.client.metadata(Some(&topics))).await {
                    self.metadata = metadata;
                }
            }
            if !out_of_range.is_empty() {
                self.skip_deleted(&out_of_range, &requested).await;
            } else if is_empty {
                sleep_until(now + EMPTY_BACKOFF).await;
            }
        }
        Ok(())
    }

    /// Reads the only span from `batch`, instead of fetching it.
    pub(crate) async fn read_batch(&mut self, batch: &Bytes) -> Result<(), SourceError> {
        let mut deadline = Instant::now() + TIMEOUT;
        while self.traversal.wants(&self.traversal.spans[0]) {
            let slot = self.backend.limits.slot(&self.backend.owner).await?;
            self.traversal.spans[0].fetched = batch.clone();
            Box::pin(self.process(Arc::new(slot), &mut deadline)).await?;
        }
        Ok(())
    }

    fn lacking_stable_offset(&self) -> Vec<i32> {
        let unread = self.traversal.spans.iter().filter(|span| !span.offsets.is_empty());
        unread.map(|span| span.partition).filter(|it| !self.stable.contains_key(it)).collect()
    }

    /// Only `read_committed` lists aborted transactions, but it stops at the last stable offset.
    fn isolation(&self, span: &Span) -> Isolation {
        match self.stable.get(&span.partition) {
            Some(stable) if span.offsets.start < *stable => Isolation::Committed,
            _ => Isolation::Uncommitted,
        }
    }

    /// Returns `None` if the partition is unavailable.
    fn leader(&mut self, partition: i32) -> Option<&PeerAddress> {
        match self.metadata.leader(self.topic, partition) {
            Ok(leader) => (!self.unavailable.contains_key(&partition)).then_some(leader),
            Err(error) => {
                self.unavailable.insert(partition, error_text(&error));
                None
            }
        }
    }

    /// Selects the span that has waited longest, and others with the same leader and isolation.
    fn select(&mut self) -> Option<(PeerAddress, Requested)> {
        self.traversal.spans.sort_by_key(|span| span.turns);
        let mut selected: Option<PeerAddress> = None;
        let mut first_isolation = None;
        let mut requested = Requested::new();
        for index in 0..self.traversal.spans.len() {
            let partition = self.traversal.spans[index].partition;
            let isolation = self.isolation(&self.traversal.spans[index]);
            if requested.len() < self.fetch_partitions_max
                && self.traversal.wants(&self.traversal.spans[index])
                && let Some(leader) = self.leader(partition)
                && selected.get_or_insert_with(|| leader.clone()).id == leader.id
                && *first_isolation.get_or_insert(isolation) == isolation
            {
                requested.insert(partition, index);
            }
        }
        Some((selected?, requested))
    }

    /// The options of a fetch that starts with this span.
    fn options(&self, span: &Span) -> FetchOptions {
        FetchOptions {
            wait: FETCH_WAIT,
            partition_bytes: self.partition_bytes,
            timeout: Some(TIMEOUT),
            ..FetchOptions::new(self.isolation(span), FETCH_BYTES)
        }
    }

    fn positions(&self, requested: &Requested) -> Vec<(Partition, i64)> {
        let spans = self.traversal.spans.iter().filter(|it| requested.contains_key(&it.partition));
        spans.map(|it| ((self.topic.to_owned(), it.partition), it.offsets.start)).collect()
    }

    /// Returns `None` after recording a throttle or a failure. Cancellation drops the client.
    async fn fetch(
        &mut self,
        leader: &PeerAddress,
        requested: &Requested,
    ) -> Option<FetchedPartitions> {
        let first = *requested.values().min()?;
        let client = self.readers.take(self.backend);
        let mut result = None;
        if !is_throttled(&client) {
            let options = self.options(&self.traversal.spans[first]);
            result = Some(client.fetch(leader, self.positions(requested), options).await);
        }
        if let Some(size) = result.as_ref().and_then(oversized) {
            // The batch may belong to any of the partitions, so fetch them one by one.
            self.fetch_partitions_max = 1;
            if requested.len() == 1 {
                let next = Box::pin(self.find_batch_end(&client, leader, first, size)).await;
                self.traversal.skip(first, next, TOO_LARGE);
            }
            self.traversal.spans[first].turns += 1;
            result = None;
        }
        self.throttled_until = client.throttled_until();
        self.readers.put(client);
        let result = result?;
        self.traversal.spans[first].turns += 1;
        match result {
            Ok(response) => return Some(response),
            Err(error) => {
                for (partition, index) in requested {
                    self.unavailable.insert(*partition, error_text(&error));
                    self.traversal.spans[*index].turns = usize::MAX;
                }
            }
        }
        None
    }

    /// Bisects for the end of the oversized batch at the start of a span. Only the response's size
    /// identifies the batch, so the stride grows slowly: a later batch may have the same size.
    async fn find_batch_end(
        &self,
        client: &Client,
        leader: &PeerAddress,
        index: usize,
        size: usize,
    ) -> i64 {
        let span = &self.traversal.spans[index];
        let (mut inside, mut outside) = (span.offsets.start, span.offsets.end);
        let deadline = Instant::now() + PROBE_TIME;
        while outside - inside > 1 && Instant::now() < deadline && !is_throttled(client) {
            let stride = (inside - span.offsets.start) / 4;
            let offset = inside + stride.clamp(1, (outside - inside) / 2);
            let positions = vec![((self.topic.to_owned(), span.partition), offset)];
            let result = client.fetch(leader, positions, self.options(span)).await;
            if oversized(&result) == Some(size) {
                inside = offset;
            } else {
                outside = offset;
            }
        }
        inside + 1
    }

    /// Moves the batches to their spans. Returns the partitions whose offset is out of range, and
    /// whether a leader has moved.
    fn accept(
        &mut self,
        response: FetchedPartitions,
        requested: &Requested,
    ) -> Result<(Vec<i32>, bool), SourceError> {
        let (mut out_of_range, mut has_moved) = (Vec::new(), false);
        for ((_, partition), data) in response {
            let Some(index) = requested.get(&partition) else { continue };
            match Rejection::check(self.topic, data.error_code, None) {
                Ok(()) => {
                    let records = data.records.as_ref().and_then(Records::bytes);
                    let isolation = self.isolation(&self.traversal.spans[*index]);
                    let span = &mut self.traversal.spans[*index];
                    span.fetched = records.cloned().unwrap_or_default();
                    let aborted = AbortedFilter::new(data.aborted_transactions.unwrap_or_default());
                    span.aborted = (isolation == Isolation::Committed).then_some(aborted);
                }
                Err(it)
                    if it.code == ErrorCode::NOT_LEADER_OR_FOLLOWER
                        && self.refreshes < REFRESHES_MAX =>
                {
                    has_moved = true;
                }
                Err(it) if it.is_unauthorized() => return Err(explain(&it.into(), PERMISSION)),
                Err(it) if it.code == ErrorCode::OFFSET_OUT_OF_RANGE => {
                    out_of_range.push(partition);
                }
                Err(it) => {
                    self.unavailable.insert(partition, error_text(&it.into()));
                }
            }
        }
        Ok((out_of_range, has_moved))
    }

    /// Visits the fetched batches. Completes a step even after `deadline`, to ensure progress.
    async fn process(
        &mut self,
        slot: Arc<Slot>,
        deadline: &mut Instant,
    ) -> Result<(), SourceError> {
        let backend = self.backend;
        let (batch_bytes, release_at) = (backend.limits.batch_bytes, Instant::now() + SCHEMA_WAIT);
        while self.traversal.has_fetched() {
            // The job owns the permits, because it outlives a cancelled request.
            let permits = (backend.limits.processor().await?, Arc::clone(&slot));
            let mut traversal = mem::take(&mut self.traversal);
            let (sender, receiver) = oneshot::channel();
            let job: Box<dyn FnOnce() + Send> = Box::new(move || {
                let missing = traversal.step(batch_bytes).err();
                drop(permits);
                let _ = sender.send((traversal, missing));
            });
            backend.host.compute(job).await;
            let (traversal, missing) = receiver.await.map_err(|_| {
                SourceError::Unavailable("Reading was interrupted. Try again.".to_owned())
            })?;
            self.traversal = traversal;
            if let Some((missing, schemas)) = missing.zip(backend.schemas.as_ref()) {
                let subject = missing.subject(self.topic);
                let lookup = Box::pin(schemas.schema(&subject, missing.id));
                let mut load = pin!(self.traversal.decoder.load(missing, lookup));
                if timeout_at(release_at, load.as_mut()).await.is_err() {
                    // Other users get the slot, and the batches are fetched again.
                    discard_fetched(&mut self.traversal.spans);
                    drop(slot);
                    load.await;
                    *deadline = (*deadline).max(Instant::now() + SCHEMA_WAIT);
                    return Ok(());
                }
            } else if Instant::now() >= *deadline {
                break;
            }
        }
        discard_fetched(&mut self.traversal.spans);
        Ok(())
    }

    /// Advances to the log start offsets, because retention may delete records during a search.
    async fn skip_deleted(&mut self, partitions: &[i32], requested: &Requested) {
        for (partition, start) in self.offsets(partitions, EARLIEST).await {
            let Some(&index) = requested.get(&partition) else { continue };
            if self.traversal.spans[index].offsets.start < start {
                self.traversal.skip(index, start, "The records have been deleted.");
            } else {
                self.unavailable.insert(partition, TRUNCATED.to_owned());
            }
        }
    }
}

fn is_throttled(client: &Client) -> bool {
    client.throttled_until().is_some_and(|until| until > Instant::now())
}

/// The size of a response that exceeds the limit.
fn oversized(result: &Result<FetchedPartitions, ClientError>) -> Option<usize> {
    let Err(ClientError::NoResponse(error)) = result else { return None };
    let PeerError::Frame(FrameError::TooLarge { size, .. }) = &error.kind else { return None };
    Some(*size)
}

fn discard_fetched(spans: &mut [Span]) {
    for span in spans {
        (span.fetched, span.aborted) = (Bytes::new(), None);
    }
}

#[cfg(test)]
mod tests;
