//! Errors in the format of Confluent's APIs.

use std::time::Duration;

use hyper::StatusCode;
use serde::{Deserialize, Serialize};

/// The body of an error response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// The HTTP status, optionally followed by further digits: 404 or 40401.
    pub error_code: u32,
    /// The cause and the next step.
    pub message: String,
    /// Sent as `Retry-After`, rounded up to seconds.
    #[serde(skip)]
    pub retry_after: Option<Duration>,
}

impl ApiError {
    /// Creates an error without `Retry-After`.
    #[must_use]
    pub fn new(error_code: u32, message: impl Into<String>) -> Self {
        Self { error_code, message: message.into(), retry_after: None }
    }

    /// The error of a caller that has exceeded a quota.
    #[must_use]
    pub fn throttled(time: Duration) -> Self {
        let message = format!("Quota exceeded. Retry in {} ms.", time.as_millis().max(1));
        Self::new(429, message).with_retry_after(time)
    }

    /// A temporary failure: 503, to be retried after a second.
    #[must_use]
    pub fn unavailable(message: impl Into<String>) -> Self {
        Self::new(503, message).with_retry_after(Duration::from_secs(1))
    }

    /// Sets `Retry-After`.
    #[must_use]
    pub fn with_retry_after(self, time: Duration) -> Self {
        Self { retry_after: Some(time), ..self }
    }

    /// The first three digits of the error code.
    #[must_use]
    pub fn status(&self) -> StatusCode {
        let mut code = self.error_code;
        while code >= 1000 {
            code /= 10;
        }
        let status = u16::try_from(code).ok().and_then(|code| StatusCode::from_u16(code).ok());
        status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }
}
