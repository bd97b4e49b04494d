//! Schedules the next bug and seed to simulate.

use std::collections::VecDeque;
use std::ops::Range;

/// Maximum seeds skipped per turn. With `--nodes`, an open range may have no suitable seed.
const SKIPPED_MAX: usize = 2_000;

/// Round-robin scheduler, so that hard bugs do not starve the others. Cached seeds are tried first.
#[derive(Debug)]
pub(super) struct Search {
    /// Remaining seeds per bug, or `None` once the bug is detected.
    remaining: Vec<Option<Seeds>>,
    /// Index of the next bug.
    next_bug: usize,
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
        Self { remaining: cached.map(seeds).collect(), next_bug: 0 }
    }

    /// Returns the next bug and seed, or `None` when all seeds are exhausted. Unsuitable seeds are
    /// skipped unless cached.
    pub(super) fn next(
        &mut self,
        is_suitable: impl Fn(usize, u64) -> bool,
    ) -> Option<(usize, u64)> {
        (0..self.remaining.len()).find_map(|_| {
            let bug = self.next_bug;
            self.next_bug = (bug + 1) % self.remaining.len();
            let Seeds { cached, others } = self.remaining[bug].as_mut()?;
            let other = || others.by_ref().take(SKIPPED_MAX).find(|seed| is_suitable(bug, *seed));
            Some((bug, cached.pop_front().or_else(other)?))
        })
    }

    /// Removes a detected bug from the search.
    pub(super) fn found(&mut self, bug: usize) {
        self.remaining[bug] = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tries_cached_seeds_first_in_round_robin() {
        let cached = [vec![7, 7], vec![], vec![8, 9]];
        let mut search = Search::new(cached.into_iter(), &(0..2));
        let first = [(); 3].map(|()| search.next(|_, _| true));
        assert_eq!(first, [Some((0, 7)), Some((1, 0)), Some((2, 8))]);
        search.found(0);
        let rest: Vec<_> = std::iter::from_fn(|| search.next(|_, _| true)).collect();
        assert_eq!(rest, [(1, 1), (2, 9), (2, 0), (2, 1)]);
    }

    #[test]
    fn skips_unsuitable_seeds_unless_cached() {
        let mut search = Search::new([vec![7]].into_iter(), &(0..u64::MAX));
        let is_suitable = |_: usize, seed: u64| seed == 3;
        let seeds: Vec<_> = std::iter::from_fn(|| search.next(is_suitable)).collect();
        assert_eq!(seeds, [(0, 7), (0, 3)]);
    }
}
