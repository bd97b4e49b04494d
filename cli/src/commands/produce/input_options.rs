//! Converts input lines to records.

use barnabas_schema::framing::{KEY_HEADER, VALUE_HEADER};

use super::encoder::Encoder;
use super::separator::Separator;
use crate::envelope::{Entry, Envelope};

const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";
const NO_KEY: &str = "no key: the line does not contain the --key-separator";
const TIMESTAMP_IGNORED: &str =
    "ignoring timestamp and using the current time: use --keep-timestamps to keep it";
const PARTITION_IGNORED: &str =
    "ignoring partition and partitioning by key: use --keep-partitions to keep it";
const NOT_UTF8: &str = "input is not UTF-8 and is sent unchanged: convert ISO 8859-1 or \
     Windows-1252 text with `iconv -f WINDOWS-1252 -t UTF-8`";
const INNER_CR: &str = "carriage return is sent as part of the record: only LF ends a line";
const TRAILING_BLANKS: &str = "trailing whitespace is sent as part of the value";
const NUL: &str =
    "NUL bytes are sent as part of the value: convert UTF-16 or UTF-32 text to UTF-8 with `iconv`";
const QUOTED: &str = "CSV quotes are sent literally: the first separator ends the key and LF ends \
     the value, even inside quotes";
const BLANK_KEY: &str = "key is empty or blank: sending it unchanged";

/// The options of `produce` that describe its input.
#[derive(Clone, Debug, Default)]
pub(super) struct InputOptions {
    pub key: Option<Vec<u8>>,
    pub separator: Option<Separator>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    /// Empty, or the text after a line's headers, between them, and after a name.
    pub header_separators: Vec<Separator>,
    pub is_json: bool,
    pub keeps_cr: bool,
    pub keeps_timestamps: bool,
    pub partitions: Partitions,
    pub skipped_lines: u64,
    pub key_encoder: Option<Encoder>,
    pub value_encoder: Option<Encoder>,
}

/// Handling of the `partition` member of a JSON line.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Partitions {
    /// Ignored: the key selects the partition.
    #[default]
    ByKey,
    /// Ignored: `--partition` is set.
    Fixed,
    /// Used, and validated against this partition count.
    Kept(i32),
}

impl InputOptions {
    /// Parses a line without its LF. Returns `None` for a blank line of JSON or keyed input. `note`
    /// receives warnings about suspicious input; the text before the colon identifies the kind.
    pub(super) fn entry(
        &self,
        number: u64,
        line: &[u8],
        note: impl FnMut(&str),
    ) -> Result<Option<Entry>, String> {
        self.parse(number, line, note)?.map(|entry| self.encode(entry)).transpose()
    }

    /// Replaces JSON text with its encoding. Null stays null.
    pub(super) fn encode(&self, mut entry: Entry) -> Result<Entry, String> {
        for part in [
            (&self.key_encoder, &mut entry.key, KEY_HEADER),
            (&self.value_encoder, &mut entry.value, VALUE_HEADER),
        ] {
            if let (Some(encoder), Some(data), header) = part {
                *data = encoder.encode(data)?;
                // Readers prefer an id in a header to the new prefix.
                entry.headers.retain(|(name, _)| name.as_slice() != header.as_bytes());
            }
        }
        Ok(entry)
    }

    fn parse(
        &self,
        number: u64,
        mut line: &[u8],
        mut note: impl FnMut(&str),
    ) -> Result<Option<Entry>, String> {
        let is_encoded = self.value_encoder.is_some();
        // Concatenated files have a byte order mark each. Plain values may be binary.
        if number == 1 || self.is_json || is_encoded || self.separator.is_some() {
            line = line.strip_prefix(UTF8_BOM).unwrap_or(line);
        }
        while !self.keeps_cr
            && let Some(shorter) = line.strip_suffix(b"\r")
        {
            line = shorter;
        }
        let is_blank = line.trim_ascii().is_empty();
        if self.is_json {
            return if is_blank { Ok(None) } else { self.json_entry(line, note).map(Some) };
        }
        let mut headers = Vec::new();
        if let [end, between, after_name] = &self.header_separators[..] {
            if is_blank {
                return Ok(None);
            }
            let (list, rest) = end.split(line).ok_or("no headers: add the headers.delimiter")?;
            line = rest;
            for header in between.split_all(list) {
                let pair = after_name.split(header);
                let (name, value) = pair.ok_or("invalid header: add the headers.key.separator")?;
                headers.push((name.to_vec(), Some(value.to_vec())));
            }
        }
        let (key, value) = match self.separator.as_ref().map(|separator| separator.split(line)) {
            None if is_blank && is_encoded => return Ok(None),
            None => (self.key.clone(), line),
            Some(Some((key, value))) => (Some(key.to_vec()), value),
            Some(None) if is_blank => return Ok(None),
            Some(None) => return Err(NO_KEY.to_owned()),
        };
        if let Some(key) =
            key.as_deref().filter(|_| self.separator.is_some() && self.key_encoder.is_none())
        {
            let is_unclosed = value.strip_prefix(b"\"").is_some_and(|rest| !rest.contains(&b'"'));
            if key.starts_with(b"\"") || is_unclosed {
                note(QUOTED);
            } else if key.trim_ascii().is_empty() {
                note(BLANK_KEY);
            }
        }
        if is_encoded {
            // The encoder rejects what the notes would point out.
        } else if std::str::from_utf8(line).is_err() {
            note(NOT_UTF8);
        } else if value.contains(&0) {
            note(NUL);
        } else if !self.keeps_cr && line.contains(&b'\r') {
            note(INNER_CR);
        } else if value.ends_with(b" ") || value.ends_with(b"\t") {
            note(TRAILING_BLANKS);
        }
        let mut entry = Entry { key, ..self.record(value.to_vec()) };
        entry.headers.extend(headers);
        Ok(Some(entry))
    }

    /// A record with this value, and the key and headers of the options.
    pub(super) fn record(&self, value: Vec<u8>) -> Entry {
        let (key, headers) = (self.key.clone(), self.headers.clone());
        Entry { key, value: Some(value), headers, ..Entry::default() }
    }

    fn json_entry(&self, line: &[u8], mut note: impl FnMut(&str)) -> Result<Entry, String> {
        let encodes = [self.key_encoder.is_some(), self.value_encoder.is_some()];
        let Envelope { mut entry, timestamp, partition, ignored } = Envelope::parse(line, encodes)?;
        if let Some(member) = ignored {
            note(&format!("extra members are ignored: {member}"));
            if ["\"keySchemaId\"", "\"valueSchemaId\""].iter().any(|it| member.contains(it)) {
                note("decoded data is sent as plain text: use --encode or --encode-key");
            }
        }
        entry.headers.extend(self.headers.iter().cloned());
        match timestamp {
            Some(text) if self.keeps_timestamps => entry.timestamp_ms = timestamp_ms(text)?,
            Some(_) => note(TIMESTAMP_IGNORED),
            None => {}
        }
        match (partition, self.partitions) {
            (Some(text), Partitions::Kept(count)) => entry.partition = Some(index(text, count)?),
            (Some(_), Partitions::ByKey) => note(PARTITION_IGNORED),
            (Some(_), Partitions::Fixed) | (None, _) => {}
        }
        Ok(entry)
    }
}

/// `None` for -1, which `consume` prints for a record without a timestamp.
fn timestamp_ms(text: &str) -> Result<Option<i64>, String> {
    match text.parse::<i64>() {
        Ok(-1) => Ok(None),
        Ok(time_ms) if time_ms >= 0 => Ok(Some(time_ms)),
        _ => Err("timestamp: expected an integer, in milliseconds since 1970".to_owned()),
    }
}

fn index(text: &str, count: i32) -> Result<i32, String> {
    text.parse::<i32>().ok().filter(|index| (0..count).contains(index)).ok_or_else(|| {
        format!(
            "partition: expected an integer below {count}, the topic's partition count; without \
             --keep-partitions the key selects the partition"
        )
    })
}
