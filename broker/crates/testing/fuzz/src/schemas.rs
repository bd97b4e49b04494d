//! Avro, Protobuf and JSON Schema: schemas and their records.
//!
//! An input is a schema, a record as JSON and a binary payload, separated by zero bytes.

use std::sync::OnceLock;

use barnabas_schema::{Format, Json, Policy, Schema};
use barnabas_wire::Source;

use crate::memory::bounded;

/// Allocation limit for validating a payload: per input byte, plus a constant.
const MEMORY_PER_BYTE: usize = 4096;
const MEMORY_SLACK: usize = 16 << 20;

const RECORD: &str = r#"{"id":7,"kind":"B","tags":{"k":1.5},"parts":[{"id":-1,"note":"é"}]}"#;

/// The Avro target.
pub static AVRO: SchemaTarget = SchemaTarget::new(
    Format::Avro,
    r#"{"type":"record","name":"a.R","aliases":["Q"],"fields":[{"name":"id","type":"long"},
{"name":"kind","type":{"type":"enum","name":"K","symbols":["A","B"]},"default":"A"},
{"name":"tags","type":{"type":"map","values":"float"},"default":{"x":1e3}},
{"name":"parts","type":{"type":"array","items":"R"},"default":[]}, /* comment */
{"name":"note","type":["null","string",{"type":"fixed","name":"F","size":2}],"default":null}]}"#,
);

/// The Protobuf target.
pub static PROTOBUF: SchemaTarget = SchemaTarget::new(
    Format::Protobuf,
    r#"syntax = "proto3"; package a; option java_package = "a\x62"; // comment
message R { sint64 id = 1; K kind = 2 [deprecated = true]; map<string, float> tags = 3;
repeated R parts = 4; oneof o { string note = 5; bytes raw = 6; } reserved 8 to 10;
enum K { A = 0; B = 1; } }"#,
);

/// The JSON Schema target.
pub static JSON: SchemaTarget = SchemaTarget::new(
    Format::Json,
    r##"{"title":"R","type":"object","required":["id"],"additionalProperties":false,"properties":{
"id":{"type":"integer","maximum":1e3},"kind":{"enum":["A","B"]},
"tags":{"additionalProperties":{"multipleOf":0.5}},"parts":{"items":{"$ref":"#"}},
"note":{"oneOf":[{"type":"null"},{"type":"string","pattern":"^[^x]+$"}]}}}"##,
);

/// The fuzz target of one schema format.
#[derive(Debug)]
pub struct SchemaTarget {
    format: Format,
    example: &'static str,
    parsed: OnceLock<Schema>,
}

#[expect(clippy::expect_used, reason = "a fuzz target fails by panicking")]
impl SchemaTarget {
    const fn new(format: Format, example: &'static str) -> Self {
        Self { format, example, parsed: OnceLock::new() }
    }

    /// Checks the input's records against the example schema and against the input's schema.
    pub fn run(&self, data: &[u8]) {
        let mut parts = data.splitn(3, |byte| *byte == 0);
        let [text, record, payload] = [(); 3].map(|()| parts.next().unwrap_or_default());
        let record = Json::from_slice(record).unwrap_or_default();
        assert_eq!(Json::parse(&record.to_string()).as_ref(), Ok(&record));
        let parsed = self.check_schema(&String::from_utf8_lossy(text));
        for schema in parsed.iter().chain([self.example()]) {
            let limit = MEMORY_SLACK + data.len() * MEMORY_PER_BYTE;
            drop(bounded(limit, || schema.validate(payload)));
            drop(schema.record_name_of(payload));
            for value in schema.decode(payload).iter().chain([&record]) {
                if let Ok(encoded) = schema.encode(value, None) {
                    assert_eq!(schema.validate(&encoded), Ok(()));
                }
            }
        }
    }

    /// Generates the example's record, with or without its schema.
    pub fn seed(&self, source: &mut Source) -> Vec<u8> {
        let record = Json::parse(RECORD).expect("the record should parse");
        let payload = self.example().encode(&record, None).expect("the record should be valid");
        let text = if source.chance(2) { self.example } else { "?" };
        [text.as_bytes(), RECORD.as_bytes(), &payload].join(&0)
    }

    fn check_schema(&self, text: &str) -> Option<Schema> {
        if text == self.example {
            return None;
        }
        let schema = Schema::parse(self.format, text, &[]).ok()?;
        // The registry stores one of these texts, and parses it again after a restart.
        for stored in [schema.canonical(), &schema.normalized()] {
            Schema::parse(self.format, stored, &[]).expect("stored text should parse");
        }
        drop(schema.check_new());
        drop(["resolved", "serialized", "ignore_extensions"].map(|name| schema.formatted(name)));
        drop(schema.incompatibilities(self.example(), Policy::Strict));
        drop(self.example().incompatibilities(&schema, Policy::Lenient));
        Some(schema)
    }

    fn example(&self) -> &Schema {
        let parse = || Schema::parse(self.format, self.example, &[]);
        self.parsed.get_or_init(|| parse().expect("the example should parse"))
    }
}
