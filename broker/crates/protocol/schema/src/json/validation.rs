//! Validates records against the graph, counting the work and stopping at the first violation.

mod assertion;
mod evaluate;
mod explain;
mod formats;
mod rules;
mod value;

pub(super) use self::rules::{PATTERNS_BYTES_MAX, Rules};
use self::value::Value;
use super::graph::Graph;
use crate::error::DataError;
use crate::limits::DECODED_BYTES_MAX;
use crate::memory;

const STEPS_MIN: usize = 10_000;
const STEPS_MAX: usize = 4_000_000;
const STEPS_PER_RECORD_BYTE: usize = 64;
const OBJECT_BYTES: usize = 320;
/// The most memory that one byte of a record can need in the tree.
const TREE_BYTES_PER_BYTE: usize = 2 + 64;
/// Up to this size, the bound from the length alone is too small to matter.
const UNSCANNED_BYTES_MAX: usize = 2 << 10;

/// Fails if the work is out of proportion to the sizes of schema and record, or exceeds `budget`.
/// Subtracts the work from `budget` in either case.
pub(super) fn validate(
    graph: &Graph,
    rules: &Rules,
    payload: &[u8],
    budget: &mut usize,
) -> Result<(), DataError> {
    check_decoded_size(payload)?;
    // One check of the whole text is faster than one for each string.
    let parsed = str::from_utf8(payload)
        .map_or_else(|_| serde_json::from_slice(payload), serde_json::from_str);
    let record: Value<'_> =
        parsed.map_err(|error| DataError::new(format!("invalid JSON: {error}")))?;
    let limit = STEPS_MIN + 2 * rules.steps + STEPS_PER_RECORD_BYTE * payload.len();
    let limit = limit.min(STEPS_MAX).min(*budget);
    let (result, steps_left) = evaluate::evaluate(graph, rules, &record, limit);
    *budget -= limit - steps_left;
    result.map_err(|failure| failure.explain(limit))
}

/// Estimates the peak memory of parsing the record for validation.
pub(super) fn tree_bytes(payload: &[u8]) -> usize {
    if payload.len() <= UNSCANNED_BYTES_MAX {
        return TREE_BYTES_PER_BYTE * payload.len();
    }
    let bytes = || 2 * payload.len() + memory::weigh_punctuation(payload, [16, 32, 64, 64]);
    check_decoded_size(payload).map_or(0, |()| bytes())
}

/// Validation shares this limit with decoding, so that every valid record can be read.
pub(super) fn check_decoded_size(payload: &[u8]) -> Result<(), DataError> {
    let bytes = || payload.len() + memory::weigh_punctuation(payload, [OBJECT_BYTES, 256, 80, 0]);
    if payload.len() >= DECODED_BYTES_MAX / OBJECT_BYTES && bytes() > DECODED_BYTES_MAX {
        let limit = DECODED_BYTES_MAX >> 20;
        return Err(DataError::new(format!("the decoded record exceeds {limit} MiB: split it")));
    }
    Ok(())
}
