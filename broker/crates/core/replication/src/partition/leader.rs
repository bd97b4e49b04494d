//! The leader's side: followers, the ISR (committed and maximal) and its changes.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};

use crate::ids::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch};

use super::follower::Follower;
use super::{
    AlterPartition, AlterPartitionOutcome, Brokers, Config, FollowerFetch, FollowerFetchError,
    Metadata, RecoveryState,
};

/// Leader state for one leader epoch.
#[derive(Debug)]
pub(super) struct Leader {
    config: Config,
    /// The first epoch of this replica's uninterrupted leadership.
    first_epoch: LeaderEpoch,
    epoch_start: i64,
    followers: BTreeMap<NodeId, Follower>,
    /// Sorted and distinct. A tree node would take several times the memory.
    committed: Vec<NodeId>,
    pending: Option<PendingIsrChange>,
    recovery_state: RecoveryState,
}

/// An ISR change awaiting an AlterPartition response or a metadata update.
#[derive(Debug)]
enum PendingIsrChange {
    Expand(NodeId),
    Shrink(BTreeSet<NodeId>),
}

type Epochs = (LeaderEpoch, PartitionEpoch);

/// Criteria for shrinking the ISR.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShrinkCriteria {
    pub(super) now_ms: i64,
    /// Members that delay appends and have not fetched since this time are removed early.
    pub(super) silence_cutoff_ms: i64,
    /// Minimum ISR size, including the leader, after an early removal.
    pub(super) min_remaining: usize,
}

impl Leader {
    pub(super) fn new(
        config: Config,
        metadata: &Metadata,
        since: LeaderEpoch,
        end_offset: i64,
        now_ms: i64,
    ) -> Self {
        let followers = metadata
            .replicas
            .iter()
            .filter(|replica| **replica != config.node)
            .map(|replica| (*replica, Follower::new(metadata.isr.contains(replica), now_ms)))
            .collect();
        Self {
            config,
            first_epoch: since,
            epoch_start: end_offset,
            followers,
            committed: sorted_distinct(&metadata.isr),
            pending: None,
            recovery_state: metadata.recovery_state,
        }
    }

    /// Applies a replica or ISR change within the same leader epoch.
    pub(super) fn apply_metadata(&mut self, metadata: &Metadata, changed: bool) {
        self.followers.retain(|replica, _| metadata.replicas.contains(replica));
        for replica in &metadata.replicas {
            if *replica != self.config.node {
                self.followers.entry(*replica).or_default();
            }
        }
        self.committed = sorted_distinct(&metadata.isr);
        self.recovery_state = metadata.recovery_state;
        // A new partition epoch supersedes any pending change.
        if changed {
            self.pending = None;
        }
    }

    pub(super) fn first_epoch(&self) -> LeaderEpoch {
        self.first_epoch
    }

    pub(super) fn epoch_start(&self) -> i64 {
        self.epoch_start
    }

    pub(super) fn committed(&self) -> Vec<NodeId> {
        self.committed.clone()
    }

    pub(super) fn committed_len(&self) -> usize {
        self.committed.len()
    }

    /// Size of the committed ISR plus the replica being added. Ignores a pending shrink.
    pub(super) fn maximal_len(&self) -> usize {
        self.committed.len()
            + usize::from(matches!(self.pending, Some(PendingIsrChange::Expand(_))))
    }

    /// Returns whether the follower's log start offset changed.
    pub(super) fn record_fetch(
        &mut self,
        fetch: &FollowerFetch,
        end_offset: i64,
        brokers: &dyn Brokers,
        now_ms: i64,
    ) -> Result<bool, FollowerFetchError> {
        debug_assert!(
            fetch.leader_end_offset <= end_offset,
            "the fetch saw an offset past the log end"
        );
        let Some(follower) = self.followers.get_mut(&fetch.replica) else {
            return Err(if fetch.has_leader_epoch {
                FollowerFetchError::UnknownReplicaWithEpoch
            } else {
                FollowerFetchError::UnknownReplica
            });
        };
        let started_at = follower.log_start_offset();
        follower.fetched(fetch, now_ms)?;
        follower.refresh_eligibility(fetch.replica, brokers);
        Ok(follower.log_start_offset() != started_at)
    }

    /// Whether a follower is in sync at this offset, and no change of the ISR is in progress.
    pub(super) fn is_in_sync_at(&self, (node, epoch): (NodeId, BrokerEpoch), offset: i64) -> bool {
        self.pending.is_none()
            && self.committed.contains(&node)
            && self.followers.get(&node).is_some_and(|follower| follower.is_at(offset, epoch))
    }

    pub(super) fn record_idle_fetch(
        &mut self,
        (node, epoch): (NodeId, BrokerEpoch),
        end_offset: i64,
        at_ms: i64,
    ) {
        if let Some(follower) = self.followers.get_mut(&node)
            && follower.is_at(end_offset, epoch)
        {
            follower.fetched_idle(at_ms);
        }
    }

    /// Updates every follower's ISR eligibility after registrations changed.
    pub(super) fn refresh_eligibility(&mut self, brokers: &dyn Brokers) {
        for (node, follower) in &mut self.followers {
            follower.refresh_eligibility(*node, brokers);
        }
    }

    /// The lowest log end offset in the maximal ISR.
    ///
    /// Includes replicas that are about to join, so that they can reach the high watermark. Apache
    /// Kafka includes every replica that was caught up within `replica.lag.time.max.ms`, which
    /// stalls appends while a restarted follower catches up.
    pub(super) fn min_isr_end_offset(&self, end_offset: i64, now_ms: i64) -> i64 {
        let silence_cutoff_ms = now_ms - self.config.replica_silence_max_ms;
        let mut reached = end_offset;
        if is_seeded(Bug::HighWatermarkAlone) {
            return reached;
        }
        for (node, follower) in &self.followers {
            let include = self.is_maximal_member(*node)
                || (follower.is_nearly_caught_up()
                    && follower.is_eligible()
                    && !follower.is_silent(end_offset, silence_cutoff_ms));
            if include {
                reached = reached.min(follower.end_offset());
            }
        }
        reached
    }

    /// Whether the follower is in the ISR or is nearly caught up at `fetch_offset`.
    pub(super) fn is_in_sync_or_joining(
        &self,
        node: NodeId,
        fetch_offset: i64,
        end_offset: i64,
    ) -> bool {
        let follower = self.followers.get(&node);
        self.committed.contains(&node)
            || follower.is_some_and(|follower| follower.keeps_up(fetch_offset, end_offset))
    }

    pub(super) fn maybe_expand(
        &mut self,
        node: NodeId,
        high_watermark: i64,
        epochs: Epochs,
        brokers: &dyn Brokers,
    ) -> Option<AlterPartition> {
        if self.pending.is_some() || self.committed.contains(&node) {
            return None;
        }
        let follower = self.followers.get(&node)?;
        let in_sync =
            follower.end_offset() >= high_watermark && follower.end_offset() >= self.epoch_start;
        let in_sync = in_sync || is_seeded(Bug::ExpandBehind);
        if !in_sync || !follower.is_eligible() {
            return None;
        }
        self.pending = Some(PendingIsrChange::Expand(node));
        self.request(epochs, brokers)
    }

    pub(super) fn maybe_shrink(
        &mut self,
        end_offset: i64,
        epochs: Epochs,
        brokers: &dyn Brokers,
        shrink: ShrinkCriteria,
    ) -> Option<AlterPartition> {
        if self.pending.is_some() {
            return None;
        }
        let lag_max_ms = self.config.replica_lag_time_max_ms;
        let mut behind =
            self.members(|follower| !follower.is_caught_up(end_offset, shrink.now_ms, lag_max_ms));
        let silent =
            self.members(|follower| follower.is_silent(end_offset, shrink.silence_cutoff_ms));
        let left = self.committed.len() - behind.union(&silent).count();
        if left >= shrink.min_remaining {
            behind.extend(silent);
        }
        if behind.is_empty() {
            return None;
        }
        self.pending = Some(PendingIsrChange::Shrink(behind));
        self.request(epochs, brokers)
    }

    /// Handles an AlterPartition response. Returns the new partition epoch and any request to
    /// resend.
    pub(super) fn on_alter_response(
        &mut self,
        response: AlterPartitionOutcome,
        epochs: Epochs,
        brokers: &dyn Brokers,
    ) -> (PartitionEpoch, Option<AlterPartition>) {
        let (leader_epoch, partition_epoch) = epochs;
        match response {
            AlterPartitionOutcome::Committed(altered)
                if altered.leader_epoch == leader_epoch
                    && altered.partition_epoch >= partition_epoch =>
            {
                self.committed = sorted_distinct(&altered.isr);
                self.recovery_state = altered.recovery_state;
                self.pending = None;
                (altered.partition_epoch, None)
            }
            // Another leader epoch or an older partition epoch: newer metadata has arrived since.
            AlterPartitionOutcome::Committed(_) | AlterPartitionOutcome::AwaitMetadata => {
                (partition_epoch, None)
            }
            AlterPartitionOutcome::Rejected => {
                self.pending = None;
                (partition_epoch, None)
            }
            AlterPartitionOutcome::Retry => (partition_epoch, self.request(epochs, brokers)),
        }
    }

    /// How far the slowest member of the ISR is behind, in records.
    pub(super) fn max_lag(&self, end_offset: i64) -> i64 {
        let members = self.followers.iter().filter(|(node, _)| self.committed.contains(node));
        let lags = members.map(|(_, follower)| end_offset - follower.end_offset().max(0));
        lags.max().unwrap_or(0).max(0)
    }

    /// The lowest log start offset of the leader and the followers selected by `include`; `None` if
    /// any of them has not reported yet.
    pub(super) fn low_watermark(
        &self,
        log_start: i64,
        include: impl Fn(NodeId) -> bool,
    ) -> Option<i64> {
        let counted = self.followers.iter().filter(|(node, _)| include(**node));
        counted
            .map(|(_, follower)| follower.log_start_offset())
            .try_fold(log_start, |low, start| Some(low.min(start?)))
    }

    /// Whether every assigned follower has fetched at `offset`.
    pub(super) fn are_all_at(&self, offset: i64) -> bool {
        self.followers.values().all(|follower| follower.end_offset() == offset)
    }

    pub(super) fn awaits_first_fetch(&self, node: NodeId) -> bool {
        self.followers.get(&node).is_some_and(|follower| follower.end_offset() < 0)
    }

    /// The lowest log end offset of the followers in the maximal ISR; -1 until all have fetched.
    pub(super) fn min_member_end_offset(&self) -> Option<i64> {
        let members = self.followers.iter().filter(|(node, _)| self.is_maximal_member(**node));
        members.map(|(_, follower)| follower.end_offset()).min()
    }

    /// How far each assigned follower, in sync or not, has compacted its log.
    pub(super) fn cleaned_offsets(&self) -> impl Iterator<Item = (NodeId, i64)> + '_ {
        self.followers.iter().map(|(node, follower)| (*node, follower.cleaned_offset()))
    }

    /// The in-sync followers that have `offset`, with their log end offset and last caught-up time.
    pub(super) fn readable_at(
        &self,
        offset: i64,
    ) -> impl Iterator<Item = (NodeId, (i64, i64))> + '_ {
        self.followers
            .iter()
            .filter(|(node, _)| self.committed.contains(node))
            .filter(move |(_, follower)| {
                follower.log_start_offset().is_some_and(|start| start <= offset)
                    && offset <= follower.end_offset()
            })
            .map(|(node, follower)| (*node, (follower.end_offset(), follower.last_caught_up_ms())))
    }

    fn members(&self, predicate: impl Fn(&Follower) -> bool) -> BTreeSet<NodeId> {
        let members = self.followers.iter().filter(|(node, _)| self.committed.contains(node));
        members.filter(|(_, follower)| predicate(follower)).map(|(node, _)| *node).collect()
    }

    fn is_maximal_member(&self, node: NodeId) -> bool {
        if is_seeded(Bug::ForgetPendingShrink)
            && let Some(PendingIsrChange::Shrink(leaving)) = &self.pending
            && leaving.contains(&node)
        {
            return false;
        }
        self.committed.contains(&node)
            || matches!(self.pending, Some(PendingIsrChange::Expand(adding)) if adding == node)
    }

    fn request(&self, epochs: Epochs, brokers: &dyn Brokers) -> Option<AlterPartition> {
        let mut proposed: BTreeSet<_> = self.committed.iter().copied().collect();
        match self.pending.as_ref()? {
            PendingIsrChange::Expand(node) => {
                proposed.insert(*node);
            }
            PendingIsrChange::Shrink(behind) => proposed.retain(|node| !behind.contains(node)),
        }
        let (leader_epoch, partition_epoch) = epochs;
        Some(AlterPartition {
            leader_epoch,
            partition_epoch,
            new_isr: proposed
                .into_iter()
                .map(|node| (node, self.epoch_of(node, brokers)))
                .collect(),
            recovery_state: RecoveryState::Recovered,
        })
    }

    fn epoch_of(&self, node: NodeId, brokers: &dyn Brokers) -> BrokerEpoch {
        if node == self.config.node {
            return brokers.active_epoch(node).unwrap_or(BrokerEpoch(-1));
        }
        self.followers.get(&node).and_then(Follower::broker_epoch).unwrap_or(BrokerEpoch(-1))
    }
}

fn sorted_distinct(nodes: &[NodeId]) -> Vec<NodeId> {
    let mut nodes = nodes.to_vec();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}
