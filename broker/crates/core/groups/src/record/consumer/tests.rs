//! Golden bytes written by Apache Kafka 4.3.1.

use std::collections::BTreeMap;

use barnabas_wire::Uuid;
use bytes::Bytes;

use super::*;
use crate::assignment::MemberState;
use crate::record::decode;
use crate::record::tests::bytes;

const TOPIC: Uuid = Uuid([7; 16]);

/// Asserts that the record and its tombstone round-trip through the given bytes.
fn check(record: &ConsumerRecord, key: &str, value: &str) {
    let written = consumer("g", record).unwrap();
    assert_eq!(written, Record { key: bytes(key), value: Some(bytes(value)) });
    let read = decode(written.key.clone(), written.value).unwrap();
    assert_eq!(read, Decoded::Consumer { group: "g".to_owned(), record: record.clone() });
    let Decoded::Consumer { record, .. } = decode(written.key, None).unwrap() else {
        panic!("expected a consumer group record");
    };
    assert!(record.is_tombstone());
    assert_eq!(consumer("g", &record).unwrap(), Record { key: bytes(key), value: None });
}

#[test]
fn group_records_match_kafka_bytes() {
    let epoch = GroupEpoch { epoch: 5, metadata_hash: 258 };
    let value = "0000 00000005 010008 0000000000000102";
    check(&ConsumerRecord::Group(Some(epoch)), "0003 0001 67", value);
    let target = TargetEpoch { assignment_epoch: 5, assignment_timestamp: 258 };
    check(&ConsumerRecord::TargetEpoch(Some(target)), "0006 0001 67", value);
    let matched = MatchedTopics { topics: vec!["t".to_owned()], version: 258, timestamp: 259 };
    check(
        &ConsumerRecord::Pattern("r".to_owned(), Some(matched)),
        "0010 0001 67 0001 72",
        "0000 02 0274 0000000000000102 0000000000000103 00",
    );
}

#[test]
fn member_matches_kafka_bytes() {
    let protocol = ClassicProtocol { name: "p".to_owned(), metadata: Bytes::from_static(&[1]) };
    let subscription = MemberSubscription {
        instance_id: Some("i".to_owned()),
        rack_id: None,
        client_id: "c".to_owned(),
        client_host: "/h".to_owned(),
        subscribed_topic_names: vec!["t".to_owned()],
        subscribed_topic_regex: Some("r".to_owned()),
        rebalance_timeout_ms: 6,
        server_assignor: Some("range".to_owned()),
        classic_member_metadata: Some(ClassicMember {
            session_timeout_ms: 7,
            supported_protocols: vec![protocol],
        }),
    };
    check(
        &ConsumerRecord::Member("m".to_owned(), Some(subscription)),
        "0005 0001 67 0001 6d",
        "0000 0269 00 0263 032f68 02 0274 0272 00000006 0672616e6765 \
         01 00 0c 01 00000007 02 0270 0201 00 00",
    );
}

#[test]
fn reads_absent_tag_as_explicit_null() {
    let (key, fields) = ("0005 0001 67 0001 6d", "0000 00 00 0263 032f68 02 0274 01 00000006 00");
    let read = decode(bytes(key), Some(bytes(&format!("{fields} 01 00 01 00")))).unwrap();
    let Decoded::Consumer { record, .. } = read else { panic!("{read:?}") };
    check(&record, key, &format!("{fields} 01 00 01 00"));
    let old = decode(bytes(key), Some(bytes(&format!("{fields} 00")))).unwrap();
    assert!(matches!(old, Decoded::Consumer { record: it, .. } if it == record));
}

#[test]
fn assignments_match_kafka_bytes() {
    let target = Partitions::from([(TOPIC, [0, 1].into())]);
    let topic = "07070707070707070707070707070707";
    check(
        &ConsumerRecord::Target("m".to_owned(), Some(target)),
        "0007 0001 67 0001 6d",
        &format!("0000 02 {topic} 03 00000000 00000001 00 00"),
    );
    let current = CurrentAssignment {
        epoch: 5,
        previous_epoch: 4,
        state: MemberState::UnrevokedPartitions,
        assigned: BTreeMap::from([(TOPIC, BTreeMap::from([(0, 3)]))]),
        revoking: BTreeMap::from([(TOPIC, BTreeMap::from([(1, 3)]))]),
    };
    let epochs = "01 00 05 02 00000003";
    check(
        &ConsumerRecord::Current("m".to_owned(), Some(current)),
        "0008 0001 67 0001 6d",
        &format!(
            "0000 00000005 00000004 01 02 {topic} 02 00000000 {epochs} \
             02 {topic} 02 00000001 {epochs} 00"
        ),
    );
}

#[test]
fn assignment_epoch_defaults_to_member_epoch() {
    let value =
        "0000 00000005 00000004 00 02 07070707070707070707070707070707 02 00000001 00 01 00";
    let read = decode(bytes("0008 0001 67 0001 6d"), Some(bytes(value))).unwrap();
    let Decoded::Consumer { record: ConsumerRecord::Current(_, Some(current)), .. } = read else {
        panic!("expected a current assignment record");
    };
    assert_eq!(current.assigned[&TOPIC], BTreeMap::from([(1, 5)]));
}
