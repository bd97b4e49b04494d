//! Builds the batches that end a restored log. No I/O.

use barnabas_backup::PartitionBackup;
use barnabas_records::control::producer_reset_batch;
use barnabas_records::{BatchBuilder, BatchOptions, emptied};
use barnabas_storage::OpenTransaction;
use bytes::Bytes;

/// The batches that follow the records of `backup` in a log that ends at `log_end`: an empty one if
/// compaction removed the last offsets, a marker that aborts each open transaction, and optionally
/// a producer reset.
pub(crate) fn tail(
    backup: &PartitionBackup,
    log_end: i64,
    mut open: Vec<OpenTransaction>,
    resets_producers: bool,
    epoch: i32,
) -> Bytes {
    let timestamp_ms = backup.segments.last().map_or(0, |last| last.uploaded_ms);
    let mut bytes = Vec::new();
    if log_end < backup.end_offset {
        let mut filler = BatchBuilder::new(BatchOptions {
            base_offset: backup.end_offset - 1,
            partition_leader_epoch: epoch,
            ..BatchOptions::default()
        });
        filler.append(timestamp_ms, None, None);
        bytes.extend_from_slice(&emptied(&filler.build().header()).to_bytes());
    }
    open.sort_by_key(|transaction| transaction.first_offset);
    let aborts = open.iter().map(|transaction| transaction.abort_marker(timestamp_ms));
    let reset = resets_producers.then(|| producer_reset_batch(timestamp_ms));
    for (offset, mut batch) in (log_end.max(backup.end_offset)..).zip(aborts.chain(reset)) {
        batch.set_base_offset(offset);
        batch.set_partition_leader_epoch(epoch);
        bytes.extend_from_slice(&batch.to_bytes());
    }
    bytes.into()
}

#[cfg(test)]
mod tests {
    use barnabas_records::RecordBatch;

    use super::*;

    /// The tail of a backup that ends at offset 10.
    fn tail_of(log_end: i64, producers: &[i64]) -> Bytes {
        tail_with(log_end, producers, false)
    }

    fn tail_with(log_end: i64, producers: &[i64], resets_producers: bool) -> Bytes {
        let open = producers.iter().map(|id| OpenTransaction {
            producer_id: *id,
            producer_epoch: 0,
            coordinator_epoch: -1,
            first_offset: *id,
            last_write_ms: log_end,
        });
        let backup = PartitionBackup { end_offset: 10, ..PartitionBackup::default() };
        tail(&backup, log_end, open.collect(), resets_producers, 7)
    }

    #[test]
    fn keeps_end_offset_after_compaction_gap() {
        assert!(tail_of(10, &[]).is_empty());
        let filler = RecordBatch::parse(&tail_of(6, &[])).unwrap();
        filler.verify().unwrap();
        assert_eq!((filler.header.next_offset(), filler.header.records_count), (10, 0));
    }

    #[test]
    fn resets_producers_after_aborts() {
        let reset = tail_with(11, &[], true);
        let header = RecordBatch::parse(&reset).unwrap().header;
        assert!(header.is_control() && !header.has_producer() && header.base_offset == 11);
        assert_eq!(tail_with(10, &[1], true), [tail_of(10, &[1]), reset].concat());
    }

    #[test]
    fn resumed_load_writes_same_markers() {
        assert_eq!(tail_of(10, &[2, 1]), [tail_of(10, &[1]), tail_of(11, &[2])].concat());
    }
}
