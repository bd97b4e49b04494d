//! Splits and checks downloaded batches, and builds those that end a restored log. No I/O.

use std::ops::Range;

use barnabas_backup::PartitionBackup;
use barnabas_records::{
    BatchBuilder, BatchOptions, ControlType, EndTxnMarker, ProducerFields, RecordBatch, emptied,
};
use barnabas_storage::{OpenTransaction, SliceIndex};
use bytes::Bytes;

/// Splits a segment into byte ranges of whole batches, each with the offset at which it ends.
pub(crate) fn downloads(index: &SliceIndex, min_bytes: u64) -> Vec<(Range<u64>, i64)> {
    let (mut downloads, mut start) = (Vec::new(), 0);
    for chunk in &index.chunks {
        if chunk.position.saturating_sub(start) >= min_bytes {
            downloads.push((start..chunk.position, chunk.offset));
            start = chunk.position;
        }
    }
    if start < index.size {
        downloads.push((start..index.size, index.end_offset));
    }
    downloads
}

/// Checks the header fields that a batch's checksum does not cover. An append silently stops at a
/// partial batch or a later epoch, which would look like a compaction gap.
pub(crate) fn are_whole(records: &Bytes, end_offset: i64, max_epoch: i32) -> bool {
    let (mut rest, mut next) = (records.clone(), 0);
    while !rest.is_empty() {
        let Ok(RecordBatch { header, .. }) = RecordBatch::parse(&rest) else { return false };
        if !(next..end_offset).contains(&header.base_offset)
            || header.next_offset() > end_offset
            || header.partition_leader_epoch > max_epoch
        {
            return false;
        }
        next = header.next_offset();
        rest = rest.slice(header.size()..);
    }
    true
}

/// The batches that follow the records of `backup` in a log that ends at `log_end`: an empty one if
/// compaction removed the last offsets, and a marker that aborts each open transaction.
pub(crate) fn tail(
    backup: &PartitionBackup,
    log_end: i64,
    mut open: Vec<OpenTransaction>,
    epoch: i32,
) -> Bytes {
    let timestamp_ms = backup.segments.last().map_or(0, |last| last.uploaded_ms);
    let options = |base_offset| BatchOptions {
        base_offset,
        partition_leader_epoch: epoch,
        ..BatchOptions::default()
    };
    let mut bytes = Vec::new();
    if log_end < backup.end_offset {
        let mut filler = BatchBuilder::new(options(backup.end_offset - 1));
        filler.append(timestamp_ms, None, None);
        bytes.extend_from_slice(&emptied(&filler.build().header()).to_bytes());
    }
    open.sort_by_key(|transaction| transaction.first_offset);
    for (offset, transaction) in (log_end.max(backup.end_offset)..).zip(open) {
        // The next epoch fences a producer that has outlived the source.
        let producer = ProducerFields {
            id: transaction.producer_id,
            epoch: transaction.producer_epoch.saturating_add(1),
            base_sequence: -1,
        };
        let options =
            BatchOptions { producer, transactional: true, control: true, ..options(offset) };
        let value = EndTxnMarker { coordinator_epoch: transaction.coordinator_epoch.max(0) };
        let mut marker = BatchBuilder::new(options);
        marker.append(timestamp_ms, Some(&ControlType::Abort.key()), Some(&value.encode()));
        bytes.extend_from_slice(&marker.build().to_bytes());
    }
    bytes.into()
}

#[cfg(test)]
mod tests {
    use barnabas_storage::SliceChunk;

    use super::*;

    /// The tail of a backup that ends at offset 10.
    fn tail_of(log_end: i64, producers: &[i64]) -> Bytes {
        let open = producers.iter().map(|id| OpenTransaction {
            producer_id: *id,
            producer_epoch: 0,
            coordinator_epoch: -1,
            first_offset: *id,
            last_write_ms: log_end,
        });
        let backup = PartitionBackup { end_offset: 10, ..PartitionBackup::default() };
        tail(&backup, log_end, open.collect(), 7)
    }

    #[test]
    fn splits_segment_at_indexed_batches() {
        let chunk = |offset, position| SliceChunk { offset, position, max_timestamp: 0 };
        let chunks = vec![chunk(0, 0), chunk(3, 60), chunk(5, 120), chunk(8, 180)];
        let index = SliceIndex { end_offset: 9, size: 200, chunks, ..SliceIndex::default() };
        assert_eq!(downloads(&index, 100), [(0..120, 5), (120..200, 9)]);
        assert!(downloads(&SliceIndex::default(), 100).is_empty());
    }

    #[test]
    fn keeps_end_offset_after_compaction_gap() {
        assert!(tail_of(10, &[]).is_empty());
        let filler = RecordBatch::parse(&tail_of(6, &[])).unwrap();
        filler.verify().unwrap();
        assert_eq!((filler.header.next_offset(), filler.header.records_count), (10, 0));
    }

    #[test]
    fn resumed_load_writes_same_markers() {
        assert_eq!(tail_of(10, &[2, 1]), [tail_of(10, &[1]), tail_of(11, &[2])].concat());
    }

    #[test]
    fn rejects_damaged_headers() {
        let records = tail_of(10, &[1, 2]);
        assert!(are_whole(&records, 12, 7));
        assert!(!are_whole(&records, 11, 7));
        assert!(!are_whole(&records, 12, 6));
        assert!(!are_whole(&records.slice(..records.len() - 1), 12, 7));
        assert!(!are_whole(&records.repeat(2).into(), 12, 7));
    }
}
