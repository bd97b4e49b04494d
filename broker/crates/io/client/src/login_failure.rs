//! Classifies SASL failures for callers that give advice or retry.

use std::io;

/// The cause of a failed SASL authentication.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SaslFailure {
    /// The peer rejected the credentials.
    Rejected,
    /// The peer does not offer the mechanism.
    Mechanism,
    /// The token cannot be read.
    NoToken,
    /// The peer did not prove that it knows the password.
    UntrustedPeer,
    /// The peer did not follow the SASL protocol.
    Protocol,
}

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct ClassifiedError {
    failure: SaslFailure,
    message: String,
}

impl SaslFailure {
    /// Extracts the cause from an authentication error of a [`SaslDialer`](crate::SaslDialer).
    #[must_use]
    pub fn from_io_error(error: &io::Error) -> Option<Self> {
        Some(error.get_ref()?.downcast_ref::<ClassifiedError>()?.failure)
    }

    /// A `PermissionDenied` error with this cause.
    #[must_use]
    pub fn with_message(self, message: String) -> io::Error {
        io::Error::new(io::ErrorKind::PermissionDenied, ClassifiedError { failure: self, message })
    }
}
