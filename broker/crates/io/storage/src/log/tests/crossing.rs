//! The reset of producers at the epoch floor, which takes no offset.

use super::transactions::transactional;
use super::*;
use crate::disk::CrashKind;
use crate::log::producers::load_snapshot;
use crate::producer::OpenTransaction;

const FLOOR: i32 = 100;

fn linked(dir: &str) -> OpenOptions {
    let mut options = options(dir);
    options.config.epoch_floor = Some(FLOOR);
    options
}

fn write(log: &Log, id: i64, epoch: i32) -> Appended {
    let batch = produced(1, 1_000, ProducerFields { id, epoch: 0, base_sequence: 0 });
    log.append_as_leader(&[batch], epoch, Origin::Client, 1_000).unwrap()
}

/// The source's producers 1 and 2, and `open` transactions of others.
fn copy(disk: &SimDisk, open: i64) -> Log {
    let log = open_sim(disk, linked("/d/topic-0"));
    write(&log, 1, 3);
    write(&log, 2, 3);
    for id in 3..3 + open {
        log.append_as_leader(&[transactional(id, 0)], 3, Origin::Client, 1_000).unwrap();
    }
    log
}

fn abort(log: &Log, transactions: &[OpenTransaction]) {
    let markers: Vec<_> = transactions.iter().map(|it| it.sealing_marker(1_000)).collect();
    if !markers.is_empty() {
        log.append_as_leader(&markers, FLOOR, Origin::Replication, 1_000).unwrap();
    }
}

/// A [`copy`] after its cut-over, with one batch of a local producer 1.
fn promoted(disk: &SimDisk, open: i64) -> Log {
    let log = copy(disk, open);
    abort(&log, &log.open_transactions());
    assert!(matches!(write(&log, 1, FLOOR), Appended::Written(_)));
    log
}

/// The id and the offsets of the remembered batches of each producer.
fn state(producers: &[crate::producer::ProducerEntry]) -> Vec<(i64, Vec<i64>)> {
    let offsets = |it: &[crate::producer::BatchMeta]| it.iter().map(|it| it.last_offset).collect();
    producers.iter().map(|it| (it.producer_id, offsets(it.batches()))).collect()
}

fn only_local(log: &Log) -> Vec<(i64, Vec<i64>)> {
    vec![(1, vec![log.end_offset() - 1])]
}

#[test]
fn forgets_source_producers_once() {
    let log = promoted(&SimDisk::new(0), 0);
    assert_eq!((log.end_offset(), state(&log.producers())), (3, only_local(&log)));
    assert_eq!(load_snapshot(&log.partition_dir(), 2).unwrap(), Some(Vec::new()));
    assert!(matches!(write(&log, 1, FLOOR + 1), Appended::Duplicate(_)));
    log.increment_start_offset(3).unwrap();
    assert!(matches!(write(&log, 1, FLOOR + 1), Appended::Duplicate(_)), "the log is empty");
}

#[test]
fn resets_after_last_abort() {
    let log = copy(&SimDisk::new(0), 2);
    let open = log.open_transactions();
    abort(&log, &open[..1]);
    assert_eq!((log.producer_count(), log.open_transactions().len()), (4, 1));
    abort(&log, &open[1..]);
    assert_eq!(log.producer_count(), 0);
    assert_eq!(log.aborted_transactions(0, log.end_offset()).unwrap().len(), 2);
    assert_eq!(load_snapshot(&log.partition_dir(), log.end_offset()).unwrap(), Some(Vec::new()));
}

#[test]
fn applies_in_middle_of_fetch() {
    for open in 0..3 {
        let disk = SimDisk::new(0);
        let (log, follower) = (promoted(&disk, open), open_sim(&disk, linked("/e/topic-0")));
        let until = log.end_offset();
        let request = ExportRequest { from: 0, until, max_bytes: 1 << 20, previous: None };
        let records = log.export(&request).unwrap().unwrap().read(0, 1 << 20).unwrap();
        follower.append_as_follower(&records, FLOOR, 1_000).unwrap();
        assert_eq!(state(&follower.producers()), only_local(&log));
        assert_eq!(follower.aborted_transactions(0, until).unwrap().len() as i64, open);
    }
}

#[test]
fn applies_to_moved_log() {
    let disk = SimDisk::new(0);
    let (log, future) = (promoted(&disk, 0), open_sim(&disk, options("/e/topic-0")));
    assert!((0..3).any(|_| future.copy_from(&log, 1 << 20, 1_000).unwrap().caught_up));
    assert_eq!((state(&future.producers()), future.local_from()), (only_local(&log), 2));
}

#[test]
fn survives_crash_without_config_or_snapshots() {
    for (open, was_rolled) in [(0, false), (0, true), (2, false)] {
        let disk = SimDisk::new(0);
        let log = copy(&disk, open);
        if was_rolled {
            log.roll(1_000).unwrap();
            log.flush_all().unwrap();
        }
        abort(&log, &log.open_transactions());
        write(&log, 1, FLOOR);
        log.flush_all().unwrap();
        let disk = disk.restart(CrashKind::Power, 0);
        let unclean = OpenOptions { clean_shutdown: false, ..options("/d/topic-0") };
        assert_eq!(state(&open_sim(&disk, unclean).producers()), only_local(&log));
    }
}

#[test]
fn applies_to_slices_and_logs_that_start_from_them() {
    for open in [0, 2] {
        let disk = SimDisk::new(0);
        let log = promoted(&disk, open);
        let end = log.end_offset();
        let export = |from, until, previous: Option<&crate::SliceIndex>| {
            let request = ExportRequest { from, until, max_bytes: 1 << 20, previous };
            log.export(&request).unwrap().unwrap()
        };
        for split in 1..end {
            let head = export(0, split, None).index;
            for previous in [Some(&head), None] {
                assert_eq!(state(&export(split, end, previous).index.producers), only_local(&log));
            }
            let follower = open_sim(&disk, linked(&format!("/e{split}/topic-0")));
            follower.install(0, &head, 1_000).unwrap();
            let records = export(split, end, None).read(0, 1 << 20).unwrap();
            follower.append_as_follower(&records, FLOOR, 1_000).unwrap();
            assert_eq!(state(&follower.producers()), only_local(&log), "split at {split}");
        }
    }
}

#[test]
fn emptied_log_that_never_crossed_keeps_local_producers() {
    let disk = SimDisk::new(0);
    let request = ExportRequest { from: 0, until: 3, max_bytes: 1 << 20, previous: None };
    let slice = promoted(&disk, 0).export(&request).unwrap().unwrap();
    let installed = open_sim(&disk, linked("/e/topic-0"));
    installed.install(0, &slice.index, 1_000).unwrap();
    let unlinked = open_sim(&disk, options("/f/topic-0"));
    write(&unlinked, 1, FLOOR);
    unlinked.set_config(linked("/f/topic-0").config);
    write(&unlinked, 2, FLOOR);
    for log in [installed, unlinked] {
        log.increment_start_offset(log.end_offset()).unwrap();
        assert!(matches!(write(&log, 1, FLOOR), Appended::Duplicate(_)));
    }
}

#[test]
fn repeats_after_truncation() {
    let log = promoted(&SimDisk::new(0), 0);
    log.truncate_to(1, 1_000).unwrap();
    write(&log, 5, 3);
    write(&log, 6, 3);
    log.increment_start_offset(3).unwrap();
    assert!(!log.has_local_batch());
    assert!(matches!(write(&log, 1, FLOOR), Appended::Written(_)));
    write(&log, 7, FLOOR);
    log.truncate_to(4, 1_000).unwrap();
    assert_eq!(state(&log.producers()), only_local(&log));
}
