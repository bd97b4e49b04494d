//! Request errors and fatal controller errors.

use barnabas_metadata::image::ReplayError;
use barnabas_wire::ErrorCode;

/// Maximum message length in bytes.
const MESSAGE_MAX: usize = 1_000;

/// An error code and a human-readable message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// Kafka's code.
    pub code: ErrorCode,
    /// The cause and, if possible, the fix.
    pub message: String,
}

impl ApiError {
    /// Creates an error. A long message is truncated: it may quote the request, and a response with
    /// an oversized string cannot be encoded.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let mut message = message.into();
        if message.len() > MESSAGE_MAX {
            let end = (0..=MESSAGE_MAX).rfind(|end| message.is_char_boundary(*end));
            message.truncate(end.unwrap_or(0));
            message.push('…');
        }
        Self { code, message }
    }
}

/// The controller generated a record that it cannot replay, and must resign.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the controller failed to replay its own record: {0}")]
pub struct FatalControllerError(#[from] pub ReplayError);
