//! Builds the batches that end a restored log. No I/O.

use std::ops::Range;

use barnabas_backup_core::PartitionBackup;
use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::link::SealForm;
use barnabas_records::control::producer_reset_batch;
use barnabas_records::{BatchBuilder, BatchHeader, BatchOptions, emptied};
use barnabas_storage::OpenTransaction;
use bytes::Bytes;

/// A log that has the records of its backup, and possibly later batches.
#[derive(Default)]
pub(crate) struct LoadedLog {
    pub(crate) end_offset: i64,
    pub(crate) last_epoch: i32,
    pub(crate) open: Vec<OpenTransaction>,
    pub(crate) has_producers: bool,
    /// Whether a link may resume copying. Such a log must get no marker and no local epoch.
    pub(crate) is_read_only: bool,
    /// How the producers of a link's source end.
    pub(crate) seal: SealForm,
    /// Where the batches at or above a link's epoch floor start.
    pub(crate) first_local_offset: Option<i64>,
}

/// The batches that `log` lacks after the records of `backup`: an empty one if compaction removed
/// the last offsets, a marker that aborts each open transaction, and a reset of another cluster's
/// producers.
pub(crate) fn tail(backup: &PartitionBackup, log: LoadedLog, epoch: i32) -> Bytes {
    let LoadedLog { end_offset: log_end, last_epoch, has_producers, is_read_only, seal, .. } = log;
    let (mut open, copied_end) = (log.open, log.first_local_offset.unwrap_or(i64::MAX));
    let timestamp_ms = backup.segments.last().map_or(0, |last| last.uploaded_ms);
    let mut bytes = Vec::new();
    if log_end < backup.end_offset {
        let epoch = if is_read_only { last_epoch } else { epoch };
        bytes.extend_from_slice(&filler(
            backup.end_offset - 1..backup.end_offset,
            epoch,
            timestamp_ms,
        ));
    }
    if is_read_only {
        return bytes.into();
    }
    // Later transactions are from clients of this cluster, whose coordinators end them.
    open.retain(|transaction| transaction.first_offset < backup.end_offset);
    if is_seeded(Bug::KeepRestoredTransactions) {
        open.clear();
    }
    open.sort_by_key(|transaction| transaction.first_offset);
    let aborts = open.iter().map(|transaction| match seal {
        SealForm::Epoch if transaction.first_offset < copied_end => {
            transaction.sealing_marker(timestamp_ms)
        }
        _ => transaction.abort_marker(timestamp_ms),
    });
    // A load can be interrupted between the aborts and the reset.
    let lacks_reset = log_end <= backup.end_offset || (last_epoch == epoch && has_producers);
    let reset = (backup.has_foreign_producers && lacks_reset && seal == SealForm::Record)
        .then(|| producer_reset_batch(timestamp_ms));
    for (offset, mut batch) in (log_end.max(backup.end_offset)..).zip(aborts.chain(reset)) {
        batch.set_base_offset(offset);
        batch.set_partition_leader_epoch(epoch);
        bytes.extend_from_slice(&batch.to_bytes());
    }
    bytes.into()
}

/// A batch without records that ends `offsets`, and covers as many of them as a batch can.
pub(crate) fn filler(offsets: Range<i64>, epoch: i32, timestamp_ms: i64) -> Bytes {
    let last_offset_delta = i32::try_from(offsets.end - offsets.start).unwrap_or(i32::MAX) - 1;
    let mut batch = BatchBuilder::new(BatchOptions {
        base_offset: offsets.end - 1 - i64::from(last_offset_delta),
        partition_leader_epoch: epoch,
        ..BatchOptions::default()
    });
    batch.append(timestamp_ms, None, None);
    emptied(&BatchHeader { last_offset_delta, ..batch.build().header() }).to_bytes()
}

#[cfg(test)]
mod tests {
    use barnabas_records::RecordBatch;

    use super::*;

    /// The tail of a backup that ends at offset 10.
    fn tail_of(log_end: i64, producers: &[i64]) -> Bytes {
        let backup = PartitionBackup { end_offset: 10, ..PartitionBackup::default() };
        tail(&backup, loaded(log_end, producers), 7)
    }

    fn tail_of_copy(log: LoadedLog) -> Bytes {
        let backup =
            PartitionBackup { end_offset: 10, has_foreign_producers: true, ..Default::default() };
        tail(&backup, log, 7)
    }

    fn loaded(log_end: i64, producers: &[i64]) -> LoadedLog {
        let open = producers.iter().map(|id| OpenTransaction {
            producer_id: *id,
            producer_epoch: 0,
            coordinator_epoch: -1,
            first_offset: *id,
            last_write_ms: log_end,
        });
        LoadedLog { end_offset: log_end, open: open.collect(), ..LoadedLog::default() }
    }

    #[test]
    fn keeps_end_offset_after_compaction_gap() {
        assert!(tail_of(10, &[]).is_empty());
        let filler = RecordBatch::parse(&tail_of(6, &[])).unwrap();
        filler.verify().unwrap();
        assert_eq!((filler.header.next_offset(), filler.header.records_count), (10, 0));
    }

    #[test]
    fn gives_read_only_copy_no_marker_and_no_local_epoch() {
        let copy = |end| LoadedLog { last_epoch: 3, is_read_only: true, ..loaded(end, &[1]) };
        assert!(tail_of_copy(copy(10)).is_empty());
        let filler = RecordBatch::parse(&tail_of_copy(copy(6))).unwrap();
        assert_eq!(filler.header.partition_leader_epoch, 3);
    }

    #[test]
    fn resets_foreign_producers_once_after_aborts() {
        let resumed = |end, last_epoch, has_producers| {
            tail_of_copy(LoadedLog { last_epoch, has_producers, ..loaded(end, &[]) })
        };
        assert!(resumed(12, 7, false).is_empty(), "the log has the reset");
        assert!(resumed(20, 6, true).is_empty(), "clients wrote before this load");
        let reset = resumed(11, 7, true);
        let header = RecordBatch::parse(&reset).unwrap().header;
        assert!(header.is_control() && !header.has_producer() && header.base_offset == 11);
        assert_eq!(tail_of_copy(loaded(10, &[1])), [tail_of(10, &[1]), reset].concat());
    }

    #[test]
    fn seal_by_epoch_adds_only_abort_markers() {
        let copy = |open: &[i64]| LoadedLog { seal: SealForm::Epoch, ..loaded(10, open) };
        assert!(tail_of_copy(copy(&[])).is_empty());
        let (tail, marker) = (tail_of_copy(copy(&[1])), copy(&[1]).open[0].sealing_marker(0));
        assert_eq!(tail[barnabas_records::HEADER_LEN..], *marker.parts()[1]);
        let local = LoadedLog { first_local_offset: Some(1), ..copy(&[1]) };
        assert_eq!(tail_of_copy(local), tail_of(10, &[1]), "local producers stay fenced");
    }

    #[test]
    fn resumed_load_writes_same_markers() {
        assert_eq!(tail_of(10, &[2, 1]), [tail_of(10, &[1]), tail_of(11, &[2])].concat());
    }
}
