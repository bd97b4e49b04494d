//! The conditions of a search.

use barnabas_records::Record;
use barnabas_schema::Json;
use serde::Deserialize;

use crate::decoding::{Data, Decoder, MissingSchema, Side};
use crate::excerpt::Excerpt;
use crate::limits::TREE_BYTES_MAX;
use crate::source::SourceError;

const CONDITION_BYTES_MAX: usize = 1_000;

/// All conditions that are not empty must hold. They are case-sensitive and see decoded data.
#[derive(Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Filter {
    /// The whole key, as displayed. The quotes of a JSON string are optional.
    key: String,
    /// `NAME` or `NAME=VALUE`.
    header: String,
    /// Part of the key, the value or a header.
    text: String,
    /// `PATH` or `PATH=VALUE`, with dots between the names of the path.
    field: String,
}

/// Ordered so that `min` is a conjunction and `max` a disjunction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Mismatch,
    /// The result depends on data that cannot be decoded.
    Unknown,
    Match,
}

impl From<bool> for Verdict {
    fn from(is_match: bool) -> Self {
        if is_match { Self::Match } else { Self::Mismatch }
    }
}

impl Filter {
    pub(crate) fn validate(&self) -> Result<(), SourceError> {
        let conditions = [&self.key, &self.header, &self.text, &self.field];
        if conditions.iter().any(|it| it.len() > CONDITION_BYTES_MAX) {
            let message = format!("Shorten each search term to {CONDITION_BYTES_MAX} bytes.");
            return Err(SourceError::Invalid(message));
        }
        Ok(())
    }

    /// Decodes only what the conditions need.
    pub(crate) fn check(
        &self,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<Verdict, MissingSchema> {
        let mut verdict = Verdict::from(self.header.is_empty() || self.has_header(record));
        if verdict != Verdict::Mismatch && !self.key.is_empty() {
            let key = decoder.decode(record, Side::Key)?;
            verdict = check_data(key, |it| equals(it, &self.key).into());
        }
        if verdict != Verdict::Mismatch && !self.text.is_empty() {
            let mut headers = record.headers().flat_map(|it| [Some(it.key), it.value]).flatten();
            let mut found = Verdict::from(headers.any(|it| contains(it, &self.text)));
            for side in [Side::Value, Side::Key] {
                let data = decoder.decode(record, side)?;
                found = found.max(check_data(data, |it| contains(it, &self.text).into()));
            }
            verdict = verdict.min(found);
        }
        if verdict != Verdict::Mismatch && !self.field.is_empty() {
            let value = decoder.decode(record, Side::Value)?;
            verdict = verdict.min(check_data(value, |it| self.check_field(it)));
        }
        Ok(verdict)
    }

    fn has_header(&self, record: &Record<'_>) -> bool {
        let (name, wanted) = split(&self.header);
        let mut named = record.headers().filter(|it| it.key == name.as_bytes());
        named.any(|it| wanted.is_none_or(|wanted| it.value.is_some_and(|it| equals(it, wanted))))
    }

    fn check_field(&self, bytes: &[u8]) -> Verdict {
        let (path, wanted) = split(&self.field);
        let wanted = wanted.map(unquote);
        // Without escapes, a match contains the value literally, so most records need no parsing.
        if wanted.is_some_and(|it| !contains(bytes, it)) && !bytes.contains(&b'\\') {
            return Verdict::Mismatch;
        }
        if Json::parsing_bytes(bytes) > TREE_BYTES_MAX {
            return Verdict::Unknown;
        }
        match Json::from_slice(bytes) {
            Ok(json) => has_field(&json, path.trim_start_matches("$."), wanted).into(),
            Err(_) if bytes.trim_ascii_start().starts_with(b"{") => Verdict::Unknown,
            Err(_) => Verdict::Mismatch,
        }
    }
}

fn check_data(data: Option<Data<'_>>, check: impl FnOnce(&[u8]) -> Verdict) -> Verdict {
    data.map_or(Verdict::Mismatch, |data| match check(&data.bytes) {
        Verdict::Mismatch if data.error.is_some() => Verdict::Unknown,
        verdict => verdict,
    })
}

fn split(condition: &str) -> (&str, Option<&str>) {
    let parts = condition.split_once('=');
    parts.map_or((condition, None), |(name, value)| (name.trim(), Some(value.trim())))
}

fn unquote(text: &str) -> &str {
    text.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(text)
}

fn equals(bytes: &[u8], wanted: &str) -> bool {
    str::from_utf8(bytes).is_ok_and(|text| text == wanted || unquote(text) == wanted)
        || (wanted.len() == 2 * bytes.len() && Excerpt::new(bytes, bytes.len()).text == wanted)
}

fn contains(bytes: &[u8], wanted: &str) -> bool {
    match str::from_utf8(bytes) {
        Ok(text) => text.contains(wanted),
        Err(_) => bytes.utf8_chunks().any(|chunk| chunk.valid().contains(wanted)),
    }
}

/// An array matches if any element does. A name may contain dots, like the branch of an Avro union.
fn has_field(json: &Json, path: &str, wanted: Option<&str>) -> bool {
    match json {
        _ if path.is_empty() && wanted.is_none() => true,
        Json::Array(items) => items.iter().any(|item| has_field(item, path, wanted)),
        Json::Object(fields) => fields.iter().any(|(name, value)| {
            let rest = path.strip_prefix(name.as_str());
            let rest =
                rest.and_then(|it| if it.is_empty() { Some(it) } else { it.strip_prefix('.') });
            rest.is_some_and(|rest| has_field(value, rest, wanted))
        }),
        _ if !path.is_empty() => false,
        Json::String(_) => json.as_str() == wanted,
        _ => Some(json.to_string().as_str()) == wanted,
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, Batches};
    use serde_json::{Value, json};

    use super::*;

    fn check(filter: Value, value: &[u8]) -> Verdict {
        let mut batch = BatchBuilder::new(BatchOptions::default());
        let headers = [(b"trace".as_slice(), Some(b"a=b".as_slice()))];
        batch.append_with_headers(0, Some(b"\0*"), Some(value), &headers);
        let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
        let bytes = batch.decompress(1 << 20).unwrap();
        let record = batch.records(&bytes).next().unwrap().unwrap();
        let filter: Filter = serde_json::from_value(filter).unwrap();
        filter.check(&record, &mut Decoder::new(false)).unwrap()
    }

    #[test]
    fn matches_each_condition() {
        let value = br#"{"id":9007199254740993,"items":[{"a.b":"x"},{"a.b":"\u0079"}]}"#;
        for (name, matching, other) in [
            ("key", "002a", "2a"),
            ("header", "trace", "trac"),
            ("header", "trace=a=b", "trace=a"),
            ("text", "items", "Items"),
            ("text", "a=b", "a=c"),
            ("field", "id=9007199254740993", "id=9007199254740992"),
            ("field", "$.items.a.b = \"y\"", "items.a=y"),
            ("field", "items", "id.items"),
        ] {
            assert_eq!(check(json!({name: matching}), value), Verdict::Match, "{matching}");
            assert_eq!(check(json!({name: other}), value), Verdict::Mismatch, "{other}");
        }
    }

    #[test]
    fn reports_undecodable_data_unless_another_condition_fails() {
        let value = b"\0\0\0\0\x07\xff";
        assert_eq!(check(json!({"field": "id=1"}), value), Verdict::Unknown);
        assert_eq!(check(json!({"field": "id=1", "key": "k"}), value), Verdict::Mismatch);
    }
}
