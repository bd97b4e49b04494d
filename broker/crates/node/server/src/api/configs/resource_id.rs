//! The name of a config resource.

/// A config resource as a request names it. The type may be unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ResourceId<'a> {
    pub(super) resource_type: i8,
    pub(super) name: &'a str,
}

impl<'a> ResourceId<'a> {
    pub(super) const fn new(resource_type: i8, name: &'a str) -> Self {
        Self { resource_type, name }
    }
}
