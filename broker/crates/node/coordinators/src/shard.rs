//! One partition of an internal topic that this broker leads (`CoordinatorContext` in Kafka).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_partitions::{Fault, PartitionKey, Replica, Source, VerificationGuard, Waiters};
use barnabas_records::{BatchBuilder, BatchOptions, Codec, EncodedBatch, ProducerFields};
use barnabas_replication::{AckOutcome, LeaderEpoch, WaitingProduce};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_storage::Origin;
use barnabas_transactions::Producer;
use barnabas_wire::ErrorCode;
use bytes::Bytes;
use tokio::sync::oneshot;

use crate::due::Due;
use crate::load::{LoadError, Loaded};
use crate::schedule::Schedule;
use crate::state_machine::{Bounds, Core, LogRecord, Outcome};
use crate::time::CoordinatorTime;

/// How long to wait before a partition that failed is loaded again.
const RELOAD_DELAY: Duration = Duration::from_secs(1);

/// How long timers wait that could not write, ms.
const TIMER_DELAY_MS: i64 = 1_000;

/// Room that a batch's header and the frame of its last record take, in bytes.
const BATCH_OVERHEAD: usize = 256;

type KeyValue = (Bytes, Option<Bytes>);

/// The state that a partition keeps, with its log and the requests that wait.
///
/// Every change is appended while the lock is held, so the log has them in the order in which they
/// happened. Every answer is given out when all that was appended before it is below the
/// high watermark: what a client sees in an answer is never lost.
#[derive(Debug)]
pub struct Shard<C: Core> {
    parts: ShardParts<C>,
    state: Mutex<ShardState<C>>,
    load_ms: AtomicI64,
}

/// What a shard is made of.
#[derive(Debug)]
pub(super) struct ShardParts<C: Core> {
    pub(super) replica: Arc<Replica>,
    pub(super) leader_epoch: i32,
    pub(super) config: Arc<C::Config>,
    pub(super) log: LogSettings,
    pub(super) waiters: Arc<Waiters>,
    pub(super) time: CoordinatorTime,
    pub(super) schedule: Arc<Schedule>,
    /// Notified when the shard has loaded or changed.
    pub(super) changed: Arc<Due>,
}

/// How shards read and write their logs.
#[derive(Clone, Copy, Debug)]
pub struct LogSettings {
    /// How long to wait until records are committed, ms.
    pub commit_timeout_ms: i64,
    /// Bytes read at once when a log is loaded.
    pub load_buffer_bytes: usize,
    /// Compresses the records.
    pub codec: Codec,
}

/// The transaction that records are part of.
#[derive(Clone, Copy, Debug)]
pub struct ProducerTransaction {
    /// Whose transaction.
    pub producer: Producer,
    /// From [`Shard::verify`], once the coordinator of the transaction has confirmed the partition.
    pub guard: Option<VerificationGuard>,
}

#[derive(Debug)]
enum ShardState<C: Core> {
    /// Made, and not asked to load yet.
    New,
    /// The log is being read.
    Loading,
    /// Serving.
    Active(Box<Active<C>>),
    /// This broker leads the partition no longer.
    Unloaded,
}

#[derive(Debug)]
struct Active<C: Core> {
    core: C,
    /// Requests without an answer, by their number.
    waiting: BTreeMap<u64, oneshot::Sender<C::Reply>>,
    next_request: u64,
    /// Where the log ends, as far as this shard has written it.
    end_offset: i64,
}

impl<C: Core> Shard<C> {
    pub(super) fn new(parts: ShardParts<C>) -> Self {
        Self { parts, state: Mutex::new(ShardState::New), load_ms: AtomicI64::new(0) }
    }

    /// Asks the core something that may change its state and append records.
    ///
    /// # Errors
    /// Why nothing was done, or that it is not known whether it lasts.
    pub async fn change<T>(
        self: &Arc<Self>,
        run: impl FnOnce(&mut C, i64, &mut C::Step) -> T,
    ) -> Result<T, ErrorCode> {
        let (answer, end_offset) = {
            let mut state = self.state();
            let active = self.writable(&mut state)?;
            let mut step = C::Step::default();
            let answer = run(&mut active.core, self.parts.time.now_ms(), &mut step);
            (answer, self.settle(&mut state, step)?)
        };
        self.committed(end_offset).await?;
        Ok(answer)
    }

    /// Asks the core for records that become part of a producer's transaction. The core changes
    /// nothing: it takes them over when the log has them, which refuses them if the transaction has
    /// ended.
    ///
    /// # Errors
    /// Why nothing was done, or that it is not known whether it lasts.
    pub async fn append_to<T>(
        self: &Arc<Self>,
        transaction: ProducerTransaction,
        run: impl FnOnce(&C, i64, &mut C::Step) -> T,
    ) -> Result<T, ErrorCode> {
        let (answer, end_offset) = {
            let mut state = self.state();
            let active = self.writable(&mut state)?;
            let mut step = C::Step::default();
            let answer = run(&active.core, self.parts.time.now_ms(), &mut step);
            let records = C::outcome(step).records;
            let appended = self.append(&records, Some(transaction));
            if let Some(end_offset) = appended.map_err(|fault| refusal(&fault))? {
                active.end_offset = end_offset;
                let (transaction_of, mut notes) =
                    (Some(transaction.producer.id), C::Notes::default());
                let first = end_offset - i64::try_from(records.len()).unwrap_or(0);
                for (offset, (key, value)) in (first..).zip(records) {
                    let record = LogRecord { offset, transaction_of, key, value };
                    active.core.replay(record, &mut notes);
                }
                active.core.appended(end_offset, self.parts.replica.high_watermark());
            }
            (answer, active.end_offset)
        };
        self.committed(end_offset).await?;
        Ok(answer)
    }

    /// Begins to verify a transaction, unless it has records in the partition already: then there
    /// is nothing to ask its coordinator.
    ///
    /// # Errors
    /// Why no records could be appended.
    pub fn verify(
        &self,
        producer: Producer,
        has_epoch_per_transaction: bool,
    ) -> Result<Option<VerificationGuard>, ErrorCode> {
        let guard = self.parts.replica.verify(fields(producer), has_epoch_per_transaction);
        guard.map_err(|fault| refusal(&fault))
    }

    /// Asks the core something that it may answer later. `run` gets the number of the request,
    /// which the answer has to name.
    ///
    /// # Errors
    /// Why nothing was done, or that the answer was lost because the coordinator moved.
    pub async fn ask(
        self: &Arc<Self>,
        run: impl FnOnce(&mut C, u64, i64, &mut C::Step),
    ) -> Result<C::Reply, ErrorCode> {
        let answer = {
            let mut state = self.state();
            let active = self.writable(&mut state)?;
            let request = active.next_request;
            active.next_request += 1;
            let (sender, answer) = oneshot::channel();
            active.waiting.insert(request, sender);
            let mut step = C::Step::default();
            run(&mut active.core, request, self.parts.time.now_ms(), &mut step);
            self.settle(&mut state, step)?;
            answer
        };
        answer.await.map_err(|_| ErrorCode::NOT_COORDINATOR)
    }

    /// Asks the core something that appends nothing, as long as that is about the present.
    ///
    /// # Errors
    /// Why it cannot be answered.
    pub async fn look<T>(
        self: &Arc<Self>,
        run: impl FnOnce(&mut C, i64) -> T,
    ) -> Result<T, ErrorCode> {
        let (answer, end_offset) = self.read(run)?;
        self.committed(end_offset).await?;
        Ok(answer)
    }

    /// Like [`Self::look`], but returns `None` without waiting. A [`Self::change`] that follows
    /// then takes effect in the same poll, before the next request of the connection.
    ///
    /// # Errors
    /// Why it cannot be answered.
    pub async fn try_look<T>(
        self: &Arc<Self>,
        run: impl FnOnce(&mut C, i64) -> Option<T>,
    ) -> Result<Option<T>, ErrorCode> {
        let (answer, end_offset) = self.read(run)?;
        if answer.is_some() {
            self.committed(end_offset).await?;
        }
        Ok(answer)
    }

    /// Returns the result of `run`, and the offset up to which the log has to be committed first.
    fn read<T>(&self, run: impl FnOnce(&mut C, i64) -> T) -> Result<(T, i64), ErrorCode> {
        let mut state = self.state();
        let active = self.readable(&mut state)?;
        let answer = run(&mut active.core, self.parts.time.now_ms());
        self.parts.schedule.set(self.partition(), active.core.next_deadline());
        Ok((answer, active.end_offset))
    }

    /// Asks the core how things stand, for people: they want to know it also while nothing can be
    /// committed.
    ///
    /// # Errors
    /// Why it cannot be answered.
    pub fn peek<T>(&self, run: impl FnOnce(&C) -> T) -> Result<T, ErrorCode> {
        let mut state = self.state();
        self.readable(&mut state).map(|active| run(&active.core))
    }

    /// Records below are committed.
    #[must_use]
    pub fn high_watermark(&self) -> i64 {
        self.parts.replica.high_watermark()
    }

    /// Deletes the records below an offset, which say nothing that later ones do not.
    pub(super) async fn prune(&self, before: i64) {
        let replica = Arc::clone(&self.parts.replica);
        let threads = replica.dir().threads.clone();
        let pruned = threads.run(move || replica.delete_records(before)).await;
        if let Ok(Err(error)) = pruned {
            let partition = self.partition();
            tracing::warn!(partition, %error, "cannot delete old records of {}", C::CONTENT);
        }
    }

    /// Looks at the core, whether its log is lost or not; `None` while it is not active.
    pub(super) fn inspect<T>(&self, run: impl FnOnce(&C) -> T) -> Option<T> {
        match &*self.state() {
            ShardState::Active(active) => Some(run(&active.core)),
            _ => None,
        }
    }

    /// Whether it serves; otherwise its log is being read.
    #[must_use]
    pub fn is_active(&self) -> bool {
        matches!(*self.state(), ShardState::Active(_))
    }

    /// How long it took to read the log, ms; 0 until that is done.
    #[must_use]
    pub fn load_ms(&self) -> i64 {
        self.load_ms.load(Ordering::Relaxed)
    }

    /// The epoch since which this broker leads the partition.
    #[must_use]
    pub fn leader_epoch(&self) -> i32 {
        self.parts.leader_epoch
    }

    /// Whether it is the shard of a partition which this broker has led ever since: then what was
    /// loaded is all that there is.
    pub(super) fn is_current(&self, key: &PartitionKey) -> bool {
        let since = LeaderEpoch(self.parts.leader_epoch);
        self.parts.replica.key == *key && self.parts.replica.inspect(|core| core.leads_since(since))
    }

    /// Starts to read the log, once.
    pub(super) fn start_loading(self: &Arc<Self>) {
        let mut state = self.state();
        if matches!(*state, ShardState::New) {
            *state = ShardState::Loading;
            drop(state);
            machine::spawn(Arc::clone(self).load());
        }
    }

    /// Stops serving. Waiting clients get an answer that makes them look for the new coordinator.
    pub(super) fn unload(&self) {
        let mut state = self.state();
        let before = std::mem::replace(&mut *state, ShardState::Unloaded);
        drop(state);
        self.parts.schedule.set(self.partition(), None);
        if let ShardState::Active(active) = before {
            active.dismiss();
        }
    }

    /// Runs the timers that are due, or lets them wait for replicas.
    pub(super) fn expire(self: &Arc<Self>) {
        if C::TIMERS_WAIT {
            let mut state = self.state();
            let writable = self.writable(&mut state);
            if matches!(writable, Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)) {
                let later = self.parts.time.now_ms() + TIMER_DELAY_MS;
                self.parts.schedule.set(self.partition(), Some(later));
                return;
            }
        }
        self.alone(C::expire);
    }

    /// The log has got a marker up to `end_offset` that ends a producer's transaction. While the
    /// shard is loading, it finds the marker in the log.
    pub(super) fn transaction_ended(
        self: &Arc<Self>,
        producer_id: i64,
        is_committed: bool,
        end_offset: i64,
    ) {
        let mut state = self.state();
        if let Ok(active) = active(&mut state) {
            active.core.end_transaction(producer_id, is_committed);
            active.end_offset = active.end_offset.max(end_offset);
            active.core.appended(active.end_offset, self.parts.replica.high_watermark());
        }
    }

    /// Runs something that nobody asked for.
    pub(super) fn alone(self: &Arc<Self>, run: impl FnOnce(&mut C, i64, &mut C::Step)) {
        let mut state = self.state();
        let Ok(active) = active(&mut state) else { return };
        active.core.refresh(&self.parts.config);
        active.core.set_bounds(self.bounds());
        let mut step = C::Step::default();
        run(&mut active.core, self.parts.time.now_ms(), &mut step);
        // What fails is undone by loading again, which also brings the timers back.
        let _ = self.settle(&mut state, step);
    }

    async fn load(self: Arc<Self>) {
        let began_ms = self.parts.time.now_ms();
        let mut loaded = Loaded::<C>::new(&self.parts.config);
        loop {
            let threads = self.parts.replica.dir().threads.clone();
            let shard = Arc::clone(&self);
            let read = threads.run(move || {
                let ShardParts { replica, log, .. } = &shard.parts;
                loaded.load(&replica.log, log.load_buffer_bytes)
            });
            loaded = match read.await {
                Ok(Ok(loaded)) => loaded,
                Ok(Err(error)) => return self.load_failed(&error),
                Err(error) => {
                    let partition = self.partition();
                    tracing::warn!(partition, %error, "cannot load {} yet; retrying", C::CONTENT);
                    return self.load_later();
                }
            };
            match self.activate(loaded) {
                Some(rest) => loaded = rest,
                None => {
                    let load_ms = self.parts.time.now_ms() - began_ms;
                    return self.load_ms.store(load_ms, Ordering::Relaxed);
                }
            }
        }
    }

    /// Begins to serve. Returns what was loaded if the log has more by now: markers are appended
    /// meanwhile, see [`Self::transaction_ended`].
    fn activate(self: &Arc<Self>, loaded: Loaded<C>) -> Option<Loaded<C>> {
        let mut state = self.state();
        if !matches!(*state, ShardState::Loading) {
            return None;
        }
        if self.parts.replica.log.end_offset() != loaded.end_offset {
            return Some(loaded);
        }
        let Loaded { core, notes, end_offset } = loaded;
        let mut active = Active { core, waiting: BTreeMap::new(), next_request: 0, end_offset };
        let mut step = C::Step::default();
        active.core.loaded(notes, self.parts.time.now_ms(), &mut step);
        *state = ShardState::Active(Box::new(active));
        let _ = self.settle(&mut state, step);
        self.parts.changed.add(self.partition());
        None
    }

    /// A failing disk takes its log directory offline, so that another replica becomes the
    /// coordinator. Other errors are retried.
    fn load_failed(self: Arc<Self>, error: &LoadError) {
        let replica = &self.parts.replica;
        if replica.log.is_deleted() || !matches!(*self.state(), ShardState::Loading) {
            return;
        }
        tracing::error!(
            topic = replica.topic(),
            partition = self.partition(),
            %error,
            "cannot load {}; if this persists, move the partition's leadership to another replica",
            C::CONTENT
        );
        if let Some(error) = error.disk() {
            replica.dir().judge(error);
        }
        if replica.is_offline() { self.unload() } else { self.load_later() }
    }

    fn load_later(self: Arc<Self>) {
        machine::spawn(async move {
            tokio::time::sleep(RELOAD_DELAY).await;
            if matches!(*self.state(), ShardState::Loading) {
                machine::spawn(Arc::clone(&self).load());
            }
        });
    }

    /// The core, unless its log is lost, or another broker leads already: then what was loaded here
    /// may be old. The partition hears of a new leader before the coordinator (KAFKA-21181).
    fn readable<'a>(&self, state: &'a mut ShardState<C>) -> Result<&'a mut Active<C>, ErrorCode> {
        let since = LeaderEpoch(self.parts.leader_epoch);
        let replica = &self.parts.replica;
        if replica.is_offline() || !replica.inspect(|core| core.leads_since(since)) {
            return Err(ErrorCode::NOT_COORDINATOR);
        }
        let active = active(state)?;
        active.core.refresh(&self.parts.config);
        Ok(active)
    }

    /// The core, if records could be appended now: it must not change otherwise.
    fn writable<'a>(&self, state: &'a mut ShardState<C>) -> Result<&'a mut Active<C>, ErrorCode> {
        let active = self.readable(state)?;
        let checked = self.parts.replica.inspect(barnabas_replication::Partition::check_min_isr);
        checked.map_err(|_| ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        active.core.set_bounds(self.bounds());
        Ok(active)
    }

    fn bounds(&self) -> Bounds {
        let batch_max_bytes = self.parts.replica.settings().rules.max_message_bytes;
        Bounds {
            record_max_bytes: batch_max_bytes.saturating_sub(BATCH_OVERHEAD),
            wall_ahead_ms: self.parts.time.wall_ahead_ms(),
        }
    }

    /// Appends what a step wants appended and gives out its replies when that is committed.
    /// Returns the offset up to which the log must be committed before the step is answered.
    fn settle(
        self: &Arc<Self>,
        state: &mut ShardState<C>,
        step: C::Step,
    ) -> Result<i64, ErrorCode> {
        let Ok(active) = active(state) else { return Err(ErrorCode::NOT_COORDINATOR) };
        let Outcome { records, replies } = C::outcome(step);
        match self.append(&records, None) {
            Ok(None) => {}
            Ok(Some(end_offset)) => {
                active.end_offset = end_offset;
                self.parts.changed.add(self.partition());
            }
            Err(fault) => return Err(self.abandon(state, &fault)),
        }
        self.parts.schedule.set(self.partition(), active.core.next_deadline());
        let end_offset = active.end_offset;
        active.core.appended(end_offset, self.parts.replica.high_watermark());
        let replies: Vec<_> = replies
            .into_iter()
            .filter_map(|(request, reply)| Some((active.waiting.remove(&request)?, reply)))
            .collect();
        if replies.is_empty() {
            return Ok(end_offset);
        }
        if self.is_committed(end_offset) {
            give(replies);
        } else {
            let shard = Arc::clone(self);
            machine::spawn(async move {
                // Otherwise the senders are dropped, which wakes the waiters without an answer.
                if shard.committed(end_offset).await.is_ok() {
                    give(replies);
                }
            });
        }
        Ok(end_offset)
    }

    /// The state has gone ahead of the log: it is given up and read again.
    fn abandon(self: &Arc<Self>, state: &mut ShardState<C>, fault: &Fault) -> ErrorCode {
        let partition = self.partition();
        tracing::warn!(partition, error = %fault, "cannot append records of {}", C::CONTENT);
        let lost = matches!(fault, Fault::NotLeader);
        let next = if lost { ShardState::Unloaded } else { ShardState::Loading };
        if let ShardState::Active(active) = std::mem::replace(state, next) {
            active.dismiss();
        }
        self.parts.schedule.set(partition, None);
        if lost {
            return ErrorCode::NOT_COORDINATOR;
        }
        Arc::clone(self).load_later();
        ErrorCode::COORDINATOR_NOT_AVAILABLE
    }

    fn append(
        &self,
        records: &[KeyValue],
        transaction: Option<ProducerTransaction>,
    ) -> Result<Option<i64>, Fault> {
        if records.is_empty() {
            return Ok(None);
        }
        let limit = self.parts.replica.settings().rules.max_message_bytes;
        let producer = transaction.map(|transaction| fields(transaction.producer));
        let options = BatchOptions {
            codec: self.parts.log.codec,
            producer: producer.unwrap_or(ProducerFields::NONE),
            transactional: transaction.is_some(),
            ..BatchOptions::default()
        };
        let batches = batches(records, options, self.parts.time.clock.wall_ms(), limit);
        let source = Source {
            origin: Origin::Coordinator,
            acks_all: true,
            leader_epoch: Some(self.parts.leader_epoch),
        };
        let (info, _) = self.parts.replica.append_verified(
            &batches,
            source,
            transaction.and_then(|transaction| transaction.guard),
            self.parts.time.clock.as_ref(),
            &self.parts.waiters,
        )?;
        Ok(Some(info.last_offset + 1))
    }

    /// Under another leader, the high watermark can pass records that have replaced this shard's.
    fn is_committed(&self, end_offset: i64) -> bool {
        let since = LeaderEpoch(self.parts.leader_epoch);
        let replica = &self.parts.replica;
        replica.high_watermark() >= end_offset && replica.inspect(|core| core.leads_since(since))
    }

    /// Waits until everything below `end_offset` is committed.
    async fn committed(&self, end_offset: i64) -> Result<(), ErrorCode> {
        if self.is_committed(end_offset) || is_seeded(Bug::CommitWithoutReplicas) {
            return Ok(());
        }
        let wait = WaitingProduce {
            partition: self.parts.replica.key,
            leader_epoch: LeaderEpoch(self.parts.leader_epoch),
            required_offset: end_offset,
        };
        let deadline_ms = self.parts.time.clock.monotonic_ms() + self.parts.log.commit_timeout_ms;
        let replicas = [Arc::clone(&self.parts.replica)];
        let outcomes = self.parts.waiters.produce(vec![wait], deadline_ms, &replicas).await;
        match outcomes.first().map(|(_, outcome)| outcome) {
            Some(AckOutcome::Acknowledged) => Ok(()),
            Some(AckOutcome::NotEnoughReplicas | AckOutcome::TimedOut) => {
                Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)
            }
            Some(AckOutcome::LeadershipLost) | None => Err(ErrorCode::NOT_COORDINATOR),
        }
    }

    /// The number of the partition.
    #[must_use]
    pub fn partition(&self) -> i32 {
        self.parts.replica.key.partition
    }

    fn state(&self) -> MutexGuard<'_, ShardState<C>> {
        self.state.lock().unpoisoned()
    }
}

impl<C: Core> Active<C> {
    /// Answers everybody who waits: the coordinator moves.
    fn dismiss(mut self) {
        let replies = C::outcome(self.core.unload()).replies.into_iter();
        let waiting = &mut self.waiting;
        give(replies.filter_map(|(request, reply)| Some((waiting.remove(&request)?, reply))));
    }
}

fn active<C: Core>(state: &mut ShardState<C>) -> Result<&mut Active<C>, ErrorCode> {
    match state {
        ShardState::Active(active) => Ok(active),
        ShardState::New | ShardState::Loading => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        ShardState::Unloaded => Err(ErrorCode::NOT_COORDINATOR),
    }
}

/// Coordinators write without sequences.
fn fields(producer: Producer) -> ProducerFields {
    ProducerFields { id: producer.id, epoch: producer.epoch, base_sequence: -1 }
}

/// The error code that a client gets for records that are not appended.
fn refusal(fault: &Fault) -> ErrorCode {
    match fault.code() {
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::KAFKA_STORAGE_ERROR => {
            ErrorCode::NOT_COORDINATOR
        }
        ErrorCode::NOT_ENOUGH_REPLICAS => ErrorCode::COORDINATOR_NOT_AVAILABLE,
        code => code,
    }
}

/// A client that has gone does not take its answer.
fn give<R>(replies: impl IntoIterator<Item = (oneshot::Sender<R>, R)>) {
    for (sender, reply) in replies {
        let _ = sender.send(reply);
    }
}

/// Records in as few batches as the largest message permits.
fn batches(
    records: &[KeyValue],
    options: BatchOptions,
    wall_ms: i64,
    max_bytes: usize,
) -> Vec<EncodedBatch> {
    let mut batches = Vec::new();
    let mut builder = BatchBuilder::new(options);
    for (key, value) in records {
        let size = key.len() + value.as_ref().map_or(0, Bytes::len);
        if !builder.is_empty() && builder.uncompressed_size() + size + BATCH_OVERHEAD > max_bytes {
            let full = std::mem::replace(&mut builder, BatchBuilder::new(options));
            batches.push(full.build());
        }
        builder.append(wall_ms, Some(key), value.as_deref());
    }
    batches.push(builder.build());
    batches
}
