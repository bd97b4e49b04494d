//! Decodes records with the schemas that their ids name.

use std::io;
use std::ops::ControlFlow;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use barnabas_registry_client::RegistryClient;
use barnabas_schema::framing;
use clap::{ArgGroup, Args, ValueEnum};

use super::printer::{Decoded, Printer};
use crate::error::{Error, Result};
use crate::registry::{Part, SchemaCache};
use crate::text::{print_note, records};

/// Undecodable records that are reported individually.
const NOTES_MAX: u64 = 10;

#[derive(Clone, Copy, Debug, Args)]
#[command(group = ArgGroup::new("decoding").multiple(true))]
pub(crate) struct DecodeArguments {
    /// Decode Avro, Protobuf and JSON Schema values to JSON, using the schema registry.
    #[arg(long, group = "decoding")]
    decode: bool,
    /// Like --decode, for keys.
    #[arg(long, group = "decoding")]
    decode_key: bool,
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

/// A sink cannot wait inside a batch, so this one stops the fetcher at an unknown schema id.
pub(super) struct Decoder {
    arguments: DecodeArguments,
    printer: Printer,
    cache: SchemaCache,
    stop: Option<Stop>,
    undecodable: u64,
}

enum Stop {
    /// The record needs the schemas with these subjects and ids.
    Lookup {
        partition: i32,
        offset: i64,
        schemas: Vec<(String, i32)>,
    },
    Failed(String),
}

impl DecodeArguments {
    pub(crate) fn is_enabled(self) -> bool {
        self.decode || self.decode_key
    }
}

impl Decoder {
    pub(super) fn new(
        arguments: DecodeArguments,
        client: RegistryClient,
        printer: Printer,
    ) -> Self {
        Self { arguments, printer, cache: SchemaCache::new(client), stop: None, undecodable: 0 }
    }

    /// Handles a stopped fetcher. Returns the partition and offset to fetch again, if any.
    pub(super) async fn resume(&mut self) -> Result<Option<(i32, i64)>> {
        match self.stop.take() {
            Some(Stop::Lookup { partition, offset, schemas }) => {
                self.cache.trim();
                for (subject, id) in schemas {
                    // A missing schema is cached too, and reported with its record.
                    drop(self.cache.load(&subject, id).await?);
                }
                Ok(Some((partition, offset)))
            }
            Some(Stop::Failed(reason)) => Err(Error::Failed(format!(
                "{reason}\nTo continue past such records, use --on-error skip or --on-error raw."
            ))),
            None => {
                if self.undecodable > NOTES_MAX {
                    print_note(&format!("could not decode {}", records(self.undecodable)));
                }
                Ok(None)
            }
        }
    }

    /// `None` if the schema is not cached yet.
    fn decode(
        &self,
        topic: &str,
        part: Part,
        data: &[u8],
    ) -> Option<std::result::Result<Decoded, String>> {
        let decoded = match framing::split(data) {
            Ok((id, payload)) => self.cache.get(&part.subject(topic), id)?.clone().and_then(|it| {
                let json = it.decode(payload).map_err(|error| format!("schema {id}: {error}"))?;
                Ok(Decoded { part, id, json })
            }),
            Err(_) => Err("no schema ID".to_owned()),
        };
        Some(decoded.map_err(|reason| format!("cannot decode the {}: {reason}", part.name())))
    }
}

impl Sink for Decoder {
    type Error = Error;

    fn on_record(
        &mut self,
        topic: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let (DecodeArguments { decode, decode_key, on_error }, offset) =
            (self.arguments, record.offset);
        let key = record.key.filter(|_| decode_key).map(|data| (Part::Key, data));
        let value = record.value.filter(|_| decode).map(|data| (Part::Value, data));
        let parts = || key.into_iter().chain(value);
        let results: Option<Vec<_>> =
            parts().map(|(part, it)| self.decode(topic, part, it)).collect();
        let Some(results) = results else {
            let schemas = parts()
                .filter_map(|(part, it)| Some((part.subject(topic), framing::split(it).ok()?.0)));
            self.stop = Some(Stop::Lookup { partition, offset, schemas: schemas.collect() });
            return Ok(ControlFlow::Break(()));
        };
        if let Some(reason) = results.iter().find_map(|it| it.as_ref().err()) {
            let reason = format!("partition {partition}, offset {offset}: {reason}");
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
        self.printer.print(topic, partition, record, results.into_iter().flatten().collect())
    }

    async fn flush(&mut self) -> Result<()> {
        self.printer.flush().await
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, Batches};
    use serde_json::json;

    use super::*;
    use crate::consume::printer::RecordFormat;
    use crate::registry::mock::Mock;

    const EXACT: &str = r#"{"z":1.10,"a":123456789012345678901234567890}"#;

    async fn printed(on_error: OnError, id: i32) -> Result<String> {
        let (client, _) = Mock::start(json!({
            "GET /schemas/ids/1": {"schema": "{}", "schemaType": "JSON"},
            "GET /schemas/ids/2": {"error_code": 40403},
        }));
        let file = tempfile::NamedTempFile::new().unwrap();
        let (out, form) = (Box::new(file.reopen().unwrap()), RecordFormat::Json);
        let printer = Printer { out, is_terminal: false, form, grep: None, remaining: None };
        let arguments = DecodeArguments { decode: true, decode_key: true, on_error };
        let mut decoder = Decoder::new(arguments, client, printer);
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append_with_headers(0, None, Some(&framing::frame(id, EXACT.as_bytes())), &[]);
        let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
        let bytes = batch.decompress(1 << 10).unwrap();
        let record = batch.records(&bytes).next().unwrap().unwrap();
        while decoder.on_record("t", 4, Codec::None, &record)?.is_break() {
            assert_eq!(decoder.resume().await?, Some((4, 0)));
        }
        Ok(std::fs::read_to_string(file)?)
    }

    #[tokio::test]
    async fn embeds_exact_json() {
        let line = printed(OnError::Fail, 1).await.unwrap();
        assert!(line.ends_with(&format!("\"value\":{EXACT},\"valueSchemaId\":1}}\n")), "{line}");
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
