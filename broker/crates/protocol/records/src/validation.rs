//! Validation of produced batches (`LogValidator`, `ProduceRequest`).
//!
//! Unless the topic's configuration requires a rewrite, the records remain a slice of the request
//! frame and only header fields are patched.

mod rewrite;

use std::ops::ControlFlow;

use bytes::Bytes;

use crate::batch::EncodedBatch;
use crate::compression::zstandard::largest_window;
use crate::compression::{Codec, Levels};
use crate::crc::crc32c;
use crate::header::{
    BatchError, BatchHeader, CRC_COVERED_FROM, HEADER_LEN, TIMESTAMP_TYPE_BIT, TimestampType,
};
use crate::inspect::Inspector;
use crate::scan::{MAX_COMPACTED_BYTES, MAX_SCANNED_BYTES, RecordMeta, scan_with};

/// Maximum record errors per batch, to bound the response. Kafka reports all.
pub const MAX_RECORD_ERRORS: usize = 1000;

/// Validation rules from the topic's configuration and the request version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValidationRules {
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`.
    pub before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub after_max_ms: i64,
    /// `max.message.bytes`, checked before and after recompression.
    pub max_message_bytes: usize,
    /// `max.decompressed.message.bytes`, checked for each record of a compressed batch.
    pub max_decompressed_bytes: u64,
    /// `cleanup.policy` has `compact`: every record needs a key.
    pub compacted: bool,
    /// `compression.type`; `None` is `producer`.
    pub codec: Option<Codec>,
    /// `compression.*.level`.
    pub levels: Levels,
    /// Whether the Produce version may carry zstd (from 7 on).
    pub allow_zstd: bool,
}

impl Default for ValidationRules {
    fn default() -> Self {
        Self {
            timestamp_type: TimestampType::CreateTime,
            before_max_ms: i64::MAX,
            after_max_ms: 3_600_000,
            max_message_bytes: 1_048_588,
            max_decompressed_bytes: 2_147_483_639,
            compacted: false,
            codec: None,
            levels: Levels::default(),
            allow_zstd: true,
        }
    }
}

/// Bounds the work of one validation, in decoded bytes. A batch beyond a limit may pass with
/// higher limits: see [`ValidationError::exceeds_limits`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecodeLimits {
    /// For a compressed batch.
    pub decompressed: u64,
    /// For a batch that has to be re-encoded.
    pub rewritten: u64,
    /// For a zstd batch whose window is larger than this, because decoding fills the window.
    pub window: u64,
}

impl DecodeLimits {
    /// The highest limits.
    pub const MAX: Self =
        Self { decompressed: MAX_SCANNED_BYTES, rewritten: u64::MAX, window: u64::MAX };
}

/// A batch that may be appended once base offset and leader epoch are set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Validated {
    /// The batch in the form in which it is stored, which may differ from what the producer sent.
    pub batch: EncodedBatch,
    /// Largest timestamp, in milliseconds.
    pub max_timestamp: i64,
    /// The append time that the response reports; -1 with `CreateTime`.
    pub log_append_time: i64,
    /// Number of records.
    pub records_count: i32,
    /// Whether the records were decompressed and re-encoded.
    pub rewritten: bool,
    /// Size of the records without compression.
    pub decoded_bytes: u64,
    /// Whether every record has a key and a null value.
    pub has_only_tombstones: bool,
}

/// The reason that a record is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordFault {
    /// A compacted topic needs keys.
    #[error("Compacted topic cannot accept message without key.")]
    MissingKey,
    /// The timestamp is further from now than the topic allows.
    #[error("Timestamp {timestamp} of the message is not between {oldest} and {newest}.")]
    TimestampOutOfRange {
        /// The record's timestamp, in milliseconds.
        timestamp: i64,
        /// The current time minus `message.timestamp.before.max.ms`.
        oldest: i64,
        /// The current time plus `message.timestamp.after.max.ms`.
        newest: i64,
    },
    /// The producer set the timestamp type to LogAppendTime.
    #[error("Producer should not set timestamp type to LogAppendTime.")]
    TimestampType,
}

/// The reason that a produced batch is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ValidationError {
    /// Checksum or layout: `CORRUPT_MESSAGE`.
    #[error("record is corrupt: {0}")]
    Corrupt(BatchError),
    /// The batch breaks a rule as a whole: `INVALID_RECORD`.
    #[error("{0}")]
    InvalidBatch(&'static str),
    /// The records cannot be read: `INVALID_RECORD`.
    #[error("invalid records: {0}")]
    InvalidRecords(BatchError),
    /// `MESSAGE_TOO_LARGE`.
    #[error("the batch has {size} bytes, the topic allows {max}")]
    TooLarge {
        /// Size of the batch.
        size: usize,
        /// `max.message.bytes`.
        max: usize,
    },
    /// `INVALID_RECORD`.
    #[error("a record decompresses to {size} bytes, max.decompressed.message.bytes allows {max}")]
    RecordTooLarge {
        /// Size of the largest record.
        size: u64,
        /// `max.decompressed.message.bytes`.
        max: u64,
    },
    /// `UNSUPPORTED_COMPRESSION_TYPE`.
    #[error("Produce requests below version 7 may not use zstd")]
    UnsupportedCompression,
    /// Invalid records by batch index, at most [`MAX_RECORD_ERRORS`]. `INVALID_TIMESTAMP` if any
    /// has a timestamp error, otherwise `INVALID_RECORD`.
    #[error("one or more records have been rejected")]
    Records(Vec<(i32, RecordFault)>),
}

impl ValidationError {
    /// Whether higher [`DecodeLimits`] may give another verdict.
    #[must_use]
    pub fn exceeds_limits(&self) -> bool {
        matches!(self, Self::InvalidRecords(BatchError::TooLarge | BatchError::WindowTooLarge(_)))
    }
}

/// Validates one partition's records in a Produce request.
///
/// `now_ms` becomes the timestamp with `LogAppendTime`.
///
/// # Errors
///
/// Fails if the batch is malformed or violates `rules`.
pub fn validate(
    bytes: &Bytes,
    rules: &ValidationRules,
    now_ms: i64,
) -> Result<Validated, ValidationError> {
    validate_with(bytes, rules, DecodeLimits::MAX, now_ms, &mut ())
}

/// Like [`validate`] within `limits`, and also passes keys and values to `inspector`.
///
/// # Errors
///
/// See [`validate`].
pub fn validate_with(
    bytes: &Bytes,
    rules: &ValidationRules,
    limits: DecodeLimits,
    now_ms: i64,
    inspector: &mut impl Inspector,
) -> Result<Validated, ValidationError> {
    let header = single_batch(bytes)?;
    let codec = header.codec().map_err(ValidationError::Corrupt)?;
    if codec == Codec::Zstd && !rules.allow_zstd {
        return Err(ValidationError::UnsupportedCompression);
    }
    if bytes.len() > rules.max_message_bytes {
        return Err(too_large(bytes.len(), rules));
    }
    let records = bytes.slice(HEADER_LEN..);
    check_crc(bytes, &header)?;
    check_shape(&header)?;
    let checked = check_records(&header, &records, rules, limits, now_ms, inspector)?;
    let (size, max) = (checked.max_length, rules.max_decompressed_bytes);
    if codec != Codec::None && size > max {
        return Err(ValidationError::RecordTooLarge { size, max });
    }
    let mut stored = header;
    let mut log_append_time = -1;
    match rules.timestamp_type {
        TimestampType::CreateTime => {
            stored.attributes &= !TIMESTAMP_TYPE_BIT;
            stored.max_timestamp = checked.max_timestamp;
        }
        TimestampType::LogAppendTime => {
            stored.attributes |= TIMESTAMP_TYPE_BIT;
            stored.max_timestamp = now_ms;
            log_append_time = now_ms;
        }
    }
    let target = rules.codec.unwrap_or(codec);
    let rewritten = target != codec || !checked.deltas_in_order;
    if rewritten && checked.bytes > limits.rewritten {
        return Err(ValidationError::InvalidRecords(BatchError::TooLarge));
    }
    let batch = if rewritten {
        rewrite::rewrite(&header, stored, &records, target, rules, &checked)?
    } else if stored == header {
        EncodedBatch::verbatim(&stored, records)
    } else {
        EncodedBatch::seal(stored, records)
    };
    Ok(Validated {
        batch,
        max_timestamp: stored.max_timestamp,
        log_append_time,
        records_count: stored.records_count,
        rewritten,
        decoded_bytes: checked.bytes,
        has_only_tombstones: checked.has_only_tombstones,
    })
}

fn single_batch(bytes: &Bytes) -> Result<BatchHeader, ValidationError> {
    use ValidationError::{Corrupt, InvalidBatch};
    let header = match BatchHeader::parse(bytes) {
        Ok(header) => header,
        Err(BatchError::Truncated) => {
            return Err(InvalidBatch(
                "Produce requests must contain exactly one record batch per partition",
            ));
        }
        Err(BatchError::BadMagic(_)) => {
            return Err(InvalidBatch(
                "Produce requests may only contain record batches with magic version 2",
            ));
        }
        Err(error) => return Err(Corrupt(error)),
    };
    if header.size() == bytes.len() {
        Ok(header)
    } else if header.size() > bytes.len() {
        Err(Corrupt(BatchError::Truncated))
    } else {
        Err(InvalidBatch("Produce requests may only contain one record batch per partition"))
    }
}

fn check_crc(bytes: &[u8], header: &BatchHeader) -> Result<(), ValidationError> {
    let computed = crc32c(&bytes[CRC_COVERED_FROM..]);
    if computed == header.crc {
        Ok(())
    } else {
        let error = BatchError::Crc { computed, stored: header.crc };
        Err(ValidationError::Corrupt(error))
    }
}

fn check_shape(header: &BatchHeader) -> Result<(), ValidationError> {
    let error = if header.base_offset != 0 {
        "The base offset of a produced batch must be 0"
    } else if header.last_offset_delta < 0 {
        "The batch has an invalid offset range"
    } else if header.records_count <= 0 {
        "The batch has an invalid record count"
    } else if header.records_count - 1 != header.last_offset_delta {
        "The record count differs from the offset range"
    } else if header.is_control() {
        "Clients are not allowed to write control records"
    } else if header.has_producer() && header.base_sequence < 0 {
        "A batch of an idempotent producer needs a sequence number"
    } else {
        return Ok(());
    };
    Err(ValidationError::InvalidBatch(error))
}

struct CheckedRecords {
    /// Decoded size of all records.
    bytes: u64,
    max_timestamp: i64,
    /// Size of the largest record, in bytes.
    max_length: u64,
    /// Whether the offset deltas are 0, 1, … n-1.
    deltas_in_order: bool,
    has_only_tombstones: bool,
}

fn check_records(
    header: &BatchHeader,
    records: &[u8],
    rules: &ValidationRules,
    limits: DecodeLimits,
    now_ms: i64,
    inspector: &mut impl Inspector,
) -> Result<CheckedRecords, ValidationError> {
    let mut checked = CheckedRecords {
        bytes: 0,
        max_timestamp: -1,
        max_length: 0,
        deltas_in_order: true,
        has_only_tombstones: true,
    };
    let mut errors = Vec::new();
    let mut index = 0;
    let may_fill_window = limits.window < limits.decompressed
        && header.codec() == Ok(Codec::Zstd)
        && largest_window(records) > limits.window;
    let max_bytes = if may_fill_window { limits.window } else { limits.decompressed };
    checked.bytes = scan_with(header, records, max_bytes, inspector, |record| {
        let timestamp = header.record_timestamp(record.timestamp_delta);
        // Use the create time even if the batch was copied from a LogAppendTime topic.
        let created = header.base_timestamp.wrapping_add(record.timestamp_delta);
        checked.max_timestamp = checked.max_timestamp.max(created);
        checked.max_length = checked.max_length.max(record.length);
        checked.deltas_in_order &= record.offset_delta == index;
        checked.has_only_tombstones &= record.has_key && !record.has_value;
        if let Some(error) = check_record(header, record, timestamp, rules, now_ms) {
            errors.push((index, error));
        }
        index += 1;
        if errors.len() < MAX_RECORD_ERRORS {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })
    .map_err(|error| match error {
        BatchError::TooLarge if may_fill_window => BatchError::WindowTooLarge(limits.window),
        error => error,
    })
    .map_err(ValidationError::InvalidRecords)?;
    if rules.compacted && checked.bytes > MAX_COMPACTED_BYTES as u64 {
        return Err(ValidationError::InvalidRecords(BatchError::TooLarge));
    }
    if errors.is_empty() { Ok(checked) } else { Err(ValidationError::Records(errors)) }
}

#[inline]
fn check_record(
    header: &BatchHeader,
    record: RecordMeta,
    timestamp: i64,
    rules: &ValidationRules,
    now_ms: i64,
) -> Option<RecordFault> {
    if rules.compacted && !record.has_key {
        return Some(RecordFault::MissingKey);
    }
    if rules.timestamp_type == TimestampType::CreateTime && timestamp != -1 {
        let oldest = now_ms.saturating_sub(rules.before_max_ms);
        let newest = now_ms.saturating_add(rules.after_max_ms);
        if !(oldest..=newest).contains(&timestamp) {
            return Some(RecordFault::TimestampOutOfRange { timestamp, oldest, newest });
        }
        return None;
    }
    (header.timestamp_type() == TimestampType::LogAppendTime).then_some(RecordFault::TimestampType)
}

fn too_large(size: usize, rules: &ValidationRules) -> ValidationError {
    ValidationError::TooLarge { size, max: rules.max_message_bytes }
}

#[cfg(test)]
mod tests;
