//! Prints consumed records.

use std::io::{self, Write};
use std::mem;
use std::ops::ControlFlow;

use barnabas_records::Record;
use barnabas_schema::Json;
use barnabas_schema::framing::SchemaId;
use serde_json::Value;

use super::filter::Filter;
use super::pipe::Pipe;
use super::template::Template;
use crate::envelope;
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
    /// Set if `out` is a pipe, and offsets are committed.
    pub pipe: Option<Pipe>,
    pub is_terminal: bool,
    pub form: RecordFormat,
    pub filter: Filter,
    /// Number of records still to print; `None` is unlimited.
    pub remaining: Option<u64>,
}

/// A decoded key or value.
pub(super) struct Decoded {
    /// `None` for a local schema.
    pub id: Option<SchemaId>,
    pub json: Json,
}

impl Printer {
    /// Prints a record if it matches `--grep`. Breaks at the record limit.
    pub(super) fn print(
        &mut self,
        topic: &str,
        partition: i32,
        record: &Record<'_>,
        decoded: &[(Part, Decoded)],
    ) -> io::Result<ControlFlow<()>> {
        let text = |part: Part| {
            let (_, found) = decoded.iter().find(|it| it.0 == part)?;
            Some(format!("{:#}", found.json))
        };
        let (key, value) = (text(Part::Key), text(Part::Value));
        let record = &mut record.clone();
        record.key = key.as_deref().map(str::as_bytes).or(record.key);
        record.value = value.as_deref().map(str::as_bytes).or(record.value);
        if !self.filter.matches_text(record) {
            return Ok(ControlFlow::Continue(()));
        }
        let mut text = match &self.form {
            RecordFormat::Json => {
                let json = envelope::to_json(topic, partition, record);
                let json = if decoded.is_empty() {
                    json.to_string()
                } else {
                    format!("{:#}", embed(json, decoded))
                };
                (printable_json(&json) + "\n").into_bytes()
            }
            RecordFormat::Yaml => {
                let json = embed(envelope::to_json(topic, partition, record), decoded);
                yaml::text(&Value::Array(vec![json.to_value()])).into_bytes()
            }
            RecordFormat::Template(template) => {
                template.fill(topic, partition, record, self.is_terminal)
            }
        };
        if let Some(pipe) = self.pipe.as_mut().filter(|_| !text.is_empty()) {
            mem::swap(&mut pipe.last, &mut text);
        }
        self.out.write_all(&text)?;
        self.remaining = self.remaining.map(|remaining| remaining.saturating_sub(1));
        Ok(if self.remaining == Some(0) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        })
    }

    /// Returns when the printed records may be committed. Safe to cancel and repeat.
    pub(super) async fn flush(&mut self) -> io::Result<()> {
        match &mut self.pipe {
            Some(pipe) => pipe.hand_over(&mut self.out).await,
            None => self.out.flush(),
        }
    }
}

/// Puts decoded parts into an envelope as JSON values rather than strings.
fn embed(envelope: Value, decoded: &[(Part, Decoded)]) -> Json {
    let mut envelope = Json::from(envelope);
    if let Json::Object(members) = &mut envelope {
        for (part, decoded) in decoded {
            members.insert(part.name().to_owned(), decoded.json.clone());
            if let Some(id) = &decoded.id {
                let id = match id {
                    SchemaId::Id(id) => Json::from(*id),
                    SchemaId::Guid(_) => Json::from(Value::String(id.to_string())),
                };
                members.insert(format!("{}SchemaId", part.name()), id);
            }
        }
    }
    envelope
}
