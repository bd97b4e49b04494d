//! Requests about many things, which are looked at side by side.

use std::iter;

/// Things that are looked at at a time. Each takes some KiB until it has its answer, and a request
/// may name millions.
const AT_ONCE: usize = 1_000;

/// What a request names, in its order and as much at a time as may be looked at side by side.
pub(super) fn portions<T>(named: Vec<T>) -> impl Iterator<Item = Vec<T>> {
    let mut named = named.into_iter();
    iter::from_fn(move || {
        let portion: Vec<T> = named.by_ref().take(AT_ONCE).collect();
        (!portion.is_empty()).then_some(portion)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_request_comes_in_portions_that_leave_nothing_out() {
        let named: Vec<usize> = (0..=2 * AT_ONCE).collect();
        let found: Vec<Vec<usize>> = portions(named.clone()).collect();
        assert!(found.iter().all(|portion| portion.len() <= AT_ONCE));
        assert_eq!(found.concat(), named);
        assert_eq!(portions(Vec::<usize>::new()).next(), None);
    }
}
