//! The result of querying a cluster or its registry.

use std::fmt;

use futures::future::BoxFuture;

/// A pending result.
pub type Query<'a, T> = BoxFuture<'a, Result<T, SourceError>>;

/// A failed query, with a message for the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SourceError {
    /// The resource does not exist.
    NotFound(String),
    /// ACLs deny access.
    Denied(String),
    /// The request is malformed, or impossible in the current state.
    Invalid(String),
    /// A limit is reached. The same request may succeed later.
    Busy(String),
    /// Any other failure.
    Unavailable(String),
}

impl SourceError {
    /// Reports a missing resource of the given kind, such as `Topic`.
    #[must_use]
    pub fn not_found(kind: &str) -> Self {
        Self::NotFound(format!("{kind} not found."))
    }

    /// Returns the message for the user.
    #[must_use]
    pub fn into_message(self) -> String {
        self.to_string()
    }
}

impl fmt::Display for SourceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::NotFound(message)
        | Self::Denied(message)
        | Self::Invalid(message)
        | Self::Busy(message)
        | Self::Unavailable(message)) = self;
        f.write_str(message)
    }
}
