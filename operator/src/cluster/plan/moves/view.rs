//! Relates planned and recorded moves to the observed partitions.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap};

use barnabas_balancer::{Move, Reason};
use barnabas_crds::cluster::BalancingMode;
use barnabas_metadata::machines::Machines;
use jiff::{SignedDuration, Timestamp};

use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::moves::{MoveRecord, MoveState, Targets};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::kafka::Partition;
use crate::placement::requirements::Requirement;
use crate::usage::Usage;

/// How long traffic alone must be skewed before replicas move, so that bursts move nothing.
const TRAFFIC_SKEW_MIN: SignedDuration = SignedDuration::from_mins(10);

/// The inputs of the executor's decisions.
pub(crate) struct MoveView<'a> {
    pub target: &'a Target,
    pub live: &'a KafkaState,
    pub usage: &'a Usage,
    pub moves: &'a MoveState,
    pub now: Timestamp,
    observed: &'a Observed,
    partitions: OnceCell<HashMap<(&'a str, i32), &'a Partition>>,
}

impl<'a> MoveView<'a> {
    /// Returns `None` if the moves could not be observed.
    pub(crate) fn new(target: &'a Target, state: &'a ClusterState) -> Option<Self> {
        Some(Self {
            target,
            live: state.live.as_ref().filter(|_| state.moves.is_observed)?,
            usage: &state.usage,
            moves: &state.moves,
            now: state.observed.at,
            observed: &state.observed,
            partitions: OnceCell::new(),
        })
    }

    pub(super) fn partition(&self, topic: &str, index: i32) -> Option<&'a Partition> {
        let all = self.live.partitions.iter().map(|it| ((&*it.topic, it.index), it));
        self.partitions.get_or_init(|| all.collect()).get(&(topic, index)).copied()
    }

    pub(super) fn machines(&self) -> Machines {
        self.observed.machines(self.target, &self.live.stored_machines())
    }

    pub(super) fn requirement(&self, topic: &str) -> Option<&'a Requirement> {
        self.moves.requirements.as_ref()?.get(topic)
    }

    pub(super) fn is_live(&self, id: i32) -> bool {
        self.live.brokers.get(&id).is_some_and(|broker| !broker.fenced)
    }

    /// The brokers of the spec that may receive replicas, whether or not they are running.
    pub(super) fn destinations(&self) -> impl Iterator<Item = i32> {
        let brokers = self.target.nodes().filter(|(_, pool)| pool.broker).map(|(id, _)| id);
        brokers.filter(|id| !self.target.is_cordoned(*id))
    }

    /// The planned moves of one kind that have not started.
    pub(crate) fn pending(&self, kind: impl Fn(&Targets) -> &[Move]) -> Vec<Move> {
        let planned = self.moves.targets.as_deref().map_or_default(kind);
        let pending = planned.iter().filter_map(|it| {
            let partition = self.partition(&it.topic, it.index)?;
            let is_waiting = partition.replicas == it.from
                && self.moves.target_of(&it.topic, it.index).is_none();
            is_waiting.then(|| Move { leader: partition.leader, ..it.clone() })
        });
        pending.collect()
    }

    /// The pending moves of a rebalance, if it is to run.
    pub(crate) fn pending_balance(&self) -> Vec<Move> {
        let skewed_since = self.moves.targets.as_ref().and_then(|it| it.traffic_skewed_since);
        let is_burst =
            skewed_since.is_some_and(|at| self.now.duration_since(at) < TRAFFIC_SKEW_MIN);
        if self.target.balancing != BalancingMode::Auto || is_burst {
            return Vec::new();
        }
        self.pending(|it| it.balance.as_deref().unwrap_or_default())
    }

    /// The active moves followed by the pending ones, each with the bytes that it has left.
    pub(crate) fn remaining(&self) -> Vec<Move> {
        let active = self.moves.active().map(|it| self.rest_of(it));
        active.chain(self.pending(|it| &it.required)).chain(self.pending_balance()).collect()
    }

    /// The part of an active move that is left to copy.
    pub(super) fn rest_of(&self, record: &MoveRecord) -> Move {
        let (topic, index) = (&record.topic, record.partition);
        let size = self.usage.partition_size(topic, index).unwrap_or(0);
        let size = self.usage.unuploaded_size(topic, index).unwrap_or(size);
        let copied = record.adding().map(|id| self.usage.replica_size(topic, index, id));
        Move {
            topic: topic.clone(),
            index,
            from: record.from.clone(),
            to: record.to.clone(),
            leader: self.partition(topic, index).and_then(|it| it.leader),
            size_bytes: size.saturating_sub(copied.min().flatten().unwrap_or(0)),
            reason: Reason::Replicas,
        }
    }

    /// Drops the moves that cannot start now. A move needs a leader and live destinations, and may
    /// shrink the ISR only by lowering the replication factor. It must not endanger a repair.
    pub(super) fn startable(&self, mut pending: Vec<Move>) -> Vec<Move> {
        let recorded = self.moves.journal.moves.iter().map(|it| (it.topic.as_str(), it.partition));
        let recorded: BTreeSet<_> = recorded.collect();
        pending.retain(|it| {
            let Some(partition) = self.partition(&it.topic, it.index) else { return false };
            let kept = it.to.iter().filter(|id| partition.isr.contains(id)).count();
            // A replica that has caught up is intact. Without a new one, only reports can tell.
            let is_unreported =
                |id: &i32| partition.isr.contains(id) && self.usage.awaits_report(*id);
            let is_blind = it.to.len() < it.from.len() && it.to.iter().any(is_unreported);
            partition.leader.is_some()
                && !is_blind
                && !self.endangers_repair(&it.topic, it.index, &it.to)
                && it.adding().all(|id| self.is_live(id))
                && kept + it.adding().count() >= partition.isr.len().min(it.to.len())
                && !recorded.contains(&(it.topic.as_str(), it.index))
        });
        pending
    }

    /// Whether assigning a partition `to` these brokers would keep a damaged replica, and drop one
    /// that its repair may need. Damage on the dropped replicas does not count.
    pub(super) fn endangers_repair(&self, topic: &str, index: i32, to: &[i32]) -> bool {
        let is_damaged =
            |id: &i32| self.usage.damage.get(topic, index, *id).is_damaged && self.is_live(*id);
        to.iter().any(is_damaged)
            && self.partition(topic, index).is_some_and(|it| {
                let is_source = |id: &i32| it.isr.contains(id) || !it.adding.contains(id);
                it.replicas.iter().any(|id| is_source(id) && !to.contains(id))
            })
    }
}

/// The bytes that `moves` copy.
pub(crate) fn total_bytes(moves: &[Move]) -> u64 {
    moves.iter().map(Move::bytes).fold(0, u64::saturating_add)
}

/// Formats broker IDs for a message.
pub(crate) fn id_list(ids: &BTreeSet<i32>) -> String {
    ids.iter().map(i32::to_string).collect::<Vec<_>>().join(", ")
}
