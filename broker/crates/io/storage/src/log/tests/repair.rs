//! A damaged segment is rewritten with the batches of another log.

use super::cleaning::{clean_options, compacted, records};
use super::damage::{reopened, scrub, verified};
use super::listing::{filled, listed, path, remove_segment, scan};
use super::transactions::{end, transactional};
use super::*;
use crate::disk::{CrashKind, read_file};

type Damage = fn(&SimDisk);

/// Repairs the first damaged segment from `source`, or skips its damage. Returns the offset from
/// which the log must be compacted again.
fn repair(log: &Log, source: Option<&Log>) -> Result<Option<i64>, RepairError> {
    let mut repair = log.begin_repair(log.damaged_segments()[0].base_offset, 1_000)?;
    loop {
        match (repair.advance(log, log.config().compact)?, source) {
            (RepairStep::Advance, _) => {}
            (RepairStep::Fill(offsets), None) => repair.skip(log, offsets.end)?,
            (RepairStep::Fill(offsets), Some(source)) => {
                let (offset, upper) = (offsets.start, source.end_offset());
                let request =
                    ReadRequest { offset, max_bytes: 200, upper, min_one: true, aborted: true };
                let found = source.read(&request).unwrap();
                let aborted = found.aborted.iter().flatten();
                let aborted = aborted.map(|it| (it.producer_id, it.first_offset)).collect();
                let records = source.load(&found.range.unwrap()).unwrap();
                repair.fill(log, &IntactCopy { records, aborted })?;
            }
            (RepairStep::Finish, _) => {
                return repair.finish(log, 1_000).map(|()| repair.changed_from());
            }
        }
    }
}

fn damaged(disk: &SimDisk, options: OpenOptions) -> Log {
    let log = open_sim(disk, options);
    scrub(&log);
    assert!(log.is_damaged());
    log
}

#[test]
fn repair_restores_the_same_bytes() {
    let source = open_sim(&filled(), reopened());
    let damages: [(i64, Damage); 4] = [
        (9, |disk| [70, 330].into_iter().for_each(|at| disk.flip_bit(&path(9, "log"), at, 0))),
        (0, |disk| remove_segment(disk, 0)),
        (27, |disk| disk.flip_bit(&path(27, "log"), 70, 0)),
        (27, |disk| disk.flip_bit(&path(27, "log"), 2, 0)),
    ];
    for (base, damage) in damages {
        let disk = filled();
        damage(&disk);
        let log = damaged(&disk, reopened());
        assert_eq!(repair(&log, Some(&source)).unwrap(), None);
        let content = |disk: &SimDisk| read_file(disk, &path(base, "log"), 1 << 10).unwrap();
        assert_eq!(content(&disk), content(&filled()));
        log.close().unwrap();
        let log = open_sim(&disk, reopened());
        assert!(verified(&log, 200) == verified(&source, 200) && !log.is_damaged());
    }
}

#[test]
fn crash_during_a_repair_never_hides_the_damage() {
    let source = open_sim(&filled(), reopened());
    for operation in 1.. {
        let disk = filled();
        remove_segment(&disk, 9);
        disk.sync_all();
        let log = damaged(&disk, reopened());
        disk.crash_at(disk.operations() + operation);
        if repair(&log, Some(&source)).is_ok() {
            return assert!(operation > 10);
        }
        for kind in [CrashKind::Kill, CrashKind::Power] {
            let disk = disk.restart(kind, operation);
            let log = open_sim(&disk, OpenOptions { clean_shutdown: false, ..reopened() });
            if log.is_damaged() {
                repair(&log, Some(&source)).unwrap();
            }
            assert_eq!(verified(&log, 200), verified(&source, 200), "{kind:?} at {operation}");
        }
    }
}

#[test]
fn rejects_records_of_another_leader_and_a_copy_with_a_gap() {
    let disk = filled();
    disk.flip_bit(&path(9, "log"), 70, 0);
    let log = damaged(&disk, reopened());
    for (epoch, offsets) in [(1, [9, 12]), (0, [12, 15]), (0, [8, 11])] {
        let source = open_sim(&SimDisk::new(0), listed());
        for offset in offsets {
            let mut batch = batch(3, 500);
            batch.set_base_offset(offset);
            batch.set_partition_leader_epoch(epoch);
            source.append_as_follower(&batch.to_bytes(), epoch, 1_000).unwrap();
        }
        assert!(matches!(repair(&log, Some(&source)), Err(RepairError::Mismatch(_))));
        assert_eq!(log.damaged_offsets().pop(), Some(9..12));
    }
}

#[test]
fn skip_keeps_offsets_and_aborts_and_spreads_to_other_damaged_logs() {
    let [skipping, other] = [(); 2].map(|()| {
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, listed());
        append(&log, transactional(1, 0));
        log.roll(1_000).unwrap();
        append(&log, batch(3, 100));
        end(&log, 1, true);
        log.append_as_leader(&[batch(2, 100)], 1, Origin::Client, 1_000).unwrap();
        log.roll(1_000).unwrap();
        log.close().unwrap();
        disk.remove_file(&path(1, "log")).unwrap();
        damaged(&disk, listed())
    });
    repair(&skipping, None).unwrap();
    repair(&other, Some(&skipping)).unwrap();
    let follower = open_sim(&SimDisk::new(0), listed());
    for batch in verified(&skipping, 200) {
        follower.append_as_follower(batch.bytes(), 1, 1_000).unwrap();
    }
    for log in [&skipping, &other, &follower] {
        assert_eq!(read_all(log, 0), [(0, 0), (1, 3), (4, 4), (5, 6)]);
        assert_eq!(log.epochs(), skipping.epochs());
        assert_eq!(log.aborted_transactions(0, 7).unwrap().len(), 1);
    }
}

/// `old` in the first segment, its tombstone in the second, and an aborted batch in each.
fn with_tombstone(disk: &SimDisk) -> (Log, OpenOptions) {
    let mut options = listed();
    compacted(&mut options.config);
    let log = open_sim(disk, options.clone());
    let put = |key: &str, value: Option<&str>| {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(100, Some(key.as_bytes()), value.map(str::as_bytes));
        append(&log, builder.build());
    };
    put("kept", Some("value"));
    put("gone", Some("old"));
    append(&log, transactional(1, 0));
    end(&log, 1, true);
    put("other", Some("value"));
    log.roll(1_000).unwrap();
    put("gone", None);
    log.roll(1_000).unwrap();
    log.set_high_watermark(6);
    (log, options)
}

#[test]
fn restored_value_does_not_outlive_its_tombstone() {
    let (disk, (source, _)) = (SimDisk::new(0), with_tombstone(&SimDisk::new(0)));
    let (log, options) = with_tombstone(&disk);
    let cleaned = log.clean(None, &clean_options(1_000)).unwrap().upto;
    log.close().unwrap();
    disk.flip_bit(&path(0, "log"), 65, 0);
    let log = damaged(&disk, options);
    log.set_high_watermark(6);
    assert!(matches!(log.clean(None, &clean_options(1_000)), Err(CleanError::Interrupted)));
    let from = repair(&log, Some(&source)).unwrap().unwrap();
    let offsets = || Vec::from_iter(records(&verified(&log, 900)).into_iter().map(|it| it.0));
    assert_eq!((from, cleaned, offsets()), (0, 6, vec![0, 1, 4, 5]));
    log.clean(Some(from), &clean_options(100_000)).unwrap();
    assert_eq!(offsets(), [0, 4]);
}

#[test]
fn compacted_copy_may_lack_replaced_values() {
    let (disk, (source, _)) = (SimDisk::new(0), with_tombstone(&SimDisk::new(0)));
    source.clean(None, &clean_options(1_000)).unwrap();
    let (log, options) = with_tombstone(&disk);
    log.close().unwrap();
    disk.remove_file(&path(0, "log")).unwrap();
    let log = damaged(&disk, options);
    repair(&log, Some(&source)).unwrap();
    assert_eq!(records(&verified(&log, 900)), records(&verified(&source, 900)));
}

#[test]
fn interrupted_swap_is_no_loss_and_is_closed_to_the_journal() {
    let (source, _) = with_tombstone(&SimDisk::new(0));
    for operation in 1.. {
        let disk = SimDisk::new(0);
        let (log, options) = with_tombstone(&disk);
        disk.flip_bit(&path(0, "log"), 65, 0);
        scrub(&log);
        disk.crash_at(disk.operations() + operation);
        if repair(&log, Some(&source)).is_ok() {
            return assert!(operation > 10);
        }
        let disk = disk.restart(CrashKind::Kill, 0);
        assert_eq!(Log::missing_segment(&disk, &options, &scan(&disk), false).unwrap(), None);
        assert!(disk.is_damaged(&path(0, "log"), 0) || scan(&disk).synced_offset() >= 5);
    }
}
