//! The JSON Lines record format, written by `consume` and read by `produce`.

mod print;
mod raw;

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

pub(crate) use self::print::{Decoded, write_record};
use self::raw::Raw;

/// Suffix of the member name for data that is not UTF-8.
const BASE64: &str = "Base64";
/// Estimated per-record overhead in bytes.
const RECORD_OVERHEAD: usize = 32;
const RECORD_MEMBERS: &[&str] = &[
    "key",
    "keyBase64",
    "value",
    "valueBase64",
    "headers",
    "topic",
    "partition",
    "offset",
    "timestamp",
];
const HEADER_MEMBERS: &[&str] = &["name", "nameBase64", "value", "valueBase64"];
/// Optional members, and their misspellings in lower case without punctuation.
const NEAR_MISSES: [(&str, &[&str]); 2] =
    [("key", &["key", "keys", "keybase64", "keyb64"]), ("headers", &["headers", "header"])];
/// Maximum length of an unknown member's name in an error, in characters.
const NAME_SHOWN_MAX: usize = 40;
const OBJECT: &str = "expected an object such as {\"key\": \"a\", \"value\": \"b\"}";
const HEADERS: &str = "headers: expected a list such as [{\"name\": \"a\", \"value\": \"b\"}], \
                       or an object such as {\"a\": \"b\"}";
const NO_VALUE: &str = "neither value nor valueBase64 is set: use \"value\": null for a tombstone";
const WHOLE_LINES: &str = "To produce each line as a record value, omit --json.";
const FROM_KCAT: &str = "Convert the output of kcat -J with `jq -c '{key, value: .payload}'`.";

type Members<'a> = BTreeMap<&'static str, Raw<'a>>;
type Header = (Vec<u8>, Option<Vec<u8>>);

/// A record to produce.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    /// Defaults to the send time.
    pub timestamp_ms: Option<i64>,
    /// If `None`, the flags or the key select the partition.
    pub partition: Option<i32>,
}

/// A parsed line of JSON.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Envelope<'a> {
    /// Key, value and headers.
    pub entry: Entry,
    /// Raw JSON text; `None` if missing or null.
    pub timestamp: Option<&'a str>,
    /// Raw JSON text; `None` if missing or null.
    pub partition: Option<&'a str>,
    /// Describes the first member that was ignored as unknown or redundant.
    pub ignored: Option<String>,
}

impl Entry {
    /// Returns the approximate encoded size in bytes.
    pub(crate) fn size(&self) -> usize {
        let len = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let headers = self.headers.iter().map(|(name, value)| name.len() + len(value));
        RECORD_OVERHEAD + len(&self.key) + len(&self.value) + headers.sum::<usize>()
    }
}

impl<'a> Envelope<'a> {
    /// Parses a line. A tombstone needs an explicit null and no unknown member: a line in another
    /// format must not delete a key. A key or value that is not a string keeps its JSON text,
    /// without whitespace between tokens.
    ///
    /// `encodes` tells whether the key and the value are input for a schema, which needs the JSON
    /// text of strings too.
    pub(crate) fn parse(line: &'a [u8], encodes: [bool; 2]) -> Result<Self, String> {
        let text = std::str::from_utf8(line).map_err(|error| {
            format!(
                "byte {} is not UTF-8, which JSON requires: convert text in ISO 8859-1 or \
                 Windows-1252 with `iconv -f WINDOWS-1252 -t UTF-8`",
                error.valid_up_to() + 1
            )
        })?;
        let object = Raw::parse(text).map_err(|error| {
            let reason = error.to_string().replace(" at line 1 column ", " at column ");
            format!("invalid JSON: {reason}; each line must hold one complete object")
        })?;
        let all = object.members().ok_or_else(|| format!("{OBJECT}\n{WHOLE_LINES}"))?;
        let mut ignored = None;
        let ids = [encodes[0].then_some("keySchemaId"), encodes[1].then_some("valueSchemaId")];
        let mut names = Vec::with_capacity(RECORD_MEMBERS.len() + ids.len());
        names.extend(RECORD_MEMBERS.iter().copied().chain(ids.into_iter().flatten()));
        let members = collect_members(all, &names, &mut ignored).map_err(|reason| {
            let mut names = object.members().into_iter().flatten().map(|(name, _)| name.text());
            let hint = if names.any(|name| name == "\"payload\"") { FROM_KCAT } else { "" };
            format!("{reason}\n{WHOLE_LINES} {hint}").trim_end().to_owned()
        })?;
        if !has_member(&members, "value") {
            return Err(NO_VALUE.to_owned());
        }
        let mut part = |name, is_encoded| {
            if is_encoded { json_text(&members, name) } else { bytes(&members, name, &mut ignored) }
        };
        let (key, value) = (part("key", encodes[0])?, part("value", encodes[1])?);
        let given = non_null_member(&members, "headers");
        let headers = given.map(|it| headers(it, &mut ignored)).transpose()?.unwrap_or_default();
        Ok(Self {
            entry: Entry { key, value, headers, ..Entry::default() },
            timestamp: non_null_member(&members, "timestamp").map(Raw::text),
            partition: non_null_member(&members, "partition").map(Raw::text),
            ignored,
        })
    }
}

/// Collects the members listed in `names`; the last duplicate wins. An unknown or duplicate member
/// is an error if it may hold the missing value, key or headers. Otherwise it is reported in
/// `ignored`.
fn collect_members<'a>(
    all: impl Iterator<Item = (Raw<'a>, Raw<'a>)>,
    names: &[&'static str],
    ignored: &mut Option<String>,
) -> Result<Members<'a>, String> {
    let mut members = Members::new();
    let mut extra = None;
    let mut misspelled = BTreeMap::new();
    for (raw_name, value) in all {
        let name = raw_name.string().and_then(Result::ok).unwrap_or_default();
        if let Some(name) = names.iter().copied().find(|candidate| *candidate == name) {
            if members.insert(name, value).is_some() && extra.is_none() {
                extra = Some(format!("duplicate member {name}"));
            }
        } else {
            let shown: String = raw_name.text().chars().take(NAME_SHOWN_MAX).collect();
            extra = extra.or_else(|| Some(format!("unknown member {shown}")));
            if let Some(intended) = near_miss(&name).filter(|intended| names.contains(intended)) {
                misspelled.insert(intended, shown);
            }
        }
    }
    let Some(extra) = extra else { return Ok(members) };
    if non_null_member(&members, "value")
        .or_else(|| non_null_member(&members, "valueBase64"))
        .is_none()
    {
        return Err(format!("{extra} and no value: expected {}", names.join(", ")));
    }
    if let Some((intended, shown)) =
        misspelled.into_iter().find(|(intended, _)| !has_member(&members, intended))
    {
        return Err(format!("unknown member {shown}: use {intended}, or add \"{intended}\": null"));
    }
    ignored.get_or_insert(extra);
    Ok(members)
}

/// Returns the correct spelling of a misspelled member name.
fn near_miss(name: &str) -> Option<&'static str> {
    let mut plain = name.to_ascii_lowercase();
    plain.retain(char::is_alphanumeric);
    NEAR_MISSES.into_iter().find(|(_, forms)| forms.contains(&plain.as_str())).map(|(it, _)| it)
}

/// Whether the member `name` or its Base64 form is present, even as null.
fn has_member(members: &Members<'_>, name: &str) -> bool {
    members.keys().any(|found| found.strip_suffix(BASE64).unwrap_or(found) == name)
}

fn non_null_member<'a>(members: &Members<'a>, name: &str) -> Option<Raw<'a>> {
    non_null_variant(members, name, "")
}

/// The member whose name is `name` and then `suffix`.
fn non_null_variant<'a>(members: &Members<'a>, name: &str, suffix: &str) -> Option<Raw<'a>> {
    let is_wanted = |it: &str| {
        it.len() == name.len() + suffix.len() && it.starts_with(name) && it.ends_with(suffix)
    };
    members.iter().find(|(it, _)| is_wanted(it)).map(|(_, it)| *it).filter(|it| !it.is_null())
}

/// Reads a list of headers, or an object as kafkactl writes it. Keeps order and duplicates.
fn headers(given: Raw<'_>, ignored: &mut Option<String>) -> Result<Vec<Header>, String> {
    let Some(pairs) = given.members() else {
        return given.items().ok_or(HEADERS)?.map(|item| header(item, ignored)).collect();
    };
    let all = pairs.map(|(name, value)| Members::from([("name", name), ("value", value)]));
    all.map(|members| name_and_value(&members, ignored)).collect()
}

fn header(header: Raw<'_>, ignored: &mut Option<String>) -> Result<Header, String> {
    let all: Vec<_> = header.members().ok_or(HEADERS)?.collect();
    // rpk calls the name `key`.
    let has_name = all.iter().any(|(it, _)| matches!(it.text(), "\"name\"" | "\"nameBase64\""));
    let mut names = HEADER_MEMBERS.to_vec();
    names.extend((!has_name).then_some("key"));
    let members = collect_members(all.into_iter(), &names, ignored);
    name_and_value(&members.map_err(|reason| format!("headers: {reason}"))?, ignored)
}

fn name_and_value(members: &Members<'_>, ignored: &mut Option<String>) -> Result<Header, String> {
    let name = if has_member(members, "name") { "name" } else { "key" };
    let name = bytes(members, name, ignored)?.ok_or(HEADERS)?;
    Ok((name, bytes(members, "value", ignored)?))
}

/// The JSON text of the member `name`. Null with a schema id is a decoded null, not a tombstone.
fn json_text(members: &Members<'_>, name: &str) -> Result<Option<Vec<u8>>, String> {
    if non_null_variant(members, name, BASE64).is_some() {
        return Err(format!("{name}{BASE64} cannot be encoded with a schema: put JSON in {name}"));
    }
    let has_id = non_null_variant(members, name, "SchemaId").is_some();
    Ok(members.get(name).filter(|it| has_id || !it.is_null()).map(|it| it.text().into()))
}

/// The content of the member `name`, or of its Base64 form, which takes precedence.
fn bytes(
    members: &Members<'_>,
    name: &str,
    ignored: &mut Option<String>,
) -> Result<Option<Vec<u8>>, String> {
    let plain = non_null_member(members, name);
    if let Some(value) = non_null_variant(members, name, BASE64) {
        let text = value.string().and_then(Result::ok);
        if let Some(text) = text {
            if plain.is_some() && ignored.is_none() {
                *ignored = Some(format!("{name}, which is overridden by {name}{BASE64}"));
            }
            let data = STANDARD.decode(&*text);
            return data.map(Some).map_err(|error| format!("{name}{BASE64}: {error}"));
        }
        if plain.is_none() {
            return Err(format!("{name}{BASE64}: expected a string"));
        }
        ignored.get_or_insert_with(|| format!("{name}{BASE64}, which is not a string"));
    }
    let Some(value) = plain else { return Ok(None) };
    let Some(text) = value.string() else { return Ok(Some(value.compact())) };
    let text = text.map_err(|_| format!("{name}: a \\u escape is an unpaired surrogate"))?;
    Ok(Some(text.into_owned().into_bytes()))
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};

    use super::*;

    fn entry(line: &str) -> Result<Entry, String> {
        Envelope::parse(line.as_bytes(), [false; 2]).map(|envelope| envelope.entry)
    }

    #[test]
    fn records_round_trip() {
        let headers: [(&[u8], Option<&[u8]>); 2] = [(b"a", Some(b"\xff")), (b"b", None)];
        let values: [Option<&[u8]>; 5] =
            [Some(b"{\"x\": 1}\r"), Some(b"\xff"), Some(b"null"), Some(b""), None];
        for value in values {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.append_with_headers(7, Some(b"\x00\xfe"), value, &headers);
            let batch = RecordBatch::parse(&builder.build().to_bytes()).unwrap();
            let payload = batch.payload();
            let record = batch.records(&payload).next().unwrap().unwrap();
            let mut line = Vec::new();
            write_record(&mut line, "t", 3, &record, [None; 2]);
            assert!(!line.contains(&b'\n'));
            let entry = Entry {
                key: Some(b"\x00\xfe".to_vec()),
                value: value.map(<[u8]>::to_vec),
                headers: vec![(b"a".to_vec(), Some(b"\xff".to_vec())), (b"b".to_vec(), None)],
                ..Entry::default()
            };
            let expected =
                Envelope { entry, timestamp: Some("7"), partition: Some("3"), ignored: None };
            assert_eq!(Envelope::parse(&line, [false; 2]), Ok(expected));
        }
    }

    #[test]
    fn preserves_numbers_and_member_order() {
        let texts = [
            "12345678901234567890123",
            "1234567890.123456789012",
            "19.90",
            "-0",
            "1E400",
            r#"{"z":19.90,"a":[1e2,"\u00e4 b"],"z":null}"#,
        ];
        for text in texts {
            let header = format!(r#"{{"name": "a", "value": {text}}}"#);
            let line = format!(r#"{{"key": {text}, "value": {text} , "headers": [{header}]}}"#);
            let Entry { key, value, mut headers, .. } = entry(&line).unwrap();
            for found in [key, value, headers.remove(0).1] {
                assert_eq!(found.as_deref(), Some(text.as_bytes()), "{text}");
            }
        }
        assert_eq!(entry(r#"{"value": {"a": 1}}"#).unwrap().value, Some(br#"{"a":1}"#.to_vec()));
    }

    #[test]
    fn reads_headers_of_other_tools() {
        for headers in [r#"{"b": "1", "a": null}"#, r#"[{"key": "b", "value": "1"}, {"key": "a"}]"#]
        {
            let found = entry(&format!(r#"{{"value": 1, "headers": {headers}}}"#)).unwrap().headers;
            assert_eq!(found, [(b"b".to_vec(), Some(b"1".to_vec())), (b"a".to_vec(), None)]);
        }
    }

    #[test]
    fn tombstone_requires_explicit_null() {
        assert_eq!(entry(r#"{"key": "a", "value": null}"#).unwrap().value, None);
        assert_eq!(entry(r#"{"key": "a", "valueBase64": null}"#).unwrap().value, None);
        let cases = [
            ("{}", "neither value nor valueBase64"),
            (r#"{"key": "a"}"#, "neither value nor valueBase64"),
            (r#"{"key": "a", "valueBase64": 5}"#, "valueBase64: expected a string"),
            (r#"{"id": 1, "name": "Ann"}"#, "omit --json"),
            (r#"{"key": "a", "ts": 1, "payload": "b"}"#, "kcat -J"),
            (r#"{"key": "a", "Value": "b"}"#, "unknown member \"Value\""),
            (r#"{"key": "a", "value": null, "unit": "b"}"#, "unknown member \"unit\""),
            (r#"{"key": "a", "value": "b", "value": null}"#, "duplicate member value"),
            (r#"{"key": "a", "value": NULL}"#, "invalid JSON: expected value at column 23"),
        ];
        for (line, cause) in cases {
            let error = entry(line).unwrap_err();
            assert!(error.contains(cause), "{line}: {error}");
        }
    }

    #[test]
    fn ignores_and_reports_extra_members() {
        let cases = [
            (r#"{"key": "a", "value": "b", "unit": 1}"#, "unknown member \"unit\""),
            (r#"{"keyBase64": "YQ==", "valueBase64": "Yg==", "Key": 1}"#, "unknown member \"Key\""),
            (r#"{"key": "a", "value": null, "value": "b"}"#, "duplicate member value"),
            (r#"{"key": "a", "value": "c", "valueBase64": "Yg=="}"#, "overridden by valueBase64"),
            (r#"{"key": "a", "keyBase64": false, "value": "b"}"#, "keyBase64, which is not"),
            (r#"{"key":"a","value":"b","headers":[{"name":"c","value":1,"x":2}]}"#, "\"x\""),
        ];
        for (line, cause) in cases {
            let Envelope { entry, ignored, .. } =
                Envelope::parse(line.as_bytes(), [false; 2]).unwrap();
            assert_eq!((entry.key, entry.value), (Some(b"a".to_vec()), Some(b"b".to_vec())));
            assert!(ignored.unwrap().contains(cause), "{line}");
        }
    }

    #[test]
    fn rejects_malformed_lines() {
        let cases = [
            ("[]", "expected an object"),
            ("{", "one complete object"),
            (r#"{"value": 1} {"value": 2}"#, "one complete object"),
            (r#"{"value": 1, "headers": 1}"#, "headers: expected a list"),
            (r#"{"value": 1, "headers": [1]}"#, "headers: expected a list"),
            (r#"{"value": 1, "headers": [{"name": "a", "val": 1}]}"#, "headers: unknown member"),
            (r#"{"value": 1, "keyBase64": "?"}"#, "keyBase64"),
            (r#"{"value": 1, "id": 2, "Key": "a"}"#, "\"Key\": use key"),
            (r#"{"value": 1, "key_base64": "AA=="}"#, "use key"),
            (r#"{"value": 1, "header": []}"#, "use headers"),
            (r#"{"value": "\ud800"}"#, "surrogate"),
        ];
        for (line, cause) in cases {
            let error = entry(line).unwrap_err();
            assert!(error.contains(cause), "{line}: {error}");
        }
    }
}
