//! Errors in schemas and in records.

use std::fmt::Display;

const EXCERPT_CHARS_MAX: usize = 100;

/// Why a schema cannot be parsed or compared.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SchemaError {
    /// The schema breaks a rule of its format.
    #[error("{0}")]
    Invalid(String),
    /// The schema or its references exceed a size limit.
    #[error("{0}")]
    TooLarge(String),
    /// The operation exceeds a limit on depth or steps.
    #[error("{0}")]
    TooComplex(String),
}

/// Why a record does not match its schema.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}{}{message}", if path.is_empty() { "" } else { ": " })]
pub struct DataError {
    /// Field names joined by dots; empty for the record as a whole. Used as a metric label, so it
    /// never contains record data such as map keys or array indexes.
    pub path: String,
    /// What is wrong with the field.
    pub message: String,
    /// The cause, for callers that treat some causes differently.
    pub kind: DataErrorKind,
}

/// The cause of a [`DataError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataErrorKind {
    /// A string was rejected as the raw form of a decimal or another logical type.
    DecimalBytes,
    /// The Protobuf schema lacks the message that the caller selected.
    UnknownMessage,
    /// Any other cause.
    Other,
}

impl DataErrorKind {
    pub(crate) fn with(self, message: impl Into<String>) -> DataError {
        DataError { path: String::new(), message: message.into(), kind: self }
    }
}

impl DataError {
    /// An error with an empty path.
    pub fn new(message: impl Into<String>) -> Self {
        DataErrorKind::Other.with(message)
    }

    /// Converts the error of a library, which may quote a whole value.
    pub(crate) fn shortened(error: impl Display) -> Self {
        Self::new(format!("{:.500}", error.to_string()))
    }

    /// Prepends the enclosing `field` to the path.
    #[must_use]
    pub fn within(mut self, field: &str) -> Self {
        if !self.path.is_empty() {
            self.path.insert(0, '.');
        }
        self.path.insert_str(0, field);
        self
    }
}

/// Quotes, escapes and shortens untrusted text for an error message.
pub(crate) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(EXCERPT_CHARS_MAX) {
        Some((end, _)) => format!("'{}...'", text[..end].escape_debug()),
        None => format!("'{}'", text.escape_debug()),
    }
}
