//! The conditions of a search.

use barnabas_records::Record;
use barnabas_schema::{Format, Json, JsonForm};
use serde::Deserialize;

use crate::decoding::{Data, Decoder, MissingSchema, Side};
use crate::excerpt::{Excerpt, integer};
use crate::field::{FieldCondition, Found, split, unquote};
use crate::limits::TREE_BYTES_MAX;
use crate::source::SourceError;

const CONDITION_BYTES_MAX: usize = 1_000;
const INCOMPARABLE: &str = "No value of the field can be compared with yours. Write it as the \
                            records show it, such as 2000.5 or 2026-03-01T10:00:00Z.";

/// All conditions that are not empty must hold. They are case-sensitive and see decoded data.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Filter {
    /// The whole key, as displayed. The quotes of a JSON string are optional.
    key: String,
    /// `NAME` or `NAME=VALUE`.
    header: String,
    /// Part of the key, the value or a header.
    text: String,
    /// A path, and optionally a comparison.
    field: String,
    #[serde(skip)]
    condition: Option<FieldCondition>,
    /// The best result of the condition so far.
    #[serde(skip)]
    found: Option<Found>,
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
    /// Must precede [`Self::check`].
    pub(crate) fn prepare(&mut self) -> Result<(), SourceError> {
        let conditions = [&self.key, &self.header, &self.text, &self.field];
        if conditions.iter().any(|it| it.len() > CONDITION_BYTES_MAX) {
            let message = format!("Shorten each search term to {CONDITION_BYTES_MAX} bytes.");
            return Err(SourceError::Invalid(message));
        }
        self.condition = (!self.field.is_empty()).then(|| FieldCondition::new(&self.field));
        Ok(())
    }

    pub(crate) fn is_empty(&self) -> bool {
        [&self.key, &self.header, &self.text, &self.field].iter().all(|it| it.is_empty())
    }

    /// Why the search may not mean what its author intends.
    pub(crate) fn problem(&self) -> Option<String> {
        let incomparable =
            || (self.found == Some(Found::Incomparable)).then(|| INCOMPARABLE.to_owned());
        self.condition.as_ref()?.problem().or_else(incomparable)
    }

    /// Whether one of the records had the field. `None` if none was checked for it.
    pub(crate) fn has_field(&self) -> Option<bool> {
        self.found.map(|it| it != Found::Absent)
    }

    /// Decodes only what the conditions need.
    pub(crate) fn check(
        &mut self,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<Verdict, MissingSchema> {
        let mut verdict = Verdict::from(self.header.is_empty() || self.has_header(record));
        if verdict != Verdict::Mismatch && !self.key.is_empty() {
            let key = decoder.decode(record, Side::Key)?;
            verdict = check_data(key, |it| equals(it, &self.key).into());
            // An integer can pass for a schema id and a short payload.
            verdict = verdict.max(record.key.is_some_and(|it| is_integer(it, &self.key)).into());
        }
        if verdict != Verdict::Mismatch && !self.text.is_empty() {
            let mut headers = record.headers().flat_map(|it| [Some(it.key), it.value]).flatten();
            let mut found = Verdict::from(headers.any(|it| contains(it, &self.text)));
            for side in [Side::Value, Side::Key] {
                let data = decoder.decode(record, side)?;
                found = found.max(check_data(data, |it| {
                    (contains(it, &self.text) || is_integer(it, &self.text)).into()
                }));
            }
            verdict = verdict.min(found);
        }
        if verdict != Verdict::Mismatch && self.condition.is_some() {
            verdict = verdict.min(self.check_field(record, decoder)?);
        }
        Ok(verdict)
    }

    fn has_header(&self, record: &Record<'_>) -> bool {
        let (name, wanted) = split(&self.header);
        let mut named = record.headers().filter(|it| it.key == name.as_bytes());
        named.any(|it| wanted.is_none_or(|wanted| it.value.is_some_and(|it| equals(it, wanted))))
    }

    /// A path may follow the schema's declarations or the displayed JSON.
    fn check_field(
        &mut self,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<Verdict, MissingSchema> {
        let mut found = Some(Found::Absent);
        for form in [JsonForm::Declared, JsonForm::Displayed] {
            let Some(data) = decoder.decode_as(record, Side::Value, form)? else { break };
            found = self.find(&data).filter(|it| *it == Found::Match || data.error.is_none());
            if found != Some(Found::Absent) || data.format.is_none() {
                break;
            }
        }
        self.found = self.found.max(found);
        Ok(found.map_or(Verdict::Unknown, |it| (it == Found::Match).into()))
    }

    /// `None` if the JSON cannot be parsed.
    fn find(&self, data: &Data<'_>) -> Option<Found> {
        let (bytes, is_avro) = (&*data.bytes, data.format == Some(Format::Avro));
        let condition = self.condition.as_ref()?;
        // Once the field is known to exist, most records need no parsing.
        if self.has_field() == Some(true)
            && condition.needle(bytes, is_avro).is_some_and(|it| !contains(bytes, it))
        {
            return Some(Found::Different);
        }
        if Json::parsing_bytes(bytes) > TREE_BYTES_MAX {
            return None;
        }
        match Json::from_slice(bytes) {
            Ok(json) => Some(condition.check(&json, is_avro)),
            Err(_) => (!bytes.trim_ascii_start().starts_with(b"{")).then_some(Found::Absent),
        }
    }
}

fn check_data(data: Option<Data<'_>>, check: impl FnOnce(&[u8]) -> Verdict) -> Verdict {
    data.map_or(Verdict::Mismatch, |data| match check(&data.bytes) {
        Verdict::Mismatch if data.error.is_some() => Verdict::Unknown,
        verdict => verdict,
    })
}

fn equals(bytes: &[u8], wanted: &str) -> bool {
    let is_wanted = |text: &str| text == wanted || unquote(text) == wanted;
    str::from_utf8(bytes)
        .is_ok_and(|it| is_wanted(it) || unescape(it).is_some_and(|it| is_wanted(&it)))
        || (wanted.len() == 2 * bytes.len() && Excerpt::new(bytes, bytes.len()).text == wanted)
        || is_integer(bytes, wanted)
}

fn is_integer(bytes: &[u8], wanted: &str) -> bool {
    integer(bytes).is_some_and(|it| wanted.parse() == Ok(it))
}

fn contains(bytes: &[u8], wanted: &str) -> bool {
    match str::from_utf8(bytes) {
        Ok(text) => text.contains(wanted) || unescape(text).is_some_and(|it| it.contains(wanted)),
        Err(_) => bytes.utf8_chunks().any(|chunk| chunk.valid().contains(wanted)),
    }
}

/// Resolves the escapes of JSON, if there are any. Other backslashes stay.
fn unescape(text: &str) -> Option<String> {
    let (head, mut rest) = text.split_at(text.find('\\')?);
    let mut plain = String::with_capacity(text.len()) + head;
    while !rest.is_empty() {
        let (resolved, length) = escape(rest).unwrap_or(('\\', 1));
        let literal = rest[length..].split('\\').next().unwrap_or_default();
        plain.push(resolved);
        plain.push_str(literal);
        rest = &rest[length + literal.len()..];
    }
    Some(plain)
}

/// The character of the escape that starts `text`, and the length of that escape.
fn escape(text: &str) -> Option<(char, usize)> {
    if let Some(at) = "\"\\/bfnrt".find(text.get(1..2)?) {
        return Some((char::from(b"\"\\/\x08\x0c\n\r\t"[at]), 2));
    }
    let units = [0, 6]
        .into_iter()
        .map_while(|at| u16::from_str_radix(text.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok());
    let resolved = char::decode_utf16(units).next()?.ok()?;
    Some((resolved, 6 * resolved.len_utf16()))
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, Batches};
    use barnabas_schema::Schema;
    use barnabas_schema::framing::frame;
    use futures::FutureExt;
    use serde_json::{Value, json};

    use super::*;

    async fn check_with(
        schema: Option<Schema>,
        filter: Value,
        key: &[u8],
        value: &[u8],
    ) -> (Verdict, Option<bool>) {
        let mut batch = BatchBuilder::new(BatchOptions::default());
        let headers = [(b"trace".as_slice(), Some(b"a=b".as_slice()))];
        batch.append_with_headers(0, Some(key), Some(value), &headers);
        let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
        let bytes = batch.decompress(1 << 20).unwrap();
        let record = batch.records(&bytes).next().unwrap().unwrap();
        let mut filter: Filter = serde_json::from_value(filter).unwrap();
        filter.prepare().unwrap();
        let mut decoder = Decoder::new(schema.is_some());
        if let Err(missing) = filter.check(&record, &mut decoder) {
            decoder.load(missing, Box::pin(async { Ok(schema.unwrap().into()) })).await;
        }
        (filter.check(&record, &mut decoder).unwrap(), filter.has_field())
    }

    fn check(filter: Value, value: &[u8]) -> Verdict {
        check_with(None, filter, b"\0*", value).now_or_never().unwrap().0
    }

    #[tokio::test]
    async fn matches_declared_and_displayed_paths() {
        let avro = r#"{"type": "record", "name": "E", "fields": [{"name": "after", "type": ["null",
            {"type": "record", "name": "db.V", "fields": [{"name": "id", "type": ["null", "int"]}]}
        ]}]}"#;
        let protobuf = "syntax = \"proto3\"; message A { int64 order_id = 1; }";
        let (avro, protobuf) = (
            (Format::Avro, avro, &b"\x02\x02\x54"[..]),
            (Format::Protobuf, protobuf, &b"\0\x08\x07"[..]),
        );
        for ((format, text, payload), field, is_match, has_field) in [
            (avro, "after.id=42", true, true),
            (avro, "after.db.V.id.int=42", true, true),
            (avro, "after.id>42", false, true),
            (avro, "id=42", false, false),
            (protobuf, "order_id=7", true, true),
            (protobuf, "orderId>6", true, true),
        ] {
            let schema = Schema::parse(format, text, &[]).ok();
            let found = check_with(schema, json!({"field": field}), b"", &frame(1, payload)).await;
            assert_eq!(found, (is_match.into(), Some(has_field)), "{field}");
        }
    }

    #[tokio::test]
    async fn matches_timestamps_in_their_declared_unit() {
        let text = r#"{"type": "record", "name": "E", "fields": [
            {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}}]}"#;
        for (field, is_match) in
            [("at=21", true), ("at<1970-01-01T01:00:00+01:00", false), ("at>20", true)]
        {
            let schema = Schema::parse(Format::Avro, text, &[]).ok();
            let found = check_with(schema, json!({"field": field}), b"", &frame(1, b"\x2a")).await;
            assert_eq!(found.0, Verdict::from(is_match), "{field}");
        }
    }

    #[tokio::test]
    async fn matches_integer_keys_that_resemble_schema_ids() {
        for number in [42, 4_000_000_000, -1_i64] {
            for (wanted, expected) in [(number, Verdict::Match), (7, Verdict::Mismatch)] {
                let filter = json!({"key": wanted.to_string()});
                assert_eq!(check_with(None, filter, &number.to_be_bytes(), b"").await.0, expected);
            }
        }
    }

    #[test]
    fn matches_text_as_written_and_unescaped() {
        let value =
            br#"{"a": "M\u00fcller \u5c71\u7530 a\u0026b https:\/\/x \ud83d\ude00 \\u0041 \"#;
        for text in ["Müller 山田 a&b https://x 😀", "M\\u00fc", "\\u0041"] {
            assert_eq!(check(json!({"text": text}), value), Verdict::Match, "{text}");
        }
        assert_eq!(check(json!({"text": "A"}), value), Verdict::Mismatch);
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
