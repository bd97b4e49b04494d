//! Errors of registry calls.

use std::time::Duration;

use hyper::StatusCode;
use serde::Deserialize;

use crate::message::Response;

/// Maximum length of a server's message, in characters.
const MESSAGE_CHARS_MAX: usize = 8_192;

/// A failed registry call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// The URL, the credentials or a name cannot be sent.
    #[error("{0}")]
    Invalid(&'static str),
    /// The connection failed. A change may have been applied.
    #[error("connection to the schema registry failed: {0}")]
    Connection(String),
    /// No complete response arrived. A change may have been applied.
    #[error("the schema registry did not respond within {0:?}")]
    Timeout(Duration),
    /// The registry rejected the request.
    #[error("{message} (error {code})")]
    Api {
        /// The HTTP status.
        status: StatusCode,
        /// The `error_code`, such as 40401.
        code: u32,
        /// The registry's message, without control characters.
        message: String,
    },
    /// An error without a registry's body, for example from a gateway.
    #[error("unexpected HTTP status {0}: {hint}", hint = hint(*.0))]
    Status(StatusCode),
    /// The response is malformed or exceeds a limit.
    #[error("invalid response from the schema registry: {0}")]
    Response(String),
}

#[derive(Deserialize)]
struct ErrorBody {
    error_code: u32,
    message: Option<String>,
}

impl RegistryError {
    /// The registry's `error_code`.
    #[must_use]
    pub fn code(&self) -> Option<u32> {
        if let Self::Api { code, .. } = self { Some(*code) } else { None }
    }

    /// The HTTP status of a rejected request.
    #[must_use]
    pub fn status(&self) -> Option<StatusCode> {
        match self {
            Self::Api { status, .. } | Self::Status(status) => Some(*status),
            _ => None,
        }
    }

    /// Whether the subject, version, schema or setting does not exist. A plain 404 does not count,
    /// because a wrong URL causes it too.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        matches!(self.code(), Some(40401..=40404 | 40406 | 40408 | 40409))
    }

    /// Whether the same request may succeed later.
    #[must_use]
    pub fn is_retriable(&self) -> bool {
        matches!(self, Self::Connection(_) | Self::Timeout(_))
            || self.status().is_some_and(|it| matches!(it.as_u16(), 408 | 429 | 500..))
    }

    pub(crate) fn of_response(&Response { status, ref body, .. }: &Response) -> Self {
        let Ok(ErrorBody { error_code: code, message }) = serde_json::from_slice(body) else {
            return Self::Status(status);
        };
        let message = printable(&message.unwrap_or_else(|| status.to_string()));
        Self::Api { status, code, message }
    }
}

/// Makes a server's text safe for a terminal or a log.
pub(crate) fn printable(text: &str) -> String {
    text.chars().take(MESSAGE_CHARS_MAX).map(|it| if it.is_control() { ' ' } else { it }).collect()
}

fn hint(status: StatusCode) -> &'static str {
    match status.as_u16() {
        300..=399 => "redirects are not followed; use the registry's own URL",
        401 | 403 => "check the credentials",
        408 | 429 | 500.. => "retry later",
        _ => "check that the URL points to a schema registry",
    }
}
