//! Picks the next scenario. Scenarios run concurrently if they tolerate each other's disruptions.

/// Minimum and maximum concurrency. Scenarios mostly wait for pods. More on two cores would make
/// pods miss their timeouts, and more on many cores would still wait for the longest scenario.
const CAPACITY: [usize; 2] = [3, 5];

/// The shared resource that a scenario disrupts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Disruption {
    Nothing,
    /// The operator is restarted or killed.
    Operator,
    /// A node is killed, or timings are checked.
    Machine,
}

/// The disruption that a scenario causes and the disruption it tolerates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Isolation {
    causes: Disruption,
    tolerates: Disruption,
}

impl Isolation {
    /// Needs the operator throughout.
    pub(super) const SHARED: Self =
        Self { causes: Disruption::Nothing, tolerates: Disruption::Nothing };
    /// Tolerates operator outages.
    pub(super) const TOLERANT: Self =
        Self { causes: Disruption::Nothing, tolerates: Disruption::Operator };
    /// Causes and tolerates operator outages.
    pub(super) const DISRUPTIVE: Self =
        Self { causes: Disruption::Operator, tolerates: Disruption::Operator };
    /// Causes precisely timed operator outages and tolerates no others.
    pub(super) const SOLE_DISRUPTOR: Self =
        Self { causes: Disruption::Operator, tolerates: Disruption::Nothing };
    /// Runs exclusively.
    pub(super) const ALONE: Self =
        Self { causes: Disruption::Machine, tolerates: Disruption::Nothing };

    fn is_compatible(self, other: Self) -> bool {
        self.causes <= other.tolerates && other.causes <= self.tolerates
    }
}

/// Returns the maximum number of concurrent scenarios for `cores`.
pub(super) fn capacity(cores: usize) -> usize {
    let [few, many] = CAPACITY;
    (cores / 2 + 1).clamp(few, many)
}

/// Returns the first waiting scenario that is compatible with all running ones, if below
/// `capacity`.
pub(super) fn next(capacity: usize, running: &[Isolation], waiting: &[Isolation]) -> Option<usize> {
    if running.len() >= capacity {
        return None;
    }
    waiting.iter().position(|one| running.iter().all(|other| one.is_compatible(*other)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [Isolation; 5] = [
        Isolation::SHARED,
        Isolation::TOLERANT,
        Isolation::DISRUPTIVE,
        Isolation::SOLE_DISRUPTOR,
        Isolation::ALONE,
    ];

    #[test]
    fn first_waiting_scenario_starts_when_idle() {
        for first in ALL {
            assert_eq!(next(1, &[], &[first, Isolation::SHARED]), Some(0));
        }
        assert_eq!(next(1, &[], &[]), None);
    }

    #[test]
    fn exclusive_scenario_runs_alone() {
        for other in ALL {
            assert_eq!(next(2, &[Isolation::ALONE], &[other]), None);
            assert_eq!(next(2, &[other], &[Isolation::ALONE]), None);
        }
    }

    #[test]
    fn operator_outages_overlap_only_with_tolerant_scenarios() {
        let waiting = [Isolation::DISRUPTIVE, Isolation::SOLE_DISRUPTOR, Isolation::SHARED];
        assert_eq!(next(3, &[Isolation::SHARED], &waiting), Some(2));
        assert_eq!(next(3, &[Isolation::TOLERANT], &waiting), Some(0));
        assert_eq!(next(3, &[Isolation::TOLERANT, Isolation::DISRUPTIVE], &waiting), Some(0));
        assert_eq!(next(3, &[Isolation::SOLE_DISRUPTOR], &waiting), None);
        assert_eq!(
            next(3, &[Isolation::SOLE_DISRUPTOR], &[Isolation::SHARED, Isolation::TOLERANT]),
            Some(1)
        );
    }

    #[test]
    fn respects_capacity() {
        let running = [Isolation::SHARED; 3];
        assert_eq!(next(3, &running, &[Isolation::SHARED]), None);
        assert_eq!(next(3, &running[1..], &[Isolation::SHARED]), Some(0));
    }

    #[test]
    fn capacity_grows_with_cores() {
        assert_eq!([1, 2, 4, 6, 8, 64].map(capacity), [3, 3, 3, 4, 5, 5]);
    }
}
