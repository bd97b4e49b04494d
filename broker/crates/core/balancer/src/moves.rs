//! The planner's results.

use std::fmt;

/// The reassignments that reach the goals, at most one per partition, most urgent first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// Empty if there is nothing to do.
    pub moves: Vec<Move>,
}

impl Plan {
    /// The number of bytes that all moves copy.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.moves.iter().map(Move::bytes).fold(0, u64::saturating_add)
    }
}

/// The reassignment of one partition. It may only reorder the replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub index: i32,
    /// The current replicas.
    pub from: Vec<i32>,
    /// The target replicas, preferred leader first.
    pub to: Vec<i32>,
    /// The current leader, from which new replicas copy.
    pub leader: Option<i32>,
    /// The bytes that each new replica copies.
    pub size_bytes: u64,
    /// The most important goal that the move serves.
    pub reason: Reason,
}

impl Move {
    /// The brokers that gain a replica.
    pub fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    /// The brokers that lose a replica.
    pub fn removing(&self) -> impl Iterator<Item = i32> {
        self.from.iter().copied().filter(|id| !self.to.contains(id))
    }

    /// The number of bytes that the move copies.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.size_bytes.saturating_mul(self.adding().count() as u64)
    }
}

/// A goal of the planner, most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// A replica is on a leaving or drained broker.
    Leaving,
    /// The replication factor changes.
    ReplicationFactor,
    /// A replica is on a broker that the partition does not allow.
    Placement,
    /// The preferred leader is demoted.
    Demotion,
    /// Replicas share a rack needlessly.
    Racks,
    /// A broker's volume is nearly full.
    Capacity,
    /// Replicas share a machine needlessly.
    Machines,
    /// Replica counts differ.
    Replicas,
    /// Preferred leader counts differ.
    Leaders,
    /// Stored bytes differ.
    Bytes,
    /// Traffic differs.
    Traffic,
}

impl Reason {
    /// Whether the goal belongs to `Scope::Required`.
    #[must_use]
    pub fn is_required(self) -> bool {
        self <= Self::Demotion
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Leaving => "drain",
            Self::ReplicationFactor => "replication factor",
            Self::Placement => "placement",
            Self::Demotion => "leader evacuation",
            Self::Racks => "racks",
            Self::Capacity => "disk capacity",
            Self::Machines => "shared machine",
            Self::Replicas => "replica count",
            Self::Leaders => "leaders",
            Self::Bytes => "bytes",
            Self::Traffic => "traffic",
        })
    }
}

/// A required move that no assignment can satisfy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Infeasible {
    /// The topic of the first partition that could not be placed.
    pub topic: String,
    /// The index of that partition.
    pub index: i32,
    /// Why the partition has to move.
    pub reason: Reason,
    /// What is lacking.
    pub shortage: Shortage,
}

/// What the eligible brokers lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortage {
    /// There are fewer brokers than replicas.
    Brokers {
        /// The replication factor.
        needed: usize,
        /// The brokers that can keep or receive a replica.
        available: usize,
    },
    /// The partition would span fewer racks than it does now.
    Racks {
        /// The racks that it has to span.
        needed: usize,
        /// The racks of the brokers that can keep or receive a replica.
        available: usize,
    },
    /// No eligible broker has room.
    Capacity {
        /// The size of the replica.
        needed_bytes: u64,
    },
}

impl fmt::Display for Infeasible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "partition {}-{} ", self.topic, self.index)?;
        match self.shortage {
            Shortage::Brokers { needed, available } => write!(
                f,
                "has replication factor {needed}, but only {available} of the brokers can hold \
                 it: add brokers or lower the replication factor"
            ),
            Shortage::Racks { needed, available } => write!(
                f,
                "spans {needed} racks, but the remaining brokers cover only {available}: add a \
                 broker in another rack"
            ),
            Shortage::Capacity { needed_bytes } => write!(
                f,
                "needs {} MiB, but no eligible broker has the disk capacity: expand the volumes \
                 or add brokers",
                needed_bytes.div_ceil(1 << 20)
            ),
        }
    }
}

impl std::error::Error for Infeasible {}
