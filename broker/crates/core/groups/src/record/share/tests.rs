//! Golden bytes written by Apache Kafka 4.3.1.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::*;
use crate::record::decode;
use crate::record::tests::bytes;

const TOPIC: Uuid = Uuid([7; 16]);
const TOPIC_HEX: &str = "07070707070707070707070707070707";

/// Asserts that the record and its tombstone round-trip through the given bytes.
fn check(record: &ShareRecord, key: &str, value: &str) {
    let written = share("g", record).unwrap();
    assert_eq!(written, Record { key: bytes(key), value: Some(bytes(value)) });
    let read = decode(written.key.clone(), written.value).unwrap();
    assert_eq!(read, Decoded::Share { group: "g".to_owned(), record: record.clone() });
    let Decoded::Share { record, .. } = decode(written.key, None).unwrap() else {
        panic!("expected a share group record");
    };
    assert!(record.is_tombstone());
    assert_eq!(share("g", &record).unwrap(), Record { key: bytes(key), value: None });
}

#[test]
fn group_and_member_match_kafka_bytes() {
    let subscription = ShareSubscription {
        rack_id: Some("r".to_owned()),
        client_id: "c".to_owned(),
        client_host: "/h".to_owned(),
        subscribed_topic_names: vec!["t".to_owned()],
    };
    check(
        &ShareRecord::Member("m".to_owned(), Some(subscription)),
        "000a 0001 67 0001 6d",
        "0000 0272 0263 032f68 02 0274 00",
    );
    let epoch = ShareGroupEpoch { epoch: 5, metadata_hash: 258 };
    let value = "0000 00000005 0000000000000102 00";
    check(&ShareRecord::Group(Some(epoch)), "000b 0001 67", value);
}

#[test]
fn assignments_match_kafka_bytes() {
    let epoch = TargetEpoch { assignment_epoch: 5, assignment_timestamp: 258 };
    let value = "0000 00000005 010008 0000000000000102";
    check(&ShareRecord::TargetEpoch(Some(epoch)), "000c 0001 67", value);
    let assigned = Partitions::from([(TOPIC, [0, 1].into())]);
    let topics = format!("02 {TOPIC_HEX} 03 00000000 00000001 00 00");
    check(
        &ShareRecord::Target("m".to_owned(), Some(assigned.clone())),
        "000d 0001 67 0001 6d",
        &format!("0000 {topics}"),
    );
    let current = ShareAssignment { epoch: 5, previous_epoch: 4, assigned };
    check(
        &ShareRecord::Current("m".to_owned(), Some(current)),
        "000e 0001 67 0001 6d",
        &format!("0000 00000005 00000004 00 {topics}"),
    );
}

#[test]
fn partitions_with_state_match_kafka_bytes() {
    let other = Uuid([8; 16]);
    let states = ShareStates {
        names: BTreeMap::from([(TOPIC, "t".to_owned()), (other, "u".to_owned())]),
        initializing: Partitions::from([(TOPIC, [1].into())]),
        initialized: Partitions::from([(TOPIC, [0].into())]),
        deleting: BTreeSet::from([other]),
    };
    let deleting = "08080808080808080808080808080808";
    check(
        &ShareRecord::States(Some(states)),
        "000f 0001 67",
        &format!(
            "0000 02 {TOPIC_HEX} 0274 02 00000001 00 02 {TOPIC_HEX} 0274 02 00000000 00 \
             02 {deleting} 0275 00 00"
        ),
    );
}
