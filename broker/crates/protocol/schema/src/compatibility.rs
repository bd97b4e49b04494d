//! Options and results of a compatibility check.

use std::fmt;

/// The Schema Registry's `compatibilityPolicy`. Only affects JSON Schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    /// The reader must accept every document that the writer's schema allows.
    #[default]
    Strict,
    /// Optional properties may also be added to and removed from open objects.
    Lenient,
}

/// One reason why a reader cannot read a writer's records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// Confluent's `errorType`, such as `TYPE_MISMATCH`.
    pub kind: &'static str,
    /// The affected field or type. Empty for the schema as a whole.
    pub path: String,
    /// What differs.
    pub message: String,
    /// What to change.
    pub advice: String,
}

impl fmt::Display for Incompatibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = if self.path.is_empty() { "" } else { " at " };
        write!(f, "{}{at}{}: {}; {}", self.kind, self.path, self.message, self.advice)
    }
}
