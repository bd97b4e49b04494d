//! Logs with records from before Kafka 0.11.

use std::io::IoSlice;
use std::path::Path;

use barnabas_records::{BatchError, Batches};

use super::transactions::{end, transactional};
use super::*;
use crate::disk::{CrashKind, OpenMode};

const DIR: &str = "/data/topic-0";

/// Offset and value.
type Pair = (i64, String);

/// A record of format 1, as `LegacyRecord.write` lays it out.
fn message(offset: i64) -> Vec<u8> {
    let value = format!("message {offset}");
    let mut covered = vec![1, 0];
    covered.extend((1_000 + offset).to_be_bytes());
    covered.extend((-1_i32).to_be_bytes());
    covered.extend(i32::try_from(value.len()).unwrap().to_be_bytes());
    covered.extend(value.as_bytes());
    let mut bytes = offset.to_be_bytes().to_vec();
    bytes.extend(i32::try_from(covered.len() + 4).unwrap().to_be_bytes());
    bytes.extend(crc32(&covered).to_be_bytes());
    bytes.extend(covered);
    bytes
}

fn crc32(bytes: &[u8]) -> u32 {
    !bytes.iter().fold(!0, |crc, byte| {
        (0..8).fold(crc ^ u32::from(*byte), |crc, _| {
            if crc & 1 == 1 { crc >> 1 ^ 0xedb8_8320 } else { crc >> 1 }
        })
    })
}

/// One record of format 2.
fn new_record(offset: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset: offset,
        partition_leader_epoch: 5,
        ..BatchOptions::default()
    });
    builder.append(1_000 + offset, None, Some(format!("message {offset}").as_bytes()));
    builder.build().to_bytes().to_vec()
}

fn write(disk: &SimDisk, name: &str, content: &[u8]) {
    let file = disk.open(&Path::new(DIR).join(name), OpenMode::Truncate).unwrap();
    file.write_at(&[IoSlice::new(content)], 0).unwrap();
    file.sync().unwrap();
}

/// Segments at 0, 10 and 20; the format changed within the second one. Offset 3 is compacted.
fn legacy_disk() -> SimDisk {
    let disk = SimDisk::new(0);
    disk.create_dir(Path::new(DIR)).unwrap();
    let bytes = |offsets: std::ops::Range<i64>| -> Vec<u8> {
        let format = |offset| if offset < 15 { message(offset) } else { new_record(offset) };
        offsets.filter(|offset| *offset != 3).flat_map(format).collect()
    };
    for base in [0, 10, 20] {
        write(&disk, &format!("{base:020}.log"), &bytes(base..base + 10));
        write(&disk, &format!("{base:020}.index"), &[]);
        write(&disk, &format!("{base:020}.timeindex"), &[]);
    }
    write(&disk, "leader-epoch-checkpoint", b"0\n1\n5 15\n");
    for dir in ["/", "/data", DIR] {
        disk.sync_dir(Path::new(dir)).unwrap();
    }
    disk
}

fn open(disk: &SimDisk, clean_shutdown: bool) -> Result<Log, LogError> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    Log::open(&disk, OpenOptions { clean_shutdown, recovery_point: 25, ..options(DIR) })
}

fn records(log: &Log) -> Vec<Pair> {
    let (mut offset, end) = (0, log.end_offset());
    let mut found = Vec::new();
    while offset < end {
        let request =
            ReadRequest { offset, max_bytes: 200, upper: end, min_one: true, aborted: false };
        let bytes = log.read(&request).unwrap().range.unwrap().read().unwrap();
        for batch in Batches::new(bytes) {
            let batch = batch.unwrap();
            let payload = batch.decompress(4_096).unwrap();
            for record in batch.records(&payload).map(Result::unwrap) {
                assert_eq!(record.timestamp, 1_000 + record.offset);
                let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
                found.push((record.offset, value));
            }
            offset = batch.header.next_offset();
        }
    }
    found
}

fn expected(end: i64) -> Vec<Pair> {
    let offsets = (0..end).filter(|offset| *offset != 3);
    offsets.map(|offset| (offset, format!("message {offset}"))).collect()
}

#[test]
fn converts_legacy_messages() {
    let disk = legacy_disk();
    let log = open(&disk, true).unwrap();
    assert_eq!(records(&log), expected(30));
    assert_eq!(log.offset_for_timestamp(1_012).unwrap().unwrap().offset, 12);
    let epochs: Vec<_> = log.epochs().iter().map(|it| (it.epoch, it.start_offset)).collect();
    assert_eq!(epochs, [(0, 0), (5, 15)]);
    log.close().unwrap();
    let file = Path::new(DIR).join("00000000000000000000.log");
    let before = disk.metadata(&file).unwrap();
    assert_eq!(records(&open(&disk, true).unwrap()), expected(30));
    assert_eq!(disk.metadata(&file).unwrap(), before, "segment should be converted only once");
}

#[test]
fn conversion_preserves_aborted_transactions() {
    let name = |suffix| format!("{:020}.{suffix}", 0);
    for removed in [&[][..], &["index", "timeindex", "txnindex"]] {
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, options(DIR));
        let replaced = append(&log, batch(2, 50)).bytes;
        append(&log, transactional(1, 0));
        end(&log, 1, true);
        let expected = log.aborted_transactions(0, 4).unwrap();
        assert_eq!(expected.len(), 1);
        log.close().unwrap();
        let file = disk.open(&Path::new(DIR).join(name("log")), OpenMode::Read).unwrap();
        let mut tail = vec![0; usize::try_from(file.size().unwrap() - replaced).unwrap()];
        file.read_at(&mut tail, replaced).unwrap();
        write(&disk, &name("log"), &[message(0), message(1), tail].concat());
        write(&disk, "leader-epoch-checkpoint", b"0\n1\n0 2\n");
        for suffix in removed {
            disk.remove_file(&Path::new(DIR).join(name(suffix))).unwrap();
        }

        let log = open(&disk, true).unwrap();
        assert_eq!(read_all(&log, 0), [(0, 1), (2, 2), (3, 3)]);
        assert_eq!(log.aborted_transactions(0, 4).unwrap(), expected, "without {removed:?}");
    }
}

#[test]
fn conversion_survives_every_crash_point() {
    let mut step = 1;
    loop {
        let disk = legacy_disk();
        disk.crash_at(disk.operations() + step);
        let is_done = open(&disk, true).is_ok() && !disk.crashed();
        for kind in [CrashKind::Kill, CrashKind::Power] {
            let disk = disk.restart(kind, step);
            let log = open(&disk, false).unwrap();
            assert_eq!(records(&log), expected(30), "step {step}, {kind:?}");
            assert_eq!(log.epochs().len(), 2, "step {step}, {kind:?}");
        }
        if is_done {
            break;
        }
        step += 1;
    }
    assert!(step > 10, "{step} steps");
}

#[test]
fn truncates_torn_tail_but_rejects_corruption() {
    let disk = legacy_disk();
    let torn = [message(20), message(21), message(22)[..30].to_vec()].concat();
    write(&disk, "00000000000000000020.log", &torn);
    write(&disk, "leader-epoch-checkpoint", b"0\n0\n");
    let options = OpenOptions { clean_shutdown: false, recovery_point: 21, ..options(DIR) };
    assert_eq!(records(&open_sim(&disk, options)), expected(22));

    let disk = legacy_disk();
    let mut corrupt = message(0);
    corrupt[30] ^= 1;
    write(&disk, "00000000000000000000.log", &[corrupt, message(1)].concat());
    for clean in [true, false] {
        let rejected = open(&disk, clean).map(drop);
        let Err(LogError::Corrupt { position: 0, reason: BatchError::Crc { .. }, .. }) = rejected
        else {
            panic!("{rejected:?}");
        };
    }
}
