//! Splits a batch that is too large for its topic.

use barnabas_records::{BatchBuilder, BatchError, BatchOptions, RecordBatch};

/// Divides the records evenly into at least two batches, of about `target_bytes` or less on
/// average. Keeps the codec. `batch` comes from this process, so its decoded size needs no limit.
pub(super) fn split(
    batch: &RecordBatch,
    target_bytes: usize,
) -> Result<Vec<RecordBatch>, BatchError> {
    let options = BatchOptions { codec: batch.header.codec()?, ..BatchOptions::default() };
    let payload = batch.decompress(i32::MAX as usize)?;
    let count = batch.header.records_count.unsigned_abs() as usize;
    let per_part = count.div_ceil((batch.bytes().len() / target_bytes.max(1)).max(2));
    let mut records = batch.records(&payload).peekable();
    let mut parts = Vec::new();
    while records.peek().is_some() {
        let mut part = BatchBuilder::new(options);
        for record in records.by_ref().take(per_part) {
            let record = record?;
            let headers: Vec<_> = record.headers().map(|it| (it.key, it.value)).collect();
            part.append_with_headers(record.timestamp, record.key, record.value, &headers);
        }
        parts.push(RecordBatch::parse(&part.build().to_bytes())?);
    }
    Ok(parts)
}
