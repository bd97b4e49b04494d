//! Encodes JSON input with registered schemas.

use std::sync::Arc;

use barnabas_registry_client::{RegistryClient, Version};
use barnabas_schema::framing::{self, SchemaId};
use barnabas_schema::{DataErrorKind, DecimalBytes, Format, Schema};
use clap::Args;

use crate::error::{Error, Result};
use crate::registry::{Part, SchemaCache, dependencies, parse, read_version, split_version};

const ARRAY_HINT: &str = "; if this is an array of records, split it with `jq -c '.[]'`";
const DECIMAL_HINT: &str = "; use --decimal-bytes only for raw bytes that a consumer printed";

#[derive(Debug, Args)]
pub(crate) struct EncodeArguments {
    /// Parse values as JSON and encode them with a registered schema: the latest of the subject
    /// TOPIC-value, or the one given as --encode=SUBJECT, SUBJECT@VERSION, @VERSION or id:NUMBER.
    #[arg(long, value_name = "SCHEMA", value_parser = selector)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "@latest")]
    encode: Option<Selector>,
    /// Like --encode, for keys. The default subject is TOPIC-key.
    #[arg(long, value_name = "SCHEMA", value_parser = selector)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "@latest")]
    #[arg(requires = "keys")]
    encode_key: Option<Selector>,
    /// Protobuf message of the values (default: the first in the schema).
    #[arg(long, value_name = "NAME", requires = "encode")]
    message: Option<String>,
    /// Protobuf message of the keys (default: the first in the schema).
    #[arg(long, value_name = "NAME", requires = "encode_key")]
    key_message: Option<String>,
    /// Read every string for a decimal as its bytes, even "19.99", and do not check Avro's UUIDs.
    #[arg(long)]
    decimal_bytes: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Selector {
    Id(i32),
    /// An empty subject stands for the topic's.
    Version(String, Version),
}

#[derive(Clone, Debug)]
pub(super) struct Encoder {
    part: Part,
    id: i32,
    schema: Arc<Schema>,
    message: Option<String>,
    decimal_bytes: bool,
}

impl EncodeArguments {
    pub(crate) fn is_enabled(&self) -> bool {
        self.encode.is_some() || self.encode_key.is_some()
    }

    /// Fetches the schema for keys or values, if they are encoded.
    pub(super) async fn encoder(
        &self,
        client: &RegistryClient,
        topic: &str,
        part: Part,
    ) -> Result<Option<Encoder>> {
        let (selector, message) = match part {
            Part::Key => (&self.encode_key, self.key_message.clone()),
            Part::Value => (&self.encode, self.message.clone()),
        };
        let (id, schema) = match selector {
            None => return Ok(None),
            Some(Selector::Id(id)) => {
                // Consumers resolve the id with the topic's subject.
                let found =
                    SchemaCache::fetch(client, &part.subject(topic), SchemaId::Id(*id)).await?;
                (*id, found.map_err(Error::Failed)?)
            }
            Some(Selector::Version(subject, version)) => {
                let subject = if subject.is_empty() { &part.subject(topic) } else { subject };
                let found = read_version(client, subject, *version, false).await?;
                let (id, content) = (found.id, &found.content);
                let schema = parse(content, &dependencies(client, &found.subject, content).await?)
                    .map_err(|error| Error::Failed(format!("cannot parse schema {id}: {error}")))?;
                (id, Arc::new(schema))
            }
        };
        if message.is_some() && schema.format() != Format::Protobuf {
            return Err(Error::Usage(format!(
                "schema {id} is not Protobuf: omit the message name"
            )));
        }
        Ok(Some(Encoder { part, id, schema, message, decimal_bytes: self.decimal_bytes }))
    }
}

impl Encoder {
    /// Converts JSON text to Confluent's wire format.
    pub(super) fn encode(&self, text: &[u8]) -> std::result::Result<Vec<u8>, String> {
        let (part, id) = (self.part.name(), self.id);
        let decimals = if self.decimal_bytes { DecimalBytes::Any } else { DecimalBytes::Typed };
        let payload = self.schema.encode_text(text, self.message.as_deref(), decimals);
        let payload = payload.map_err(|error| {
            let hint = match text.trim_ascii() {
                [b'{'] => "; use `jq -c` or --file for JSON that spans lines",
                [b'['] => ARRAY_HINT,
                [b'{' | b'[' | b'"', ..] => "",
                [b'-' | b'0'..=b'9', rest @ ..] if rest.contains(&b',') => "",
                _ => "; a string needs double quotes",
            };
            format!("{part}: {}{hint}", error.to_string().replace(" at line 1, ", " at "))
        })?;
        let payload = payload.map_err(|error| {
            let hint = match text.trim_ascii() {
                _ if error.kind == DataErrorKind::DecimalBytes => DECIMAL_HINT,
                [b'[', ..] if error.path.is_empty() => ARRAY_HINT,
                _ => "",
            };
            format!("{part} does not match schema {id}: {error}{hint}")
        })?;
        Ok(framing::frame(id, &payload))
    }
}

fn selector(text: &str) -> std::result::Result<Selector, &'static str> {
    match (text.strip_prefix("id:"), split_version(text)) {
        _ if text.is_empty() => Err("expected SUBJECT, SUBJECT@VERSION, @VERSION or id:NUMBER"),
        (Some(id), _) => id.parse().map(Selector::Id).map_err(|_| "expected a number after id:"),
        (None, (subject, version)) => Ok(Selector::Version(subject.to_owned(), version)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::produce::input_options::InputOptions;

    fn encoder(schema: &str) -> Encoder {
        let schema = Arc::new(Schema::parse(Format::Avro, schema, &[]).unwrap());
        Encoder { part: Part::Value, id: 1, schema, message: None, decimal_bytes: false }
    }

    fn value(
        schema: &str,
        is_json: bool,
        line: &str,
    ) -> std::result::Result<Option<Vec<u8>>, String> {
        let value_encoder = Some(encoder(schema));
        let options = InputOptions { is_json, value_encoder, ..InputOptions::default() };
        Ok(options.entry(2, line.as_bytes(), |note| panic!("{note}"))?.ok_or("skipped")?.value)
    }

    #[test]
    fn encodes_lines_and_names_invalid_field() {
        let schema = r#"{"type":"record","name":"A","fields":[{"name":"count","type":"int"}]}"#;
        let line = "\u{feff}{\"count\": 1} \r";
        assert_eq!(value(schema, false, line), Ok(Some(framing::frame(1, &[2]))));
        for (line, expected) in [
            (r#"{"count": "x"}"#, "count"),
            ("{", "jq -c"),
            ("[", ".[]"),
            ("[{}]", ".[]"),
            (" ", "skipped"),
        ] {
            assert!(value(schema, false, line).unwrap_err().contains(expected), "{line}");
        }
    }

    #[test]
    fn json_lines_keep_strings_and_tombstones() {
        let framed = |payload: &[u8]| Ok(Some(framing::frame(1, payload)));
        assert_eq!(value("\"string\"", true, r#"{"value": "1"}"#), framed(b"\x021"));
        assert_eq!(value("\"null\"", true, r#"{"value": null}"#), Ok(None));
        assert_eq!(value("\"null\"", true, r#"{"value": null, "valueSchemaId": 1}"#), framed(b""));
        assert!(value("\"int\"", true, r#"{"valueBase64": "MQ=="}"#).is_err());
    }

    #[test]
    fn rejects_quoted_decimals_unless_bytes_are_meant() {
        let schema = r#"{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}"#;
        assert_eq!(value(schema, false, "19.99"), Ok(Some(framing::frame(1, b"\x07\xcf"))));
        for text in [r#""19.99""#, r#""20""#, r#""n/a""#] {
            assert!(value(schema, false, text).unwrap_err().contains("--decimal-bytes"));
        }
        let bytes = framing::frame(1, b"19.99");
        assert_eq!(value(schema, true, r#"{"value":"19\u002e99"}"#), Ok(Some(bytes.clone())));
        let encoder = Encoder { decimal_bytes: true, ..encoder(schema) };
        assert_eq!(encoder.encode(br#""19.99""#), Ok(bytes));
    }

    #[test]
    fn removes_outdated_schema_header() {
        let value_encoder = Some(encoder("\"int\""));
        let options = InputOptions { is_json: true, value_encoder, ..InputOptions::default() };
        let line = br#"{"value":1,"headers":{"__value_schema_id":"a","__key_schema_id":null}}"#;
        let entry = options.entry(1, line, |_| {}).unwrap().unwrap();
        assert_eq!(entry.headers, [(b"__key_schema_id".to_vec(), None)]);
    }

    #[test]
    fn parses_selectors() {
        assert_eq!(selector("id:7"), Ok(Selector::Id(7)));
        assert_eq!(selector("@2"), Ok(Selector::Version(String::new(), Version::Number(2))));
        assert_eq!(selector("a@b"), Ok(Selector::Version("a@b".into(), Version::Latest)));
        assert!(selector("").is_err() && selector("id:x").is_err());
    }

    #[test]
    fn warns_about_decoded_input_without_encoder() {
        let options = InputOptions { is_json: true, ..InputOptions::default() };
        let mut notes = String::new();
        options.entry(1, br#"{"value": 1, "valueSchemaId": 1}"#, |it| notes.push_str(it)).unwrap();
        assert!(notes.contains("use --encode"), "{notes}");
    }
}
