//! Rewrites batches that need another codec or have gaps in their offset deltas.

use bytes::Bytes;

use super::{CheckedRecords, ValidationError, ValidationRules, too_large};
use crate::batch::EncodedBatch;
use crate::compression::{Codec, compress, compress_from, decompress, decompressor};
use crate::header::{BatchError, BatchHeader};
use crate::record::Records;

/// Maximum decompressed size when renumbering offset deltas.
const MAX_RENUMBERED: usize = 64 << 20;

/// Re-encodes a batch with the `target` codec. Timestamp, sequence and transaction fields are taken
/// from `stored`.
pub(super) fn rewrite(
    header: &BatchHeader,
    mut stored: BatchHeader,
    records: &Bytes,
    target: Codec,
    rules: &ValidationRules,
    checked: &CheckedRecords,
) -> Result<EncodedBatch, ValidationError> {
    let codec = header.codec().map_err(ValidationError::Corrupt)?;
    let invalid = ValidationError::InvalidRecords;
    let out = if checked.deltas_in_order {
        if target == Codec::None && checked.bytes >= rules.max_message_bytes as u64 {
            return Err(too_large(rules.max_message_bytes + 1, rules));
        }
        let source = decompressor(codec, records).map_err(invalid)?;
        compress_from(target, rules.levels, source, checked.bytes)
            .map_err(|_| invalid(BatchError::Decompression))?
    } else {
        let plain = decompress(codec, records, MAX_RENUMBERED).map_err(invalid)?;
        let renumbered = renumber(header, &plain).map_err(invalid)?;
        compress(target, rules.levels, &renumbered).map_err(invalid)?
    };
    stored.attributes = stored.attributes & !0b111 | target.bits();
    let batch = EncodedBatch::seal(stored, Bytes::from(out));
    if batch.size() > rules.max_message_bytes {
        return Err(too_large(batch.size(), rules));
    }
    Ok(batch)
}

/// The same records with offset deltas 0 to n-1.
fn renumber(header: &BatchHeader, plain: &[u8]) -> Result<Vec<u8>, BatchError> {
    let mut out = Vec::with_capacity(plain.len());
    for (index, record) in (0..).zip(Records::new(*header, plain)) {
        let record = record?;
        record.put(&mut out, record.timestamp_delta, index);
    }
    Ok(out)
}
