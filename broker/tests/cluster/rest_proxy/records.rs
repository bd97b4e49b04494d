//! Produce, metadata and the stateless read.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use serde_json::{Value, json};

use super::fixture::{Fixture, Http};
use crate::TIMEOUT;
use crate::support::process::CLUSTER;
use crate::support::{eventually, requests};
use crate::validation::fixture::request;

const AVRO: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}"#;
const PROTOBUF: &str = r#"syntax = "proto3"; message Order { int32 id = 1; }"#;
const JSON_SCHEMA: &str = r#"{"type":"object","properties":{"id":{"type":"integer"}}}"#;

#[test]
fn round_trips_every_format() {
    let fixture = Fixture::start("");
    for (format, schema, data) in [
        ("binary", None, json!("AP8=")),
        ("text", None, json!("größe")),
        ("json", None, json!({"id": [1, null]})),
        ("avro", Some(AVRO), json!({"id": 1})),
        ("protobuf", Some(PROTOBUF), json!({"id": 1})),
        ("jsonschema", Some(JSON_SCHEMA), json!({"id": 1})),
    ] {
        fixture.create_topic(format, 1);
        let (http, path) = (fixture.http.format(format), format!("/topics/{format}"));
        let records = json!([{"key": data, "value": data}, {"key": data}]);
        let body = json!({"key_schema": schema, "value_schema": schema, "records": records});
        let produced = http.post(&path, &body).ok();
        let second = json!({"partition": 0, "offset": 1, "error_code": null, "error": null});
        assert_eq!(produced["offsets"][1], second);
        if schema.is_some() {
            let (id, records) = (&produced["value_schema_id"], json!([{"value": {"id": "x"}}]));
            http.post(&path, &json!({"value_schema_id": id, "records": records}))
                .assert_error(42203);
            http.post(&path, &json!({"value_schema_id": 99, "records": records}))
                .assert_error(42207);
            http.post(&path, &json!({"value_schema": "{", "records": records})).assert_error(42205);
            http.post(&path, &json!({"records": records})).assert_error(42202);
        }
        let expected = json!([
            {"topic": format, "key": data, "value": data, "partition": 0, "offset": 0},
            {"topic": format, "key": data, "value": null, "partition": 0, "offset": 1},
        ]);
        for source in [format!("{path}/partitions/0"), http.subscribe(format, format, json!({}))] {
            assert_eq!(http.get(&format!("{source}/records?timeout=20000")).ok(), expected);
        }
    }
    v3_reports_each_record(&fixture.http.format("avro"));
    fixture.create_topic("refunds", 1);
    resolves_ids_by_context_header_and_record_name(&fixture.http.format("avro"));
    fixture.create_topic("fees", 1);
    uses_only_contexts_that_name_topic_or_record(&fixture.http.format("avro"));
    fixture.create_topic("sums", 1);
    accepts_decimals_that_it_returns(&fixture.http.format("avro"));
}

fn accepts_decimals_that_it_returns(http: &Http) {
    let schema = json!(r#"{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}"#);
    let produce = |value: &str| {
        let body = format!(r#"{{"value_schema":{schema},"records":[{{"value":{value}}}]}}"#);
        http.call("POST", "/topics/sums", &body)
    };
    produce(r#""""#).assert_error(42203);
    produce(r#""19.99""#).assert_error(42203);
    produce(r#""19\u002e99""#).ok();
    let read = http.get("/topics/sums/partitions/0/records?timeout=20000");
    assert!(read.body.contains(r#""value":"19\u002e99""#), "{read:?}");
}

/// Each context's schema 1 fits the record, as does [`AVRO`] in the default context.
fn uses_only_contexts_that_name_topic_or_record(http: &Http) {
    let schema = AVRO.replace("id", "fee");
    for (subject, field) in [
        (":.a:fees-eu-Order", Some("id")),
        (":.b:fees-archive", Some("id")),
        (":.c:Order", None),
        (":.d:fees-Order", Some("fee")),
    ] {
        // The broker that registers a schema knows it at once.
        let (http, data) = (http.via(0), json!({"fee": 7}));
        let value = json!({"type": "AVRO", "subject": subject, "schema": schema, "data": data});
        let path = format!("/v3/clusters/{CLUSTER}/topics/fees/records");
        assert_eq!(http.post(&path, &json!({"value": value})).ok()["value"]["schema_id"], 1);
        let read = http.get("/topics/fees/partitions/0/records?timeout=20000&offset=0");
        match field {
            Some(field) => assert_eq!(read.ok()[0]["value"][field], 7, "{subject}"),
            None => read.assert_error(42207),
        }
    }
}

/// Schema 1 of the default context is [`AVRO`].
fn resolves_ids_by_context_header_and_record_name(http: &Http) {
    let path = format!("/v3/clusters/{CLUSTER}/topics/refunds/records");
    let produce = |subject: &str, kind: Value, sum: Value| {
        let fields = json!([{"name": "sum", "type": kind}]);
        let schema = json!({"type": "record", "name": "Refund", "fields": fields}).to_string();
        let data = json!({"sum": sum});
        let value = json!({"type": "AVRO", "subject": subject, "schema": schema, "data": data});
        http.post(&path, &json!({"value": value})).ok()["value"]["schema_id"].clone()
    };
    assert_eq!(produce(":.shop:refunds-value", json!("int"), json!(7)), 1);
    let headers = json!([{"key": "__value_schema_id", "value": "AAAAAAE="}]);
    let body = json!({"records": [{"value": "Ag==", "headers": headers}]});
    http.format("binary").post("/topics/refunds", &body).ok();
    let decimal = json!({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2});
    let id = produce("Refund", decimal, json!(19.99));
    let by_id = |sum: f64| json!({"value_schema_id": id, "records": [{"value": {"sum": sum}}]});
    http.post("/topics/refunds", &by_id(199.99)).assert_error(42203);
    http.post("/topics/refunds", &by_id(0.65)).ok();
    for (offset, sum) in [json!(7), json!(1), json!("\u{7}Ï"), json!("A")].into_iter().enumerate()
    {
        let path = format!("/topics/refunds/partitions/0/records?timeout=20000&offset={offset}");
        assert_eq!(http.get(&path).ok()[0]["value"]["sum"], sum);
    }
    // Now two contexts have the subject and id. The body is large enough for a lease.
    let text = json!("x".repeat(300_000));
    assert_eq!(produce(":.toys:refunds-value", json!("string"), text.clone()), 1);
    produce(":.toys:refunds-value", json!("string"), json!(""));
    let path = "/topics/refunds/partitions/0/records?timeout=20000";
    let read = |offset: i64| http.get(&format!("{path}&offset={offset}"));
    assert_eq!(read(0).ok()[0]["value"]["sum"], 7);
    assert_eq!(read(4).ok()[0]["value"]["sum"], text);
    // An empty string is encoded like the number 0.
    read(5).assert_error(42207);
    // As in Confluent's proxy, formats without a schema ignore the schema fields.
    http.format("json").post("/topics/refunds", &by_id(0.65)).ok();
}

fn v3_reports_each_record(http: &Http) {
    assert_eq!(http.get("/v3/clusters").ok()["data"][0]["cluster_id"], CLUSTER);
    let path = format!("/v3/clusters/{CLUSTER}/topics/avro/records");
    let mut named = json!({"type": "AVRO", "schema": AVRO, "data": {"id": 3}});
    named["subject_name_strategy"] = "TOPIC_RECORD_NAME".into();
    let records = [
        json!({"key": {"type": "STRING", "data": "k"}, "value": {"data": {"id": 2}}}),
        json!({"value": {"type": "BINARY", "data": "?"}}),
        json!({"value": named}),
        json!({"partition_id": 1}),
    ];
    let response = http.call("POST", &path, &records.map(|it| it.to_string()).concat());
    let lines: Vec<Value> = response.body.lines().map(|line| line.parse().unwrap()).collect();
    let codes: Value = lines.iter().map(|it| it["error_code"].clone()).collect();
    assert_eq!(codes, json!([200, 400, 200, 40402]), "{response:?}");
    assert_eq!(lines[0]["key"], json!({"type": "STRING", "size": 1}));
    assert_eq!(lines[2]["value"]["subject"], "avro-Order");
    let read = http.get("/topics/avro/partitions/0/records?offset=2").ok();
    assert_eq!(json!([read[0]["key"], read[1]["value"]]), json!(["k", {"id": 3}]));

    let batch = |entries| http.post(&format!("{path}:batch"), &json!({"entries": entries}));
    batch(json!([{"id": "a"}, {"id": "a"}])).assert_error(42208);
    let result = batch(json!([{"id": "a", "value": 1}, {"id": "b"}])).ok();
    assert_eq!(result["failures"][0]["id"], "a");
    assert_eq!(result["successes"][0]["offset"], 4);
}

#[test]
fn produces_and_reads_by_offset() {
    let fixture =
        Fixture::start("message.max.bytes=2000\ntransaction.partition.verification.enable=false\n");
    fixture.create_topic("t", 1);
    let http = &fixture.http;
    invalid_requests_store_nothing(http);
    // Exceeds `message.max.bytes` as one batch.
    http.produce("t", 0..500);
    let read = |query: &str| http.get(&format!("/topics/t/partitions/0/records?{query}"));
    assert_eq!(http.read_all("t", 500), Vec::from_iter(0..500));
    assert_eq!(read("offset=7&max_bytes=1").numbers(), [7]);
    assert_eq!(read("offset=ts:0&count=2").numbers(), [0, 1]);
    assert!(read("offset=latest&timeout=1").head.contains("kafka-next-offset: 500"));
    read("offset=9999").assert_error(416);
    read("offset=-1").assert_error(400);

    let value = r#""value":{"b":1.10,"a":123456789012345678901234567890}"#;
    let details = r#""timestamp":5,"headers":[{"key":"h","value":"AA=="}]"#;
    http.call("POST", "/topics/t", &format!(r#"{{"records":[{{{value},{details}}}]}}"#)).ok();
    http.format("text").post("/topics/t", &json!({"records": [{"value": "not JSON"}]})).ok();
    let body = read("offset=500&details=true").body;
    assert!(body.contains(value) && body.contains(details), "{body}");
    read("offset=501").assert_error(42207);

    let body = json!({"records": [{"value": 1}, {"value": "x".repeat(3000)}, {"value": 2}]});
    let results = &http.post("/topics/t", &body).ok()["offsets"];
    assert_eq!(json!([0, 1, 2].map(|at| &results[at]["error_code"])), json!([null, 50002, 50003]));

    assert_eq!(http.get("/brokers").ok(), json!({"brokers": [0, 1, 2]}));
    let topic = http.get("/topics/t").ok();
    assert_eq!(topic["configs"]["max.message.bytes"], "2000");
    assert_eq!(topic["partitions"][0], http.get("/topics/t/partitions/0").ok());
    http.get("/topics/new").assert_error(40401);
    http.via(0).produce("new", 0..1);
    assert!(http.via(0).get("/topics").body.contains("\"new\""));
    hides_aborted_records_by_default(&fixture);
}

fn hides_aborted_records_by_default(fixture: &Fixture) {
    fixture.create_topic("a", 1);
    fixture.http.produce("a", 0..1);
    let mut leader = fixture.nodes.client(fixture.nodes.client(0).leader("a").unwrap());
    let sent = leader.call(11, &request("a", requests::transactional(9, 0), &[Some(b"1")]));
    assert_eq!(sent.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
    let topics = vec![WritableTxnMarkerTopic { name: "a".into(), partition_indexes: vec![0] }];
    let markers = vec![WritableTxnMarker { producer_id: 9, topics, ..Default::default() }];
    leader.call(1, &WriteTxnMarkersRequest { markers });
    fixture.http.produce("a", 2..3);
    let read = |query| fixture.http.get(&format!("/topics/a/partitions/0/records?{query}"));
    eventually(TIMEOUT, || read("isolation.level=read_uncommitted").numbers() == [0, 1, 2]);
    eventually(TIMEOUT, || read("offset=0").numbers() == [0, 2]);
}

fn invalid_requests_store_nothing(http: &Http) {
    for (records, code) in [
        (json!([]), 422),
        (json!([{"value": 1}, {"vaule": 2}]), 422),
        (json!([{"value": 1}, {"partition": 1}]), 40402),
        (json!(vec![json!({}); 10_001]), 413),
    ] {
        http.post("/topics/t", &json!({"records": records})).assert_error(code);
    }
    http.call("POST", "/topics/t", "{").assert_error(400);
    http.format("xml").call("POST", "/topics/t", "{}").assert_error(415);
    let offsets = http.get("/topics/t/partitions/0/offsets").ok();
    assert_eq!(offsets, json!({"beginning_offset": 0, "end_offset": 0}));
}
