//! The planner's view of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::moves::Move;

/// The brokers and partitions of a cluster. Their order does not affect a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Model {
    /// The brokers. One that holds replicas but is not listed counts as down.
    pub brokers: Vec<Broker>,
    /// All partitions, including those that must not move, because they add to the load.
    pub partitions: Vec<Partition>,
}

impl Model {
    /// Changes the partitions as if `moves` had completed and preferred leaders were elected.
    pub fn apply(&mut self, moves: &[Move]) {
        let moves: BTreeMap<_, _> = moves.iter().map(|it| ((&*it.topic, it.index), it)).collect();
        for partition in &mut self.partitions {
            let Some(&it) = moves.get(&(&*partition.topic, partition.index)) else { continue };
            partition.isr.retain(|id| it.to.contains(id) && it.from.contains(id));
            partition.isr.extend(it.adding());
            partition.leader = it.to.iter().copied().find(|id| partition.isr.contains(id));
            partition.replicas.clone_from(&it.to);
        }
    }
}

/// A broker. By default it is live and accepts replicas and leaders.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Broker {
    /// The node ID.
    pub id: i32,
    /// `broker.rack`. A broker without one counts as its own rack.
    pub rack: Option<String>,
    /// Equal for brokers that share a machine. A broker without one is alone on its machine.
    pub machine: Option<i32>,
    /// The space for replicas, including what they already use. `None` if unknown.
    pub capacity_bytes: Option<u64>,
    /// Keeps its replicas and gets no new ones. Its partitions are not moved for balance.
    pub is_down: bool,
    /// Keeps its replicas and gets no new ones.
    pub is_cordoned: bool,
    /// Must give up all its replicas, and no partition may span fewer racks afterwards.
    pub is_leaving: bool,
    /// Must give up all its replicas, even if a partition then spans fewer racks.
    pub is_drained: bool,
    /// Must not be the preferred leader where another in-sync replica can be.
    pub is_demoted: bool,
}

impl Broker {
    pub(crate) fn accepts_replicas(&self) -> bool {
        !self.is_down && !self.is_cordoned && !self.must_empty()
    }

    pub(crate) fn must_empty(&self) -> bool {
        self.is_leaving || self.is_drained
    }

    /// Whether the broker should carry an equal share of the load.
    pub(crate) fn shares_load(&self) -> bool {
        self.accepts_replicas() && !self.is_demoted
    }
}

/// A partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Partition {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub index: i32,
    /// The replicas, preferred leader first. During a reassignment, its target.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The current leader.
    pub leader: Option<i32>,
    /// The local size of one replica, which a new replica reaches over time.
    pub size_bytes: u64,
    /// The bytes that are not in tiered storage yet, if a new replica copies only those.
    pub unuploaded_bytes: Option<u64>,
    /// The bytes per second that each replica handles, or 0 if unknown.
    pub traffic: u64,
    /// The desired number of replicas. `None` keeps the current number.
    pub replication_factor: Option<usize>,
    /// The brokers that may hold replicas. `None` allows all.
    pub allowed: Option<Arc<BTreeSet<i32>>>,
    /// Excludes the partition from the plan, for example while it is being reassigned.
    pub is_pinned: bool,
}

impl Partition {
    /// The bytes that a new replica copies from the leader.
    #[must_use]
    pub fn copy_bytes(&self) -> u64 {
        self.unuploaded_bytes.unwrap_or(self.size_bytes)
    }
}

/// The goals of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Only leaving, drained and demoted brokers, replication factors and allowed brokers.
    Required,
    /// Also racks, disk capacity and, if the brokers differ by more than 10 %, balance. Replicas
    /// that share a machine are separated only if one of these goals starts a rebalance.
    Balance,
    /// Like `Balance`, but a user asked for it, so shared machines also start a rebalance.
    Requested,
    /// Like `Balance`, but for a rebalance under way: it continues down to the 5 % target.
    Continue,
}
