//! Builds the batches that end a restored log. No I/O.

use barnabas_backup::PartitionBackup;
use barnabas_records::{
    BatchBuilder, BatchOptions, ControlType, EndTxnMarker, ProducerFields, emptied,
};
use barnabas_storage::OpenTransaction;
use bytes::Bytes;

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
    use barnabas_records::RecordBatch;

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
}
