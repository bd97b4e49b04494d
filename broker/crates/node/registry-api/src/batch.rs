//! Record batches of `_schemas`, and the headers that identify their writer.

use barnabas_records::{
    BatchBuilder, BatchError, BatchOptions, Batches, EncodedBatch, Record, RecordHeader,
};
use barnabas_registry::{NewRecord, Provenance, StoredRecord};
use bytes::Bytes;

/// Holds the cluster id, so that a topic mirrored from another Barnabas cluster is foreign too.
const WRITER: &[u8] = b"barnabas.cluster";
const IMPORTED: &[u8] = b"barnabas.imported";
/// The decompressed size of a Kafka client's batch. Replay accepts more.
const PRODUCED_BYTES_MAX: usize = 32 << 20;

pub(crate) fn encode(records: &[NewRecord], cluster_id: &str, now_ms: i64) -> EncodedBatch {
    let headers = [(WRITER, Some(cluster_id.as_bytes())), (IMPORTED, None)];
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for NewRecord { key, value, provenance } in records {
        let headers = match provenance {
            Provenance::Foreign => &headers[..0],
            Provenance::Native => &headers[..1],
            Provenance::Imported => &headers[..],
        };
        builder.append_with_headers(now_ms, Some(key), value.as_deref(), headers);
    }
    builder.build()
}

pub(crate) fn decode<'a>(record: &Record<'a>, cluster_id: &str) -> StoredRecord<'a> {
    let has = |key, value| record.headers().any(|header| header == RecordHeader { key, value });
    let provenance = match (has(WRITER, Some(cluster_id.as_bytes())), has(IMPORTED, None)) {
        (false, _) => Provenance::Foreign,
        (true, false) => Provenance::Native,
        (true, true) => Provenance::Imported,
    };
    let key = record.key.unwrap_or_default();
    StoredRecord { offset: record.offset, key, value: record.value, provenance }
}

/// Whether replay would attribute all of `records` to other writers.
pub(crate) fn is_foreign(records: &Bytes, cluster_id: &str) -> Result<bool, BatchError> {
    for batch in Batches::new(records.clone()) {
        let batch = batch?;
        let payload = batch.decompress(PRODUCED_BYTES_MAX)?;
        for record in batch.records(&payload) {
            if decode(&record?, cluster_id).provenance != Provenance::Foreign {
                return Ok(false);
            }
        }
    }
    Ok(true)
}
