//! Delayed Fetch and Produce requests. A request owns its timer and its entries in the replicas'
//! lists.
//!
//! A request checks a replica and joins its list while the replication state is locked. Every later
//! change notifies the list, so no wake-up is lost.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use barnabas_replication::{Ack, AckOutcome, ReadableBytes, WaitingFetch, WaitingProduce};
use barnabas_runtime::{Clock, Counted, Unpoisoned};
use tokio::sync::oneshot;

use crate::wait_lists::{Acks, DelayedFetch, DelayedProduce, FetchToken};
use crate::{PartitionKey, Replica};

/// Unreplicated bytes up to which sending them to a follower is cheaper than waking a thread.
const RELAY_MAX_BYTES: u64 = 32 << 10;

/// Delays, wakes and counts the Fetch and Produce requests of one broker.
#[derive(Debug)]
pub struct Waiters {
    clock: Arc<dyn Clock>,
    fetching: AtomicUsize,
    producing: AtomicUsize,
    /// Partitions whose followers may lack records. Sending takes no lock, and
    /// `Replica::is_lagging` bounds the queue to one entry per replica.
    lagging: mpsc::Sender<PartitionKey>,
    lagging_receiver: Mutex<mpsc::Receiver<PartitionKey>>,
}

impl Waiters {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Self {
        let (lagging, receiver) = mpsc::channel();
        Self {
            clock,
            fetching: AtomicUsize::new(0),
            producing: AtomicUsize::new(0),
            lagging,
            lagging_receiver: Mutex::new(receiver),
        }
    }

    /// Waits until a fetch has enough bytes, is interrupted or expires. Returns at once if a
    /// replica was removed or, with `leader_only`, does not lead.
    ///
    /// Dropping the future cancels the wait.
    pub async fn fetch(
        &self,
        partitions: Vec<WaitingFetch<Arc<Replica>>>,
        min_bytes: u64,
        deadline_ms: i64,
        leader_only: bool,
    ) {
        let (token, done) = oneshot::channel();
        let counted = partitions.iter().map(WaitingFetch::counted);
        let missing_bytes = counted.fold(min_bytes, u64::saturating_sub);
        let request = Arc::new(DelayedFetch::new(missing_bytes, FetchToken(token)));
        let mut entries = FetchEntries(Vec::with_capacity(partitions.len()));
        for wait in partitions {
            if !entries.join(&request, wait, leader_only) {
                return;
            }
        }
        let _counted = Counted::new(&self.fetching, 1);
        tokio::select! {
            biased;
            relayed = done => drop(relayed),
            () = self.sleep_until(deadline_ms) => {}
        }
    }

    /// Waits until each append is replicated, fails or times out, and returns the outcomes in
    /// order. `replicas` has the replica of each wait, in the same order.
    ///
    /// Dropping the future cancels the wait.
    pub async fn produce(
        &self,
        waits: Vec<WaitingProduce<PartitionKey>>,
        deadline_ms: i64,
        replicas: &[Arc<Replica>],
    ) -> Acks {
        let entries = ProduceEntries::join(waits, replicas);
        if entries.request.is_pending() {
            let _counted = Counted::new(&self.producing, 1);
            tokio::select! {
                biased;
                () = entries.request.done.notified() => {}
                () = self.sleep_until(deadline_ms) => {}
            }
        }
        entries.request.take_outcomes()
    }

    /// Completes the requests satisfied by a partition's progress.
    pub fn progressed(
        &self,
        replica: &Replica,
        progress: ReadableBytes,
        high_watermark_moved: bool,
    ) {
        let unreplicated = progress.log_end_bytes.saturating_sub(progress.high_watermark_bytes);
        if unreplicated > 0 {
            self.mark_lagging(replica);
        }
        let finished = replica.waits.progressed(progress);
        if high_watermark_moved || unreplicated > RELAY_MAX_BYTES {
            wake(finished);
        } else {
            wake_in_pairs(finished);
        }
        if high_watermark_moved {
            replica.acknowledge();
        }
    }

    /// Queues a partition for a follower lag check.
    pub(super) fn mark_lagging(&self, replica: &Replica) {
        let is_queued = &replica.is_lagging;
        if !is_queued.load(Ordering::Relaxed) && !is_queued.swap(true, Ordering::AcqRel) {
            // The receiver lives as long as the sender.
            let _ = self.lagging.send(replica.key);
        }
    }

    /// Takes the queued partitions. The caller must requeue those that still lag.
    pub(super) fn take_lagging(&self) -> BTreeSet<PartitionKey> {
        self.lagging_receiver.lock().unpoisoned().try_iter().collect()
    }

    /// The numbers of delayed fetches and produces.
    #[must_use]
    pub fn len(&self) -> (usize, usize) {
        (self.fetching.load(Ordering::Relaxed), self.producing.load(Ordering::Relaxed))
    }

    /// Sleeps even if the deadline has passed, so that a caller's retry loop yields.
    async fn sleep_until(&self, deadline_ms: i64) {
        loop {
            let left_ms = deadline_ms.saturating_sub(self.clock.monotonic_ms());
            tokio::time::sleep(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0))).await;
            if self.clock.monotonic_ms() >= deadline_ms {
                return;
            }
        }
    }
}

impl Replica {
    /// Completes all delayed requests after a leader change, removal or disk failure.
    pub(super) fn interrupt_waits(&self) {
        wake(self.waits.interrupt_fetches());
        self.waits.settle_produces(|_, _| Ack::NotLeader);
    }

    /// Wakes fetches and rechecks produces when this broker remains leader in a new epoch.
    pub(super) fn on_epoch_bump(&self) {
        wake(self.waits.interrupt_fetches());
        self.acknowledge();
    }

    /// Rechecks delayed produces after a high watermark or ISR change.
    pub(super) fn acknowledge(&self) {
        if self.waits.has_produces() {
            let core = self.core();
            self.waits.settle_produces(|epoch, required| core.ack(epoch, required));
        }
    }
}

/// The replicas and tickets of a fetch, which leaves their lists when this is dropped.
struct FetchEntries(Vec<(Arc<Replica>, u64)>);

impl FetchEntries {
    /// Joins a replica's list. Returns whether the fetch still has to wait.
    fn join(
        &mut self,
        request: &Arc<DelayedFetch>,
        wait: WaitingFetch<Arc<Replica>>,
        leader_only: bool,
    ) -> bool {
        let WaitingFetch { partition: replica, bound, available, max_bytes, seen } = wait;
        let mut wait = WaitingFetch { partition: (), bound, available, max_bytes, seen };
        let core = replica.core();
        let progress = core.progress();
        if replica.is_retired()
            || (leader_only && !core.is_leader())
            || (progress != seen && request.credit(wait.progressed(progress)).is_some())
        {
            return false;
        }
        let ticket = replica.waits.add_fetch(request, wait);
        drop(core);
        self.0.push((replica, ticket));
        true
    }
}

impl Drop for FetchEntries {
    fn drop(&mut self) {
        for (replica, ticket) in &self.0 {
            replica.waits.remove_fetch(*ticket);
        }
    }
}

/// The partitions of a produce, which leaves their lists when this is dropped.
struct ProduceEntries<'a> {
    request: Arc<DelayedProduce>,
    waits: Vec<WaitingProduce<PartitionKey>>,
    replicas: &'a [Arc<Replica>],
}

impl<'a> ProduceEntries<'a> {
    fn join(waits: Vec<WaitingProduce<PartitionKey>>, replicas: &'a [Arc<Replica>]) -> Self {
        let request = Arc::new(DelayedProduce::new(&waits));
        for (index, (wait, replica)) in waits.iter().zip(replicas).enumerate() {
            debug_assert_eq!(wait.partition, replica.key);
            let core = replica.core();
            match AckOutcome::of(core.ack(wait.leader_epoch, wait.required_offset)) {
                Some(outcome) => request.settle(index, outcome),
                None => replica.waits.add_produce(&request, index, wait),
            }
        }
        Self { request, waits, replicas }
    }
}

impl Drop for ProduceEntries<'_> {
    fn drop(&mut self) {
        if self.request.is_pending() {
            for (wait, replica) in self.waits.iter().zip(self.replicas) {
                replica.waits.remove_produce(&self.request, wait.required_offset);
            }
        }
    }
}

fn wake(finished: Vec<FetchToken>) {
    drop(finished);
}

/// Lets the first fetch of each pair wake the second. Tokio runs a single woken task on the current
/// thread, but unparks another thread for two.
fn wake_in_pairs(finished: Vec<FetchToken>) {
    let mut tokens = finished.into_iter();
    while let (Some(first), Some(second)) = (tokens.next(), tokens.next()) {
        let _ = first.0.send(second);
    }
}
