//! Delayed Fetch and Produce requests. A request owns its timer.
//!
//! A produce checks a replica and joins its list while the replication state is locked. Every later
//! change notifies the list, so no wake-up is lost. Fetches [watch](Replica::watch) their replicas.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use barnabas_replication::{Ack, AckOutcome, WaitingProduce};
use barnabas_runtime::{Clock, Counted, Unpoisoned};

use crate::wait_lists::{Acks, DelayedProduce};
use crate::{Alarm, Interest, PartitionKey, ReadResult, Replica, Watch};

/// Delays and counts the Fetch and Produce requests of one broker.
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

    /// Waits for the alarm of a watch. Returns `false` if the deadline has passed.
    pub async fn fetch(&self, alarm: Alarm, deadline_ms: i64) -> bool {
        let _counted = Counted::new(&self.fetching, 1);
        tokio::select! {
            biased;
            relayed = alarm.0 => drop(relayed),
            () = self.sleep_until(deadline_ms) => return false,
        }
        self.clock.monotonic_ms() < deadline_ms
    }

    /// Waits until leaders have committed `missing_bytes` since their reads, one of them changes in
    /// another way, or the deadline passes.
    pub async fn committed<'a>(
        &self,
        reads: impl IntoIterator<Item = (&'a Replica, &'a ReadResult)>,
        missing_bytes: u64,
        deadline_ms: i64,
    ) {
        let watch = Watch::default();
        let alarm = watch.arm(missing_bytes);
        for (replica, read) in reads {
            replica.watch(&watch, Interest::COMMITTED, read);
        }
        self.fetch(alarm, deadline_ms).await;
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
    /// Fails all delayed produces after a leader change, removal or disk failure.
    pub(super) fn interrupt_produces(&self) {
        self.waits.settle_produces(|_, _| Ack::NotLeader);
    }

    /// Rechecks delayed produces after a change of the ISR or the leader epoch.
    pub(super) fn acknowledge(&self) {
        let core = self.core();
        self.waits.settle_produces(|epoch, required| core.ack(epoch, required));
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
