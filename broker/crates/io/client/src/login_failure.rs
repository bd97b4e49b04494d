//! Why a SASL login failed, for callers that give advice or retry.

use std::io;

/// The cause of a failed login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginFailure {
    /// The peer rejected the credentials.
    Rejected,
    /// The peer does not offer the mechanism.
    Mechanism,
    /// The token cannot be read.
    NoToken,
    /// The peer did not prove that it knows the password.
    UntrustedPeer,
    /// The peer did not respond as a SASL listener does.
    Protocol,
}

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct Described {
    failure: LoginFailure,
    message: String,
}

impl LoginFailure {
    /// The cause of an error from a [`SaslDialer`](crate::SaslDialer), if the login failed.
    #[must_use]
    pub fn of(error: &io::Error) -> Option<Self> {
        Some(error.get_ref()?.downcast_ref::<Described>()?.failure)
    }

    /// A `PermissionDenied` error with this cause.
    #[must_use]
    pub fn with_message(self, message: String) -> io::Error {
        io::Error::new(io::ErrorKind::PermissionDenied, Described { failure: self, message })
    }
}
