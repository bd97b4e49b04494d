//! Limits on what clients can store. Replay accepts records beyond them.

/// Length of a subject, including its context.
pub const SUBJECT_BYTES: usize = 1_024;
/// Size of a record's value. The record then fits Kafka's default `max.message.bytes`.
pub const RECORD_BYTES: usize = 1_000_000;
/// Size of the records of one change, which are appended as one batch.
pub const CHANGE_BYTES: usize = 16 << 20;
/// Size of a subject's or context's config.
pub const CONFIG_BYTES: usize = 64 << 10;
/// Versions of a subject, including soft-deleted ones.
pub const VERSIONS: usize = 10_000;
/// Named contexts.
pub const CONTEXTS: usize = 1_000;
/// Length of a chain of references.
pub const REFERENCE_DEPTH: usize = 50;
