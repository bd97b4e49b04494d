//! Takes records out of a stored batch, as compaction does (`MemoryRecords.filterTo`). Base offset,
//! last offset and the producer's fields never change: whoever reads on goes on where it was.

use bytes::Bytes;

use crate::batch::EncodedBatch;
use crate::compression::{Levels, compress_into};
use crate::header::{
    BatchError, BatchHeader, CONTROL_BIT, DELETE_HORIZON_BIT, TIMESTAMP_TYPE_BIT, TRANSACTIONAL_BIT,
};
use crate::record::{Record, Records};

/// What is left of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Filtered {
    /// All of it, as it was.
    Unchanged,
    /// Some of its records, or all of them with a delete horizon.
    Rewritten(EncodedBatch),
    /// No record.
    Nothing,
}

/// The delete horizon that a batch gets if it has none and needs one (KIP-534).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Horizon {
    /// Milliseconds since the epoch.
    pub at_ms: i64,
    /// Needed even if no record that stays is a tombstone: the batch is the marker of a transaction
    /// of which no records are left.
    pub always: bool,
}

/// Keeps those records of a batch for which `keep` holds, compressed as they were.
///
/// `plain` is what [`crate::RecordBatch::decompress`] returned.
///
/// # Errors
/// What is wrong with the first malformed record, or `Decompression` if they cannot be compressed.
pub fn filter<F>(
    header: &BatchHeader,
    plain: &[u8],
    horizon: Horizon,
    mut keep: F,
) -> Result<Filtered, BatchError>
where
    F: FnMut(&Record<'_>) -> bool,
{
    let mut stay = Vec::new();
    let mut stored = BatchHeader { records_count: 0, max_timestamp: -1, ..*header };
    let mut needs_horizon = horizon.always;
    for record in Records::new(*header, plain) {
        let record = record?;
        let stays = keep(&record);
        stay.push(stays);
        if stays {
            stored.records_count += 1;
            stored.max_timestamp = stored.max_timestamp.max(record.timestamp);
            needs_horizon |= record.value.is_none();
        }
    }
    if stored.records_count == 0 {
        return Ok(Filtered::Nothing);
    }
    if needs_horizon && header.delete_horizon_ms().is_none() {
        stored.attributes |= DELETE_HORIZON_BIT;
        stored.base_timestamp = horizon.at_ms;
    } else if stored.records_count == header.records_count {
        return Ok(Filtered::Unchanged);
    }
    let moved = header.base_timestamp.wrapping_sub(stored.base_timestamp);
    let mut rest = Vec::with_capacity(plain.len());
    for (record, _) in Records::new(*header, plain).zip(stay).filter(|(_, stays)| *stays) {
        let record = record?;
        let offset_delta = record.offset.wrapping_sub(header.base_offset) as i32;
        record.put(&mut rest, record.timestamp_delta.wrapping_add(moved), offset_delta);
    }
    let mut out = Vec::new();
    compress_into(header.codec()?, Levels::default(), &mut out, |writer| {
        writer.write_all(&rest).map_err(|_| BatchError::Decompression)
    })?;
    Ok(Filtered::Rewritten(EncodedBatch::seal(stored, Bytes::from(out))))
}

/// The batch without records: it still contains offsets, its leader's epoch and the last sequence
/// of its producer.
#[must_use]
pub fn emptied(header: &BatchHeader) -> EncodedBatch {
    let stored = BatchHeader {
        attributes: header.attributes & (TIMESTAMP_TYPE_BIT | TRANSACTIONAL_BIT | CONTROL_BIT),
        base_timestamp: -1,
        records_count: 0,
        ..*header
    };
    EncodedBatch::seal(stored, Bytes::new())
}

#[cfg(test)]
mod tests;
