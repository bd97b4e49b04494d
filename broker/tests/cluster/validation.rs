//! Schema validation of produced records.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

pub(crate) mod fixture;

use barnabas_records::{BatchOptions, Codec, ProducerFields};
use barnabas_wire::ErrorCode;
use serde_json::json;

use self::fixture::{Fixture, REGISTRY, request};
use crate::TIMEOUT;
use crate::support::eventually;

const UNKNOWN: Option<&[u8]> = Some(b"\0\x7f\0\0\0\x02");

/// The steps share one cluster.
#[test]
fn validates_produced_records() {
    let mut cluster = Fixture::start();
    assert_eq!(cluster.send("enforce", &[UNKNOWN]).error_code, ErrorCode::POLICY_VIOLATION);
    assert_eq!(cluster.send("report", &[UNKNOWN]).error_code, ErrorCode::NONE);
    cluster.enable_registry();
    let valid = cluster.register("enforce-value", "first");
    rejects_whole_batches_with_record_errors(&cluster, &valid);
    accepts_new_ids_in_order(&cluster);
    reports_without_rejecting(&cluster);
    validates_transactions(&cluster, &valid);
    checks_expensive_small_batches(&cluster);
    cluster.nodes.kill(REGISTRY);
    keeps_order_while_registry_is_unavailable(&cluster, &valid);
    cluster.run(REGISTRY);
    eventually(TIMEOUT, || {
        cluster.send("enforce", &[UNKNOWN]).error_code == ErrorCode::INVALID_RECORD
    });
    limits_the_work_of_a_request(&cluster, &valid);
}

fn rejects_whole_batches_with_record_errors(cluster: &Fixture, valid: &[u8]) {
    let foreign = cluster.register("other-value", "foreign");
    let mixed = [Some(valid), None, Some(&valid[..5]), Some(b"{}"), Some(&foreign), UNKNOWN];
    for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let options = BatchOptions { codec, ..BatchOptions::default() };
        let requests = [2, 6, 2].map(|count| request("enforce", options, &mixed[..count]));
        let [before, rejected, after] = cluster.pipeline(&requests);
        assert_eq!(rejected.error_code, ErrorCode::INVALID_RECORD, "{rejected:?}");
        assert!(rejected.record_errors.iter().map(|error| error.batch_index).eq(2..6));
        assert!(rejected.error_message.unwrap().contains("amount: "));
        assert_eq!(
            (before.error_code, after.base_offset),
            (ErrorCode::NONE, before.base_offset + 2)
        );
    }
    assert_eq!(cluster.violations(&["enforce"]), 5 * 4);
}

fn accepts_new_ids_in_order(cluster: &Fixture) {
    for version in 0..20 {
        let value = cluster.register("enforce-value", &version.to_string());
        let requests = [Some(&value[..]), None]
            .map(|value| request("enforce", BatchOptions::default(), &[value]));
        let [first, second] = cluster.pipeline(&requests);
        assert_eq!(
            (first.error_code, second.base_offset),
            (ErrorCode::NONE, first.base_offset + 1)
        );
    }
}

fn reports_without_rejecting(cluster: &Fixture) {
    let valid = cluster.register("report-value", "reported");
    let response = cluster.send("report", &[Some(&valid), Some(&valid[..5]), Some(b""), UNKNOWN]);
    assert_eq!(response.error_code, ErrorCode::NONE);
    eventually(TIMEOUT, || cluster.violations(&["report"]) == 3);
    for label in ["amount", "missing_id", "unknown_id"] {
        assert_eq!(cluster.violations(&["report", "ANONYMOUS", label]), 1, "{label}");
    }
}

/// The first batches of a transaction take the deferred path, later ones the direct path.
fn validates_transactions(cluster: &Fixture, valid: &[u8]) {
    let producer = cluster.transactional_producer();
    for base_sequence in [0, 1] {
        let producer = ProducerFields { base_sequence, ..producer };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let requests = [Some(&valid[..5]), UNKNOWN, Some(valid)]
            .map(|value| request("enforce", options, &[value]));
        let expected = [ErrorCode::INVALID_RECORD, ErrorCode::INVALID_RECORD, ErrorCode::NONE];
        assert_eq!(cluster.pipeline(&requests).map(|it| it.error_code), expected);
    }
}

fn keeps_order_while_registry_is_unavailable(cluster: &Fixture, valid: &[u8]) {
    let batch = |id, base_sequence, value| {
        let producer = ProducerFields { id, epoch: 0, base_sequence };
        request("enforce", BatchOptions { producer, ..BatchOptions::default() }, &[value])
    };
    let plain = |topic, value| request(topic, BatchOptions::default(), &[value]);
    let mut listed_twice = batch(90_000, 0, UNKNOWN);
    listed_twice.topic_data.extend(batch(90_000, 1, Some(valid)).topic_data);
    let [reported, waiting, queued, first, second, repeated, other] = cluster.pipeline(&[
        plain("report", UNKNOWN),
        plain("enforce", UNKNOWN),
        plain("enforce", Some(valid)),
        batch(70_000, 0, UNKNOWN),
        batch(70_000, 1, Some(valid)),
        listed_twice,
        batch(80_000, 0, Some(valid)),
    ]);
    assert_eq!([reported.error_code, other.error_code], [ErrorCode::NONE; 2]);
    assert_eq!([waiting.error_code, first.error_code], [ErrorCode::NOT_ENOUGH_REPLICAS; 2]);
    assert_eq!(queued.base_offset, other.base_offset + 1, "only the same producer waits");
    assert_eq!(second.error_code, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_eq!(repeated.error_code, second.error_code, "a batch overtook one of its own request");
    eventually(TIMEOUT, || cluster.violations(&["unchecked"]) == 4);
}

/// Each byte takes 20 steps, more than the attempt on the network thread allows.
fn checks_expensive_small_batches(cluster: &Fixture) {
    let items = (0..20).fold(json!("boolean"), |inner, level| {
        let fields = [json!({"name": "f", "type": inner})];
        json!({"type": "record", "name": format!("R{level}"), "fields": fields})
    });
    let fields =
        [json!({"name": "list", "type": {"type": "array", "items": items}, "default": []})];
    let schema = json!({"type": "record", "name": "Order", "fields": fields});
    let prefix = cluster.register_schema("enforce-value", &schema);
    for (last, expected) in [(1, ErrorCode::NONE), (2, ErrorCode::INVALID_RECORD)] {
        let value = [&prefix[..], &[2 * 60], &[0; 59], &[last, 0]].concat();
        assert_eq!(cluster.send("enforce", &[Some(&value)]).error_code, expected);
    }
}

fn limits_the_work_of_a_request(cluster: &Fixture, valid: &[u8]) {
    let padded = [valid, &vec![0; 7 << 20]].concat();
    let options = BatchOptions { codec: Codec::Zstd, ..BatchOptions::default() };
    let mut request = request("enforce", options, &[Some(&padded)]);
    request.topic_data = vec![request.topic_data[0].clone(); 10];
    let mut expected = [ErrorCode::INVALID_RECORD; 10];
    expected[9] = ErrorCode::NOT_ENOUGH_REPLICAS;
    assert_eq!(cluster.error_codes(&request), expected);
}
