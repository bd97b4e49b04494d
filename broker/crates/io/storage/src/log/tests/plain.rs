//! Append, read, roll, reopen.

use super::*;

#[test]
fn appended_batches_are_read_back() {
    let dir = tempfile::tempdir().unwrap();
    let log = open_real(options(dir.path().join("topic-0")));
    let first = append(&log, batch(3, 100));
    assert_eq!((first.first_offset, first.last_offset, first.log_end_offset), (0, 2, 3));
    append(&log, batch(2, 200));
    assert_eq!(read_all(&log, 0), [(0, 2), (3, 4)]);
    assert_eq!(read_all(&log, 4), [(3, 4)]);
    let epoch = log.latest_epoch().unwrap();
    assert_eq!((epoch.epoch, epoch.start_offset), (0, 0));
}

#[test]
fn reopens_closed_log() {
    let dir = tempfile::tempdir().unwrap();
    let options = options(dir.path().join("topic-0"));
    let log = open_real(options.clone());
    let all: Vec<_> = (0..40).map(|n| append(&log, batch(3, 100 * n))).collect();
    log.roll(5_000).unwrap();
    append(&log, batch(1, 9_000));
    log.close().unwrap();
    let log = open_real(options);
    assert_eq!(log.end_offset(), 121);
    assert_eq!(log.recovery_point(), 121);
    let read = read_all(&log, 0);
    assert_eq!(read.len(), 41);
    assert!(all.iter().zip(&read).all(|(a, b)| (a.first_offset, a.last_offset) == *b));
    assert_eq!(append(&log, batch(1, 9_100)).first_offset, 121);
}

#[test]
fn reads_obey_bounds() {
    let disk = SimDisk::new(1);
    let log = open_sim(&disk, options("/d/topic-0"));
    for _ in 0..5 {
        append(&log, batch(2, 50));
    }
    let size = append(&log, batch(2, 50)).bytes;
    let size = usize::try_from(size).unwrap();
    let read = |offset, max_bytes, upper, min_one| {
        let request = ReadRequest { offset, max_bytes, upper, min_one, aborted: false };
        log.read(&request).map(|r| r.range.map_or((0, 0), |r| (r.position(), r.len())))
    };
    assert_eq!(read(0, usize::MAX, 12, true).unwrap(), (0, 6 * size));
    assert_eq!(read(3, usize::MAX, 12, true).unwrap(), (size as u64, 5 * size));
    assert_eq!(read(0, usize::MAX, 4, true).unwrap(), (0, 2 * size));
    assert_eq!(read(0, size + 1, 12, true).unwrap(), (0, size + 1));
    assert_eq!(read(0, 1, 12, true).unwrap(), (0, size));
    assert_eq!(read(0, 1, 12, false).unwrap(), (0, 0));
    assert_eq!(read(12, 100, 12, true).unwrap(), (0, 0));
    assert_eq!(read(6, 100, 4, true).unwrap(), (0, 0));
    assert!(matches!(read(13, 100, 12, true), Err(ReadError::OutOfRange { .. })));
    assert!(matches!(read(-1, 100, 12, true), Err(ReadError::OutOfRange { .. })));
}

#[test]
fn read_is_final_only_in_closed_segment() {
    let disk = SimDisk::new(1);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(2, 50));
    append(&log, batch(2, 50));
    let is_final = |offset, upper| {
        let max_bytes = usize::MAX;
        let request = ReadRequest { offset, max_bytes, upper, min_one: true, aborted: false };
        log.read(&request).unwrap().is_final
    };
    assert!(!is_final(0, 4));
    log.roll(5_000).unwrap();
    assert!(is_final(0, 4));
    assert!(!is_final(0, 2), "the segment is not fully readable yet");
    append(&log, batch(2, 50));
    assert!(is_final(2, 6) && !is_final(4, 6) && !is_final(6, 6));
}

#[test]
fn polling_at_log_end_keeps_log_idle() {
    let log = open_sim(&SimDisk::new(1), options("/log"));
    append(&log, batch(1, 0));
    assert!(!log.release_if_idle().unwrap(), "log should not be idle after an append");
    let request =
        ReadRequest { offset: 1, max_bytes: 300, upper: 1, min_one: true, aborted: false };
    assert!(log.read(&request).unwrap().range.is_none());
    assert!(log.release_if_idle().unwrap(), "log should be idle and unsynced");
}

#[test]
fn max_timestamp_ignores_deleted_records() {
    let log = open_sim(&SimDisk::new(1), options("/log"));
    append(&log, batch(1, 900));
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for timestamp in [800, 700, 100] {
        builder.append(timestamp, None, None);
    }
    append(&log, builder.build());
    log.roll(1_000).unwrap();
    append(&log, batch(1, 200));
    for (start, newest) in [(1, Some(1)), (2, Some(2)), (3, Some(4)), (4, Some(4)), (5, None)] {
        log.increment_start_offset(start).unwrap();
        assert_eq!(log.max_timestamp().unwrap().map(|it| it.offset), newest, "from {start}");
    }
}
