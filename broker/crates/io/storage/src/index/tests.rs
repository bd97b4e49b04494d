//! Index tests. The expected bytes were written by Apache Kafka.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::*;
use crate::disk::{Disk, Fault, FaultKind, OpenMode, PartitionDir, SimDisk, read_file};
use crate::file_names::Suffix;

const DIR: &str = "/d";

fn partition_dir() -> PartitionDir {
    let disk = SimDisk::new(0);
    disk.create_dir(Path::new(DIR)).unwrap();
    PartitionDir::new(Arc::new(disk), PathBuf::from(DIR))
}

fn content(partition_dir: &PartitionDir, name: &str) -> Vec<u8> {
    read_file(partition_dir.disk(), &partition_dir.path(name), 1 << 20).unwrap().unwrap()
}

fn store(partition_dir: &PartitionDir, name: &str, content: &[u8]) {
    let file = partition_dir.disk().open(&partition_dir.path(name), OpenMode::Truncate).unwrap();
    file.write_at(&[std::io::IoSlice::new(content)], 0).unwrap();
}

fn unhex(text: &str) -> Vec<u8> {
    let digit = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    (0..text.len()).step_by(2).map(digit).collect()
}

#[test]
fn offset_index_matches_kafka_format() {
    let partition_dir = partition_dir();
    let mut index = OffsetIndex::new(1000, Suffix::OffsetIndex);
    for (offset, position) in [(1004, 0), (1019, 4711)] {
        index.push(&partition_dir, OffsetEntry { offset, position }).unwrap();
    }
    index.entries.write(&partition_dir).unwrap();
    assert_eq!(
        content(&partition_dir, "00000000000000001000.index"),
        unhex("00000004000000000000001300001267")
    );
}

#[test]
fn time_index_matches_kafka_format() {
    let partition_dir = partition_dir();
    let mut index = TimeIndex::new(1000, Suffix::TimeIndex);
    for (timestamp, offset) in [(1_700_000_000_000, 1004), (1_700_000_000_500, 1019)] {
        index.push(&partition_dir, TimeEntry { timestamp, offset }).unwrap();
    }
    // Neither an equal nor an older timestamp is added.
    index.push(&partition_dir, TimeEntry { timestamp: 1_700_000_000_500, offset: 1020 }).unwrap();
    index.push(&partition_dir, TimeEntry { timestamp: -1, offset: 1021 }).unwrap();
    index.entries.write(&partition_dir).unwrap();
    let expected = "0000018bcfe56800000000040000018bcfe569f400000013";
    assert_eq!(content(&partition_dir, "00000000000000001000.timeindex"), unhex(expected));
}

#[test]
fn txn_index_matches_kafka_format() {
    let partition_dir = partition_dir();
    let mut index = TxnIndex::new(1000);
    let txn = |producer_id, first_offset, last_offset, last_stable_offset| AbortedTxn {
        producer_id,
        first_offset,
        last_offset,
        last_stable_offset,
    };
    index.push(&partition_dir, txn(77, 1001, 1010, 1005)).unwrap();
    index.push(&partition_dir, txn(78, 1005, 1020, 1021)).unwrap();
    index.entries.write(&partition_dir).unwrap();
    let expected = "0000000000000000004d00000000000003e900000000000003f200000000000003ed\
                    0000000000000000004e00000000000003ed00000000000003fc00000000000003fd";
    assert_eq!(content(&partition_dir, "00000000000000001000.txnindex"), unhex(expected));
}

#[test]
fn finds_aborted_txns_despite_inflated_last_stable_offset() {
    let partition_dir = partition_dir();
    let mut index = TxnIndex::new(1000);
    let written = [0, 2].map(|first_offset| AbortedTxn {
        producer_id: 1,
        first_offset,
        last_offset: first_offset + 1,
        last_stable_offset: 4,
    });
    for txn in written {
        index.push(&partition_dir, txn).unwrap();
    }
    let mut aborted = Vec::new();
    assert!(index.collect(&partition_dir, 0, 4, &mut aborted).unwrap());
    assert_eq!(aborted, written);
}

#[test]
fn lookups_find_the_floor_in_file_and_memory() {
    let partition_dir = partition_dir();
    let mut index = OffsetIndex::new(50, Suffix::OffsetIndex);
    // More than two pages in the file, and some entries in memory.
    let count = 1_200;
    for number in 0..count {
        let entry = OffsetEntry { offset: 50 + 10 * i64::from(number), position: 100 * number };
        index.push(&partition_dir, entry).unwrap();
    }
    // Random lookups, then sequential ones that use the cached page.
    let scattered = [12_041, 50, 51, 59, 60, 5_000, 5_059, 12_039, 12_040, 51, i64::MAX];
    for offset in scattered.into_iter().chain(50..12_100).chain((50..12_100).rev()) {
        let number = ((offset - 50) / 10).min(i64::from(count) - 1);
        let position =
            index.at_or_below(&partition_dir, offset).unwrap().map_or(0, |it| it.position);
        assert_eq!(i64::from(position), 100 * number, "{offset}");
    }
    assert_eq!(index.at_or_below(&partition_dir, 49).unwrap(), None);
    index.truncate_to(&partition_dir, 5_060).unwrap();
    assert_eq!(index.last(), Some(OffsetEntry { offset: 5_050, position: 50_000 }));
    index.entries.release(&partition_dir).unwrap();
    let mut reloaded = OffsetIndex::new(50, Suffix::OffsetIndex);
    reloaded.load(&partition_dir).unwrap();
    assert_eq!(reloaded.last(), Some(OffsetEntry { offset: 5_050, position: 50_000 }));
}

#[test]
fn rejects_corrupt_indexes() {
    let partition_dir = partition_dir();
    let preallocated = unhex("000000040000000000000013000012670000000000000000");
    let unordered = unhex("00000013000012670000000400001300");
    for bad in [&preallocated[..], &unordered, &[1, 2, 3], &unhex("ffffffff00000000")] {
        store(&partition_dir, "00000000000000001000.index", bad);
        let loaded = OffsetIndex::new(1000, Suffix::OffsetIndex).load(&partition_dir);
        assert!(matches!(loaded, Err(IndexError::Corrupt { .. })), "{bad:?}");
    }
    store(
        &partition_dir,
        "00000000000000001000.timeindex",
        &unhex("0000018bcfe5680000000004000000000000000000000000"),
    );
    let loaded = TimeIndex::new(1000, Suffix::TimeIndex).load(&partition_dir);
    assert!(matches!(loaded, Err(IndexError::Corrupt { .. })));
}

#[test]
fn torn_index_keeps_valid_prefix() {
    let partition_dir = partition_dir();
    let torn = unhex("0000000400000000000000130000126700000000000000000000");
    store(&partition_dir, "00000000000000001000.index", &torn);
    let mut index = OffsetIndex::new(1000, Suffix::OffsetIndex);
    index.keep_below(&partition_dir, 2000).unwrap();
    assert_eq!(index.last(), Some(OffsetEntry { offset: 1019, position: 4711 }));
    assert_eq!(content(&partition_dir, "00000000000000001000.index").len(), 16);
    index.keep_below(&partition_dir, 1010).unwrap();
    assert_eq!(index.last(), Some(OffsetEntry { offset: 1004, position: 0 }));
}

#[test]
fn rolls_back_short_write() {
    let disk = SimDisk::new(0);
    disk.create_dir(Path::new(DIR)).unwrap();
    let partition_dir = PartitionDir::new(Arc::new(disk.clone()), PathBuf::from(DIR));
    let mut index = TxnIndex::new(1000);
    let txn = AbortedTxn { producer_id: 7, first_offset: 0, last_offset: 1, last_stable_offset: 2 };
    index.push(&partition_dir, txn).unwrap();
    // The simulated disk has no short writes, so write the partial entry directly.
    store(&partition_dir, "00000000000000001000.txnindex", &[1; 20]);
    disk.inject(Fault { operation: "write", path: "", after: 0, times: 1, kind: FaultKind::Full });
    assert!(index.entries.write(&partition_dir).unwrap_err().is_full());
    assert_eq!(content(&partition_dir, "00000000000000001000.txnindex").len(), 0);

    index.entries.write(&partition_dir).unwrap();
    assert_eq!(content(&partition_dir, "00000000000000001000.txnindex").len(), 34);
}
