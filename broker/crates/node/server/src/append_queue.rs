//! Preserves the order of a producer's batches while one of them waits.
//!
//! Clients pipeline batches, and a partition accepts them only in sequence. So later batches queue
//! behind one that waits, as the first of a transaction does for the coordinator (KIP-890).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_partitions::PartitionKey;
use barnabas_runtime::Unpoisoned;
use tokio::sync::oneshot;

const SLOTS: usize = 1024;

/// A partition and a producer id.
pub(crate) type QueueKey = (PartitionKey, i64);

/// Queues of waiting requests. Clones share state.
#[derive(Clone, Debug)]
pub(crate) struct AppendQueues {
    tails: Arc<Mutex<QueueTails>>,
    /// The number of queues by producer id modulo [`SLOTS`], so that most batches need no lock.
    counts: Arc<[AtomicU32; SLOTS]>,
}

#[derive(Debug, Default)]
struct QueueTails {
    /// The last request in each queue, with a receiver that is notified when it finishes.
    last: BTreeMap<QueueKey, (u64, oneshot::Receiver<()>)>,
    requests: u64,
}

/// A request's position in one or more queues. Dropping it unblocks the next request.
#[derive(Debug)]
pub(crate) struct QueueTicket {
    queues: AppendQueues,
    request: u64,
    keys: BTreeSet<QueueKey>,
    earlier: Vec<oneshot::Receiver<()>>,
    _finished: Vec<oneshot::Sender<()>>,
}

impl Default for AppendQueues {
    fn default() -> Self {
        Self { tails: Arc::default(), counts: Arc::new([const { AtomicU32::new(0) }; SLOTS]) }
    }
}

impl AppendQueues {
    /// Whether the queue holds any request.
    #[must_use]
    pub(crate) fn is_occupied(&self, key: &QueueKey) -> bool {
        self.count(key).load(Ordering::Acquire) > 0 && self.tails().last.contains_key(key)
    }

    /// Joins all the queues atomically, so that two requests cannot deadlock.
    #[must_use]
    pub(crate) fn enqueue(&self, keys: BTreeSet<QueueKey>) -> QueueTicket {
        let mut tails = self.tails();
        tails.requests += 1;
        let request = tails.requests;
        let (mut earlier, mut finished) = (Vec::new(), Vec::new());
        for key in &keys {
            let (sender, receiver) = oneshot::channel();
            let before = tails.last.insert(*key, (request, receiver));
            self.count(key).fetch_add(u32::from(before.is_none()), Ordering::Release);
            earlier.extend(before.map(|(_, finished)| finished));
            finished.push(sender);
        }
        drop(tails);
        QueueTicket { queues: self.clone(), request, keys, earlier, _finished: finished }
    }

    fn tails(&self) -> MutexGuard<'_, QueueTails> {
        self.tails.lock().unpoisoned()
    }

    fn count(&self, (_, producer_id): &QueueKey) -> &AtomicU32 {
        &self.counts[producer_id.unsigned_abs() as usize % SLOTS]
    }
}

impl QueueTicket {
    /// Waits until all earlier requests have finished.
    pub(crate) async fn ready(&mut self) {
        while let Some(finished) = self.earlier.last_mut() {
            // Completes when the sender is dropped.
            let _ = finished.await;
            self.earlier.pop();
        }
    }
}

impl Drop for QueueTicket {
    fn drop(&mut self) {
        let mut tails = self.queues.tails();
        for key in &self.keys {
            if tails.last.get(key).is_some_and(|(request, _)| *request == self.request) {
                tails.last.remove(key);
                self.queues.count(key).fetch_sub(1, Ordering::Release);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;
    use futures::FutureExt;

    use super::*;

    fn keys(partitions: &[i32]) -> BTreeSet<QueueKey> {
        let key =
            |partition: &i32| (PartitionKey { topic: Uuid([1; 16]), partition: *partition }, 7);
        partitions.iter().map(key).collect()
    }

    #[test]
    fn requests_proceed_in_arrival_order() {
        let queues = AppendQueues::default();
        let mut first = queues.enqueue(keys(&[0, 1]));
        let mut second = queues.enqueue(keys(&[1, 2]));
        let mut third = queues.enqueue(keys(&[2, 0]));
        assert!(first.ready().now_or_never().is_some());
        assert!(second.ready().now_or_never().is_none());
        drop(first);
        assert!(second.ready().now_or_never().is_some());
        assert!(third.ready().now_or_never().is_none());
        drop(second);
        assert!(third.ready().now_or_never().is_some());
    }

    #[test]
    fn queue_is_empty_after_its_last_request() {
        let queues = AppendQueues::default();
        let key = keys(&[0]).pop_first().unwrap();
        let first = queues.enqueue(keys(&[0]));
        let second = queues.enqueue(keys(&[0]));
        drop(first);
        assert!(queues.is_occupied(&key));
        drop(second);
        assert!(!queues.is_occupied(&key));
        assert_eq!(queues.count(&key).load(Ordering::Relaxed), 0);
    }

    #[test]
    fn checks_other_producers_without_lock() {
        let queues = AppendQueues::default();
        let (partition, id) = keys(&[0]).pop_first().unwrap();
        let _ticket = queues.enqueue(keys(&[0]));
        assert!(!queues.is_occupied(&(partition, -id)));
        let _locked = queues.tails();
        assert!(!queues.is_occupied(&(partition, id + 1)));
    }
}
