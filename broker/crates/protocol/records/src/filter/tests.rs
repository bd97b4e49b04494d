use super::*;
use crate::batch::RecordBatch;
use crate::builder::{BatchBuilder, BatchOptions, ProducerFields};
use crate::compression::Codec;

const HORIZON: DeleteHorizon = DeleteHorizon { at_ms: 90_000, always: false };

/// Records `k0` to `k4` at 1000 to 1004 ms; the fourth is a tombstone.
fn batch(codec: Codec) -> RecordBatch {
    let producer = ProducerFields { id: 7, epoch: 2, base_sequence: 40 };
    let options = BatchOptions { codec, producer, base_offset: 100, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    for number in 0..5 {
        let key = format!("k{number}");
        let value = (number != 3).then_some(&b"a value that is a little longer"[..]);
        builder.append_with_headers(1_000 + number, Some(key.as_bytes()), value, &[(b"h", None)]);
    }
    RecordBatch::parse(&builder.build().to_bytes()).unwrap()
}

fn retain(batch: &RecordBatch, horizon: DeleteHorizon, keep: &[i64]) -> Filtered {
    let plain = batch.decompress(1 << 20).unwrap();
    filter(&batch.header, &plain, horizon, |record| keep.contains(&record.offset)).unwrap()
}

fn rewritten(filtered: Filtered) -> RecordBatch {
    let Filtered::Rewritten(batch) = filtered else { panic!("{filtered:?}") };
    let batch = RecordBatch::parse(&batch.to_bytes()).unwrap();
    batch.verify().unwrap();
    batch
}

/// Offset, timestamp, key and whether there is a value.
fn records(batch: &RecordBatch) -> Vec<(i64, i64, String, bool)> {
    let plain = batch.decompress(1 << 20).unwrap();
    let describe = |record: Record<'_>| {
        assert_eq!(record.headers().count(), 1);
        let key = String::from_utf8(record.key.unwrap().to_vec()).unwrap();
        (record.offset, record.timestamp, key, record.value.is_some())
    };
    batch.records(&plain).map(|record| describe(record.unwrap())).collect()
}

#[test]
fn preserves_offsets_and_sequences() {
    for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let before = batch(codec);
        let after = rewritten(retain(&before, HORIZON, &[101, 102]));
        assert_eq!(
            records(&after),
            [(101, 1_001, "k1".to_owned(), true), (102, 1_002, "k2".to_owned(), true)]
        );
        let header = after.header;
        assert_eq!((header.base_offset, header.next_offset()), (100, 105));
        assert_eq!((header.base_sequence, header.last_sequence()), (40, 44));
        assert_eq!((header.max_timestamp, header.codec()), (1_002, Ok(codec)));
        assert_eq!(header.delete_horizon_ms(), None);
    }
}

#[test]
fn sets_delete_horizon_once() {
    let all = [100, 101, 102, 103, 104];
    let before = batch(Codec::Lz4);
    let first = rewritten(retain(&before, HORIZON, &all));
    assert_eq!(first.header.delete_horizon_ms(), Some(90_000));
    assert_eq!(records(&first), records(&before), "timestamps are the same");
    let later = DeleteHorizon { at_ms: 120_000, always: false };
    assert_eq!(retain(&first, later, &all), Filtered::Unchanged);
    let fewer = rewritten(retain(&first, later, &[103, 104]));
    assert_eq!(fewer.header.delete_horizon_ms(), Some(90_000));
    assert_eq!(records(&fewer), records(&before)[3..]);
}

#[test]
fn sets_horizon_without_tombstones_only_if_forced() {
    let before = rewritten(retain(&batch(Codec::None), HORIZON, &[100, 104]));
    assert_eq!(retain(&before, HORIZON, &[100, 104]), Filtered::Unchanged);
    let always = DeleteHorizon { always: true, ..HORIZON };
    let marked = rewritten(retain(&before, always, &[100, 104]));
    assert_eq!(marked.header.delete_horizon_ms(), Some(90_000));
    assert_eq!(retain(&before, always, &[]), Filtered::Nothing);
}

#[test]
fn empty_batch_keeps_offsets_and_sequences() {
    let before = batch(Codec::Zstd);
    let after = RecordBatch::parse(&emptied(&before.header).to_bytes()).unwrap();
    after.verify().unwrap();
    let header = after.header;
    assert_eq!((header.size(), header.records_count), (crate::HEADER_LEN, 0));
    assert_eq!((header.next_offset(), header.last_sequence()), (105, 44));
    assert_eq!((header.base_timestamp, header.max_timestamp), (-1, 1_004));
    assert_eq!(header.codec(), Ok(Codec::None));
    assert_eq!(emptied(&header), EncodedBatch::from(&after), "should be idempotent");
}
