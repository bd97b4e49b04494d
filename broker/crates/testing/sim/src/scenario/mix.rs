//! The fault mix of a seed (swarm testing): number of kinds, frequency and target.

use crate::random::Random;

/// The node that most faults of a seed hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultTarget {
    /// All nodes equally.
    Any,
    /// The victim of the scenario.
    Victim,
    /// The current leader of the metadata quorum.
    QuorumLeader,
    /// The current leader of the most partitions.
    PartitionLeader,
    /// The broker that currently writes for the Schema Registry.
    RegistryLeader,
}

/// A kind of traffic between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Traffic {
    /// Fetches of the metadata log and of its snapshots.
    Metadata,
    /// Requests to brokers: replication, transaction markers, share group state.
    Brokers,
}

/// The mix of faults.
#[derive(Clone, Copy, Debug)]
pub struct FaultMix {
    /// The number of kinds of faults to pick from those that the scenario allows; `None` for all.
    pub kinds: Option<usize>,
    /// The longest pause between two faults, in milliseconds.
    pub pause_max_ms: u64,
    /// The duration of faults, in percent of the usual one.
    pub duration_percent: u64,
    /// The node that most faults hit.
    pub target: FaultTarget,
    /// The traffic that is flaky during the whole fault phase. Races between a late response and a
    /// retry need many attempts.
    pub flaky_traffic: Option<Traffic>,
}

impl FaultMix {
    pub(super) fn new(random: &Random, may_be_flaky: bool) -> Self {
        let targets = [
            FaultTarget::Any,
            FaultTarget::Any,
            FaultTarget::Any,
            FaultTarget::Victim,
            FaultTarget::QuorumLeader,
            FaultTarget::PartitionLeader,
        ];
        let target = random.pick(&targets);
        let traffic = if random.chance(0.75) { Traffic::Metadata } else { Traffic::Brokers };
        let flaky_traffic = (random.chance(0.35) && may_be_flaky).then_some(traffic);
        if random.chance(0.6) {
            let pause_max_ms = random.pick(&[3_000, 6_000]);
            return Self {
                kinds: None,
                pause_max_ms,
                duration_percent: 100,
                target,
                flaky_traffic,
            };
        }
        Self {
            kinds: Some(random.pick(&[2, 3, 4])),
            pause_max_ms: random.pick(&[1_000, 2_000]),
            duration_percent: random.pick(&[20, 50, 100]),
            target,
            flaky_traffic,
        }
    }
}
