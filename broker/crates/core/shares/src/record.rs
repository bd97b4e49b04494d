//! The records of `__share_group_state`, byte-compatible with Kafka.
//!
//! A key is an int16 record type and a [`ShareKey`]. A value is an int16 version followed by its
//! fields. A snapshot holds the full state and an update holds a delta. A snapshot tombstone
//! deletes the state.

#[cfg(test)]
mod tests;

use barnabas_wire::{DecodeError, Decoder, EncodeError, Encoder, Message};
use bytes::Bytes;

use crate::batch::StateBatch;
use crate::key::ShareKey;

/// Record types.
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
    /// The bytes are not a valid record.
    #[error("malformed share state record: {0}")]
    Malformed(#[from] DecodeError),
    /// The record type or version is unknown.
    #[error("unknown share state record type or version")]
    Unknown,
    /// A value does not fit in the record.
    #[error("failed to encode share state record: {0}")]
    Unwritable(#[from] EncodeError),
}

/// `ShareSnapshotValue`: the full state of a share partition.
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
    pub(crate) last_write_ms: i64,
    pub(crate) state_batches: Vec<StateBatch>,
}

/// `ShareUpdateValue`: a delta. -1 means unchanged.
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

/// A decoded record value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StateRecord {
    Snapshot(Snapshot),
    Update(Update),
    Removed,
}

/// Removes the state at and after a partition's `end` offset from a record's value. Returns `None`
/// if the record is unreadable or has no such state.
pub fn truncate_state(
    key: Bytes,
    value: Bytes,
    end: impl FnOnce(&ShareKey) -> Option<i64>,
) -> Option<Bytes> {
    let (key, mut record) = decode(key, Some(value)).ok()?;
    let end = end(&key)?;
    let (StateRecord::Snapshot(Snapshot {
        start_offset,
        delivery_complete_count: complete,
        state_batches: batches,
        ..
    })
    | StateRecord::Update(Update {
        start_offset,
        delivery_complete_count: complete,
        state_batches: batches,
        ..
    })) = &mut record
    else {
        return None;
    };
    if *start_offset <= end && batches.iter().all(|it| it.last_offset < end) {
        return None;
    }
    *start_offset = end.min(*start_offset);
    // The count only affects the reported lag, and the partition's next write corrects it.
    *complete = 0;
    batches.retain_mut(|batch| {
        batch.last_offset = batch.last_offset.min(end.saturating_sub(1));
        batch.first_offset < end
    });
    encode(&key, &record).ok()?.value
}

pub(crate) fn decode(
    key: Bytes,
    value: Option<Bytes>,
) -> Result<(ShareKey, StateRecord), RecordError> {
    let mut key = Decoder::new(key);
    let record_type = i16::from_be_bytes(key.array()?);
    if ![SNAPSHOT, UPDATE].contains(&record_type) {
        return Err(RecordError::Unknown);
    }
    let key = ShareKey::decode(&mut key, VERSION)?;
    let Some(value) = value else { return Ok((key, StateRecord::Removed)) };
    let mut value = Decoder::new(value);
    if i16::from_be_bytes(value.array()?) != VERSION {
        return Err(RecordError::Unknown);
    }
    let change = if record_type == SNAPSHOT {
        StateRecord::Snapshot(Snapshot::decode(&mut value, VERSION)?)
    } else {
        StateRecord::Update(Update::decode(&mut value, VERSION)?)
    };
    Ok((key, change))
}

pub(crate) fn encode(key: &ShareKey, change: &StateRecord) -> Result<Record, RecordError> {
    let (record_type, value) = match change {
        StateRecord::Snapshot(snapshot) => (SNAPSHOT, Some(prefixed(VERSION, snapshot)?)),
        StateRecord::Update(update) => (UPDATE, Some(prefixed(VERSION, update)?)),
        StateRecord::Removed => (SNAPSHOT, None),
    };
    Ok(Record { key: prefixed(record_type, key)?, value })
}

fn prefixed(prefix: i16, message: &impl Message) -> Result<Bytes, RecordError> {
    let mut encoder = Encoder::new();
    encoder.put(&prefix.to_be_bytes());
    message.encode(&mut encoder, VERSION)?;
    Ok(encoder.into_bytes())
}
