//! Prints consumed records.

use std::io::{self, Write};
use std::mem;
use std::ops::ControlFlow;

use barnabas_records::Record;
use barnabas_schema::Json;
use serde_json::Value;

use super::filter::Filter;
use super::pipe::Pipe;
use super::template::Template;
use crate::envelope::{self, Decoded};
use crate::text::make_printable;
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
    /// The buffer in which each record is formatted.
    pub text: Vec<u8>,
}

impl Printer {
    /// Prints a record if it matches `--grep`. Breaks at the record limit.
    pub(super) fn print(
        &mut self,
        topic: &str,
        partition: i32,
        record: &Record<'_>,
        decoded: [Option<Decoded<'_>>; 2],
    ) -> io::Result<ControlFlow<()>> {
        let [key, value] = decoded.map(|it| it.map(|it| it.json));
        let record = &mut record.clone();
        (record.key, record.value) = (key.or(record.key), value.or(record.value));
        if !self.filter.matches_text(record) {
            return Ok(ControlFlow::Continue(()));
        }
        let text = &mut self.text;
        text.clear();
        match &self.form {
            RecordFormat::Json => {
                envelope::write_record(text, topic, partition, record, decoded);
                make_printable(text);
                text.push(b'\n');
            }
            RecordFormat::Yaml => {
                envelope::write_record(text, topic, partition, record, decoded);
                let json = Json::from_decoded(text).map_err(io::Error::other)?;
                *text = yaml::text(&Value::Array(vec![json.to_value()])).into_bytes();
            }
            RecordFormat::Template(template) => {
                template.fill(text, topic, partition, record, self.is_terminal);
            }
        }
        if let Some(pipe) = self.pipe.as_mut().filter(|_| !text.is_empty()) {
            mem::swap(&mut pipe.last, text);
        }
        self.out.write_all(text)?;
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
