use super::*;
use crate::batch::RecordBatch;
use crate::builder::{BatchBuilder, BatchOptions, ProducerFields};
use crate::compression::zstandard::tests::streamed;
use proptest::prelude::*;

const NOW: i64 = 1_700_000_000_000;

fn builder(options: BatchOptions) -> BatchBuilder {
    let mut builder = BatchBuilder::new(options);
    for index in 0..10 {
        builder.append(NOW - index, Some(b"k"), Some(b"value value value"));
    }
    builder
}

fn bytes() -> Bytes {
    builder(BatchOptions::default()).build().to_bytes()
}

/// The batch with a modified header and a valid checksum.
fn changed(change: impl FnOnce(&mut BatchHeader)) -> Bytes {
    let batch = builder(BatchOptions::default()).build();
    let mut header = batch.header();
    change(&mut header);
    EncodedBatch::seal(header, Bytes::copy_from_slice(batch.parts()[1])).to_bytes()
}

fn rejected(bytes: &Bytes) -> ValidationError {
    validate(bytes, &ValidationRules::default(), NOW).unwrap_err()
}

#[test]
fn good_batch_is_kept_verbatim() {
    let bytes = bytes();
    let validated = validate(&bytes, &ValidationRules::default(), NOW).unwrap();
    assert_eq!(validated.batch.to_bytes(), bytes);
    assert_eq!(validated.batch.parts()[1].as_ptr(), bytes[HEADER_LEN..].as_ptr());
    assert_eq!(validated.max_timestamp, NOW);
    assert_eq!(validated.log_append_time, -1);
    assert!(!validated.rewritten);
}

#[test]
fn limits_decompressed_size_of_each_record() {
    let error = |codec, max_decompressed_bytes| {
        let bytes = builder(BatchOptions { codec, ..Default::default() }).build().to_bytes();
        let rules = ValidationRules { max_decompressed_bytes, ..Default::default() };
        validate(&bytes, &rules, NOW).err()
    };
    assert_eq!(error(Codec::Zstd, 23), Some(ValidationError::RecordTooLarge { size: 24, max: 23 }));
    assert_eq!(error(Codec::Zstd, 24), None);
    assert_eq!(error(Codec::None, 1), None);
}

#[test]
fn wrong_max_timestamp_is_corrected() {
    let bytes = changed(|header| header.max_timestamp = 5);
    let validated = validate(&bytes, &ValidationRules::default(), NOW).unwrap();
    let stored = RecordBatch::parse(&validated.batch.to_bytes()).unwrap();
    stored.verify().unwrap();
    assert_eq!(stored.header.max_timestamp, NOW);
}

#[test]
fn log_append_time_is_set_in_place() {
    let rules =
        ValidationRules { timestamp_type: TimestampType::LogAppendTime, ..Default::default() };
    for codec in [Codec::None, Codec::Zstd] {
        let bytes = builder(BatchOptions { codec, ..Default::default() }).build().to_bytes();
        let validated = validate(&bytes, &rules, NOW + 77).unwrap();
        let stored = RecordBatch::parse(&validated.batch.to_bytes()).unwrap();
        stored.verify().unwrap();
        assert_eq!(stored.header.timestamp_type(), TimestampType::LogAppendTime);
        assert_eq!(stored.header.max_timestamp, NOW + 77);
        assert_eq!(validated.log_append_time, NOW + 77);
        assert!(!validated.rewritten);
        let payload = stored.decompress(1 << 20).unwrap();
        assert!(stored.records(&payload).all(|r| r.unwrap().timestamp == NOW + 77));
    }
}

#[test]
fn requires_single_v2_batch() {
    let one = bytes();
    let mut two = one.to_vec();
    two.extend_from_slice(&one);
    assert!(matches!(rejected(&Bytes::from(two)), ValidationError::InvalidBatch(_)));
    assert!(matches!(rejected(&Bytes::new()), ValidationError::InvalidBatch(_)));
    let mut old = one.to_vec();
    old[16] = 1;
    assert!(matches!(rejected(&Bytes::from(old)), ValidationError::InvalidBatch(_)));
}

#[test]
fn wrong_checksum_is_corrupt() {
    let mut broken = bytes().to_vec();
    *broken.last_mut().unwrap() ^= 1;
    let error = rejected(&Bytes::from(broken));
    assert!(matches!(error, ValidationError::Corrupt(BatchError::Crc { .. })));
    let truncated = bytes();
    let error = rejected(&truncated.slice(..truncated.len() - 1));
    assert_eq!(error, ValidationError::Corrupt(BatchError::Truncated));
}

#[test]
fn rejects_invalid_headers() {
    let changes: [fn(&mut BatchHeader); 6] = [
        |header| header.base_offset = 1,
        |header| header.last_offset_delta = 8,
        |header| header.last_offset_delta = -1,
        |header| header.records_count = 0,
        |header| header.attributes |= crate::header::CONTROL_BIT,
        |header| header.producer_id = 3,
    ];
    for change in changes {
        assert!(matches!(rejected(&changed(change)), ValidationError::InvalidBatch(_)));
    }
}

#[test]
fn size_is_checked_before_and_after_recompression() {
    let bytes = bytes();
    let rules = ValidationRules { max_message_bytes: bytes.len() - 1, ..Default::default() };
    let error = validate(&bytes, &rules, NOW).unwrap_err();
    assert_eq!(error, ValidationError::TooLarge { size: bytes.len(), max: bytes.len() - 1 });
    let packed = builder(BatchOptions { codec: Codec::Gzip, ..Default::default() }).build();
    let rules = ValidationRules {
        max_message_bytes: packed.size() + 10,
        codec: Some(Codec::None),
        ..Default::default()
    };
    let error = validate(&packed.to_bytes(), &rules, NOW).unwrap_err();
    assert!(matches!(error, ValidationError::TooLarge { .. }));
}

#[test]
fn rejects_zstd_in_old_produce_versions() {
    let packed = builder(BatchOptions { codec: Codec::Zstd, ..Default::default() }).build();
    let rules = ValidationRules { allow_zstd: false, ..Default::default() };
    let error = validate(&packed.to_bytes(), &rules, NOW).unwrap_err();
    assert_eq!(error, ValidationError::UnsupportedCompression);
}

#[test]
fn compacted_topics_need_keys() {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(NOW, Some(b"k"), None);
    builder.append(NOW, None, Some(b"v"));
    let rules = ValidationRules { compacted: true, ..Default::default() };
    let error = validate(&builder.build().to_bytes(), &rules, NOW).unwrap_err();
    assert_eq!(error, ValidationError::Records(vec![(1, RecordFault::MissingKey)]));
}

#[test]
fn timestamps_are_bounded_on_both_sides() {
    let rules = ValidationRules { before_max_ms: 100, after_max_ms: 50, ..Default::default() };
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for timestamp in [NOW - 100, NOW - 101, NOW + 50, NOW + 51, -1] {
        builder.append(timestamp, None, None);
    }
    let error = validate(&builder.build().to_bytes(), &rules, NOW).unwrap_err();
    let out = |timestamp| {
        let (oldest, newest) = (NOW - 100, NOW + 50);
        RecordFault::TimestampOutOfRange { timestamp, oldest, newest }
    };
    assert_eq!(error, ValidationError::Records(vec![(1, out(NOW - 101)), (3, out(NOW + 51))]));
}

#[test]
fn rejects_invalid_use_of_log_append_time() {
    let claimed = |max_timestamp| {
        changed(|header| {
            header.attributes |= TIMESTAMP_TYPE_BIT;
            header.max_timestamp = max_timestamp;
        })
    };
    let append_time =
        ValidationRules { timestamp_type: TimestampType::LogAppendTime, ..Default::default() };
    for (bytes, rules) in [(claimed(-1), ValidationRules::default()), (claimed(NOW), append_time)] {
        match validate(&bytes, &rules, NOW).unwrap_err() {
            ValidationError::Records(errors) => {
                assert_eq!(errors.len(), 10);
                assert_eq!(errors[0], (0, RecordFault::TimestampType));
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn restores_create_time_of_copied_batch() {
    for codec in [Codec::None, Codec::Gzip, Codec::Lz4, Codec::Snappy, Codec::Zstd] {
        let produced = builder(BatchOptions { codec, ..Default::default() }).build().to_bytes();
        let topic =
            ValidationRules { timestamp_type: TimestampType::LogAppendTime, ..Default::default() };
        let copied = validate(&produced, &topic, NOW + 77).unwrap().batch.to_bytes();
        let validated = validate(&copied, &ValidationRules::default(), NOW + 99).unwrap();
        assert_eq!(validated.batch.to_bytes(), produced, "{codec:?}");
        assert_eq!((validated.max_timestamp, validated.log_append_time), (NOW, -1));
    }
}

#[test]
fn renumbers_sparse_offset_deltas() {
    let mut sparse = Vec::new();
    for delta in [3u8, 9] {
        // length 7: attributes, timestamp delta, offset delta, null key, 1-byte value, no headers
        sparse.extend_from_slice(&[14, 0, 0, delta * 2, 1, 2, b'v', 0]);
    }
    let mut header = builder(BatchOptions::default()).build().header();
    header.records_count = 2;
    header.last_offset_delta = 1;
    let bytes = EncodedBatch::seal(header, Bytes::from(sparse)).to_bytes();
    let validated = validate(&bytes, &ValidationRules::default(), NOW).unwrap();
    assert!(validated.rewritten);
    let stored = RecordBatch::parse(&validated.batch.to_bytes()).unwrap();
    let payload = stored.decompress(1000).unwrap();
    let offsets: Vec<_> = stored.records(&payload).map(|r| r.unwrap().offset).collect();
    assert_eq!(offsets, [0, 1]);
}

proptest! {
    #[test]
    fn recompression_keeps_records_and_producer(from in 0..5usize, to in 0..5usize) {
        let codecs = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
        let producer = ProducerFields { id: 12, epoch: 3, base_sequence: 40 };
        let options = BatchOptions { codec: codecs[from], producer, ..Default::default() };
        let original = RecordBatch::parse(&builder(options).build().to_bytes()).unwrap();
        let rules = ValidationRules { codec: Some(codecs[to]), ..Default::default() };
        let validated = validate(original.bytes(), &rules, NOW).unwrap();
        prop_assert_eq!(validated.rewritten, from != to);
        let stored = RecordBatch::parse(&validated.batch.to_bytes()).unwrap();
        stored.verify().unwrap();
        prop_assert_eq!(stored.header.codec(), Ok(codecs[to]));
        prop_assert_eq!(stored.header.base_sequence, 40);
        let (a, b) = (original.decompress(9999).unwrap(), stored.decompress(9999).unwrap());
        prop_assert_eq!(a, b);
    }

    #[test]
    fn random_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        let _ = validate(&Bytes::from(bytes), &ValidationRules::default(), NOW);
    }

    #[test]
    fn random_records_never_panic(
        records in proptest::collection::vec(any::<u8>(), 0..100),
        count in 1..5i32,
        codec in 0..5i16,
    ) {
        let mut header = builder(BatchOptions::default()).build().header();
        header.records_count = count;
        header.last_offset_delta = count - 1;
        header.attributes = codec;
        let bytes = EncodedBatch::seal(header, Bytes::from(records)).to_bytes();
        let _ = validate(&bytes, &ValidationRules::default(), NOW);
    }
}

#[test]
fn compacted_topic_rejects_batch_too_large_to_clean() {
    let mut builder = BatchBuilder::new(BatchOptions { codec: Codec::Zstd, ..Default::default() });
    builder.append(NOW, Some(b"k"), Some(&vec![0; MAX_COMPACTED_BYTES]));
    let bytes = builder.build().to_bytes();
    validate(&bytes, &ValidationRules::default(), NOW).unwrap();
    let rules = ValidationRules { compacted: true, ..Default::default() };
    let error = validate(&bytes, &rules, NOW).unwrap_err();
    assert_eq!(error, ValidationError::InvalidRecords(BatchError::TooLarge));
}

#[test]
fn stops_at_decode_limits() {
    let limits = DecodeLimits { decompressed: 50_000, rewritten: 1_000, ..DecodeLimits::MAX };
    for (codec, target, size, fits) in [
        (Codec::None, None, 100_000, true),
        (Codec::Zstd, None, 40_000, true),
        (Codec::Zstd, None, 100_000, false),
        (Codec::None, Some(Codec::Lz4), 500, true),
        (Codec::None, Some(Codec::Lz4), 2_000, false),
    ] {
        let mut builder = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
        builder.append(NOW, None, Some(&vec![0; size]));
        let bytes = builder.build().to_bytes();
        let rules = ValidationRules { codec: target, ..ValidationRules::default() };
        let full = validate(&bytes, &rules, NOW).unwrap();
        assert!(full.decoded_bytes.abs_diff(size as u64) < 20);
        let exceeded = ValidationError::InvalidRecords(BatchError::TooLarge);
        assert!(exceeded.exceeds_limits());
        let expected = if fits { Ok(full) } else { Err(exceeded) };
        assert_eq!(validate_with(&bytes, &rules, limits, NOW, &mut ()), expected);
    }
}

#[test]
fn limits_only_the_filled_part_of_a_zstd_window() {
    let limits = DecodeLimits { window: 1 << 20, ..DecodeLimits::MAX };
    let cases: [(&[u32], usize, bool); 4] = [
        (&[27], 1_000_000, true),
        (&[20], 3_000_000, true),
        (&[27], 1_100_000, false),
        (&[10, 27, 10], 3_600_000, false),
    ];
    for (window_logs, size, fits) in cases {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(NOW, None, Some(&vec![0; size]));
        let plain = builder.build();
        let [_, records] = plain.parts();
        let parts = records.chunks(records.len().div_ceil(window_logs.len()));
        let frames = parts.zip(window_logs).flat_map(|(part, log)| streamed(part, *log));
        let header = BatchHeader { attributes: Codec::Zstd.bits(), ..plain.header() };
        let bytes = EncodedBatch::seal(header, frames.collect()).to_bytes();
        let rules = ValidationRules::default();
        let full = validate(&bytes, &rules, NOW).unwrap();
        assert_eq!(full.decoded_bytes, records.len() as u64);
        let exceeded = ValidationError::InvalidRecords(BatchError::WindowTooLarge(1 << 20));
        assert!(exceeded.exceeds_limits());
        let expected = if fits { Ok(full) } else { Err(exceeded) };
        assert_eq!(validate_with(&bytes, &rules, limits, NOW, &mut ()), expected);
    }
}
