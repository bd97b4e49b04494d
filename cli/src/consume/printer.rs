//! Prints records as they come.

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

/// The form of a record.
#[derive(Clone, Debug)]
pub(super) enum Form {
    Template(Template),
    /// An object on a line.
    Json,
    /// An item of a list.
    Yaml,
}

/// Where records go, and which.
pub(super) struct Printer {
    pub out: Box<dyn Write>,
    pub is_terminal: bool,
    pub form: Form,
    /// What a record has to contain.
    pub grep: Option<String>,
    /// How many more are wanted.
    pub left: Option<u64>,
}

impl Sink for Printer {
    type Error = Error;

    /// Prints a record, if it is wanted. Breaks after the last one.
    fn take(
        &mut self,
        topic: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let is_wanted = self.grep.as_ref().is_none_or(|text| contains(record, text));
        if !is_wanted {
            return Ok(ControlFlow::Continue(()));
        }
        match &self.form {
            Form::Json => {
                let json = envelope::to_json(topic, partition, record).to_string();
                writeln!(self.out, "{}", printable_json(&json))?;
            }
            Form::Yaml => {
                let item = Value::Array(vec![envelope::to_json(topic, partition, record)]);
                self.out.write_all(yaml::text(&item).as_bytes())?;
            }
            Form::Template(template) => {
                let text = template.fill(topic, partition, record, self.is_terminal);
                self.out.write_all(&text)?;
            }
        }
        self.left = self.left.map(|left| left.saturating_sub(1));
        Ok(if self.left == Some(0) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(self.out.flush()?)
    }
}

fn contains(record: &Record<'_>, text: &str) -> bool {
    let mut parts = [record.key, record.value].into_iter().flatten();
    parts.any(|part| String::from_utf8_lossy(part).contains(text))
}
