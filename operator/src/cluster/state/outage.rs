//! The rule for which nodes may be down together. No I/O.
//!
//! Evictions, restarts and the rack warning all use it.

use std::collections::BTreeSet;

use super::live::KafkaState;
use crate::kafka::Partition;

/// How many replicas a partition may lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tolerance {
    /// One, even if it is the only one. The limit for what the operator causes or allows.
    OneReplica,
    /// All beyond `min.insync.replicas`. Ignores partitions that have none to spare.
    MinIsr,
}

/// What breaks while a set of nodes is down.
#[derive(Debug)]
pub(crate) struct Outage<'a> {
    pub stops_quorum: bool,
    /// The partitions that lose more replicas than is tolerated.
    pub partitions: Vec<&'a Partition>,
}

impl<'a> Outage<'a> {
    /// Assumes that every node outside `down` is in sync.
    pub(crate) fn of(live: &'a KafkaState, down: &BTreeSet<i32>, tolerance: Tolerance) -> Self {
        let is_harmed = |partition: &&Partition| {
            let lost = partition.replicas.iter().filter(|id| down.contains(id));
            match tolerance {
                // A replica that is being added may soon replace another.
                Tolerance::OneReplica => lost.count() > 1,
                Tolerance::MinIsr => {
                    let replicas = partition.replicas.len().saturating_sub(partition.adding.len());
                    let spare = replicas - live.min_isr(partition);
                    spare > 0 && lost.filter(|id| !partition.adding.contains(id)).count() > spare
                }
            }
        };
        let partitions = live.partitions.iter().filter(is_harmed).collect();
        Self { stops_quorum: stops_quorum(live, down), partitions }
    }

    pub(crate) fn is_tolerable(&self) -> bool {
        !self.stops_quorum && self.partitions.is_empty()
    }
}

/// Whether a majority of the voters remains, and no partition has two replicas in `down`.
pub(crate) fn may_be_down(live: &KafkaState, down: &BTreeSet<i32>) -> bool {
    Outage::of(live, down, Tolerance::OneReplica).is_tolerable()
}

/// Whether a voter may stop, given those that lag.
pub(crate) fn can_spare_voter(live: &KafkaState, id: i32) -> bool {
    !stops_quorum(live, &live.quorum_status().lagging.into_iter().chain([id]).collect())
}

/// A sole voter may be down by itself, or it could never restart.
fn stops_quorum(live: &KafkaState, down: &BTreeSet<i32>) -> bool {
    let voters = &live.quorum.voters;
    let remaining = voters.keys().filter(|id| !down.contains(id)).count();
    remaining * 2 <= voters.len() && (voters.len(), down.len()) != (1, 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::plan::roll::tests::healthy;

    fn live(voters: &[i32], replicas: &[i32]) -> KafkaState {
        let mut live = healthy();
        live.quorum.voters = voters.iter().map(|id| (*id, true)).collect();
        live.partitions.truncate(1);
        live.partitions[0].replicas = replicas.to_vec();
        live
    }

    #[test]
    fn several_nodes_need_voter_majority_and_distinct_partitions() {
        let cases = [
            (&[7][..], &[7][..], &[7][..], true),
            (&[7], &[0, 1, 2], &[7, 0], false),
            (&[7], &[0, 1, 2], &[0, 3], true),
            (&[7, 8], &[0], &[7], false),
            (&[7, 8, 9], &[0, 1, 2], &[7, 0], true),
            (&[7, 8, 9], &[0], &[7, 0, 1], true),
            (&[7, 8, 9], &[0, 1, 2], &[7, 8], false),
            (&[7, 8, 9], &[0, 1, 2, 3, 4], &[0, 1], false),
            (&[], &[0, 1, 2], &[0], false),
        ];
        for (voters, replicas, down, expected) in cases {
            let allowed = may_be_down(&live(voters, replicas), &down.iter().copied().collect());
            assert_eq!(allowed, expected, "{voters:?} {replicas:?} {down:?}");
        }
    }

    #[test]
    fn min_isr_counts_only_partitions_with_spare_replicas() {
        let harmed = |replicas: &[i32], adding: &[i32]| {
            let mut live = live(&[7, 8, 9], replicas);
            live.partitions[0].adding = adding.to_vec();
            !Outage::of(&live, &[0, 1].into(), Tolerance::MinIsr).is_tolerable()
        };
        assert!(harmed(&[0, 1, 2], &[]));
        assert!(!harmed(&[0, 1, 2, 3], &[]) && !harmed(&[0, 1, 2, 3], &[1]));
        assert!(!harmed(&[0], &[]) && !harmed(&[0, 1], &[]));
    }
}
