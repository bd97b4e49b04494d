//! Connection-level errors.

use std::io;
use std::time::Duration;

use barnabas_wire::{ApiKey, DecodeError, EncodeError, ErrorCode, FrameError};

/// A request got no valid response. The peer may have processed it, unless it was unreachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PeerError {
    /// Connecting failed, for example because of DNS, routing or a refused connection.
    #[error("failed to connect: {0}")]
    Unreachable(io::ErrorKind),
    /// The connection was lost before the response arrived.
    #[error("connection lost")]
    Disconnected,
    /// No progress for this long. The connection is closed, and all in-flight requests fail.
    #[error("no response within {0:?}")]
    Timeout(Duration),
    /// A response exceeded the receive timeout of its [`ResponseBudget`](crate::ResponseBudget).
    #[error("the response was still incomplete after {0:?}")]
    Stalled(Duration),
    /// The peer and this client have no version of the API in common.
    #[error("the peer supports no compatible version of {}", .0.name())]
    Unsupported(ApiKey),
    /// The peer rejected the ApiVersions request.
    #[error("the peer rejected ApiVersions with {0:?}")]
    Rejected(ErrorCode),
    /// The request cannot be encoded in the negotiated version.
    #[error("failed to encode the request: {0}")]
    Encode(#[from] EncodeError),
    /// The response cannot be decoded.
    #[error("malformed response: {0}")]
    Decode(#[from] DecodeError),
    /// The response has an invalid frame size.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The response does not match a pending request.
    #[error("unexpected correlation ID in response")]
    Correlation,
}

impl PeerError {
    /// Whether the connection was refused or reset: the host is up, but the process is not.
    #[must_use]
    pub fn is_connection_refused(self) -> bool {
        matches!(
            self,
            Self::Unreachable(io::ErrorKind::ConnectionRefused | io::ErrorKind::ConnectionReset)
        )
    }
}
