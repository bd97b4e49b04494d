//! Schedules the next bug and seed to simulate.

use std::collections::VecDeque;
use std::ops::Range;

/// Maximum seeds skipped per turn. With `--nodes`, an open range may have no suitable seed.
const SKIPPED_MAX: usize = 2_000;

/// Round-robin scheduler, so that hard bugs do not starve the others. Cached seeds are tried first.
#[derive(Debug)]
pub(super) struct Search {
    /// By bug: the seeds to try; none once it is found.
    left: Vec<Option<Seeds>>,
    /// Index of the next bug.
    turn: usize,
}

#[derive(Debug)]
struct Seeds {
    cached: VecDeque<u64>,
    others: Range<u64>,
}

impl Search {
    /// Creates a search from one list of cached seeds per bug.
    pub(super) fn new(cached: impl Iterator<Item = Vec<u64>>, others: &Range<u64>) -> Self {
        let seeds = |mut cached: Vec<u64>| {
            cached.dedup();
            Some(Seeds { cached: cached.into(), others: others.clone() })
        };
        Self { left: cached.map(seeds).collect(), turn: 0 }
    }

    /// Returns the next bug and seed, or `None` when all seeds are exhausted. Unsuitable seeds are
    /// skipped unless cached.
    pub(super) fn next(&mut self, suits: impl Fn(usize, u64) -> bool) -> Option<(usize, u64)> {
        (0..self.left.len()).find_map(|_| {
            let bug = self.turn;
            self.turn = (bug + 1) % self.left.len();
            let Seeds { cached, others } = self.left[bug].as_mut()?;
            let other = || others.by_ref().take(SKIPPED_MAX).find(|seed| suits(bug, *seed));
            Some((bug, cached.pop_front().or_else(other)?))
        })
    }

    /// Removes a detected bug from the search.
    pub(super) fn found(&mut self, bug: usize) {
        self.left[bug] = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_that_found_a_bug_come_first_and_the_rest_is_shared() {
        let cached = [vec![7, 7], vec![], vec![8, 9]];
        let mut search = Search::new(cached.into_iter(), &(0..2));
        let first = [(); 3].map(|()| search.next(|_, _| true));
        assert_eq!(first, [Some((0, 7)), Some((1, 0)), Some((2, 8))]);
        search.found(0);
        let rest: Vec<_> = std::iter::from_fn(|| search.next(|_, _| true)).collect();
        assert_eq!(rest, [(1, 1), (2, 9), (2, 0), (2, 1)]);
    }

    #[test]
    fn a_seed_that_does_not_suit_is_skipped_unless_it_found_the_bug() {
        let mut search = Search::new([vec![7]].into_iter(), &(0..u64::MAX));
        let suits = |_: usize, seed: u64| seed == 3;
        let seeds: Vec<_> = std::iter::from_fn(|| search.next(suits)).collect();
        assert_eq!(seeds, [(0, 7), (0, 3)]);
    }
}
