//! Removes records from a batch for compaction (`MemoryRecords.filterTo`). The base offset, last
//! offset and producer fields are preserved, so reader positions stay valid.

use bytes::Bytes;

use crate::batch::EncodedBatch;
use crate::compression::{Levels, compress};
use crate::header::{
    BatchError, BatchHeader, CONTROL_BIT, DELETE_HORIZON_BIT, TIMESTAMP_TYPE_BIT, TRANSACTIONAL_BIT,
};
use crate::record::{Record, Records};

/// The result of filtering a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Filtered {
    /// The batch is retained unchanged.
    Unchanged,
    /// Records were removed or a delete horizon was added.
    Rewritten(EncodedBatch),
    /// No records remain.
    Nothing,
}

/// The delete horizon that a batch gets if it has none and needs one (KIP-534).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeleteHorizon {
    /// Milliseconds since the epoch.
    pub at_ms: i64,
    /// Set the horizon even without a tombstone, for the marker of a transaction that has no
    /// records left.
    pub always: bool,
}

/// Retains the records for which `keep` returns true, using the batch's codec.
///
/// `plain` is the result of [`crate::RecordBatch::decompress`].
///
/// # Errors
///
/// Fails on the first malformed record, or with `Decompression` if compression fails.
pub fn filter<F>(
    header: &BatchHeader,
    plain: &[u8],
    horizon: DeleteHorizon,
    mut keep: F,
) -> Result<Filtered, BatchError>
where
    F: FnMut(&Record<'_>) -> bool,
{
    let mut retained = Vec::new();
    let mut stored = BatchHeader { records_count: 0, max_timestamp: -1, ..*header };
    let mut needs_horizon = horizon.always;
    for record in Records::new(*header, plain) {
        let record = record?;
        let is_retained = keep(&record);
        retained.push(is_retained);
        if is_retained {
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
    for (record, _) in
        Records::new(*header, plain).zip(retained).filter(|(_, is_retained)| *is_retained)
    {
        let record = record?;
        let offset_delta = record.offset.wrapping_sub(header.base_offset) as i32;
        record.put(&mut rest, record.timestamp_delta.wrapping_add(moved), offset_delta);
    }
    let out = compress(header.codec()?, Levels::default(), &rest)?;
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
