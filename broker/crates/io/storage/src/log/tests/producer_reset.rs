//! The control record that clears producer state.

use barnabas_records::control::producer_reset_batch;

use super::transactions::transactional;
use super::*;
use crate::disk::write_atomically;
use crate::log::producers::load_snapshot;

fn first_batch() -> EncodedBatch {
    produced(1, 1_000, ProducerFields { id: 1, epoch: 0, base_sequence: 0 })
}

/// Producer 1 at offset 0, a transaction at 1, its abort, the reset, and a new producer 1 at 4.
fn reset_log(disk: &SimDisk) -> Log {
    let log = open_sim(disk, options("/d/topic-0"));
    append(&log, first_batch());
    append(&log, transactional(2, 0));
    let batches = [log.open_transactions()[0].abort_marker(1_000), producer_reset_batch(1_000)];
    log.append_as_leader(&batches, 0, Origin::Replication, 1_000).unwrap();
    append(&log, first_batch());
    log
}

/// The id and number of remembered batches of each producer.
fn state(log: &Log) -> Vec<(i64, usize)> {
    log.producers().iter().map(|it| (it.producer_id, it.batches().len())).collect()
}

#[test]
fn keeps_unreplicated_abort_unstable() {
    let log = reset_log(&SimDisk::new(0));
    log.set_high_watermark(2);
    assert_eq!(log.first_unstable_offset(), Some(1));
    log.set_high_watermark(3);
    assert_eq!(log.first_unstable_offset(), None);
    assert_eq!(log.aborted_transactions(0, 5).unwrap().len(), 1);
}

#[test]
fn applies_to_replication_and_recovery() {
    let disk = SimDisk::new(0);
    let log = reset_log(&disk);
    let copy = open_sim(&disk, options("/e/topic-0"));
    assert!((0..2).any(|_| copy.copy_from(&log, 1 << 20, 1_000).unwrap().caught_up));
    assert_eq!(state(&copy), [(1, 1)]);
    drop(log);
    assert_eq!(state(&open_sim(&disk, options("/d/topic-0"))), [(1, 1)]);
}

#[test]
fn every_replica_keeps_empty_snapshot_after_reset() {
    let disk = SimDisk::new(0);
    let log = reset_log(&disk);
    let copy = open_sim(&disk, options("/e/topic-0"));
    assert!((0..2).any(|_| copy.copy_from(&log, 1 << 20, 1_000).unwrap().caught_up));
    for replica in [&log, &copy] {
        replica.close().unwrap();
        let snapshot = load_snapshot(&replica.partition_dir(), 4).unwrap();
        assert_eq!(snapshot.map(|producers| producers.len()), Some(0));
    }
}

/// All batches of [`reset_log`], as Apache Kafka and 0.3.0 store and serve them: without a roll.
fn unrolled(disk: &SimDisk) -> Vec<u8> {
    let log = reset_log(disk);
    let segments = [0, 4].map(|offset| {
        let request =
            ReadRequest { offset, max_bytes: 1 << 20, upper: 5, min_one: true, aborted: false };
        log.read(&request).unwrap().range.unwrap().read().unwrap()
    });
    segments.concat()
}

#[test]
fn applies_in_middle_of_fetch() {
    let disk = SimDisk::new(0);
    let (records, copy) = (unrolled(&disk), open_sim(&disk, options("/e/topic-0")));
    let size = records.len() as u64;
    let info = copy.append_as_follower(&records.into(), 0, 1_000).unwrap().unwrap();
    assert_eq!((info.first_offset, info.log_end_offset, info.bytes), (0, 5, size));
    assert_eq!(state(&copy), [(1, 1)]);
    assert_eq!(copy.aborted_transactions(0, 5).unwrap().len(), 1);
    let snapshot = load_snapshot(&copy.partition_dir(), 4).unwrap();
    assert_eq!(snapshot.map(|producers| producers.len()), Some(0));
}

#[test]
fn applies_in_middle_of_recovered_segment() {
    let disk = SimDisk::new(0);
    let dir = open_sim(&disk, options("/e/topic-0")).dir();
    let segment = dir.join("00000000000000000000.log");
    write_atomically(&disk, &segment, &unrolled(&disk), true).unwrap();
    let recovered = open_sim(&disk, OpenOptions { clean_shutdown: false, ..options(dir) });
    assert_eq!((recovered.end_offset(), state(&recovered)), (5, vec![(1, 1)]));
}

#[test]
fn truncation_undoes_reset() {
    let log = reset_log(&SimDisk::new(0));
    log.truncate_to(4, 1_000).unwrap();
    assert_eq!(log.producer_count(), 0);
    log.truncate_to(2, 1_000).unwrap();
    assert_eq!(state(&log), [(1, 1), (2, 1)]);
}
