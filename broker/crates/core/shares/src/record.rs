//! The records of `__share_group_state`: byte for byte Kafka's.
//!
//! A key is an int16 record type and a [`ShareKey`]; a value is an int16 version and the value's
//! fields. A snapshot has the whole state, an update what has changed since; a snapshot without a
//! value removes the state.

#[cfg(test)]
mod tests;

use barnabas_wire::{DecodeError, Decoder, EncodeError, Encoder, Message};
use bytes::Bytes;

use crate::batch::StateBatch;
use crate::key::ShareKey;

/// Types of keys.
const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;
/// The only version of keys and values.
const VERSION: i16 = 0;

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
    /// The log holds bytes that are no such record.
    #[error("not a record of share state: {0}")]
    Malformed(#[from] DecodeError),
    /// A type or version that this broker does not know.
    #[error("a record of share state of an unknown type or version")]
    Unknown,
    /// A value does not fit in the record.
    #[error("does not fit in a record of share state: {0}")]
    Unwritable(#[from] EncodeError),
}

/// `ShareSnapshotValue`: all that is known of a share partition.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub(crate) struct Snapshot {
    pub(crate) snapshot_epoch: i32,
    pub(crate) state_epoch: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) start_offset: i64,
    #[field(tag = 0, default = -1)]
    pub(crate) delivery_complete_count: i32,
    pub(crate) created_ms: i64,
    pub(crate) written_ms: i64,
    pub(crate) state_batches: Vec<StateBatch>,
}

/// `ShareUpdateValue`: what has changed. -1 stands for what has not.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub(crate) struct Update {
    pub(crate) snapshot_epoch: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) start_offset: i64,
    #[field(tag = 0, default = -1)]
    pub(crate) delivery_complete_count: i32,
    pub(crate) state_batches: Vec<StateBatch>,
}

/// What a record says of a share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Snapshot(Snapshot),
    Update(Update),
    Removed,
}

/// Reads a record.
pub(crate) fn decode(key: Bytes, value: Option<Bytes>) -> Result<(ShareKey, Change), RecordError> {
    let mut key = Decoder::new(key);
    let record_type = i16::from_be_bytes(key.array()?);
    if ![SNAPSHOT, UPDATE].contains(&record_type) {
        return Err(RecordError::Unknown);
    }
    let key = ShareKey::decode(&mut key, VERSION)?;
    let Some(value) = value else { return Ok((key, Change::Removed)) };
    let mut value = Decoder::new(value);
    if i16::from_be_bytes(value.array()?) != VERSION {
        return Err(RecordError::Unknown);
    }
    let change = if record_type == SNAPSHOT {
        Change::Snapshot(Snapshot::decode(&mut value, VERSION)?)
    } else {
        Change::Update(Update::decode(&mut value, VERSION)?)
    };
    Ok((key, change))
}

/// Writes a record.
pub(crate) fn encode(key: &ShareKey, change: &Change) -> Result<Record, RecordError> {
    let (record_type, value) = match change {
        Change::Snapshot(snapshot) => (SNAPSHOT, Some(prefixed(VERSION, snapshot)?)),
        Change::Update(update) => (UPDATE, Some(prefixed(VERSION, update)?)),
        Change::Removed => (SNAPSHOT, None),
    };
    Ok(Record { key: prefixed(record_type, key)?, value })
}

fn prefixed(prefix: i16, message: &impl Message) -> Result<Bytes, RecordError> {
    let mut encoder = Encoder::new();
    encoder.put(&prefix.to_be_bytes());
    message.encode(&mut encoder, VERSION)?;
    Ok(encoder.into_bytes())
}
