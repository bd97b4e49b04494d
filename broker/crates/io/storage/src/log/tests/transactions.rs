//! Producers and transactions through the log.

use std::io::IoSlice;
use std::path::Path;

use super::workload::end_marker;
use super::*;
use crate::disk::{CrashKind, Fault, FaultKind, OpenMode};
use crate::producer::OpenTransaction;

fn fields(id: i64, epoch: i16, base_sequence: i32) -> ProducerFields {
    ProducerFields { id, epoch, base_sequence }
}

pub(super) fn transactional(id: i64, base_sequence: i32) -> EncodedBatch {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer: fields(id, 0, base_sequence),
        transactional: true,
        ..BatchOptions::default()
    });
    builder.append(1_000, None, Some(b"in a transaction"));
    builder.build()
}

pub(super) fn end(log: &Log, id: i64, abort: bool) -> i64 {
    let marker = end_marker(id, 0, abort, 1_000);
    let appended = log.append_as_leader(&[marker], 0, Origin::Coordinator, 1_000).unwrap();
    appended.info().first_offset
}

#[test]
fn retried_batch_returns_original_offset() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(5, 10));
    let first = append(&log, produced(3, 77, fields(1, 0, 0)));
    append(&log, produced(2, 88, fields(1, 0, 3)));
    let retried = [produced(3, 77, fields(1, 0, 0))];
    let second = log.append_as_leader(&retried, 0, Origin::Client, 1_000).unwrap();
    let Appended::Duplicate(info) = second else { panic!("{second:?}") };
    assert_eq!((info.first_offset, info.last_offset), (first.first_offset, first.last_offset));
    assert_eq!(info.max_timestamp, first.max_timestamp);
    assert_eq!(log.end_offset(), 10);
    let gap = [produced(1, 99, fields(1, 0, 9))];
    let rejected = log.append_as_leader(&gap, 0, Origin::Client, 1_000);
    assert!(matches!(
        rejected,
        Err(AppendError::Producer(ProducerError::OutOfOrderSequence { last: 4, .. }))
    ));
}

#[test]
fn producer_state_survives_restart() {
    for clean in [true, false] {
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, options("/d/topic-0"));
        append(&log, produced(3, 900, fields(1, 0, 0)));
        log.roll(0).unwrap();
        append(&log, produced(2, 910, fields(1, 0, 3)));
        if clean {
            log.close().unwrap();
        }
        drop(log);
        let mut second = options("/d/topic-0");
        second.clean_shutdown = clean;
        let log = open_sim(&disk, second);
        let retried = [produced(2, 910, fields(1, 0, 3))];
        let result = log.append_as_leader(&retried, 0, Origin::Client, 1_000).unwrap();
        assert!(matches!(result, Appended::Duplicate(info) if info.first_offset == 3));
        append(&log, produced(1, 920, fields(1, 0, 5)));
    }
}

#[test]
fn first_unstable_offset_waits_for_replicated_markers() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(1, 1));
    append(&log, transactional(1, 0));
    append(&log, transactional(2, 0));
    assert_eq!(log.first_unstable_offset(), Some(1));
    let marker = end(&log, 1, false);
    assert_eq!(log.first_unstable_offset(), Some(1), "the marker is not replicated");
    log.set_high_watermark(marker + 1);
    assert_eq!(log.first_unstable_offset(), Some(2));
    let marker = end(&log, 2, true);
    log.set_high_watermark(marker + 1);
    assert_eq!(log.first_unstable_offset(), None);
}

#[test]
fn advancing_log_start_keeps_transactions_open() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, transactional(1, 0));
    append(&log, batch(5, 1));
    append(&log, transactional(1, 1));
    log.set_high_watermark(7);
    log.increment_start_offset(3).unwrap();
    assert_eq!(log.first_unstable_offset(), Some(3));
}

#[test]
fn returns_aborted_transactions_in_range() {
    let disk = SimDisk::new(0);
    let mut small = options("/d/topic-0");
    small.config.segment_bytes = 300;
    let log = open_sim(&disk, small);
    append(&log, transactional(1, 0)); // 0
    append(&log, transactional(2, 0)); // 1
    end(&log, 1, true); // 2
    append(&log, transactional(1, 1)); // 3
    end(&log, 2, false); // 4
    end(&log, 1, true); // 5
    append(&log, batch(1, 5)); // 6
    let aborted = |from, to| {
        let found = log.aborted_transactions(from, to).unwrap();
        found.iter().map(|txn| (txn.producer_id, txn.first_offset)).collect::<Vec<_>>()
    };
    assert_eq!(aborted(0, 7), [(1, 0), (1, 3)]);
    assert_eq!(aborted(0, 3), [(1, 0)]);
    assert_eq!(aborted(3, 7), [(1, 3)]);
    assert_eq!(aborted(6, 7), []);
    let request =
        ReadRequest { offset: 3, max_bytes: 4_000, upper: 7, min_one: true, aborted: true };
    let found = log.read(&request).unwrap().aborted.unwrap();
    assert_eq!(found.iter().map(|txn| txn.first_offset).collect::<Vec<_>>(), [3]);
    let uncommitted = ReadRequest { aborted: false, ..request };
    assert_eq!(log.read(&uncommitted).unwrap().aborted, None);
}

#[test]
fn follower_transaction_index_matches_leader() {
    let leader = open_sim(&SimDisk::new(0), options("/d/topic-0"));
    for sequence in 0..2 {
        append(&leader, transactional(1, sequence)); // 0, 2
        end(&leader, 1, true); // 1, 3
    }
    append(&leader, transactional(2, 0)); // 4
    let all = ReadRequest { offset: 0, max_bytes: 9_999, upper: 5, min_one: true, aborted: false };
    let bytes = leader.read(&all).unwrap().range.unwrap().read().unwrap();
    let follower = open_sim(&SimDisk::new(1), options("/d/topic-0"));
    follower.append_as_follower(&bytes, 0, 1_000).unwrap();

    let aborted = follower.aborted_transactions(0, 4).unwrap();
    assert_eq!(aborted.len(), 2);
    assert_eq!(aborted, leader.aborted_transactions(0, 4).unwrap());
}

#[test]
fn followers_store_verbatim_and_stop_at_a_newer_leader() {
    let (disk, other) = (SimDisk::new(0), SimDisk::new(1));
    let leader = open_sim(&disk, options("/d/topic-0"));
    let follower = open_sim(&other, options("/d/topic-0"));
    for epoch in [0, 0, 4, 6] {
        leader.append_as_leader(&[batch(2, 5)], epoch, Origin::Client, 1_000).unwrap();
    }
    let request =
        ReadRequest { offset: 0, max_bytes: 9_999, upper: 8, min_one: true, aborted: false };
    let bytes = leader.read(&request).unwrap().range.unwrap().read().unwrap();
    let info = follower.append_as_follower(&bytes, 5, 1_000).unwrap().unwrap();
    assert_eq!((info.first_offset, info.last_offset), (0, 5));
    assert_eq!(follower.epochs().len(), 2);
    let second = follower.append_as_follower(&bytes, 6, 1_000);
    assert!(matches!(second, Err(AppendError::OffsetOutOfOrder { offset: 0, end: 6 })));
    let mut corrupt = bytes.to_vec();
    let last = corrupt.len() - 1;
    corrupt[last] ^= 1;
    let size = bytes.len() / 4;
    let tail = bytes::Bytes::from(corrupt).slice(3 * size..);
    assert!(matches!(follower.append_as_follower(&tail, 6, 1_000), Err(AppendError::Batch(_))));
    let tail = bytes.slice(3 * size..);
    assert!(follower.append_as_follower(&tail, 6, 1_000).unwrap().is_some());
    assert_eq!(follower.end_offset(), 8);
}

#[test]
fn empty_follower_accepts_batch_straddling_log_start() {
    let leader = open_sim(&SimDisk::new(0), options("/d/topic-0"));
    append(&leader, batch(4, 50));
    append(&leader, batch(2, 60));
    let end = leader.end_offset();
    let whole =
        ReadRequest { offset: 0, max_bytes: 4096, upper: end, min_one: true, aborted: false };
    let bytes = leader.read(&whole).unwrap().range.unwrap().read().unwrap();
    let follower = open_sim(&SimDisk::new(1), options("/d/topic-0"));
    // The leader's log starts inside the first batch: DeleteRecords moved it there.
    follower.truncate_fully_and_start_at(3, 1_000).unwrap();
    follower.append_as_follower(&bytes, 5, 1_000).unwrap().unwrap();
    assert_eq!((follower.start_offset(), follower.end_offset()), (0, 6));
    let behind = open_sim(&SimDisk::new(2), options("/d/topic-0"));
    behind.truncate_fully_and_start_at(4, 1_000).unwrap();
    let below = behind.append_as_follower(&bytes, 5, 1_000);
    assert!(
        matches!(below, Err(AppendError::OffsetOutOfOrder { .. })),
        "batch ends below the log start"
    );
}

#[test]
fn open_transaction_age_uses_segment_time() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, transactional(1, 0));
    append(&log, transactional(2, 0));
    end(&log, 1, true);
    append(&log, transactional(2, 1));
    let created_ms = log.view.lock().unpoisoned().active().created_ms();
    log.roll(created_ms + 5_000).unwrap();
    let expected = OpenTransaction {
        producer_id: 2,
        producer_epoch: 0,
        coordinator_epoch: -1,
        first_offset: 1,
        last_write_ms: created_ms,
    };
    assert_eq!(log.open_transactions(), [expected]);
    end(&log, 2, false);
    assert_eq!(log.open_transactions(), []);
}

#[test]
fn ignores_zero_filled_transaction_index() {
    let disk = SimDisk::new(0);
    let mut options = options("/d/topic-0");
    let log = open_sim(&disk, options.clone());
    append(&log, transactional(0, 0));
    end(&log, 0, false);
    log.flush_all().unwrap();
    (options.recovery_point, options.clean_shutdown) = (log.recovery_point(), false);
    append(&log, transactional(1, 0));
    end(&log, 1, true);
    let path = Path::new("/d/topic-0/00000000000000000000.txnindex");
    disk.open(path, OpenMode::Truncate).unwrap().write_at(&[IoSlice::new(&[0; 34])], 0).unwrap();

    let log = open_sim(&disk.restart(CrashKind::Kill, 0), options);
    let aborted = log.aborted_transactions(0, 4).unwrap();
    assert_eq!(aborted.iter().map(|txn| txn.producer_id).collect::<Vec<_>>(), [1]);
}

#[test]
fn recovers_transaction_that_straddles_log_start() {
    let disk = SimDisk::new(0);
    let mut options = options("/d/topic-0");
    let log = open_sim(&disk, options.clone());
    let (producer, transactional) = (fields(1, 0, 0), true);
    let mut builder =
        BatchBuilder::new(BatchOptions { producer, transactional, ..BatchOptions::default() });
    for _ in 0..4 {
        builder.append(1_000, None, Some(b"in a transaction"));
    }
    append(&log, builder.build());
    let marker = end(&log, 1, true);
    (options.log_start_offset, options.clean_shutdown) = (2, false);

    let log = open_sim(&disk.restart(CrashKind::Kill, 0), options);
    assert_eq!(log.aborted_transactions(2, marker + 1).unwrap().len(), 1);
    log.truncate_to(marker, 1_000).unwrap();
    assert_eq!(log.first_unstable_offset(), Some(2));
}

#[test]
fn rejects_abort_that_cannot_be_indexed() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, transactional(1, 0));
    end(&log, 1, true);
    append(&log, transactional(1, 1));
    log.release().unwrap();
    let (operation, path, kind) = ("read", ".txnindex", FaultKind::Io);
    disk.inject(Fault { operation, path, after: 0, times: 1, kind });
    let marker = [end_marker(1, 0, true, 1_000)];
    let rejected = log.append_as_leader(&marker, 0, Origin::Coordinator, 1_000);
    assert!(matches!(rejected, Err(AppendError::Disk(_))), "{rejected:?}");

    assert_eq!(end(&log, 1, true), 3);
    assert_eq!(log.aborted_transactions(0, 4).unwrap().len(), 2);
}

#[test]
fn truncates_transaction_index_despite_corrupt_offset_index() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, transactional(1, 0));
    let marker = end(&log, 1, true);
    log.close().unwrap();
    let log = open_sim(&disk, options("/d/topic-0"));
    log.release().unwrap();
    let index = disk.open(Path::new("/d/topic-0/00000000000000000000.index"), OpenMode::Write);
    index.unwrap().write_at(&[IoSlice::new(&[0; 3])], 0).unwrap();
    // Keeps the index from being rebuilt.
    let (operation, path, kind) = ("truncate", ".index", FaultKind::Full);
    disk.inject(Fault { operation, path, after: 0, times: u64::MAX, kind });
    log.truncate_to(marker, 1_000).unwrap();
    disk.heal();

    end(&log, 1, false);
    assert_eq!(log.aborted_transactions(0, 2).unwrap(), []);
}

#[test]
fn rebuilds_torn_transaction_index_below_recovery_point() {
    for (clean_shutdown, rolls) in [(true, false), (true, true), (false, true)] {
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, options("/d/topic-0"));
        for sequence in 0..2 {
            append(&log, transactional(1, sequence));
            end(&log, 1, true);
        }
        if rolls {
            log.roll(1_000).unwrap();
        }
        let expected = log.aborted_transactions(0, 4).unwrap();
        assert_eq!(expected.len(), 2);
        log.close().unwrap();
        let path = Path::new("/d/topic-0/00000000000000000000.txnindex");
        disk.open(path, OpenMode::Write).unwrap().truncate(40).unwrap();

        let second = OpenOptions { clean_shutdown, recovery_point: 4, ..options("/d/topic-0") };
        let log = open_sim(&disk, second);
        assert_eq!(log.aborted_transactions(0, 4).unwrap(), expected, "{clean_shutdown} {rolls}");
    }
}

#[test]
fn lists_aborted_transactions_only_near_returned_bytes() {
    let log = open_sim(&SimDisk::new(0), options("/d/topic-0"));
    for id in 0..300 {
        append(&log, transactional(id, 0));
        log.set_high_watermark(end(&log, id, true) + 1);
    }
    for offset in 0..600 {
        let request =
            ReadRequest { offset, max_bytes: 2_000, upper: 600, min_one: true, aborted: true };
        let read = log.read(&request).unwrap();
        let aborted: Vec<i64> = read.aborted.unwrap().iter().map(|it| it.producer_id).collect();
        assert!(aborted.len() < 50, "{} at {offset}", aborted.len());
        for batch in barnabas_records::Batches::new(read.range.unwrap().read().unwrap()) {
            assert!(aborted.contains(&(batch.unwrap().header.base_offset / 2)), "at {offset}");
        }
    }
}
