use super::*;
use crate::batch::{EncodedBatch, RecordBatch};

/// As `MemoryRecordsBuilder` of Apache Kafka wrote them: offsets 7, 8 and 11, values `a` to `c`,
/// keys null, timestamps 1000, 2000 and 3000 in format 1.
const VECTORS: [(i8, Codec, &str); 6] = [
    (
        0,
        Codec::None,
        "00000000000000070000000f51df3a320000ffffffff000000016100000000000000080000000fc8\
         d66b880000ffffffff0000000162000000000000000b0000000fbfd15b1e0000ffffffff00000001\
         63",
    ),
    (
        0,
        Codec::Snappy,
        "000000000000000b000000623a7f8b2a0002ffffffff0000005482534e4150505900000000010000\
         00010000004051000009014c070000000f51df3a320000ffffffff0000000161091a040008011b0c\
         c8d66b88191b00620d1b000b011b38bfd15b1e0000ffffffff0000000163",
    ),
    (
        0,
        Codec::Lz4,
        "000000000000000b0000005eb515243e0003ffffffff0000005004224d1860401a41000000120001\
         00f205070000000f51df3a320000ffffffff00000001611a002000081b0046c8d66b881b0013621b\
         00100b1b00f000bfd15b1e0000ffffffff000000016300000000",
    ),
    (
        1,
        Codec::None,
        "0000000000000007000000178a65e96d010000000000000003e8ffffffff00000001610000000000\
         00000800000017d8910999010000000000000007d0ffffffff0000000162000000000000000b0000\
         001767bcef4c01000000000000000bb8ffffffff0000000163",
    ),
    (
        1,
        Codec::Snappy,
        "000000000000000b00000076246316cd01020000000000000bb8ffffffff0000006082534e415050\
         590000000001000000010000004c690000190114178a65e96d010d102803e8ffffffff0000000161\
         0d12011a1017d8910999010901010407d011230062010f2c000000040000001767bcef4c1123280b\
         b8ffffffff0000000163",
    ),
    (
        1,
        Codec::Lz4,
        "000000000000000b00000072b227db8d01030000000000000bb8ffffffff0000005c04224d186040\
         824d0000001600010063178a65e96d011000b303e8ffffffff00000001611200001a005017d89109\
         9909000002002407d0230010620f00c4000000040000001767bcef4c2300b00bb8ffffffff000000\
         016300000000",
    ),
];

fn bytes(hex: &str) -> Bytes {
    let digit = |at: usize| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
    (0..hex.len()).step_by(2).map(digit).collect::<Vec<_>>().into()
}

/// Offset, timestamp and value of each record.
fn records(batches: &[EncodedBatch]) -> Vec<(i64, i64, Vec<u8>)> {
    let mut found = Vec::new();
    for batch in batches {
        let batch = RecordBatch::parse(&batch.to_bytes()).unwrap();
        batch.verify().unwrap();
        let payload = batch.decompress(1_000).unwrap();
        for record in batch.records(&payload).map(Result::unwrap) {
            found.push((record.offset, record.timestamp, record.value.unwrap().to_vec()));
        }
    }
    found
}

fn convert(mut rest: Bytes) -> Result<Vec<EncodedBatch>, BatchError> {
    let mut converter = MessageConverter::new(1_000);
    let mut batches = Vec::new();
    while !rest.is_empty() {
        let size = Frame::parse(&rest)?.size;
        batches.extend(converter.add(&Message::parse(&rest)?, 3)?);
        rest.advance(size);
    }
    batches.extend(converter.finish());
    Ok(batches)
}

#[test]
fn converts_messages_to_batch_with_same_codec() {
    for (magic, codec, vector) in VECTORS {
        let batches = convert(bytes(vector)).unwrap();
        assert_eq!(batches.len(), 1, "{magic} {codec:?}");
        let header = batches[0].header();
        assert_eq!((header.codec(), header.partition_leader_epoch), (Ok(codec), 3));
        assert_eq!((header.base_offset, header.last_offset()), (7, 11));
        let time = |ms| if magic == 0 { -1 } else { ms };
        let expected = [(7, time(1_000), "a"), (8, time(2_000), "b"), (11, time(3_000), "c")];
        let expected = expected.map(|(offset, ms, value)| (offset, ms, value.into()));
        assert_eq!(records(&batches), expected, "{magic} {codec:?}");
    }
}

#[test]
fn rejects_corrupt_messages() {
    for (_, codec, vector) in VECTORS {
        let good = bytes(vector);
        for at in 0..good.len() {
            let mut bad = good.to_vec();
            bad[at] ^= 0x55;
            let (changed, truncated) = (convert(bad.into()), convert(good.slice(..at)));
            // The checksum excludes the offset, and uncompressed vectors contain three offsets.
            if codec != Codec::None && at >= 8 {
                assert!(changed.is_err() && truncated.is_err(), "{codec:?}, byte {at}");
            }
        }
    }
}

#[test]
fn bounds_batch_size_and_preserves_log_append_time() {
    let message = |offset: i64, timestamp: i64| Message {
        offset,
        timestamp,
        magic: 1,
        attributes: TIMESTAMP_TYPE_BIT,
        key: None,
        value: Some(Bytes::from(vec![7; 1_000])),
    };
    let mut converter = MessageConverter::new(0);
    let mut batches = Vec::new();
    for offset in 0..60 {
        batches.extend(converter.add(&message(offset, 5 + offset / 40), 0).unwrap());
    }
    let late = converter.add(&message(3, 6), 0);
    assert!(matches!(late, Err(BatchError::MalformedRecord(_))), "{late:?}");
    batches.extend(converter.finish());
    let times: Vec<_> = records(&batches).iter().map(|(_, timestamp, _)| *timestamp).collect();
    assert_eq!(times, [vec![5; 40], vec![6; 20]].concat());
    assert!(batches.iter().all(|batch| batch.size() < 18_000), "{}", batches.len());
    assert!(batches.len() < 8, "{}", batches.len());
}
