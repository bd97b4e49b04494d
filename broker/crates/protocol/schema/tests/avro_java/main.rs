//! Compares Avro parsing, canonical text, compatibility and records with the Java library.

#![expect(clippy::unwrap_used, reason = "test code")]

mod generator;
#[path = "../oracle/mod.rs"]
mod oracle;

use std::collections::BTreeMap;

use barnabas_schema::{
    DecimalBytes, Dependency, FloatStyle, Format, Json, Policy, Schema, SchemaError,
};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

const PAIRS: u64 = 5000;

/// Violations of the specification that Java's decoder ignores.
const ONLY_JAVA_ACCEPTS: [&str; 4] = [
    "a boolean is neither 0 nor 1",
    "a string is not valid UTF-8",
    "an integer overflows its type",
    "the size of a block differs from its content",
];

#[test]
#[ignore = "needs Java and the jars of Apache Avro"]
fn agrees_with_java_on_generated_schemas() {
    let generate =
        |seed| (generator::REFERENCE, generator::schema(seed, 1), generator::schema(seed, 2));
    let cases: Vec<_> = (0..PAIRS).map(generate).collect();
    let output = oracle::run("AvroOracle", &serde_json::to_string(&cases).unwrap());
    assert_eq!(output.lines().count(), cases.len());
    let mut counts = BTreeMap::<&str, u64>::new();
    let mut count = |outcome| *counts.entry(outcome).or_default() += 1;
    for ((_, reader, writer), line) in cases.iter().zip(output.lines()) {
        let java: Value = serde_json::from_str(line).unwrap();
        let parsed = (check_text(reader, &java["reader"]), check_text(writer, &java["writer"]));
        let (Some(reader), Some(writer)) = parsed else {
            count("invalid pairs");
            continue;
        };
        let found = reader.incompatibilities(&writer, Policy::Strict).unwrap();
        assert_eq!(found.is_empty(), java["compatible"], "{reader:?}\n{writer:?}\n{found:?}");
        count(if found.is_empty() { "compatible pairs" } else { "incompatible pairs" });
        check_record(&writer, &java);
        for damaged in java["damaged"].as_array().unwrap() {
            count(check_damaged(&writer, &bytes(&damaged[0]), damaged[1] == true));
        }
    }
    println!("{counts:#?}");
    for outcome in [
        "invalid pairs",
        "compatible pairs",
        "incompatible pairs",
        "valid records",
        "invalid records",
    ] {
        assert!(counts[outcome] > PAIRS / 20, "too few {outcome}");
    }
}

fn parse(text: &str) -> Result<Schema, SchemaError> {
    let reference = Dependency { name: "a.Money".into(), text: generator::REFERENCE.into() };
    let schema = Schema::parse(Format::Avro, text, &[reference])?;
    schema.check_new().map(|()| schema)
}

fn check_text(text: &str, java: &Value) -> Option<Schema> {
    let parsed = parse(text);
    assert_eq!(parsed.is_ok(), java["error"].is_null(), "{text}\n{parsed:?}\n{java}");
    let schema = parsed.ok()?;
    assert_eq!(schema.canonical(), java["canonical"], "{text}");
    assert_eq!(schema.formatted("resolved"), java["resolved"], "{text}");
    assert_eq!(parse(schema.canonical()).unwrap().normalized(), schema.normalized());
    Some(schema)
}

fn check_record(schema: &Schema, java: &Value) {
    let payload = bytes(&java["payload"]);
    let json = Json::parse(java["json"].as_str().unwrap()).unwrap();
    assert_eq!(schema.validate(&payload), Ok(()), "{schema:?}");
    let decoded = schema.decode(&payload).unwrap();
    assert_eq!(decoded.to_jackson(FloatStyle::Double), json.to_jackson(FloatStyle::Double));
    // Java generates the bytes of a decimal without regard to its precision.
    assert_eq!(schema.encode_as(&json, None, DecimalBytes::Any), Ok(payload), "{schema:?}");
}

fn check_damaged(schema: &Schema, payload: &[u8], java_accepts: bool) -> &'static str {
    let verdict = schema.validate(payload);
    let is_expected = |message: &&str| verdict.as_ref().is_err_and(|it| it.message == *message);
    match (verdict.is_ok(), java_accepts) {
        (true, true) => "valid records",
        (false, false) => "invalid records",
        _ => ONLY_JAVA_ACCEPTS
            .into_iter()
            .find(is_expected)
            .unwrap_or_else(|| panic!("{schema:?}\n{payload:?}\n{verdict:?}")),
    }
}

fn bytes(base64: &Value) -> Vec<u8> {
    BASE64_STANDARD.decode(base64.as_str().unwrap()).unwrap()
}
