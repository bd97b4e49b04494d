//! Bounds the concurrency within a request that has many items.

use std::iter;

/// Items processed concurrently. Each holds a few KiB until it completes, and a request may have
/// millions.
const CHUNK_SIZE: usize = 1_000;

/// Splits items into chunks for concurrent processing, preserving their order.
pub(super) fn chunks<T>(items: Vec<T>) -> impl Iterator<Item = Vec<T>> {
    let mut items = items.into_iter();
    iter::from_fn(move || {
        let chunk: Vec<T> = items.by_ref().take(CHUNK_SIZE).collect();
        (!chunk.is_empty()).then_some(chunk)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_are_bounded_and_complete() {
        let items: Vec<usize> = (0..=2 * CHUNK_SIZE).collect();
        let found: Vec<Vec<usize>> = chunks(items.clone()).collect();
        assert!(found.iter().all(|chunk| chunk.len() <= CHUNK_SIZE));
        assert_eq!(found.concat(), items);
        assert_eq!(chunks(Vec::<usize>::new()).next(), None);
    }
}
