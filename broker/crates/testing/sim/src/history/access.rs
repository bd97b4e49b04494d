//! Authentication and authorization outcomes.

/// A user's access level, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// Authentication fails.
    Unauthenticated,
    /// Authentication succeeds, but the request is denied.
    Unauthorized,
    /// The request is served.
    Allowed,
}
