//! Limits on schemas and records. The depths fit a 2 MiB stack in an unoptimized build.

use crate::error::SchemaError;

/// The text of one schema.
pub const SCHEMA_BYTES_MAX: usize = 1 << 20;
/// Direct and indirect references of one schema.
pub const DEPENDENCIES_MAX: usize = 1000;
/// The combined text of those references.
pub const DEPENDENCY_BYTES_MAX: usize = 8 << 20;
/// Nested arrays and objects in a JSON document.
pub const JSON_DEPTH_MAX: usize = 128;
/// Nested values in a record.
pub const DATA_DEPTH_MAX: usize = 100;
/// The approximate memory of one decoded record, and the size of one encoded record.
pub const DECODED_BYTES_MAX: usize = 64 << 20;
/// Steps of one compatibility check.
pub const STEPS_MAX: usize = 1_000_000;
/// Incompatibilities that one check reports.
pub const INCOMPATIBILITIES_MAX: usize = 100;

/// The remaining steps of an operation on schemas.
#[derive(Debug)]
pub(crate) struct Budget(usize);

impl Default for Budget {
    fn default() -> Self {
        Self(STEPS_MAX)
    }
}

impl Budget {
    pub(crate) fn left(&self) -> usize {
        self.0
    }

    pub(crate) fn spend(&mut self, steps: usize) -> Result<(), SchemaError> {
        self.0 = self.0.checked_sub(steps).ok_or_else(|| {
            SchemaError::TooComplex(format!(
                "checking the schema takes more than {STEPS_MAX} steps: simplify or split it"
            ))
        })?;
        Ok(())
    }
}
