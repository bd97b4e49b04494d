//! The records of `__transaction_state`, byte-compatible with Kafka.
//!
//! A key is an int16 record type and the transactional id. A value is an int16 version followed by
//! its fields. A null value is a tombstone.

#[cfg(test)]
mod tests;

use barnabas_wire::{DecodeError, Decoder, EncodeError, Encoder, Message};
use bytes::Bytes;

/// The only type of key: a transactional id.
const TRANSACTION: i16 = 0;

/// One record to be appended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Type and key.
    pub key: Bytes,
    /// Version and value; `None` is a tombstone.
    pub value: Option<Bytes>,
}

/// A record that cannot be read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The bytes are not a valid record.
    #[error("malformed transaction record: {0}")]
    Malformed(#[from] DecodeError),
    /// The record type, version or state is unknown.
    #[error("unknown transaction record type, version or state")]
    Unknown,
    /// A value does not fit in the record.
    #[error("failed to encode transaction record: {0}")]
    Unwritable(#[from] EncodeError),
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
struct TransactionKey {
    transactional_id: String,
}

/// `TransactionLogValue`.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-1", flexible = "1+")]
pub(crate) struct TransactionValue {
    pub(crate) producer_id: i64,
    #[field(versions = "1+", tag = 0, default = -1, ignorable)]
    pub(crate) previous_producer_id: i64,
    #[field(versions = "1+", tag = 1, default = -1, ignorable)]
    pub(crate) next_producer_id: i64,
    #[field(versions = "1+", tag = 3, default = -1, ignorable)]
    pub(crate) next_producer_epoch: i16,
    pub(crate) producer_epoch: i16,
    pub(crate) timeout_ms: i32,
    pub(crate) status: i8,
    pub(crate) partitions: Option<Vec<TransactionPartitions>>,
    pub(crate) last_update_ms: i64,
    pub(crate) started_ms: i64,
    #[field(versions = "1+", tag = 2, ignorable)]
    pub(crate) client_transaction_version: i16,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub(crate) struct TransactionPartitions {
    pub(crate) topic: String,
    pub(crate) partitions: Vec<i32>,
}

/// A decoded record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Decoded {
    pub(crate) transactional_id: String,
    /// The version and value, or `None` for a tombstone.
    pub(crate) value: Option<(i16, TransactionValue)>,
}

pub(crate) fn decode(key: Bytes, value: Option<Bytes>) -> Result<Decoded, RecordError> {
    let mut key = Decoder::new(key);
    if i16::from_be_bytes(key.array()?) != TRANSACTION {
        return Err(RecordError::Unknown);
    }
    let transactional_id = TransactionKey::decode(&mut key, 0)?.transactional_id;
    let Some(value) = value else { return Ok(Decoded { transactional_id, value: None }) };
    let mut value = Decoder::new(value);
    let version = i16::from_be_bytes(value.array()?);
    if !TransactionValue::VERSIONS.contains(version) {
        return Err(RecordError::Unknown);
    }
    let value = Some((version, TransactionValue::decode(&mut value, version)?));
    Ok(Decoded { transactional_id, value })
}

/// Encodes the state of a transactional id in value version `version`.
pub(crate) fn encode(
    transactional_id: &str,
    version: i16,
    value: &TransactionValue,
) -> Result<Record, RecordError> {
    let key = TransactionKey { transactional_id: transactional_id.to_owned() };
    let value = Some(prefixed(version, value, version)?);
    Ok(Record { key: prefixed(TRANSACTION, &key, 0)?, value })
}

pub(crate) fn tombstone(transactional_id: &str) -> Result<Record, RecordError> {
    let key = TransactionKey { transactional_id: transactional_id.to_owned() };
    Ok(Record { key: prefixed(TRANSACTION, &key, 0)?, value: None })
}

fn prefixed(prefix: i16, message: &impl Message, version: i16) -> Result<Bytes, RecordError> {
    let mut encoder = Encoder::new();
    encoder.put(&prefix.to_be_bytes());
    message.encode(&mut encoder, version)?;
    Ok(encoder.into_bytes())
}
