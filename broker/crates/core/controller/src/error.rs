//! What is wrong with a request, and what is wrong with us.

use barnabas_metadata::image::ReplayError;
use barnabas_wire::ErrorCode;

/// Longest message, bytes.
const MESSAGE_MAX: usize = 1_000;

/// A refusal: the code, and words for a person.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// Kafka's code.
    pub code: ErrorCode,
    /// What is wrong and what to do.
    pub message: String,
}

impl ApiError {
    /// A refusal with its words. They may quote the request: what is too long is cut, for a
    /// response whose texts do not fit cannot be sent.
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

/// The controller made a record that does not fit its own state: it must resign.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a record of the controller does not fit its own state: {0}")]
pub struct Fault(#[from] pub ReplayError);
