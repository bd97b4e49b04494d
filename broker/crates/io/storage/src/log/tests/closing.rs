//! What closing a log writes, and what it may leave out.

use std::path::Path;

use super::*;
use crate::directory::PartitionMetadata;
use crate::disk::{CrashKind, Fault, FaultKind, read_file, write_atomically};
use crate::epoch::{EPOCH_FILE, EpochEntry};

const DIR: &str = "/d/topic-0";

fn file(disk: &SimDisk, name: &str) -> Option<Vec<u8>> {
    read_file(disk, &Path::new(DIR).join(name), 1 << 20).unwrap()
}

fn formatted() -> SimDisk {
    let disk = SimDisk::new(0);
    disk.create_dir(Path::new("/d")).unwrap();
    disk.sync_all();
    disk
}

fn closed_with(batch: EncodedBatch) -> SimDisk {
    let disk = formatted();
    let log = open_sim(&disk, options(DIR));
    append(&log, batch);
    log.close().unwrap();
    disk.restart(CrashKind::Power, 0)
}

#[test]
fn closes_idle_log_without_io() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options(DIR));
    for timestamp in 1..100 {
        append(&log, batch(3, timestamp));
    }
    log.finish_writes().and_then(|()| log.flush_all()).and_then(|()| log.release()).unwrap();
    log.assign_epoch(1, log.end_offset());
    for operation in ["open", "stat", "list", "read", "write", "sync"] {
        disk.inject(Fault { operation, path: "", after: 0, times: u64::MAX, kind: FaultKind::Io });
    }
    log.close().unwrap();
    assert_eq!(disk.failures(), 0);
}

#[test]
fn writes_epoch_once_it_has_records() {
    let disk = closed_with(batch(3, 50));
    let log = open_sim(&disk, options(DIR));
    log.assign_epoch(4, 3);
    log.finish_writes().unwrap();
    assert_eq!(disk.operations(), 0);
    log.append_as_leader(&[batch(1, 60)], 4, Origin::Client, 1_000).unwrap();
    log.close().unwrap();
    let disk = disk.restart(CrashKind::Power, 1);
    assert_eq!(file(&disk, EPOCH_FILE).unwrap(), b"0\n2\n0 0\n4 3\n");
}

#[test]
fn stored_empty_epoch_does_not_claim_later_records() {
    let disk = closed_with(batch(3, 50));
    write_atomically(&disk, &Path::new(DIR).join(EPOCH_FILE), b"0\n2\n0 0\n4 3\n", true).unwrap();
    let before = disk.operations();
    open_sim(&disk, options(DIR)).close().unwrap();
    assert_eq!(disk.operations(), before);
    let log = open_sim(&disk, options(DIR));
    append(&log, batch(1, 60));
    log.close().unwrap();
    let log = open_sim(&disk.restart(CrashKind::Power, 1), options(DIR));
    assert_eq!(log.epochs(), [EpochEntry { epoch: 0, start_offset: 0 }]);
}

#[test]
fn omits_snapshot_only_for_small_log_without_producers() {
    let producer = ProducerFields { id: 7, epoch: 0, base_sequence: 0 };
    for (count, producer, has_snapshot) in
        [(3, ProducerFields::NONE, false), (3, producer, true), (500, ProducerFields::NONE, true)]
    {
        let disk = closed_with(produced(count, 50, producer));
        assert_eq!(file(&disk, &format!("{count:020}.snapshot")).is_some(), has_snapshot);
        // Apache Kafka does not rebuild these after a clean shutdown.
        assert_eq!(file(&disk, EPOCH_FILE).unwrap(), b"0\n1\n0 0\n");
        assert_eq!(file(&disk, "00000000000000000000.timeindex").unwrap().len(), 12);
        assert_eq!(read_all(&open_sim(&disk, options(DIR)), 0), [(0, i64::from(count) - 1)]);
    }
}

#[test]
fn reads_reopened_small_log_without_its_indexes() {
    let disk = closed_with(batch(3, 50));
    for operation in ["open", "stat"] {
        disk.inject(Fault { operation, path: "index", after: 0, times: 1, kind: FaultKind::Io });
    }
    assert_eq!(read_all(&open_sim(&disk, options(DIR)), 0), [(0, 2)]);
    assert_eq!(disk.failures(), 0);
}

/// Apache Kafka fails a log directory that has a torn `partition.metadata`.
#[test]
fn topic_id_of_empty_log_survives_power_failure() {
    for seed in 0..16 {
        let (disk, topic_id) = (formatted(), Some(barnabas_wire::Uuid([9; 16])));
        open_sim(&disk, OpenOptions { topic_id, ..options(DIR) }).close().unwrap();
        let stored = PartitionMetadata::load(&disk.restart(CrashKind::Power, seed), Path::new(DIR));
        assert_eq!(stored.unwrap().map(|stored| stored.topic_id), topic_id, "seed {seed}");
    }
}

/// Without the snapshot, Apache Kafka would forget the producers and their open transactions.
#[test]
fn snapshot_of_flushed_log_survives_power_failure() {
    for seed in 0..16 {
        let disk = formatted();
        let log = open_sim(&disk, options(DIR));
        append(&log, produced(3, 50, ProducerFields { id: 7, epoch: 0, base_sequence: 0 }));
        log.flush_all().and_then(|()| log.close()).unwrap();
        let disk = disk.restart(CrashKind::Power, seed);
        assert!(file(&disk, "00000000000000000003.snapshot").is_some(), "seed {seed}");
    }
}

#[test]
fn new_log_touches_its_offset_index_only_to_create_it() {
    let disk = formatted();
    let log = open_sim(&disk, OpenOptions { clean_shutdown: false, ..options(DIR) });
    append(&log, batch(3, 50));
    log.close().unwrap();
    let trace = disk.trace();
    assert_eq!(trace.iter().filter(|line| line.contains(".index")).count(), 1, "{trace:?}");
    let log = open_sim(&disk.restart(CrashKind::Power, 0), options(DIR));
    assert_eq!(read_all(&log, 0), [(0, 2)]);
}
