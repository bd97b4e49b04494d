//! What a broker lets a user do.

/// How far a user gets, from nowhere to everywhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// The password is refused.
    Unauthenticated,
    /// The password is accepted, the request is refused.
    Unauthorized,
    /// The request is served.
    Allowed,
}
