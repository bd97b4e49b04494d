//! Records as lines of JSON. What `consume` prints so, `produce` takes again.

use barnabas_records::Record;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};

/// Bytes that are no text have this behind the name of their member.
const BASE64: &str = "Base64";
/// What a record takes beside key, value and headers, bytes.
const LENGTHS: usize = 32;

/// A record to produce.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Entry {
    /// Bytes that it takes, about.
    pub(crate) fn size(&self) -> usize {
        let len = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let headers = self.headers.iter().map(|(name, value)| name.len() + len(value));
        LENGTHS + len(&self.key) + len(&self.value) + headers.sum::<usize>()
    }

    /// Reads a line of JSON. A value that is no text is taken as it is written.
    pub(crate) fn from_json(line: &[u8]) -> Result<Self, String> {
        let parsed: Value = serde_json::from_slice(line).map_err(|error| error.to_string())?;
        let Value::Object(members) = parsed else {
            return Err("expected an object such as {\"key\": \"a\", \"value\": \"b\"}".to_owned());
        };
        let headers = match members.get("headers") {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::Array(all)) => all.iter().map(header).collect::<Result<_, _>>()?,
            Some(_) => return Err(HEADERS.to_owned()),
        };
        Ok(Self { key: bytes(&members, "key")?, value: bytes(&members, "value")?, headers })
    }
}

const HEADERS: &str = "headers: expected a list such as [{\"name\": \"a\", \"value\": \"b\"}]";

fn header(header: &Value) -> Result<(Vec<u8>, Option<Vec<u8>>), String> {
    let members = header.as_object().ok_or(HEADERS)?;
    let name = bytes(members, "name")?.ok_or(HEADERS)?;
    Ok((name, bytes(members, "value")?))
}

fn bytes(members: &Map<String, Value>, name: &str) -> Result<Option<Vec<u8>>, String> {
    let encoded = format!("{name}{BASE64}");
    if let Some(Value::String(text)) = members.get(&encoded) {
        return STANDARD.decode(text).map(Some).map_err(|error| format!("{encoded}: {error}"));
    }
    Ok(match members.get(name) {
        None | Some(Value::Null) => None,
        Some(Value::String(text)) => Some(text.clone().into_bytes()),
        Some(other) => Some(other.to_string().into_bytes()),
    })
}

/// A record with where it is.
pub(crate) fn to_json(topic: &str, partition: i32, record: &Record<'_>) -> Value {
    let mut members = Map::new();
    members.insert("topic".to_owned(), json!(topic));
    members.insert("partition".to_owned(), json!(partition));
    members.insert("offset".to_owned(), json!(record.offset));
    members.insert("timestamp".to_owned(), json!(record.timestamp));
    put(&mut members, "key", record.key);
    put(&mut members, "value", record.value);
    let header = |header: barnabas_records::RecordHeader<'_>| {
        let mut members = Map::new();
        put(&mut members, "name", Some(header.key));
        put(&mut members, "value", header.value);
        Value::Object(members)
    };
    members.insert("headers".to_owned(), record.headers().map(header).collect());
    Value::Object(members)
}

fn put(members: &mut Map<String, Value>, name: &str, bytes: Option<&[u8]>) {
    let (name, value) = match bytes.map(std::str::from_utf8) {
        None => (name.to_owned(), Value::Null),
        Some(Ok(text)) => (name.to_owned(), json!(text)),
        Some(Err(_)) => (format!("{name}{BASE64}"), json!(bytes.map(|it| STANDARD.encode(it)))),
    };
    members.insert(name, value);
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};

    use super::*;

    #[test]
    fn what_is_printed_can_be_produced_again() {
        let headers: [(&[u8], Option<&[u8]>); 2] = [(b"a", Some(b"\xff")), (b"b", None)];
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append_with_headers(7, Some(b"\x00\xfe"), Some(b"{\"x\":1}"), &headers);
        let batch = RecordBatch::parse(&builder.build().to_bytes()).unwrap();
        let payload = batch.payload();
        let record = batch.records(&payload).next().unwrap().unwrap();
        let line = to_json("t", 3, &record).to_string();
        assert!(!line.contains('\n'));
        let expected = Entry {
            key: Some(b"\x00\xfe".to_vec()),
            value: Some(b"{\"x\":1}".to_vec()),
            headers: vec![(b"a".to_vec(), Some(b"\xff".to_vec())), (b"b".to_vec(), None)],
        };
        assert_eq!(Entry::from_json(line.as_bytes()), Ok(expected));
    }

    #[test]
    fn json_without_quotes_is_taken_as_it_is() {
        let entry = Entry::from_json(br#"{"value": {"a": 1}}"#).unwrap();
        assert_eq!((entry.key, entry.value), (None, Some(br#"{"a":1}"#.to_vec())));
        for wrong in ["", "[]", "{\"headers\": 1}", "{\"headers\": [1]}", "{\"keyBase64\": \"?\"}"]
        {
            assert!(Entry::from_json(wrong.as_bytes()).is_err(), "{wrong}");
        }
    }
}
