//! Sensitive strings.

use std::fmt;

use aws_lc_rs::constant_time::verify_slices_are_equal;

/// A string, such as a password, that is redacted in `Debug` output.
#[derive(Clone, Default)]
pub struct Secret(String);

impl Secret {
    /// Wraps a sensitive string.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Exposes the plaintext.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }

    /// Compares with `text` in constant time.
    #[must_use]
    pub fn is(&self, text: &str) -> bool {
        constant_time_eq(self.0.as_bytes(), text.as_bytes())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Compares in a time that depends on the lengths only.
pub(super) fn constant_time_eq(a: &[u8], b: &[u8]) -> bool {
    verify_slices_are_equal(a, b).is_ok()
}
