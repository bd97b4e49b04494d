//! The state that the tasks of a copier share.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_metadata::link::{Problem, Reason};
use barnabas_partitions::{CopyState, PartitionError, Partitions, Replica};
use barnabas_replication::Throttle;
use barnabas_runtime::Unpoisoned;
use tokio::sync::{Notify, watch};

use super::plan::{LedPartition, Plan};
use crate::context::LinkContext;

#[derive(Debug)]
pub(crate) struct CopierState {
    pub(super) context: Arc<LinkContext>,
    pub(super) link: String,
    pub(super) plans: watch::Sender<Arc<Plan>>,
    /// Asks the router to refresh the source's metadata.
    pub(super) refresh: Notify,
    pub(super) throttle: Mutex<Throttle>,
    pub(super) copied: AtomicU64,
    /// The end of the latest delay that a quota of the source has imposed.
    pub(super) quota_end_ms: AtomicI64,
    /// Shutdown waits until all clones are dropped.
    running: watch::Receiver<()>,
}

impl CopierState {
    pub(super) fn new(
        context: Arc<LinkContext>,
        link: String,
        running: watch::Receiver<()>,
    ) -> Self {
        Self {
            context,
            link,
            plans: watch::Sender::new(Arc::default()),
            refresh: Notify::new(),
            throttle: Mutex::default(),
            copied: AtomicU64::new(0),
            quota_end_ms: AtomicI64::new(i64::MIN),
            running,
        }
    }

    pub(crate) fn copied_bytes(&self) -> u64 {
        self.copied.load(Ordering::Relaxed)
    }

    pub(super) fn plan(&self) -> Arc<Plan> {
        Arc::clone(&self.plans.borrow())
    }

    pub(super) fn set_plan(&self, plan: Plan) {
        let rate = plan.throttle_bytes_per_second.and_then(|rate| i64::try_from(rate).ok());
        self.throttle.lock().unpoisoned().set_rate(rate.unwrap_or(i64::MAX), self.now_ms());
        self.plans.send_replace(Arc::new(plan));
    }

    pub(super) fn throttle_wait_ms(&self) -> i64 {
        self.throttle.lock().unpoisoned().wait_ms(self.now_ms())
    }

    pub(super) fn now_ms(&self) -> i64 {
        self.context.partitions.clock().monotonic_ms()
    }

    pub(super) fn to_monotonic_ms(&self, wall_ms: i64) -> i64 {
        wall_ms.saturating_add(self.now_ms() - self.context.partitions.clock().wall_ms())
    }

    /// The replica, if it leads in the planned epoch. Replicas may lag behind the image.
    pub(super) fn replica(&self, led: &LedPartition) -> Option<(Arc<Replica>, CopyState)> {
        let replica = self.context.partitions.get(&led.key)?;
        let copy = replica.copy_state().filter(|copy| copy.leader_epoch == led.leader_epoch)?;
        Some((replica, copy))
    }

    /// Runs `job` on a thread of the replica's log directory.
    pub(super) async fn on_disk<T, F>(&self, led: &LedPartition, job: F) -> Result<T, Problem>
    where
        T: Send + 'static,
        F: FnOnce(&Replica, &Partitions) -> Result<T, PartitionError> + Send + 'static,
    {
        let Some((replica, _)) = self.replica(led) else {
            return Err(self.unavailable(led, &PartitionError::NotLeader));
        };
        let (dir, partitions) = (replica.dir(), Arc::clone(&self.context.partitions));
        let running = self.running.clone();
        let tracked = move || {
            let result = job(&replica, &partitions);
            drop(running);
            result
        };
        match dir.threads.run(tracked).await {
            Ok(result) => result.map_err(|error| self.unavailable(led, &error)),
            Err(error) => Err(self.unavailable(led, &error)),
        }
    }

    pub(super) async fn advance_start(&self, led: &LedPartition, to: i64) -> Result<(), Problem> {
        let epoch = led.leader_epoch;
        self.on_disk(led, move |replica, partitions| {
            replica.advance_copy_start(to, epoch, partitions.clock().as_ref(), &partitions.waiters)
        })
        .await
    }

    pub(super) fn unavailable(&self, led: &LedPartition, cause: &dyn std::fmt::Display) -> Problem {
        let message = format!(
            "Broker {} cannot update {}-{}: {cause}. Check the partition's replicas and their log \
             directories.",
            self.context.node_id, led.name, led.key.partition
        );
        Problem { reason: Reason::CopyUnavailable, subject: led.name.to_string(), message }
    }
}
