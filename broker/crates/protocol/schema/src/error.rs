//! Errors in schemas and in records.

use std::fmt::Display;

const EXCERPT_CHARS_MAX: usize = 100;
pub(crate) const QUOTED_DECIMAL: &str =
    "a quoted decimal would be read as bytes, which are another number: remove the quotes";
pub(crate) const LONG_DECIMAL: &str = "read as bytes, the string exceeds the decimal's precision";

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
}

impl DataError {
    /// An error with an empty path.
    pub fn new(message: impl Into<String>) -> Self {
        Self { path: String::new(), message: message.into() }
    }

    /// Whether `Schema::encode_typed` rejected a string as the bytes of a decimal.
    pub fn is_decimal_bytes(&self) -> bool {
        self.message == QUOTED_DECIMAL || self.message.starts_with(LONG_DECIMAL)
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
