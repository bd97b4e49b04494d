//! Decodes records with the schemas that their ids name, or with a local one.

use std::io;
use std::mem;
use std::ops::ControlFlow;
use std::path::PathBuf;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use barnabas_registry_client::RegistryClient;
use barnabas_schema::framing::{self, SchemaId};
use barnabas_schema::{JsonForm, LogicalTypes, Schema};
use clap::{ArgGroup, Args, ValueEnum};

use super::printer::Printer;
use super::proto;
use super::reader::Output;
use crate::envelope::Decoded;
use crate::error::{Error, Result};
use crate::registry::{Part, SchemaCache};
use crate::text::{print_note, records};

/// Undecodable records that are reported individually.
const NOTES_MAX: u64 = 10;
const PARTS: [Part; 2] = [Part::Key, Part::Value];

#[derive(Debug, Default, Args)]
#[command(group = ArgGroup::new("decoding").multiple(true))]
pub(crate) struct DecodeArguments {
    /// Decode Avro, Protobuf and JSON Schema values to JSON, using the schema registry.
    #[arg(long, group = "decoding")]
    decode: bool,
    /// Like --decode, for keys.
    #[arg(long, group = "decoding")]
    decode_key: bool,
    /// Decode Protobuf values to JSON with this .proto file instead of the schema registry.
    #[arg(long, value_name = "FILE", group = "decoding", conflicts_with = "decode")]
    proto: Option<PathBuf>,
    /// Directory to search for the imports of --proto (repeatable).
    #[arg(long, value_name = "DIRECTORY", requires = "proto", conflicts_with = "decode")]
    proto_path: Vec<PathBuf>,
    /// Message of the values in --proto (default: the first).
    #[arg(long, value_name = "NAME", requires = "proto", conflicts_with = "decode")]
    message: Option<String>,
    /// Also decode keys, as this message in --proto.
    #[arg(long, value_name = "NAME", requires = "proto")]
    #[arg(conflicts_with_all = ["decode", "decode_key"])]
    key_message: Option<String>,
    /// Form of Avro decimals, dates and times (default: readable on a terminal, otherwise raw).
    #[arg(long, value_enum, value_name = "FORM", requires = "decoding")]
    logical_types: Option<Form>,
    /// What to do with a record that cannot be decoded.
    #[arg(long, value_enum, default_value_t, value_name = "ACTION", requires = "decoding")]
    on_error: OnError,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum OnError {
    /// Exit with 1.
    #[default]
    Fail,
    /// Omit the record.
    Skip,
    /// Print the undecodable part unchanged.
    Raw,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Form {
    /// Avro's JSON encoding: bytes and integers.
    Raw,
    /// Decimal numbers and ISO 8601.
    Readable,
}

/// Decodes the selected parts of records, if any, and prints them. A sink cannot wait inside a
/// batch, so this one stops the fetcher at an unknown schema id.
pub(super) struct Decoder<'a> {
    arguments: &'a DecodeArguments,
    printer: Printer,
    cache: Option<SchemaCache>,
    local: Option<Schema>,
    stop: Option<Stop>,
    undecodable: u64,
    /// The buffers for the JSON of [`PARTS`].
    texts: [Vec<u8>; 2],
}

enum Stop {
    /// The record needs the schemas with these subjects and ids.
    Lookup(Vec<(String, SchemaId)>),
    Failed(String),
}

/// The result for a key or value.
enum Outcome {
    Unchanged,
    /// Has the schema id, unless the schema is local.
    Decoded(Option<SchemaId>),
    /// The schema is not cached yet.
    Unknown,
}

impl DecodeArguments {
    /// Whether decoding needs the schema registry.
    pub(crate) fn is_enabled(&self) -> bool {
        self.decode || self.decode_key
    }

    fn uses_registry(&self, part: Part) -> bool {
        if part == Part::Key { self.decode_key } else { self.decode }
    }
}

impl<'a> Decoder<'a> {
    pub(super) fn new(
        arguments: &'a DecodeArguments,
        client: Option<RegistryClient>,
        printer: Printer,
    ) -> Result<Self> {
        let local = arguments.proto.as_deref().map(|it| proto::load(it, &arguments.proto_path));
        let (cache, local) = (client.map(SchemaCache::new), local.transpose()?);
        if let Some(schema) = &local {
            proto::check_message(schema, arguments.message.as_deref())?;
            proto::check_message(schema, arguments.key_message.as_deref())?;
        }
        let texts = Default::default();
        Ok(Self { arguments, printer, cache, local, stop: None, undecodable: 0, texts })
    }

    pub(super) fn summarize(&self) {
        if self.undecodable > NOTES_MAX {
            print_note(&format!("could not decode {}", records(self.undecodable)));
        }
    }

    /// Includes cached schemas, because a lookup may empty the cache.
    fn schemas(&self, topic: &str, record: &Record<'_>) -> Vec<(String, SchemaId)> {
        let schema = |part: Part| {
            let data = content(record, part).filter(|_| self.arguments.uses_registry(part))?;
            let candidates = framing::candidates(header(record, part), data);
            Some(candidates.iter().map(|(id, _)| (part.subject(topic), *id)).collect::<Vec<_>>())
        };
        PARTS.into_iter().filter_map(schema).flatten().collect()
    }

    fn decode(
        &self,
        topic: &str,
        part: Part,
        record: &Record<'_>,
        out: &mut Vec<u8>,
    ) -> std::result::Result<Outcome, String> {
        let flags = self.arguments;
        let message = if part == Part::Key { &flags.key_message } else { &flags.message };
        let Some(data) = content(record, part) else { return Ok(Outcome::Unchanged) };
        if let Some(schema) = &self.local
            && (part == Part::Value || message.is_some())
        {
            let json = proto::decode(schema, message.as_deref(), header(record, part), data)?;
            json.write(out, true);
            return Ok(Outcome::Decoded(None));
        }
        let Some(cache) = self.cache.as_ref().filter(|_| flags.uses_registry(part)) else {
            return Ok(Outcome::Unchanged);
        };
        let form = match (flags.logical_types, self.printer.is_terminal) {
            (Some(Form::Readable), _) | (None, true) => LogicalTypes::Readable,
            (Some(Form::Raw), _) | (None, false) => LogicalTypes::Raw,
        };
        let mut failure: Option<String> = None;
        for (id, payload) in framing::candidates(header(record, part), data) {
            let reason = match cache.get(&part.subject(topic), id) {
                None => return Ok(Outcome::Unknown),
                Some(Err(reason)) => reason.clone(),
                Some(Ok(schema)) => {
                    match schema.decode_to(&payload, JsonForm::Encodable(form), out) {
                        Ok(()) => return Ok(Outcome::Decoded(Some(id))),
                        Err(error) => format!("schema {id}: {error}"),
                    }
                }
            };
            failure.get_or_insert(reason);
        }
        Err(failure.unwrap_or_else(|| "no schema ID".to_owned()))
    }
}

impl Output for Decoder<'_> {
    fn is_full(&self) -> bool {
        self.printer.remaining == Some(0)
    }

    async fn resume(&mut self) -> Result<()> {
        match (self.stop.take(), &mut self.cache) {
            (Some(Stop::Lookup(schemas)), Some(cache)) => {
                cache.trim();
                for (subject, id) in schemas {
                    // A missing schema is cached too, and reported with its record.
                    drop(Box::pin(cache.load(&subject, id)).await?);
                }
                Ok(())
            }
            (Some(Stop::Failed(reason)), _) => Err(Error::Failed(format!(
                "{reason}\nTo continue past such records, use --on-error skip or --on-error raw."
            ))),
            _ => Ok(()),
        }
    }
}

impl Sink for Decoder<'_> {
    type Error = Error;

    fn on_record(
        &mut self,
        topic: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        if !self.printer.filter.matches_headers(record) {
            return Ok(ControlFlow::Continue(()));
        }
        let (mut texts, mut decoded, mut failure) = (mem::take(&mut self.texts), [None; 2], None);
        for ((part, json), decoded) in PARTS.into_iter().zip(&mut texts).zip(&mut decoded) {
            json.clear();
            match self.decode(topic, part, record, json) {
                Ok(Outcome::Unchanged) => {}
                Ok(Outcome::Decoded(id)) => *decoded = Some(Decoded { id, json }),
                Ok(Outcome::Unknown) => {
                    self.stop = Some(Stop::Lookup(self.schemas(topic, record)));
                    return Ok(ControlFlow::Break(()));
                }
                Err(reason) => failure = failure.or(Some((part.name(), reason))),
            }
        }
        if let Some((part, reason)) = failure {
            let (on_error, offset) = (self.arguments.on_error, record.offset);
            let reason = format!(
                "partition {partition}, offset {offset}: cannot decode the {part} in {topic}: \
                 {reason}"
            );
            if on_error == OnError::Fail {
                self.stop = Some(Stop::Failed(reason));
                return Ok(ControlFlow::Break(()));
            }
            self.undecodable += 1;
            if self.undecodable <= NOTES_MAX {
                print_note(&reason);
            }
            if on_error == OnError::Skip {
                return Ok(ControlFlow::Continue(()));
            }
        }
        let flow = self.printer.print(topic, partition, record, decoded);
        self.texts = texts;
        flow
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(self.printer.flush().await?)
    }
}

fn content<'a>(record: &Record<'a>, part: Part) -> Option<&'a [u8]> {
    if part == Part::Key { record.key } else { record.value }
}

/// The last schema id header of a key or value.
fn header<'a>(record: &Record<'a>, part: Part) -> Option<&'a [u8]> {
    let name = if part == Part::Key { framing::KEY_HEADER } else { framing::VALUE_HEADER };
    framing::last_header(record.headers().map(|it| (it.key, it.value)), name)
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, Batches};
    use serde_json::json;

    use super::*;
    use crate::commands::consume::filter::Filter;
    use crate::commands::consume::printer::RecordFormat;
    use crate::registry::mock::Mock;

    const EXACT: &str = r#"{"z":1.10,"a":123456789012345678901234567890}"#;

    async fn printed(on_error: OnError, id: i32) -> Result<String> {
        let flags = DecodeArguments { on_error, ..DecodeArguments::default() };
        print(flags, false, None, &framing::frame(id, EXACT.as_bytes())).await
    }

    async fn print(
        flags: DecodeArguments,
        is_terminal: bool,
        header: Option<&[u8]>,
        value: &[u8],
    ) -> Result<String> {
        let decimal = r#"{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}"#;
        let (client, _) = Mock::start(json!({
            "GET /schemas/guids/01010101-0101-0101-0101-010101010101": {"schema": "\"int\""},
            "GET /schemas/ids/4": {"schema": decimal},
            "GET /schemas/ids/1": {"schema": "{}", "schemaType": "JSON"},
            "GET /schemas/ids/2": {"error_code": 40403},
        }));
        let file = tempfile::NamedTempFile::new().unwrap();
        let (out, form) = (Box::new(file.reopen().unwrap()), RecordFormat::Json);
        let printer = Printer {
            out,
            pipe: None,
            is_terminal,
            form,
            filter: Filter::default(),
            remaining: None,
            text: Vec::new(),
        };
        let arguments = DecodeArguments { decode: true, decode_key: true, ..flags };
        let mut decoder = Decoder::new(&arguments, Some(client), printer)?;
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append_with_headers(
            0,
            None,
            Some(value),
            &[(framing::VALUE_HEADER.as_bytes(), header)],
        );
        let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
        let bytes = batch.decompress(1 << 10).unwrap();
        let record = batch.records(&bytes).next().unwrap().unwrap();
        while decoder.on_record("t", 4, Codec::None, &record)?.is_break() {
            decoder.resume().await?;
        }
        Ok(std::fs::read_to_string(file)?)
    }

    #[tokio::test]
    async fn embeds_exact_json() {
        let line = printed(OnError::Fail, 1).await.unwrap();
        assert!(line.ends_with(&format!("\"value\":{EXACT},\"valueSchemaId\":1}}\n")), "{line}");
    }

    #[tokio::test]
    async fn resolves_guid_in_header() {
        let line = print(DecodeArguments::default(), false, Some(&[1; 17]), &[14]).await.unwrap();
        assert!(line.contains(r#""value":7,"valueSchemaId":"01010101-"#), "{line}");
    }

    #[tokio::test]
    async fn uses_prefix_beside_stale_header() {
        let value = framing::frame(1, b"7");
        // Another schema, an unknown one, and a malformed header.
        for header in [vec![1; 17], framing::frame(2, b""), vec![9]] {
            let line = print(DecodeArguments::default(), false, Some(&header), &value).await;
            assert!(line.unwrap().contains(r#""value":7,"valueSchemaId":1"#));
        }
    }

    #[tokio::test]
    async fn shows_decimals_on_terminals_and_on_request() {
        let (raw, readable) = (r#""value":"19\u002e99""#, r#""value":2114127281.21"#);
        for (logical_types, is_terminal, expected) in [
            (None, false, raw),
            (None, true, readable),
            (Some(Form::Raw), true, raw),
            (Some(Form::Readable), false, readable),
        ] {
            let flags = DecodeArguments { logical_types, ..DecodeArguments::default() };
            let value = framing::frame(4, b"19.99");
            let line = print(flags, is_terminal, None, &value).await.unwrap();
            assert!(line.contains(expected), "{line}");
        }
    }

    #[tokio::test]
    async fn tolerates_bad_records_but_not_broken_registry() {
        let error = printed(OnError::Fail, 2).await.unwrap_err().to_string();
        assert!(error.starts_with("partition 4, offset 0: cannot decode the value"), "{error}");
        assert_eq!(printed(OnError::Skip, 2).await.unwrap(), "");
        assert!(printed(OnError::Raw, 2).await.unwrap().contains("\\u0002"));
        assert!(printed(OnError::Skip, 3).await.is_err());
    }
}
