//! Reports replica-to-directory assignments to the controller (KIP-858,
//! `org.apache.kafka.server.AssignmentsManager`).

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use barnabas_metadata::image::toggle_unavailable;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::Uuid;
use tokio::sync::{Notify, oneshot};

use crate::PartitionKey;

/// Maximum replicas per request (Kafka: `MAX_ASSIGNMENTS_PER_REQUEST`).
const REQUEST_MAX: usize = 2250;

/// The latest unreported assignment of each replica.
#[derive(Debug, Default)]
pub struct Assignments {
    waiting: Mutex<BTreeMap<PartitionKey, Assignment>>,
    wake: Notify,
}

/// The assignment of a replica to a log directory.
#[derive(Debug)]
pub struct Assignment {
    /// Id of the directory.
    pub directory: Uuid,
    is_unavailable: bool,
    waiter: Option<oneshot::Sender<()>>,
}

impl Assignments {
    /// Queues a report to the controller.
    pub fn enqueue(&self, key: PartitionKey, directory: Uuid) {
        self.waiting().insert(key, Assignment { directory, is_unavailable: false, waiter: None });
        self.wake.notify_one();
    }

    /// Queues the report that a possibly intact log in `directory` cannot be used.
    pub(crate) fn enqueue_unavailable(&self, key: PartitionKey, directory: Uuid) {
        let directory = toggle_unavailable(directory);
        self.waiting().insert(key, Assignment { directory, is_unavailable: true, waiter: None });
        self.wake.notify_one();
    }

    /// Replaces a queued report of unavailability with the offline directory in the metadata.
    pub(crate) fn withdraw_unavailable(&self, key: &PartitionKey, assigned: Uuid) {
        if let Some(queued) = self.waiting().get_mut(key).filter(|it| it.is_unavailable) {
            queued.directory = assigned;
        }
    }

    /// Queues a report to the controller, and waits until it is accepted. `false` if a newer
    /// assignment replaces it first, or the replica is gone.
    pub async fn assign(&self, key: PartitionKey, directory: Uuid) -> bool {
        let (waiter, accepted) = oneshot::channel();
        self.waiting()
            .insert(key, Assignment { directory, is_unavailable: false, waiter: Some(waiter) });
        self.wake.notify_one();
        accepted.await.is_ok()
    }

    /// Whether the report of a lost or unavailable replica is queued.
    #[must_use]
    pub fn has_lost(&self) -> bool {
        self.waiting().values().any(|it| it.is_unavailable || it.directory == Uuid::LOST_DIR)
    }

    /// Waits for queued assignments and takes up to one request's worth.
    pub async fn take(&self) -> BTreeMap<PartitionKey, Assignment> {
        loop {
            {
                let mut waiting = self.waiting();
                let rest = waiting.keys().nth(REQUEST_MAX).copied();
                let rest = rest.map_or_default(|key| waiting.split_off(&key));
                let batch = std::mem::replace(&mut *waiting, rest);
                if !batch.is_empty() {
                    return batch;
                }
            }
            self.wake.notified().await;
        }
    }

    /// Queues a batch again, except for replicas that have a newer assignment.
    pub fn requeue(&self, batch: BTreeMap<PartitionKey, Assignment>) {
        let mut waiting = self.waiting();
        for (key, assignment) in batch {
            waiting.entry(key).or_insert(assignment);
        }
        self.wake.notify_one();
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<PartitionKey, Assignment>> {
        self.waiting.lock().unpoisoned()
    }
}

impl Assignment {
    /// Signals that the controller accepted the assignment.
    pub fn acknowledge(self) {
        if let Some(waiter) = self.waiter {
            // The receiver may have been dropped.
            let _ = waiter.send(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(partition: i32) -> PartitionKey {
        PartitionKey { topic: Uuid([1; 16]), partition }
    }

    #[tokio::test]
    async fn latest_assignment_wins_and_requests_are_bounded() {
        let assignments = Assignments::default();
        let count = i32::try_from(REQUEST_MAX).unwrap() + 1;
        (0..count).for_each(|number| assignments.enqueue(key(number), Uuid([5; 16])));
        assignments.enqueue(key(0), Uuid([6; 16]));
        let mut first = assignments.take().await;
        assert_eq!(first.len(), REQUEST_MAX);
        assert_eq!(first.remove(&key(0)).unwrap().directory, Uuid([6; 16]));
        assert_eq!(assignments.take().await.len(), 1);
        assignments.enqueue(key(1), Uuid([7; 16]));
        assignments.requeue(first);
        let requeued = assignments.take().await;
        assert_eq!(requeued[&key(1)].directory, Uuid([7; 16]));
        assert_eq!(requeued[&key(2)].directory, Uuid([5; 16]));
    }

    #[tokio::test]
    async fn notifies_waiter_when_controller_accepts() {
        let assignments = Assignments::default();
        let (first, ()) = tokio::join!(assignments.assign(key(0), Uuid([5; 16])), async {
            let batch = assignments.take().await;
            assignments.requeue(batch);
            for (_, assignment) in assignments.take().await {
                assignment.acknowledge();
            }
        });
        assert!(first);
        let (replaced, ()) = tokio::join!(assignments.assign(key(0), Uuid([5; 16])), async {
            assignments.enqueue(key(0), Uuid([6; 16]));
        });
        assert!(!replaced);
    }
}
