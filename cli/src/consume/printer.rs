//! Prints consumed records.

use std::io::{self, Write};
use std::ops::ControlFlow;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use barnabas_schema::Json;
use serde_json::Value;

use super::template::Template;
use crate::envelope;
use crate::error::{Error, Result};
use crate::registry::Part;
use crate::text::printable_json;
use crate::yaml;

#[derive(Clone, Debug)]
pub(super) enum RecordFormat {
    Template(Template),
    /// One object per line.
    Json,
    /// One list item per record.
    Yaml,
}

/// Filters, formats and writes records.
pub(super) struct Printer {
    pub out: Box<dyn Write>,
    pub is_terminal: bool,
    pub form: RecordFormat,
    /// Text that the key or value must contain.
    pub grep: Option<String>,
    /// Number of records still to print; `None` is unlimited.
    pub remaining: Option<u64>,
}

/// A decoded key or value.
pub(super) struct Decoded {
    pub part: Part,
    pub id: i32,
    pub json: Json,
}

impl Printer {
    /// Prints a record if it matches the filter. Breaks at the record limit.
    pub(super) fn print(
        &mut self,
        topic: &str,
        partition: i32,
        record: &Record<'_>,
        decoded: Vec<Decoded>,
    ) -> io::Result<ControlFlow<()>> {
        let text = |part| decoded.iter().find(|it| it.part == part).map(|it| it.json.to_string());
        let (key, value) = (text(Part::Key), text(Part::Value));
        let record = &mut record.clone();
        record.key = key.as_deref().map(str::as_bytes).or(record.key);
        record.value = value.as_deref().map(str::as_bytes).or(record.value);
        let is_match = self.grep.as_ref().is_none_or(|text| contains(record, text));
        if !is_match {
            return Ok(ControlFlow::Continue(()));
        }
        match &self.form {
            RecordFormat::Json => {
                let json = envelope::to_json(topic, partition, record);
                let json = if decoded.is_empty() {
                    json.to_string()
                } else {
                    embed(json, decoded).to_string()
                };
                writeln!(self.out, "{}", printable_json(&json))?;
            }
            RecordFormat::Yaml => {
                let json = embed(envelope::to_json(topic, partition, record), decoded);
                let item = Value::Array(vec![json.to_value()]);
                self.out.write_all(yaml::text(&item).as_bytes())?;
            }
            RecordFormat::Template(template) => {
                let text = template.fill(topic, partition, record, self.is_terminal);
                self.out.write_all(&text)?;
            }
        }
        self.remaining = self.remaining.map(|remaining| remaining.saturating_sub(1));
        Ok(if self.remaining == Some(0) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        })
    }
}

impl Sink for Printer {
    type Error = Error;

    fn on_record(
        &mut self,
        topic: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        self.print(topic, partition, record, Vec::new())
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(self.out.flush()?)
    }
}

/// Puts decoded parts into an envelope as JSON values rather than strings.
fn embed(envelope: Value, decoded: Vec<Decoded>) -> Json {
    let mut envelope = Json::from(envelope);
    if let Json::Object(members) = &mut envelope {
        for Decoded { part, id, json } in decoded {
            members.insert(part.name().to_owned(), json);
            members.insert(format!("{}SchemaId", part.name()), id.into());
        }
    }
    envelope
}

fn contains(record: &Record<'_>, text: &str) -> bool {
    let mut parts = [record.key, record.value].into_iter().flatten();
    parts.any(|part| String::from_utf8_lossy(part).contains(text))
}
