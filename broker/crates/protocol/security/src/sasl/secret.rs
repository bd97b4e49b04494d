//! Text that nobody may read.

use std::fmt;

use aws_lc_rs::constant_time::verify_slices_are_equal;

/// A password, say: not shown by `Debug`.
#[derive(Clone, Default)]
pub struct Secret(String);

impl Secret {
    /// Hides a text.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The text, for the one place that needs it.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }

    /// Whether a text is the same, in a time that does not reveal how much of it is.
    #[must_use]
    pub fn is(&self, text: &str) -> bool {
        are_equal(self.0.as_bytes(), text.as_bytes())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Compares in a time that depends on the lengths only.
pub(super) fn are_equal(a: &[u8], b: &[u8]) -> bool {
    verify_slices_are_equal(a, b).is_ok()
}
