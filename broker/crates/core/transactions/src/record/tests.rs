use super::*;

fn hex(bytes: &Bytes) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn value() -> TransactionValue {
    TransactionValue {
        producer_id: 7,
        producer_epoch: 4,
        timeout_ms: 60_000,
        status: 3,
        partitions: Some(vec![TransactionPartitions { topic: "t".into(), partitions: vec![2] }]),
        last_update_ms: 5,
        started_ms: 3,
        ..TransactionValue::default()
    }
}

#[test]
fn transaction_matches_kafka_bytes() {
    let record = encode("app", 0, &value()).unwrap();
    assert_eq!(hex(&record.key), "00000003617070");
    let expected = "0000 0000000000000007 0004 0000ea60 03 00000001 0001 74 00000001 00000002 \
                    0000000000000005 0000000000000003";
    assert_eq!(hex(&record.value.unwrap()), expected.replace(' ', ""));
}

#[test]
fn version_1_encodes_non_default_tagged_fields() {
    let value = TransactionValue { next_producer_id: 9, client_transaction_version: 2, ..value() };
    let record = encode("app", 1, &value).unwrap();
    let expected = "0001 0000000000000007 0004 0000ea60 03 02 02 74 02 00000002 00 \
                    0000000000000005 0000000000000003 02 01 08 0000000000000009 02 02 0002";
    assert_eq!(hex(record.value.as_ref().unwrap()), expected.replace(' ', ""));
    let decoded = decode(record.key, record.value).unwrap();
    assert_eq!(decoded, Decoded { transactional_id: "app".into(), value: Some((1, value)) });
}

#[test]
fn rejects_unknown_types_and_versions() {
    let record = encode("app", 1, &value()).unwrap();
    let later = [&[0, 2], &record.value.unwrap()[2..]].concat();
    assert_eq!(decode(record.key, Some(later.into())), Err(RecordError::Unknown));
    assert_eq!(decode(Bytes::from_static(&[0, 1, 0, 0]), None), Err(RecordError::Unknown));
}

/// `RecordOracle.java` in `barnabas-coordinators` generates and describes the samples.
#[test]
fn reads_and_writes_every_kafka_record() {
    let bytes = |text: &str| -> Bytes {
        let byte = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
        (0..text.len()).step_by(2).map(byte).collect()
    };
    for line in include_str!("kafka.txt").lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let record = Record { key: bytes(words[1]), value: Some(bytes(words[2])) };
        let decoded = decode(record.key.clone(), record.value.clone()).expect(line);
        let (version, value) = decoded.value.unwrap();
        assert_eq!(encode(&decoded.transactional_id, version, &value), Ok(record), "{line}");
    }
}
