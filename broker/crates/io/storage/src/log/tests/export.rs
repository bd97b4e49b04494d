//! Exported slices and their indexes.

use std::path::Path;

use bytes::Bytes;

use super::transactions::{end, transactional};
use super::*;
use crate::slice::{SliceIndex, SliceIndexError};

pub(super) const DIR: &str = "/d/topic-0";

fn request(from: i64, until: i64) -> ExportRequest<'static> {
    ExportRequest { from, until, max_bytes: u64::MAX, previous: None }
}

pub(super) fn export(log: &Log, from: i64, until: i64) -> LogSlice {
    log.export(&request(from, until)).unwrap().unwrap()
}

fn base_offsets(bytes: Bytes) -> Vec<i64> {
    barnabas_records::Batches::new(bytes).map(|it| it.unwrap().header.base_offset).collect()
}

/// Twelve offsets of overlapping transactions in three segments, with the producer state after
/// each offset. Producer 1 aborts at offsets 2, 6 and 10.
fn transactions(disk: &SimDisk) -> (Log, Vec<Vec<crate::ProducerEntry>>) {
    let options = OpenOptions { marker: Some(crate::Marker::from_random(1)), ..options(DIR) };
    let (log, mut states) = (open_sim(disk, options), Vec::new());
    for offset in 0..12 {
        let id = i64::from(1 + offset % 2);
        if offset % 4 < 2 {
            append(&log, transactional(id, offset / 4));
        } else {
            end(&log, id, id == 1);
        }
        states.push(log.producers());
        if offset % 5 == 4 {
            log.roll(1_000).unwrap();
        }
    }
    (log, states)
}

#[test]
fn every_range_has_its_batches_aborts_and_producers() {
    let (log, states) = transactions(&SimDisk::new(0));
    for (until, producers) in (1..).zip(&states) {
        for from in 0..until {
            let slice = export(&log, from, until);
            let (index, bytes) = (&slice.index, slice.read(0, usize::MAX).unwrap());
            assert_eq!((index.base_offset, index.end_offset), (from, until));
            assert_eq!(
                [bytes.len() as u64, log.size_between(from, until).unwrap()],
                [index.size; 2]
            );
            assert!(base_offsets(bytes).into_iter().eq(from..until));
            let markers = index.aborted.iter().map(|txn| txn.last_offset);
            assert!(markers.eq((from..until).filter(|offset| offset % 4 == 2)));
            assert_eq!(&index.producers, producers, "{from}..{until}");
            assert_eq!(&SliceIndex::decode(&index.encode()).unwrap(), index);
            let chained = ExportRequest { previous: Some(index), ..request(until, 12) };
            let next = log.export(&chained).unwrap().map(|it| it.index.producers);
            assert_eq!(next.as_ref(), states.last().filter(|_| until < 12));
        }
    }
}

#[test]
fn exports_only_whole_batches() {
    let log = open_sim(&SimDisk::new(0), options(DIR));
    for epoch in 0..3 {
        log.append_as_leader(&[batch(10, 50)], epoch, Origin::Client, 1_000).unwrap();
    }
    let slice = export(&log, 15, 25);
    assert_eq!((slice.index.base_offset, slice.index.end_offset), (15, 20));
    assert_eq!(base_offsets(slice.read(0, usize::MAX).unwrap()), [10]);
    assert_eq!(slice.index.epochs, log.epochs()[..2]);
    assert_eq!(slice.index.own_epochs(), [crate::EpochEntry { epoch: 1, start_offset: 15 }]);
    assert!(log.export(&request(10, 15)).unwrap().is_none());
    let limited = log.export(&ExportRequest { max_bytes: 1, ..request(0, 30) });
    assert_eq!(limited.unwrap().unwrap().index.end_offset, 10);
}

#[test]
fn covers_compaction_gaps() {
    let log = open_sim(&SimDisk::new(0), options(DIR));
    append(&log, batch(1, 50));
    let mut later = batch(1, 50).to_bytes().to_vec();
    later[..8].copy_from_slice(&9_i64.to_be_bytes());
    log.append_as_follower(&later.into(), 0, 1_000).unwrap();
    assert_eq!(export(&log, 0, 5).index.end_offset, 5);
    let empty = SliceIndex::decode(&export(&log, 5, 8).index.encode()).unwrap();
    assert_eq!((empty.end_offset, empty.size, empty.max_timestamp()), (8, 0, -1));
}

#[test]
fn chunks_locate_offsets_and_timestamps() {
    let log = open_sim(&SimDisk::new(0), options(DIR));
    for timestamp in [5, 9, 7, 3, 1] {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(timestamp, None, Some(vec![0; 150 << 10].as_slice()));
        append(&log, builder.build());
        log.roll(1_000).unwrap();
    }
    let slice = export(&log, 0, 5);
    let chunks = slice.index.chunks.iter().map(|it| (it.offset, it.max_timestamp));
    assert!(chunks.eq([(0, 9), (2, 7), (4, 1)]));
    let bytes = slice.index.chunk_bytes(slice.index.chunk_of(3));
    let len = usize::try_from(bytes.end - bytes.start).unwrap();
    assert_eq!(base_offsets(slice.read(bytes.start, len).unwrap()), [2, 3]);
}

#[test]
fn rejects_corrupt_batch() {
    let disk = SimDisk::new(0);
    let (log, _) = transactions(&disk);
    disk.flip_bit(&Path::new(DIR).join("00000000000000000005.log"), 70, 0);
    assert!(matches!(log.export(&request(0, 12)), Err(ReadError::Corrupt { .. })));
}

#[test]
fn scrub_rebuilds_a_transaction_index() {
    let disk = SimDisk::new(0);
    let (log, _) = transactions(&disk);
    log.flush_all().unwrap();
    log.store_list().unwrap();
    log.release().unwrap();
    let path = Path::new(DIR).join("00000000000000000005.txnindex");
    let read = || crate::disk::read_file(&disk, &path, 1 << 10).unwrap();
    let intact = read();
    disk.flip_bit(&path, 9, 0);
    super::damage::scrub(&log);
    assert_eq!(read(), intact);
}

#[test]
fn rejects_damaged_index() {
    let index = export(&transactions(&SimDisk::new(0)).0, 0, 12).index;
    let encoded = index.encode();
    for at in 0..encoded.len() {
        let mut damaged = encoded.to_vec();
        damaged[at] ^= 2;
        assert!(SliceIndex::decode(&damaged).is_err(), "byte {at}");
        assert!(SliceIndex::decode(&encoded[..at]).is_err(), "length {at}");
    }
    assert_eq!(SliceIndex::decode(b"BSLI\0\x02...."), Err(SliceIndexError::Version(2)));
    let inconsistent = SliceIndex { size: 0, ..index }.encode();
    assert_eq!(SliceIndex::decode(&inconsistent), Err(SliceIndexError::Malformed));
}
