//! Map keyed by literal and prefixed resource patterns.

use std::iter;
use std::sync::Arc;

use imbl::OrdMap;

use super::PatternType;

/// The literal name that matches all resources (`ResourcePattern.WILDCARD_RESOURCE`).
pub(super) const WILDCARD: &str = "*";

/// Values of patterns for one type of resource.
#[derive(Clone, Debug)]
pub(super) struct PatternMap<T: Clone> {
    pub(super) literal: OrdMap<Arc<str>, T>,
    pub(super) prefixed: OrdMap<Arc<str>, T>,
}

impl<T: Clone> Default for PatternMap<T> {
    fn default() -> Self {
        Self { literal: OrdMap::new(), prefixed: OrdMap::new() }
    }
}

impl<T: Clone> PatternMap<T> {
    pub(super) fn by_type_mut(&mut self, pattern_type: PatternType) -> &mut OrdMap<Arc<str>, T> {
        match pattern_type {
            PatternType::Literal => &mut self.literal,
            PatternType::Prefixed => &mut self.prefixed,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.literal.is_empty() && self.prefixed.is_empty()
    }

    /// The values of the patterns that a resource's name matches.
    pub(super) fn matching<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a T> {
        let literal = [name, WILDCARD].into_iter().filter_map(|name| self.literal.get(name));
        literal.chain(self.matching_prefixes(name))
    }

    /// Returns the values of all prefixes of `name`.
    ///
    /// Each step finds the greatest key that is not above the remaining name. If that key is not a
    /// prefix, no match can be longer than their common prefix.
    pub(super) fn matching_prefixes<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a T> {
        let mut left = (!self.prefixed.is_empty()).then_some(name);
        iter::from_fn(move || {
            loop {
                let (prefix, value) = self.prefixed.get_prev(left?)?;
                let common = common_len(prefix, name);
                if common < prefix.len() {
                    left = Some(&name[..common]);
                    continue;
                }
                let shorter = name[..common].char_indices().next_back();
                left = shorter.map(|(end, _)| &name[..end]);
                return Some(value);
            }
        })
    }
}

/// Length of the common prefix, in bytes.
fn common_len(a: &str, b: &str) -> usize {
    let bytes = a.bytes().zip(b.bytes()).take_while(|(a, b)| a == b).count();
    a.floor_char_boundary(bytes)
}
