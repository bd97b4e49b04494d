//! Leader-side handling of follower fetches and ISR changes.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_replication::{
    AlterPartition, AlterPartitionOutcome, Brokers, FollowerFetch, FollowerFetchError, IsrChange,
    NodeId, PartitionEffects,
};

use crate::{PartitionError, Partitions, Replica};

impl Partitions {
    /// Records a follower's fetch and returns the high watermark for the response.
    ///
    /// # Errors
    ///
    /// Fails if this broker is not the leader or the sender is not a current replica.
    pub fn follower_fetched(
        &self,
        replica: &Arc<Replica>,
        fetch: &FollowerFetch,
        brokers: &dyn Brokers,
    ) -> Result<i64, FollowerFetchError> {
        let now_ms = self.clock().monotonic_ms();
        let mut core = replica.core_mut();
        let removal_bound = core.removal_bound();
        let effects = core.follower_fetched(fetch, brokers, now_ms)?;
        if core.removal_bound() != removal_bound {
            // Other followers need the new bound even if the partition is idle for them.
            core.end_watches();
        }
        let high_watermark = core.high_watermark();
        drop(core);
        self.apply_effects(replica, effects);
        Ok(high_watermark)
    }

    /// Waits until the leader and all live followers have durably deleted everything below
    /// `before`. Returns the low watermark.
    ///
    /// # Errors
    ///
    /// Fails with `NotLeader` if this broker loses leadership, or if its log directory fails.
    pub async fn wait_for_low_watermark(
        &self,
        replica: &Replica,
        before: i64,
        is_live: impl Fn(NodeId) -> bool,
    ) -> Result<i64, PartitionError> {
        replica.resume_syncs();
        replica.wait_until(|| replica.has_durable_start(before)).await?;
        loop {
            let mut moved = std::pin::pin!(self.starts_moved.notified());
            // Register before checking, so that no notification is missed.
            moved.as_mut().enable();
            let start = replica.log.start_offset();
            let (leads, low) =
                replica.inspect(|core| (core.is_leader(), core.low_watermark(start, &is_live)));
            match low {
                _ if !leads => return Err(PartitionError::NotLeader),
                Some(low) if low >= before => return Ok(low),
                _ => moved.await,
            }
        }
    }

    /// Checks the followers of partitions marked as lagging. Idle partitions cost nothing.
    pub fn check_followers(&self, brokers: &dyn Brokers, awake_since_ms: i64) {
        for replica in self.waiters.take_lagging().iter().filter_map(|key| self.get(key)) {
            // A later append marks the partition again.
            replica.is_lagging.store(false, Ordering::Release);
            self.check_followers_of(&replica, brokers, awake_since_ms);
        }
    }

    /// Checks the followers of all partitions, since a cancelled request may append without marking
    /// its partition. Also frees the wait lists of quiet partitions.
    pub fn check_all_followers(&self, brokers: &dyn Brokers, awake_since_ms: i64) {
        for replica in self.all() {
            replica.shrink_waits();
            self.check_followers_of(&replica, brokers, awake_since_ms);
        }
    }

    fn check_followers_of(
        &self,
        replica: &Arc<Replica>,
        brokers: &dyn Brokers,
        awake_since_ms: i64,
    ) {
        let now_ms = self.clock().monotonic_ms();
        let mut core = replica.core_mut();
        let effects = core.tick(brokers, now_ms, awake_since_ms);
        let is_lagging = core.is_leader() && core.high_watermark() < core.end_offset();
        drop(core);
        if is_lagging {
            self.waiters.mark_lagging(replica);
        }
        self.apply_effects(replica, effects);
    }

    /// Handles the controller's response to an ISR change.
    pub fn on_alter_response(
        &self,
        replica: &Arc<Replica>,
        sent: &AlterPartition,
        response: AlterPartitionOutcome,
        brokers: &dyn Brokers,
    ) {
        let now_ms = self.clock().monotonic_ms();
        let effects = replica.core_mut().on_alter_response(sent, response, brokers, now_ms);
        match effects.isr_change {
            Some(IsrChange::Expanded) => self.metrics.replicas.isr_expands.inc(),
            Some(IsrChange::Shrunk) => self.metrics.replicas.isr_shrinks.inc(),
            None => {}
        }
        self.apply_effects(replica, effects);
    }

    /// Handles broker registration changes.
    pub(super) fn brokers_changed(&self, brokers: &dyn Brokers) {
        let now_ms = self.clock().monotonic_ms();
        for replica in self.all() {
            replica.core_mut().brokers_changed(brokers, now_ms);
        }
    }

    fn apply_effects(&self, replica: &Arc<Replica>, effects: PartitionEffects) {
        if effects.isr_change.is_some() {
            // An append may now have too few replicas.
            replica.acknowledge();
        }
        if effects.follower_start_moved {
            self.starts_moved.notify_waiters();
        }
        if let Some(change) = effects.alter_partition {
            self.isr_changes.submit(replica.key, change);
        }
    }
}
