//! Which seed is simulated next, with which bug.

use std::collections::VecDeque;
use std::ops::Range;

/// Seeds that one turn skips at most: with `--nodes`, an endless range may have none that suits.
const SKIPPED_MAX: usize = 2_000;

/// Gives each bug one seed in turn: those that are hard to find leave the others their time. The
/// first turns are for the seeds that found the bugs before.
#[derive(Debug)]
pub(super) struct Search {
    /// By bug: the seeds to try; none once it is found.
    left: Vec<Option<Seeds>>,
    /// Whose turn it is.
    turn: usize,
}

#[derive(Debug)]
struct Seeds {
    kept: VecDeque<u64>,
    others: Range<u64>,
}

impl Search {
    /// A search for as many bugs as there are lists of seeds that found them.
    pub(super) fn new(kept: impl Iterator<Item = Vec<u64>>, others: &Range<u64>) -> Self {
        let seeds = |mut kept: Vec<u64>| {
            kept.dedup();
            Some(Seeds { kept: kept.into(), others: others.clone() })
        };
        Self { left: kept.map(seeds).collect(), turn: 0 }
    }

    /// The bug whose turn it is, and a seed. None when no bug has a seed left. Seeds that do not
    /// suit the bug are skipped, unless they found it before.
    pub(super) fn next(&mut self, suits: impl Fn(usize, u64) -> bool) -> Option<(usize, u64)> {
        (0..self.left.len()).find_map(|_| {
            let bug = self.turn;
            self.turn = (bug + 1) % self.left.len();
            let Seeds { kept, others } = self.left[bug].as_mut()?;
            let other = || others.by_ref().take(SKIPPED_MAX).find(|seed| suits(bug, *seed));
            Some((bug, kept.pop_front().or_else(other)?))
        })
    }

    /// No other seed is needed for a bug.
    pub(super) fn found(&mut self, bug: usize) {
        self.left[bug] = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_that_found_a_bug_come_first_and_the_rest_is_shared() {
        let kept = [vec![7, 7], vec![], vec![8, 9]];
        let mut search = Search::new(kept.into_iter(), &(0..2));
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
