//! Bytes that the Java classes of Apache Kafka 4.3.1 wrote.

use super::*;

fn bytes(hex: &str) -> Bytes {
    let digits: Vec<u8> =
        hex.chars().map(|digit| digit.to_digit(16).unwrap().try_into().unwrap()).collect();
    digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect::<Vec<u8>>().into()
}

fn key() -> ShareKey {
    let topic_id = "3s9oQZTES4mPlexVPLo_XA".parse().unwrap();
    ShareKey { group_id: "g".to_owned(), topic_id, partition: 2 }
}

fn check(change: &StateRecord, key_hex: &str, value_hex: Option<&str>) {
    let record = Record { key: bytes(key_hex), value: value_hex.map(bytes) };
    assert_eq!(encode(&key(), change).as_ref(), Ok(&record));
    assert_eq!(decode(record.key, record.value), Ok((key(), change.clone())));
}

#[test]
fn records_match_kafka_bytes() {
    let batch =
        StateBatch { first_offset: 6, last_offset: 9, delivery_state: 2, delivery_count: 1 };
    let snapshot = Snapshot {
        snapshot_epoch: 1,
        state_epoch: 2,
        leader_epoch: 3,
        start_offset: 5,
        delivery_complete_count: 4,
        created_ms: 1_000,
        last_write_ms: 2_000,
        state_batches: vec![batch],
    };
    let snapshot_key = "0000000167decf684194c44b898f95ec553cba3f5c00000002";
    let value = "0000000000010000000200000003000000000000000500000000000003e800000000000007d002\
                 000000000000000600000000000000090200010001000400000004";
    check(&StateRecord::Snapshot(snapshot), snapshot_key, Some(value));
    check(&StateRecord::Removed, snapshot_key, None);
    let update = Update {
        snapshot_epoch: 1,
        leader_epoch: 3,
        start_offset: -1,
        delivery_complete_count: -1,
        state_batches: vec![StateBatch { delivery_state: 0, delivery_count: 2, ..batch }],
    };
    let value = "00000000000100000003ffffffffffffffff02000000000000000600000000000000090000020000";
    let update_key = "0001000167decf684194c44b898f95ec553cba3f5c00000002";
    check(&StateRecord::Update(update), update_key, Some(value));
}

#[test]
fn rejects_unknown_and_malformed_records() {
    let valid_key = encode(&key(), &StateRecord::Removed).unwrap().key;
    assert_eq!(decode(bytes("0007"), None), Err(RecordError::Unknown));
    assert_eq!(decode(valid_key.clone(), Some(bytes("0001"))), Err(RecordError::Unknown));
    assert!(matches!(decode(valid_key, Some(bytes("000000"))), Err(RecordError::Malformed(_))));
}

/// `RecordOracle.java` in `barnabas-coordinators` generates and describes the samples.
#[test]
fn reads_and_writes_every_kafka_record() {
    for line in include_str!("kafka.txt").lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let record = Record { key: bytes(words[1]), value: Some(bytes(words[2])) };
        let (key, change) = decode(record.key.clone(), record.value.clone()).expect(line);
        assert_eq!(encode(&key, &change), Ok(record), "{line}");
    }
}
