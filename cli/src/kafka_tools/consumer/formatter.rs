//! The output of Apache Kafka's `DefaultMessageFormatter`.

use std::io;

use barnabas_records::Record;

use crate::error::{Error, Result};
use crate::text::printable_bytes;

#[derive(Default)]
pub(super) struct Formatter {
    pub has_timestamp: bool,
    pub is_append_time: bool,
    has_partition: bool,
    has_offset: bool,
    has_headers: bool,
    has_key: bool,
    has_value: bool,
    separator: String,
    line_separator: String,
    header_separator: String,
    null: String,
    /// The size in bytes, if keys are big-endian integers.
    key_width: Option<usize>,
    value_width: Option<usize>,
    is_terminal: bool,
}

impl Formatter {
    pub(super) fn new(is_terminal: bool) -> Self {
        Self {
            has_value: true,
            separator: "\t".to_owned(),
            line_separator: "\n".to_owned(),
            header_separator: ",".to_owned(),
            null: "null".to_owned(),
            is_terminal,
            ..Self::default()
        }
    }

    /// Applies a `--property`.
    pub(super) fn set(&mut self, name: &str, value: &str) -> Result<()> {
        let is_true = value.eq_ignore_ascii_case("true");
        match name {
            "print.timestamp" => self.has_timestamp = is_true,
            "print.partition" => self.has_partition = is_true,
            "print.offset" => self.has_offset = is_true,
            "print.headers" => self.has_headers = is_true,
            "print.key" => self.has_key = is_true,
            "print.value" => self.has_value = is_true,
            "key.separator" => self.separator = value.to_owned(),
            "line.separator" => self.line_separator = value.to_owned(),
            "headers.separator" => self.header_separator = value.to_owned(),
            "null.literal" => self.null = value.to_owned(),
            "key.deserializer" => self.key_width = width(value)?,
            "value.deserializer" => self.value_width = width(value)?,
            _ => return Err(Error::Usage(format!("{name} is not supported: see --help"))),
        }
        Ok(())
    }

    pub(super) fn line(&self, partition: i32, record: &Record<'_>) -> io::Result<Vec<u8>> {
        let kind = if self.is_append_time { "LogAppendTime" } else { "CreateTime" };
        let fields = [
            self.has_timestamp.then(|| format!("{kind}:{}", record.timestamp).into_bytes()),
            self.has_partition.then(|| format!("Partition:{partition}").into_bytes()),
            self.has_offset.then(|| format!("Offset:{}", record.offset).into_bytes()),
            self.has_headers.then(|| self.headers(record)),
            self.has_key.then(|| self.deserialize(record.key, self.key_width)).transpose()?,
            self.has_value.then(|| self.deserialize(record.value, self.value_width)).transpose()?,
        ];
        let fields: Vec<Vec<u8>> = fields.into_iter().flatten().collect();
        let mut line = fields.join(self.separator.as_bytes());
        line.extend(self.line_separator.bytes());
        Ok(line)
    }

    fn headers(&self, record: &Record<'_>) -> Vec<u8> {
        let all = record.headers().map(|it| [self.text(Some(it.key)), self.text(it.value)]);
        let all: Vec<Vec<u8>> = all.map(|pair| pair.join(&b':')).collect();
        if all.is_empty() {
            b"NO_HEADERS".to_vec()
        } else {
            all.join(self.header_separator.as_bytes())
        }
    }

    fn deserialize(&self, field: Option<&[u8]>, width: Option<usize>) -> io::Result<Vec<u8>> {
        let Some((bytes, width)) = field.zip(width) else { return Ok(self.text(field)) };
        if bytes.len() != width {
            let text = format!("the deserializer needs {width} bytes, not {}", bytes.len());
            return Err(io::Error::other(text));
        }
        let sign = -i64::from(bytes.first().is_some_and(|byte| *byte >= 0x80));
        let number = bytes.iter().fold(sign, |number, byte| (number << 8) | i64::from(*byte));
        Ok(number.to_string().into_bytes())
    }

    fn text(&self, field: Option<&[u8]>) -> Vec<u8> {
        let field = field.unwrap_or(self.null.as_bytes());
        if self.is_terminal { printable_bytes(field).into_bytes() } else { field.to_vec() }
    }
}

fn width(class: &str) -> Result<Option<usize>> {
    match class.strip_prefix("org.apache.kafka.common.serialization.") {
        Some("StringDeserializer") => Ok(None),
        Some("ShortDeserializer") => Ok(Some(2)),
        Some("IntegerDeserializer") => Ok(Some(4)),
        Some("LongDeserializer") => Ok(Some(8)),
        _ => Err(Error::Usage(format!("{class} is not supported: see --help"))),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};

    use super::*;

    #[test]
    fn prints_fields_in_order_of_kafka() {
        let headers: [(&[u8], Option<&[u8]>); 2] = [(b"a", Some(b"1")), (b"b", None)];
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append_with_headers(7, None, Some(b"\xff\xfe"), &headers);
        let batch = RecordBatch::parse(&builder.build().to_bytes()).unwrap();
        let payload = batch.payload();
        let record = batch.records(&payload).next().unwrap().unwrap();
        let mut formatter = Formatter { value_width: Some(2), ..Formatter::new(false) };
        for name in ["key", "headers", "offset", "partition", "timestamp"] {
            formatter.set(&format!("print.{name}"), "true").unwrap();
        }
        let expected = b"CreateTime:7\tPartition:3\tOffset:0\ta:1,b:null\tnull\t-2\n";
        assert_eq!(formatter.line(3, &record).unwrap(), expected);
        formatter.value_width = Some(8);
        assert!(formatter.line(3, &record).is_err());
    }
}
