//! The state of a cluster's replica moves. Only the [`Journal`] survives an operator restart.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use barnabas_balancer::{Move, Throttle};
use barnabas_crds::cluster::BalancingStatus;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::kafka::Reassignments;
use crate::placement::requirements::Requirements;
use crate::reason::Reason;

/// Maximum size of [`Journal::displaced`], which keeps the journal within a ConfigMap's 1 MiB.
const DISPLACED_BYTES_MAX: usize = 400_000;
/// Upper bound on the serialized size of one displaced partition.
const DISPLACED_ENTRY_BYTES: usize = 24;

/// Everything that the executor knows about a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct MoveState {
    /// Whether this reconciliation read the journal and the reassignments. If not, nothing is done.
    pub is_observed: bool,
    pub journal: Journal,
    /// All ongoing reassignments, including those of other tools.
    pub ongoing: Reassignments,
    /// `None` until the topic worker has checked all KafkaTopics.
    pub requirements: Option<Arc<Requirements>>,
    pub targets: Option<Arc<Targets>>,
    /// The current series of moves.
    pub run: Option<Run>,
    /// Recent produce latencies without moves, in microseconds, by sample time.
    pub idle_latencies: VecDeque<(Timestamp, u64)>,
    /// When each fenced broker was first seen fenced.
    pub fenced_since: BTreeMap<i32, Timestamp>,
    /// The operator's cordons that usage samples may show, each with the time it was lifted.
    pub own_cordons: BTreeMap<i32, Option<Timestamp>>,
    /// Whether `Auto` would be, or is, a new balancing mode whose first rebalance is unfinished.
    /// Only then do shared Kubernetes nodes start moves, so that upgrades and drains start none.
    pub is_switch_to_auto: bool,
    /// The last failed step.
    pub failure: Option<(Timestamp, String)>,
}

/// The planner's result, which is reused until its inputs change.
#[derive(Clone, Debug, Default)]
pub(crate) struct Targets {
    pub basis: Basis,
    /// Reorderings that take preferred leadership away from demoted brokers.
    pub evacuation: Vec<Move>,
    pub required: Vec<Move>,
    /// `None` if balancing is off or has to wait.
    pub balance: Option<Vec<Move>>,
    pub balancing: Option<BalancingStatus>,
    /// Since when traffic has been the only reason to rebalance.
    pub traffic_skewed_since: Option<Timestamp>,
    /// The `Stalled` reason and message of an infeasible drain or scale-in.
    pub blocked: Option<(Reason, String)>,
    /// Whether the leaving brokers can be emptied, once that is known.
    pub can_scale_in: Option<bool>,
    /// Why some required moves were left out.
    pub deferred: Option<String>,
}

/// The inputs from which [`Targets`] were planned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Basis {
    pub at: Timestamp,
    /// Hash of the brokers and of the relevant settings.
    pub goals: u64,
    /// Hash of all replicas and ISRs.
    pub assignments: u64,
    pub requirements: Option<Arc<Requirements>>,
    pub stored_bytes: u64,
}

/// A series of moves and its throttle.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Run {
    pub throttle: Throttle,
    /// When the throttle was last adjusted.
    pub adjusted_at: Timestamp,
    /// The bytes left to copy at that time.
    pub bytes_left: u64,
    /// The lowest number of under-replicated partitions during the run.
    pub under_replicated: usize,
}

/// What the operator has to finish or undo. Entries are stored before Kafka is changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Journal {
    pub moves: Vec<MoveRecord>,
    /// The preferred leaders before an evacuation, by topic and partition.
    pub displaced: BTreeMap<String, BTreeMap<i32, i32>>,
    /// Whether a rebalance has started and not reached its target.
    pub is_rebalancing: bool,
    /// The produce latency before the moves.
    pub baseline_micros: Option<u64>,
}

/// A reassignment of the operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MoveRecord {
    pub topic: String,
    pub partition: i32,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    pub cause: Cause,
    /// Whether the operator lists the replicas as throttled.
    pub is_throttled: bool,
}

/// Why a partition is reassigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Cause {
    /// A broker is drained or leaving.
    Drain,
    /// An internal topic has too few replicas.
    InternalTopic,
    /// A KafkaTopic's `replicas` or `placement`.
    Topic,
    /// The preferred leader is demoted.
    Evacuation,
    /// A former preferred leader is no longer demoted.
    Restoration,
    Balance,
}

/// An update of the [`Journal`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum JournalEdit {
    Begin { moves: Vec<MoveRecord>, baseline_micros: Option<u64> },
    Finish(Vec<MoveRecord>),
    ForgetDisplaced(Vec<(String, i32)>),
    EndRebalance,
}

impl MoveState {
    /// The target of a partition's ongoing reassignment.
    pub(crate) fn target_of(&self, topic: &str, partition: i32) -> Option<&Vec<i32>> {
        self.ongoing.get(topic)?.get(&partition)
    }

    /// The operator's ongoing reassignments, except those that another tool has redirected.
    pub(crate) fn active(&self) -> impl Iterator<Item = &MoveRecord> {
        let moves = self.journal.moves.iter();
        moves.filter(|it| self.target_of(&it.topic, it.partition) == Some(&it.to))
    }
}

impl MoveRecord {
    /// The brokers that gain a replica.
    pub(crate) fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }
}

impl Journal {
    pub(crate) fn apply(&mut self, edit: &JournalEdit) {
        match edit {
            JournalEdit::Begin { moves, baseline_micros } => {
                self.moves.extend_from_slice(moves);
                self.is_rebalancing |= moves.iter().any(|it| it.cause == Cause::Balance);
                self.baseline_micros = *baseline_micros;
                self.displace(moves);
            }
            JournalEdit::Finish(moves) => self.moves.retain(|it| !moves.contains(it)),
            JournalEdit::ForgetDisplaced(partitions) => {
                for (topic, index) in partitions {
                    if let Some(leaders) = self.displaced.get_mut(topic) {
                        leaders.remove(index);
                    }
                }
                self.displaced.retain(|_, leaders| !leaders.is_empty());
            }
            JournalEdit::EndRebalance => self.is_rebalancing = false,
        }
        if self.moves.is_empty() && !self.is_rebalancing {
            self.baseline_micros = None;
        }
    }

    fn displace(&mut self, moves: &[MoveRecord]) {
        let size = |topic: &str, count: usize| topic.len() + count * DISPLACED_ENTRY_BYTES;
        let mut bytes: usize = self.displaced.iter().map(|(name, it)| size(name, it.len())).sum();
        for it in moves.iter().filter(|it| it.cause == Cause::Evacuation) {
            bytes += size(&it.topic, 1);
            if let Some(leader) = it.from.first().filter(|_| bytes <= DISPLACED_BYTES_MAX) {
                let leaders = self.displaced.entry(it.topic.clone()).or_default();
                leaders.entry(it.partition).or_insert(*leader);
            }
        }
    }
}
