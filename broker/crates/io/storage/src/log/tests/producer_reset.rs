//! The control record that clears producer state.

use barnabas_records::control::producer_reset_batch;

use super::transactions::transactional;
use super::*;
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

#[test]
fn truncation_undoes_reset() {
    let log = reset_log(&SimDisk::new(0));
    log.truncate_to(4, 1_000).unwrap();
    assert_eq!(log.producer_count(), 0);
    log.truncate_to(2, 1_000).unwrap();
    assert_eq!(state(&log), [(1, 1), (2, 1)]);
}
