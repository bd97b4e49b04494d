//! What a request names more than once: nothing is done to it, since nobody knows which is meant.

use std::collections::BTreeSet;

/// The items that come more than once.
pub(crate) fn duplicates<T: Ord + Clone>(items: impl Iterator<Item = T>) -> BTreeSet<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| !seen.insert(item.clone())).collect()
}
