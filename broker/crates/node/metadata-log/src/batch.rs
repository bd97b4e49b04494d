//! Batches of the metadata log and of snapshots.

use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::{ControlRecord, Epoch};
use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};
use barnabas_wire::EncodeError;
use bytes::Bytes;

use super::MetadataError;

/// Maximum decompressed size of a batch. No quorum writes larger batches
/// (`KafkaRaftClient.MAX_BATCH_SIZE_BYTES`).
pub(super) const RECORDS_MAX_BYTES: usize = 8 << 20;

#[derive(Debug)]
pub(super) enum BatchContent {
    Control(Vec<ControlRecord>),
    Metadata(Vec<MetadataRecord>),
}

#[derive(Debug)]
pub(super) struct DecodedBatch {
    pub(super) base_offset: i64,
    pub(super) last_offset: i64,
    pub(super) epoch: i32,
    pub(super) timestamp_ms: i64,
    pub(super) bytes: usize,
    pub(super) content: BatchContent,
}

fn options(base_offset: i64, epoch: Epoch, control: bool) -> BatchOptions {
    BatchOptions {
        base_offset,
        partition_leader_epoch: epoch.0,
        control,
        ..BatchOptions::default()
    }
}

pub(super) fn control_batch(
    base_offset: i64,
    epoch: Epoch,
    timestamp_ms: i64,
    records: &[ControlRecord],
) -> Bytes {
    let mut builder = BatchBuilder::new(options(base_offset, epoch, true));
    for record in records {
        builder.append(timestamp_ms, Some(&record.key()), Some(&record.value()));
    }
    builder.build().to_bytes()
}

pub(super) fn metadata_batch(
    base_offset: i64,
    epoch: Epoch,
    timestamp_ms: i64,
    records: &[MetadataRecord],
    version: MetadataVersion,
) -> Result<Bytes, EncodeError> {
    let mut builder = BatchBuilder::new(options(base_offset, epoch, false));
    for record in records {
        builder.append(timestamp_ms, None, Some(&record.encode(version)?));
    }
    Ok(builder.build().to_bytes())
}

/// Decodes a batch. `location` identifies its file in errors.
pub(super) fn decode(batch: &RecordBatch, location: &str) -> Result<DecodedBatch, MetadataError> {
    let corrupt = |source| MetadataError::Batch { location: location.to_owned(), source };
    batch.verify().map_err(corrupt)?;
    let header = batch.header;
    let payload = batch.decompress(RECORDS_MAX_BYTES).map_err(corrupt)?;
    let mut control = Vec::new();
    let mut metadata = Vec::new();
    for record in batch.records(&payload) {
        let record = record.map_err(corrupt)?;
        let (key, value) = (record.key.unwrap_or_default(), record.value.unwrap_or_default());
        if header.is_control() {
            let decoded = ControlRecord::decode(key, value);
            control.push(decoded.map_err(|source| MetadataError::Control {
                location: location.to_owned(),
                source,
            })?);
        } else {
            let decoded = MetadataRecord::decode(payload.slice_ref(value));
            metadata.push(decoded.map_err(|source| MetadataError::Record {
                location: location.to_owned(),
                source,
            })?);
        }
    }
    let content = if header.is_control() {
        BatchContent::Control(control)
    } else {
        BatchContent::Metadata(metadata)
    };
    Ok(DecodedBatch {
        base_offset: header.base_offset,
        last_offset: header.last_offset(),
        epoch: header.partition_leader_epoch,
        timestamp_ms: header.max_timestamp,
        bytes: header.size(),
        content,
    })
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchError, Batches, Codec};

    use super::*;

    #[test]
    fn rejects_oversized_compressed_batch() {
        let compressed = BatchOptions { codec: Codec::Zstd, ..options(0, Epoch(1), false) };
        let mut builder = BatchBuilder::new(compressed);
        builder.append(0, None, Some(&vec![0; RECORDS_MAX_BYTES]));
        let batch = Batches::new(builder.build().to_bytes()).next().unwrap().unwrap();
        let error = decode(&batch, "a snapshot").unwrap_err();
        let is_too_large =
            matches!(error, MetadataError::Batch { source: BatchError::TooLarge, .. });
        assert!(is_too_large, "{error}");
    }
}
