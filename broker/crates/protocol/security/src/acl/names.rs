//! Values by the names of resources and the beginnings of names.

use std::iter;
use std::sync::Arc;

use imbl::OrdMap;

use super::PatternType;

/// The literal name that stands for all (`ResourcePattern.WILDCARD_RESOURCE`).
pub(super) const WILDCARD: &str = "*";

/// Values of patterns for one type of resource.
#[derive(Clone, Debug)]
pub(super) struct Names<T: Clone> {
    pub(super) literal: OrdMap<Arc<str>, T>,
    pub(super) prefixed: OrdMap<Arc<str>, T>,
}

impl<T: Clone> Default for Names<T> {
    fn default() -> Self {
        Self { literal: OrdMap::new(), prefixed: OrdMap::new() }
    }
}

impl<T: Clone> Names<T> {
    pub(super) fn of_mut(&mut self, pattern_type: PatternType) -> &mut OrdMap<Arc<str>, T> {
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
        literal.chain(self.beginnings(name))
    }

    /// The values of the prefixes that a name begins with.
    ///
    /// Each search finds the greatest prefix that is not after what is left of the name. If the
    /// name does not begin with it, no prefix longer than what both have in common is there.
    pub(super) fn beginnings<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a T> {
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

/// Length of what two texts begin with.
fn common_len(a: &str, b: &str) -> usize {
    let bytes = a.bytes().zip(b.bytes()).take_while(|(a, b)| a == b).count();
    a.floor_char_boundary(bytes)
}
