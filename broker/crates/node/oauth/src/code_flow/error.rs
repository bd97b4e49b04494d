//! Failures at an identity provider, in its own words.

use std::fmt::Display;

const ERROR_CHARS_MAX: usize = 400;

/// A failed request to the provider. The text contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FlowError {
    /// The grant or the client is invalid, so a retry cannot succeed.
    #[error("the identity provider rejected the request: {0}")]
    Rejected(String),
    /// The provider is unreachable or misconfigured.
    #[error("the request to the identity provider failed: {0}")]
    Unavailable(String),
}

/// The `error` and `error_description` of a response (RFC 6749, 4.1.2.1 and 5.2), as one line.
#[must_use]
pub fn provider_error(code: &str, description: Option<&str>) -> String {
    let text = description.map_or_else(|| code.to_owned(), |it| format!("{code}: {it}"));
    let line = text.trim_end_matches('.').chars().map(|it| if it.is_control() { ' ' } else { it });
    line.take(ERROR_CHARS_MAX).collect()
}

pub(super) fn unavailable(cause: impl Display) -> FlowError {
    FlowError::Unavailable(cause.to_string())
}
