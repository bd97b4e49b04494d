//! Errors of the REST API.

use std::time::Duration;

use hyper::StatusCode;

/// A failed call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    /// The worker is unreachable, or the connection broke.
    #[error("cannot reach the Connect worker: {0}")]
    Connection(String),
    /// The worker did not respond in time. The request may still take effect.
    #[error("the Connect worker did not respond within {} s", .0.as_secs())]
    Timeout(Duration),
    /// The worker rejected the request. The message can quote resolved config values.
    #[error("{message} (HTTP {})", .status.as_u16())]
    Rejected {
        /// The status of the response.
        status: StatusCode,
        /// The worker's explanation.
        message: String,
    },
    /// The response is malformed or too large.
    #[error("invalid response from the Connect worker: {0}")]
    Response(String),
}

impl ConnectError {
    /// Whether the worker responded with this status. 409 means that the workers are rebalancing,
    /// or that a new connector exists already.
    #[must_use]
    pub fn has_status(&self, code: u16) -> bool {
        matches!(self, Self::Rejected { status, .. } if status.as_u16() == code)
    }
}
