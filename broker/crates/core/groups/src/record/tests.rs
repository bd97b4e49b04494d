use barnabas_wire::Uuid;
use bytes::Bytes;

use super::*;

fn hex(bytes: &Bytes) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Decodes hex digits, ignoring other characters.
pub(super) fn bytes(hex: &str) -> Bytes {
    let digits: Vec<u8> = hex.chars().filter_map(|it| it.to_digit(16)).map(|it| it as u8).collect();
    digits.chunks(2).map(|pair| (pair[0] << 4) | pair[1]).collect()
}

fn committed() -> CommittedOffset {
    CommittedOffset {
        offset: 258,
        leader_epoch: 3,
        metadata: "m".into(),
        committed_ms: 1_000,
        expires_ms: None,
        topic_id: Uuid::ZERO,
        origin: crate::OffsetOrigin::Local,
    }
}

#[test]
fn offset_matches_kafka_bytes() {
    let record = offset("g", "t", 7, Some(&committed())).unwrap();
    assert_eq!(hex(&record.key), "0001000167000174 00000007".replace(' ', ""));
    let value = "0004 0000000000000102 00000003 026d 00000000000003e8 00";
    assert_eq!(hex(&record.value.unwrap()), value.replace(' ', ""));
}

#[test]
fn encodes_topic_id_as_tagged_field() {
    let with_id = CommittedOffset { topic_id: Uuid([0xab; 16]), ..committed() };
    let value = offset("g", "t", 7, Some(&with_id)).unwrap().value.unwrap();
    assert!(hex(&value).ends_with(&format!("010010{}", "ab".repeat(16))));
}

#[test]
fn encodes_link_origin_as_tagged_field() {
    let synced = CommittedOffset { origin: crate::OffsetOrigin::Synced, ..committed() };
    let value = offset("g", "t", 7, Some(&synced)).unwrap().value.unwrap();
    let expected = "0004 0000000000000102 00000003 026d 00000000000003e8 01 a09c01 01 01";
    assert_eq!(hex(&value), expected.replace(' ', ""));
}

#[test]
fn encodes_offset_with_expiry_as_v1() {
    let expiring = CommittedOffset { expires_ms: Some(2_000), ..committed() };
    let value = offset("g", "t", 7, Some(&expiring)).unwrap().value.unwrap();
    let expected = "0001 0000000000000102 00016d 00000000000003e8 00000000000007d0";
    assert_eq!(hex(&value), expected.replace(' ', ""));
}

#[test]
fn encodes_group_metadata_as_v3() {
    let metadata = GroupMetadata {
        protocol_type: "consumer".into(),
        generation: 2,
        protocol: Some("range".into()),
        leader: Some("m".into()),
        current_state_timestamp: 5,
        members: vec![MemberMetadata {
            member_id: "m".into(),
            group_instance_id: None,
            client_id: "c".into(),
            client_host: "/h".into(),
            rebalance_timeout: 6,
            session_timeout: 7,
            subscription: Bytes::from_static(b"s"),
            assignment: Bytes::from_static(b"a"),
        }],
    };
    let record = group("g", Some(&metadata)).unwrap();
    assert_eq!(hex(&record.key), "0002000167");
    let expected = "0003 0008636f6e73756d6572 00000002 000572616e6765 00016d 0000000000000005 \
                    00000001 00016d ffff 000163 00022f68 00000006 00000007 0000000173 0000000161";
    assert_eq!(hex(record.value.as_ref().unwrap()), expected.replace(' ', ""));
    let read = decode(record.key, record.value).unwrap();
    assert_eq!(read, Decoded::Group { group: "g".into(), metadata: Some(metadata) });
}

#[test]
fn offset_record_round_trips() {
    let with_id = CommittedOffset { topic_id: Uuid([1; 16]), ..committed() };
    for value in [Some(&with_id), None] {
        let record = offset("g", "t", 7, value).unwrap();
        let expected = Decoded::Offset {
            group: "g".into(),
            topic: "t".into(),
            partition: 7,
            committed: value.cloned(),
        };
        assert_eq!(decode(record.key, record.value).unwrap(), expected);
    }
}

#[test]
fn decodes_legacy_offset_commit() {
    let key = Bytes::from_static(&[0, 0, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 7]);
    let mut value = vec![0, 0];
    value.extend(9_i64.to_be_bytes());
    value.extend([0, 1, b'm']);
    value.extend(1_000_i64.to_be_bytes());
    let Decoded::Offset { committed: Some(read), .. } = decode(key, Some(value.into())).unwrap()
    else {
        panic!("expected an offset commit record");
    };
    assert_eq!((read.offset, read.leader_epoch, read.committed_ms), (9, -1, 1_000));
}

#[test]
fn distinguishes_unknown_from_malformed_records() {
    let newer_group = Bytes::from_static(&[0, 24, 0, 1, b'g']);
    let read = decode(newer_group, Some(Bytes::from_static(&[0, 0, 1, 2]))).unwrap();
    assert_eq!(read, Decoded::Unknown { record_type: 24, version: Some(0) });
    let key = offset("g", "t", 7, None).unwrap().key;
    let newer = decode(key.clone(), Some(Bytes::from_static(&[0, 5, 1]))).unwrap();
    assert_eq!(newer, Decoded::Unknown { record_type: 1, version: Some(5) });
    assert!(decode(key, Some(Bytes::from_static(&[0, 4, 1]))).is_err());
    assert!(decode(Bytes::from_static(&[0]), None).is_err());
}

/// `RecordOracle.java` in `barnabas-coordinators` generates and describes the samples.
#[test]
fn reads_and_writes_every_kafka_record() {
    let rewrite = |key: &str, value: Option<Bytes>| match decode(bytes(key), value)? {
        Decoded::Offset { group: id, topic, partition, committed } => {
            offset(&id, &topic, partition, committed.as_ref())
        }
        Decoded::Group { group: id, metadata } => group(&id, metadata.as_ref()),
        Decoded::Consumer { group: id, record } => consumer(&id, &record),
        Decoded::Share { group: id, record } => share(&id, &record),
        Decoded::Streams { group: id, record } => streams(&id, &record),
        Decoded::Retained { .. } | Decoded::Unknown { .. } => panic!("misread the key {key}"),
    };
    for line in include_str!("kafka.txt").lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let [.., key, value] = words[..] else { panic!("{line}") };
        let expected = Record { key: bytes(key), value: (value != "null").then(|| bytes(value)) };
        assert_eq!(rewrite(words[1], Some(bytes(words[2]))), Ok(expected), "{line}");
        assert_eq!(rewrite(words[1], None), Ok(Record { key: bytes(key), value: None }), "{line}");
    }
}
