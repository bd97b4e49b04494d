//! Prints consumed records.

use std::io::{self, Write};
use std::ops::ControlFlow;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use serde_json::Value;

use super::template::Template;
use crate::envelope;
use crate::error::{Error, Result};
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

impl Sink for Printer {
    type Error = Error;

    /// Prints a record if it matches the filter. Breaks at the record limit.
    fn on_record(
        &mut self,
        topic: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let is_match = self.grep.as_ref().is_none_or(|text| contains(record, text));
        if !is_match {
            return Ok(ControlFlow::Continue(()));
        }
        match &self.form {
            RecordFormat::Json => {
                let json = envelope::to_json(topic, partition, record).to_string();
                writeln!(self.out, "{}", printable_json(&json))?;
            }
            RecordFormat::Yaml => {
                let item = Value::Array(vec![envelope::to_json(topic, partition, record)]);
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

    async fn flush(&mut self) -> Result<()> {
        Ok(self.out.flush()?)
    }
}

fn contains(record: &Record<'_>, text: &str) -> bool {
    let mut parts = [record.key, record.value].into_iter().flatten();
    parts.any(|part| String::from_utf8_lossy(part).contains(text))
}
