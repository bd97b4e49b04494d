//! Which scenario starts next: several share the machine and the operator, as far as each bears
//! what the others take from it.

/// How many run at the same time on few cores, and on many. They wait for pods for most of their
/// time. With more of them on two cores, pods would not start within the limits that scenarios set.
/// With more of them on many cores, all would still wait for the longest one.
const ROOM: [usize; 2] = [3, 5];

/// What a scenario takes from those beside it for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    Nothing,
    /// The operator is restarted or killed.
    Operator,
    /// A node dies, or the time that something takes is judged.
    Machine,
}

/// With whom a scenario can run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Company {
    takes: Loss,
    bears: Loss,
}

impl Company {
    /// It needs the operator all the time.
    pub(super) const SHARED: Self = Self { takes: Loss::Nothing, bears: Loss::Nothing };
    /// It can wait for another operator.
    pub(super) const PATIENT: Self = Self { takes: Loss::Nothing, bears: Loss::Operator };
    /// It takes the operator away, and bears that others do.
    pub(super) const ROUGH: Self = Self { takes: Loss::Operator, bears: Loss::Operator };
    /// It takes the operator away at a moment that counts: nobody else may.
    pub(super) const EXACT: Self = Self { takes: Loss::Operator, bears: Loss::Nothing };
    /// Nobody runs beside it.
    pub(super) const ALONE: Self = Self { takes: Loss::Machine, bears: Loss::Nothing };

    fn suits(self, other: Self) -> bool {
        self.takes <= other.bears && other.takes <= self.bears
    }
}

/// How many may run at the same time on a machine with so many cores.
pub(super) fn room(cores: usize) -> usize {
    let [few, many] = ROOM;
    (cores / 2 + 1).clamp(few, many)
}

/// The first of those that wait which suits all that run, if there is room for one more.
pub(super) fn next(room: usize, running: &[Company], waiting: &[Company]) -> Option<usize> {
    if running.len() >= room {
        return None;
    }
    waiting.iter().position(|one| running.iter().all(|other| one.suits(*other)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [Company; 5] =
        [Company::SHARED, Company::PATIENT, Company::ROUGH, Company::EXACT, Company::ALONE];

    #[test]
    fn whoever_waits_longest_starts_when_nobody_runs() {
        for first in ALL {
            assert_eq!(next(1, &[], &[first, Company::SHARED]), Some(0));
        }
        assert_eq!(next(1, &[], &[]), None);
    }

    #[test]
    fn nobody_runs_beside_one_that_needs_the_machine() {
        for other in ALL {
            assert_eq!(next(2, &[Company::ALONE], &[other]), None);
            assert_eq!(next(2, &[other], &[Company::ALONE]), None);
        }
    }

    #[test]
    fn the_operator_is_taken_only_from_those_that_bear_it() {
        let waiting = [Company::ROUGH, Company::EXACT, Company::SHARED];
        assert_eq!(next(3, &[Company::SHARED], &waiting), Some(2));
        assert_eq!(next(3, &[Company::PATIENT], &waiting), Some(0));
        assert_eq!(next(3, &[Company::PATIENT, Company::ROUGH], &waiting), Some(0));
        assert_eq!(next(3, &[Company::EXACT], &waiting), None);
        assert_eq!(next(3, &[Company::EXACT], &[Company::SHARED, Company::PATIENT]), Some(1));
    }

    #[test]
    fn there_is_an_end_to_sharing() {
        let running = [Company::SHARED; 3];
        assert_eq!(next(3, &running, &[Company::SHARED]), None);
        assert_eq!(next(3, &running[1..], &[Company::SHARED]), Some(0));
    }

    #[test]
    fn more_scenarios_share_a_machine_with_more_cores() {
        assert_eq!([1, 2, 4, 6, 8, 64].map(room), [3, 3, 3, 4, 5, 5]);
    }
}
