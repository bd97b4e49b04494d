//! One replica of one partition (`kafka.cluster.Partition`).

mod alter;
mod error;
mod follower;
mod idle;
mod leader;
mod reader;
mod removal;
mod tail;
#[cfg(test)]
mod tests;
mod truncation;

pub use alter::{AlterPartition, AlterPartitionOutcome, AlteredPartition};
pub use error::{EpochError, FollowerFetchError, NotEnoughReplicas};
pub use tail::{LogEnds, ReadableBytes};
pub use truncation::{LogEpochs, OutOfRangeAction, truncation};

use std::cmp::Ordering;

use barnabas_bugs::{Bug, is_seeded};

use crate::ids::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch};
use leader::{Leader, ShrinkCriteria};
use tail::Tail;

/// Sentinel for an unknown cleaned offset or [removal bound](Partition::removal_bound). Lower than
/// any valid offset.
pub const UNKNOWN_OFFSET: i64 = -1;

/// Static broker settings.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    /// This broker.
    pub node: NodeId,
    /// `replica.lag.time.max.ms`.
    pub replica_lag_time_max_ms: i64,
    /// A follower that blocks the high watermark is removed from the ISR after this long without a
    /// fetch, even before `replica.lag.time.max.ms`. See [`Partition::tick`].
    pub replica_silence_max_ms: i64,
}

/// The log's offsets when it was opened.
#[derive(Clone, Copy, Debug)]
pub struct LogBounds {
    /// First offset that can be read.
    pub start_offset: i64,
    /// The next offset to be written.
    pub end_offset: i64,
    /// Checkpointed high watermark, clamped to the start and end offsets.
    pub high_watermark: i64,
}

/// Whether the leader was elected from outside of the in-sync replicas (KIP-704).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryState {
    /// Elected cleanly, or recovered since.
    Recovered,
    /// The leader was elected uncleanly and has not completed recovery.
    Recovering,
}

/// The partition's state in the metadata image.
#[derive(Clone, Debug)]
pub struct Metadata {
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// Epoch of that leader.
    pub leader_epoch: LeaderEpoch,
    /// Epoch of this record.
    pub partition_epoch: PartitionEpoch,
    /// Assigned replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// Replicas being added by a reassignment, which may still lack records.
    pub adding: Vec<NodeId>,
    /// In-sync replicas. May be empty (KIP-966).
    pub isr: Vec<NodeId>,
    /// See [`RecoveryState`].
    pub recovery_state: RecoveryState,
}

/// Broker registrations in the leader's metadata image.
pub trait Brokers {
    /// Registration epoch of a broker that is neither fenced nor shutting down.
    fn active_epoch(&self, node: NodeId) -> Option<BrokerEpoch>;
}

/// A follower's Fetch that was read without divergence.
#[derive(Clone, Copy, Debug)]
pub struct FollowerFetch {
    /// The fetching replica.
    pub replica: NodeId,
    /// The follower's broker epoch; -1 before Fetch v15.
    pub broker_epoch: BrokerEpoch,
    /// Whether the request carried a current leader epoch.
    pub has_leader_epoch: bool,
    /// The leader epoch at the time of the read. Reads from earlier epochs are invalid, because
    /// either log may have been truncated since.
    pub leader_epoch: LeaderEpoch,
    /// The follower's log end offset.
    pub fetch_offset: i64,
    /// The follower's log start offset.
    pub log_start_offset: i64,
    /// The follower's cleaned offset, or [`UNKNOWN_OFFSET`].
    pub cleaned_offset: i64,
    /// The leader's log end when this fetch was read.
    pub leader_end_offset: i64,
}

/// State changes that the caller must act on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionEffects {
    /// The high watermark moved.
    pub high_watermark_advanced: bool,
    /// A request for the controller. Pass the response to [`Partition::on_alter_response`].
    pub alter_partition: Option<AlterPartition>,
    /// The ISR change that the controller committed.
    pub isr_change: Option<IsrChange>,
    /// A follower's log start offset changed, so [`Partition::low_watermark`] may have moved.
    pub follower_start_moved: bool,
}

/// How a committed ISR differs from the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsrChange {
    /// Replicas joined.
    Expanded,
    /// Replicas left.
    Shrunk,
}

/// The effect of new metadata on this replica's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleChange {
    /// The metadata is outdated and was ignored.
    Stale,
    /// The same leader; membership or ISR may have changed.
    Unchanged,
    /// Became leader. The caller must fail delayed requests and add the new epoch, starting at the
    /// log end offset, to the leader epoch cache.
    Leader,
    /// This replica remains leader in the next epoch. Like `Leader`, but pending acknowledgements
    /// are not interrupted.
    StillLeader,
    /// Became follower, or the partition has no leader. The caller must fail delayed requests.
    Follower,
}

/// Whether an append with acks=all is acknowledged (`Partition.checkEnoughReplicasReachOffset`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ack {
    /// The high watermark reached the offset.
    Done,
    /// The offset was reached, but the ISR is below `min.insync.replicas`.
    NotEnoughReplicas,
    /// The high watermark has not reached the offset.
    Pending,
    /// This replica lost leadership after the append, which may be truncated.
    NotLeader,
}

/// The local replica's role, epochs and offsets.
///
/// Invariant: `0 <= high watermark <= log end`. Only [`Partition::truncated`] lowers the high
/// watermark.
#[derive(Debug)]
pub struct Partition {
    config: Config,
    min_insync_replicas: usize,
    replicas: Vec<NodeId>,
    adding: Vec<NodeId>,
    /// Whether the metadata lists this replica in the ISR.
    is_in_isr: bool,
    is_log_verified: bool,
    leader: Option<NodeId>,
    leader_epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    tail: Tail,
    /// The log is durable below this offset.
    synced: i64,
    /// Whether every record must be durable before it counts as replicated.
    is_flush_required: bool,
    /// The end of the last append that must be durable in any case.
    sync_required_below: i64,
    leading: Option<Leader>,
    cleaned_offset: i64,
    leader_removal_bound: i64,
}

impl Partition {
    /// Creates a replica with no role yet. The log must be durable.
    #[must_use]
    pub fn new(config: Config, log: LogBounds, min_insync_replicas: usize) -> Self {
        Self {
            config,
            min_insync_replicas,
            replicas: Vec::new(),
            adding: Vec::new(),
            is_in_isr: false,
            is_log_verified: false,
            leader: None,
            leader_epoch: LeaderEpoch(-1),
            partition_epoch: PartitionEpoch(-1),
            tail: Tail::new(log),
            synced: log.end_offset,
            is_flush_required: false,
            sync_required_below: 0,
            leading: None,
            cleaned_offset: UNKNOWN_OFFSET,
            leader_removal_bound: UNKNOWN_OFFSET,
        }
    }

    /// Applies the partition's current metadata.
    pub fn apply_metadata(&mut self, metadata: &Metadata, now_ms: i64) -> RoleChange {
        if metadata.leader_epoch < self.leader_epoch
            || metadata.partition_epoch < self.partition_epoch
        {
            return RoleChange::Stale;
        }
        let new_epoch = metadata.leader_epoch > self.leader_epoch;
        // Every leader change bumps the epoch, so consecutive epochs rule out an intervening
        // leader.
        let is_next = metadata.leader_epoch.0 == self.leader_epoch.0.saturating_add(1);
        let changed = metadata.partition_epoch > self.partition_epoch;
        self.partition_epoch = metadata.partition_epoch;
        self.leader_epoch = metadata.leader_epoch;
        self.leader = metadata.leader;
        self.replicas.clone_from(&metadata.replicas);
        self.adding.clone_from(&metadata.adding);
        self.is_in_isr = metadata.isr.contains(&self.config.node);
        self.is_log_verified = self.is_in_isr || (self.is_log_verified && !new_epoch);
        if new_epoch {
            // After an unclean election the same offsets may hold other records.
            self.leader_removal_bound = UNKNOWN_OFFSET;
        }
        let change = if metadata.leader != Some(self.config.node) {
            let was_leading = self.leading.take().is_some();
            if new_epoch || was_leading { RoleChange::Follower } else { RoleChange::Unchanged }
        } else if let (Some(leading), false) = (&mut self.leading, new_epoch) {
            leading.apply_metadata(metadata, changed);
            RoleChange::Unchanged
        } else {
            let led_since = self.leading.as_ref().filter(|_| is_next).map(Leader::first_epoch);
            let since = led_since.unwrap_or(metadata.leader_epoch);
            let end_offset = self.tail.end_offset();
            self.leading = Some(Leader::new(self.config, metadata, since, end_offset, now_ms));
            if led_since.is_some() { RoleChange::StillLeader } else { RoleChange::Leader }
        };
        self.raise_high_watermark(now_ms);
        change
    }

    /// Resigns leadership without a known successor, because another process has replaced this
    /// broker.
    pub fn step_down(&mut self) {
        (self.leader, self.leading) = (None, None);
    }

    /// Records an append of `bytes` up to `end_offset`. Returns whether the high watermark moved.
    ///
    /// If the leader is the only ISR member, the high watermark advances immediately, without
    /// allocating.
    pub fn appended(&mut self, end_offset: i64, bytes: u64, now_ms: i64) -> bool {
        self.tail.append(end_offset, bytes);
        self.raise_high_watermark(now_ms)
    }

    /// Sets whether the high watermark is limited to synced records, so that records a power
    /// failure could lose are neither read nor acknowledged with acks=all. Returns whether the high
    /// watermark moved.
    pub fn set_require_flush(&mut self, required: bool, now_ms: i64) -> bool {
        self.is_flush_required = required;
        self.raise_high_watermark(now_ms)
    }

    /// Requires a sync of the records below `end_offset`. Call before [`Partition::appended`].
    pub fn require_sync_below(&mut self, end_offset: i64) {
        self.sync_required_below = end_offset;
    }

    /// The log is synced below `end_offset`. Returns whether the high watermark moved.
    pub fn synced(&mut self, end_offset: i64, now_ms: i64) -> bool {
        self.synced = self.synced.max(end_offset.min(self.tail.end_offset()));
        self.raise_high_watermark(now_ms)
    }

    /// The offset below which this replica may acknowledge records, as leader or follower.
    #[must_use]
    pub fn acknowledgeable_end(&self) -> i64 {
        let end_offset = self.tail.end_offset();
        let awaits_sync = self.is_flush_required || self.synced < self.sync_required_below;
        if awaits_sync { self.synced.min(end_offset) } else { end_offset }
    }

    /// Records a follower's fetch.
    ///
    /// # Errors
    ///
    /// Fails without effect if this replica is not the leader or the sender is not a current
    /// replica.
    pub fn follower_fetched(
        &mut self,
        fetch: &FollowerFetch,
        brokers: &dyn Brokers,
        now_ms: i64,
    ) -> Result<PartitionEffects, FollowerFetchError> {
        let epochs = (self.leader_epoch, self.partition_epoch);
        let end_offset = self.tail.end_offset();
        let high_watermark = self.tail.high_watermark();
        let leading = self.leading.as_mut().filter(|_| fetch.leader_epoch == epochs.0);
        let leading = leading.ok_or(FollowerFetchError::NotLeader)?;
        let follower_start_moved = leading.record_fetch(fetch, end_offset, brokers, now_ms)?;
        let alter_partition = leading.maybe_expand(fetch.replica, high_watermark, epochs, brokers);
        let high_watermark_advanced = self.raise_high_watermark(now_ms);
        let isr_change = None;
        Ok(PartitionEffects {
            high_watermark_advanced,
            alter_partition,
            isr_change,
            follower_start_moved,
        })
    }

    /// Handles broker registration and fencing changes. Returns whether the high watermark moved.
    pub fn brokers_changed(&mut self, brokers: &dyn Brokers, now_ms: i64) -> bool {
        let Some(leading) = &mut self.leading else { return false };
        leading.refresh_eligibility(brokers);
        self.raise_high_watermark(now_ms)
    }

    /// Applies the leader's high watermark on a follower. Returns whether it moved.
    pub fn update_high_watermark_from_leader(&mut self, offset: i64) -> bool {
        self.leading.is_none() && self.tail.raise(offset)
    }

    /// Handles the controller's response to `sent`. Ignored if newer metadata has superseded the
    /// request.
    pub fn on_alter_response(
        &mut self,
        sent: &AlterPartition,
        response: AlterPartitionOutcome,
        brokers: &dyn Brokers,
        now_ms: i64,
    ) -> PartitionEffects {
        let epochs = (self.leader_epoch, self.partition_epoch);
        let Some(leading) = &mut self.leading else { return PartitionEffects::default() };
        if (sent.leader_epoch, sent.partition_epoch) != epochs {
            return PartitionEffects::default();
        }
        let before = leading.committed_len();
        let (partition_epoch, alter_partition) =
            leading.on_alter_response(response, epochs, brokers);
        self.partition_epoch = partition_epoch;
        let committed = leading.committed();
        if self.adding.iter().all(|replica| committed.contains(replica)) {
            // The reassignment is complete, so the added replicas now count towards the minimum
            // ISR.
            self.adding.clear();
        }
        let isr_change = match leading.committed_len().cmp(&before) {
            Ordering::Less => Some(IsrChange::Shrunk),
            Ordering::Equal => None,
            Ordering::Greater => Some(IsrChange::Expanded),
        };
        let high_watermark_advanced = self.raise_high_watermark(now_ms);
        PartitionEffects {
            high_watermark_advanced,
            alter_partition,
            isr_change,
            ..PartitionEffects::default()
        }
    }

    /// Checks for lagging followers. Call every half `replica.lag.time.max.ms`, and every eighth of
    /// `replica_silence_max_ms` to detect silent followers.
    ///
    /// A live follower fetches at least every `replica.fetch.wait.max.ms`. A silent follower that
    /// delays appends leaves the ISR early, provided that `min.insync.replicas` and at least half
    /// of the replicas remain. Silence before `awake_since_ms`, the end of this broker's own last
    /// pause, is ignored.
    pub fn tick(
        &mut self,
        brokers: &dyn Brokers,
        now_ms: i64,
        awake_since_ms: i64,
    ) -> PartitionEffects {
        let epochs = (self.leader_epoch, self.partition_epoch);
        let end_offset = self.tail.end_offset();
        let half = self.replicas.len().div_ceil(2);
        let silence_max_ms = self.config.replica_silence_max_ms;
        let recently_paused = now_ms - awake_since_ms < silence_max_ms;
        let shrink = ShrinkCriteria {
            now_ms,
            silence_cutoff_ms: if recently_paused { i64::MIN } else { now_ms - silence_max_ms },
            min_remaining: half.max(self.effective_min_isr()),
        };
        let Some(leading) = &mut self.leading else { return PartitionEffects::default() };
        let alter_partition = leading.maybe_shrink(end_offset, epochs, brokers, shrink);
        let high_watermark_advanced = self.raise_high_watermark(now_ms);
        PartitionEffects { high_watermark_advanced, alter_partition, ..PartitionEffects::default() }
    }

    /// `min.insync.replicas` of the topic changed. Returns whether the high watermark moved.
    pub fn min_insync_replicas_changed(&mut self, min: usize, now_ms: i64) -> bool {
        self.min_insync_replicas = min;
        self.raise_high_watermark(now_ms)
    }

    /// Records that the log was truncated to `end_offset`.
    pub fn truncated(&mut self, end_offset: i64) {
        self.synced = self.synced.min(end_offset);
        self.sync_required_below = self.sync_required_below.min(end_offset);
        self.cleaned_offset = self.cleaned_offset.min(end_offset);
        self.tail.truncate(end_offset);
    }

    /// The log's first offset moved to `offset` (retention, DeleteRecords).
    pub fn log_start_moved(&mut self, offset: i64) {
        self.tail.start_at_least(offset);
    }

    /// Checks a client's leader epoch (KIP-320); -1 skips the check.
    ///
    /// # Errors
    ///
    /// Fails if the epoch differs from this broker's.
    pub fn check_epoch(&self, current: LeaderEpoch) -> Result<(), EpochError> {
        if current.0 < 0 || current == self.leader_epoch {
            Ok(())
        } else if current < self.leader_epoch {
            Err(EpochError::Fenced)
        } else {
            Err(EpochError::Unknown)
        }
    }

    /// Checks that an append with acks=all is allowed.
    ///
    /// # Errors
    ///
    /// Fails if the committed ISR is below `min.insync.replicas`. The caller must not append.
    pub fn check_min_isr(&self) -> Result<(), NotEnoughReplicas> {
        let in_sync = self.leading.as_ref().map_or(0, Leader::committed_len);
        let min = self.effective_min_isr();
        if in_sync < min { Err(NotEnoughReplicas { in_sync, min }) } else { Ok(()) }
    }

    /// The status of an acks=all append in `epoch` that ends at `required_offset` (exclusive).
    #[must_use]
    pub fn ack(&self, epoch: LeaderEpoch, required_offset: i64) -> Ack {
        if !self.leads_since(epoch) && !is_seeded(Bug::StaleLeaderAppends) {
            return Ack::NotLeader;
        }
        if self.tail.high_watermark() < required_offset && !is_seeded(Bug::AckWithoutReplicas) {
            return Ack::Pending;
        }
        let in_sync = self.leading.as_ref().map_or(0, Leader::maximal_len);
        if in_sync < self.effective_min_isr() { Ack::NotEnoughReplicas } else { Ack::Done }
    }

    /// Whether this replica has led continuously since `epoch`, so that its appends from that epoch
    /// are intact.
    #[must_use]
    pub fn leads_since(&self, epoch: LeaderEpoch) -> bool {
        let since = self.leading.as_ref().map(Leader::first_epoch);
        since.is_some_and(|since| since <= epoch) && epoch <= self.leader_epoch
    }

    /// Whether this replica leads.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.leading.is_some()
    }

    /// The partition's leader in the latest metadata.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The current leader epoch.
    #[must_use]
    pub fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// Epoch of the partition's metadata.
    #[must_use]
    pub fn partition_epoch(&self) -> PartitionEpoch {
        self.partition_epoch
    }

    /// Assigned replicas.
    #[must_use]
    pub fn replicas(&self) -> &[NodeId] {
        &self.replicas
    }

    /// Whether an ongoing reassignment is adding a replica to `broker`.
    #[must_use]
    pub fn is_adding(&self, broker: NodeId) -> bool {
        self.adding.contains(&broker)
    }

    /// The committed in-sync replicas, when this replica leads.
    #[must_use]
    pub fn isr(&self) -> Vec<NodeId> {
        self.leading.as_ref().map_or_else(Vec::new, Leader::committed)
    }

    /// Whether the last metadata lists this replica in the ISR.
    #[must_use]
    pub fn is_in_isr(&self) -> bool {
        self.is_in_isr
    }

    /// Whether the log has been in sync or accepted as a prefix of the leader's in this epoch.
    #[must_use]
    pub fn is_log_verified(&self) -> bool {
        self.is_log_verified
    }

    /// Accepts the committed log as a prefix of the leader's until the next leader epoch.
    pub fn set_log_verified(&mut self) {
        self.is_log_verified = true;
    }

    /// Whether a follower at `fetch_offset` is in sync or about to be. Appends wait for such a
    /// follower, so it must not be throttled (KIP-73).
    #[must_use]
    pub fn is_in_sync_or_joining(&self, follower: NodeId, fetch_offset: i64) -> bool {
        let end_offset = self.tail.end_offset();
        let leading = self.leading.as_ref();
        leading.is_some_and(|leading| {
            leading.is_in_sync_or_joining(follower, fetch_offset, end_offset)
        })
    }

    /// First offset that consumers must not see yet.
    #[must_use]
    pub fn high_watermark(&self) -> i64 {
        self.tail.high_watermark()
    }

    /// The next offset to be written.
    #[must_use]
    pub fn end_offset(&self) -> i64 {
        self.tail.end_offset()
    }

    /// Whether LATEST can be served: the high watermark has reached this leader epoch (KIP-207).
    #[must_use]
    pub fn is_caught_up_with_epoch(&self) -> bool {
        self.leading
            .as_ref()
            .is_some_and(|leading| self.tail.high_watermark() >= leading.epoch_start())
    }

    /// The state that delayed fetches compare.
    #[must_use]
    pub fn ends(&self) -> LogEnds {
        let (end_offset, high_watermark) = (self.end_offset(), self.high_watermark());
        LogEnds { end_offset, high_watermark, bytes: self.tail.progress() }
    }

    /// Excludes adding replicas, unlike Apache Kafka. Otherwise a single-replica partition that
    /// gains replicas would reject writes until a second replica caught up.
    fn effective_min_isr(&self) -> usize {
        if is_seeded(Bug::IgnoreMinIsr) {
            return 1;
        }
        self.min_insync_replicas.min(self.replicas.len().saturating_sub(self.adding.len()))
    }

    fn raise_high_watermark(&mut self, now_ms: i64) -> bool {
        let min = self.effective_min_isr();
        let Some(leading) = &self.leading else { return false };
        if leading.committed_len() < min {
            return false;
        }
        let reached = leading.min_isr_end_offset(self.tail.end_offset(), now_ms);
        let own =
            if is_seeded(Bug::SkipSyncBeforeAck) { reached } else { self.acknowledgeable_end() };
        self.tail.raise(reached.min(own))
    }
}
