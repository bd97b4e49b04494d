//! Detects duplicate entries in a request. They are ambiguous, so none of them is applied.

use std::collections::BTreeSet;

/// Returns the items that occur more than once.
pub(crate) fn duplicates<T: Ord + Clone>(items: impl Iterator<Item = T>) -> BTreeSet<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| !seen.insert(item.clone())).collect()
}
