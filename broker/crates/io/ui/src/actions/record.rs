//! Produces one record.

use barnabas_client::cluster::{Delivery, Partitioner};
use barnabas_runtime::machine;
use barnabas_schema::framing::{self, KEY_HEADER, SchemaId, VALUE_HEADER};
use barnabas_schema::{DecimalBytes, Format, Json, Schema};
use barnabas_wire::ErrorCode;
use futures::channel::oneshot;
use serde::{Deserialize, Serialize};

use super::attempt::{Attempt, rejection};
use crate::backend::{Action, Backend};
use crate::query::timed;
use crate::records::RawRecord;
use crate::source::SourceError;
use crate::view::RecordView;

const PERMISSION: &str = "Write on the topic";
const HEADERS_MAX: usize = 1_000;
/// Maximum JSON text to encode, whose tree takes many times its size.
const JSON_BYTES_MAX: usize = 256 << 10;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Produce {
    topic: String,
    partition: Option<i32>,
    key: Option<Input>,
    /// Required, so that only an explicit null writes a tombstone.
    #[serde(deserialize_with = "Option::deserialize")]
    value: Option<Input>,
    #[serde(default)]
    headers: Vec<(String, Option<String>)>,
}

/// A key or value.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "PartInput"))]
struct Input {
    text: String,
    /// If set, `text` is JSON to encode with the latest schema of this subject.
    subject: Option<String>,
    /// The Protobuf message; by default the first.
    message: Option<String>,
}

/// Where a record was written.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Written {
    topic: String,
    partition: i32,
    offset: i64,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ProducePreview {
    partition: i32,
    /// As consumers will decode it.
    record: RecordView,
    /// The topic's subjects that the record ignores, so that its consumers may fail.
    ignored_subjects: Vec<String>,
}

pub(crate) async fn preview_produce(
    backend: &Backend,
    request: Produce,
) -> Result<ProducePreview, SourceError> {
    let parts = [("key", &request.key), ("value", &request.value)];
    let plain = parts.iter().filter(|it| it.1.as_ref().is_some_and(|it| it.subject.is_none()));
    let subjects = Vec::from_iter(plain.map(|(part, _)| format!("{}-{part}", request.topic)));
    let (topic, partition, record) = prepare(backend, request).await?;
    let mut ignored_subjects = Vec::new();
    for subject in subjects {
        if let Some(schemas) = &backend.schemas
            && Box::pin(schemas.subject(&subject, None)).await.is_ok()
        {
            ignored_subjects.push(subject);
        }
    }
    let record = Box::pin(record.preview(backend, &topic)).await?;
    Ok(ProducePreview { partition, record, ignored_subjects })
}

pub(crate) async fn produce(backend: &Backend, request: Produce) -> Result<Written, SourceError> {
    let (topic, partition, record) = prepare(backend, request).await?;
    append(backend, Action::Produce, topic.as_str(), partition, record, "").await
}

/// Returns the topic, the partition and the encoded record.
async fn prepare(
    backend: &Backend,
    request: Produce,
) -> Result<(String, i32, RawRecord), SourceError> {
    let Produce { topic, partition, key, value, mut headers } = request;
    if headers.len() > HEADERS_MAX {
        return Err(SourceError::Invalid(format!("Use at most {HEADERS_MAX} headers.")));
    }
    for (input, header) in [(&key, KEY_HEADER), (&value, VALUE_HEADER)] {
        // Consumers would prefer this header to the id in the encoded data.
        if input.as_ref().is_some_and(|it| it.subject.is_some()) {
            headers.retain(|it| it.0 != header);
        }
    }
    let key = Box::pin(serialize(backend, "key", key)).await?;
    let value = Box::pin(serialize(backend, "value", value)).await?;
    let partition = choose_partition(backend, &topic, partition, key.as_deref()).await?;
    let headers = headers.into_iter().map(|it| (it.0.into_bytes(), it.1.map(String::into_bytes)));
    let timestamp_ms = backend.host.wall_ms();
    Ok((topic, partition, RawRecord { timestamp_ms, key, value, headers: headers.collect() }))
}

/// Checks the requested partition, or chooses one as the Java producer does. The topic must exist.
pub(super) async fn choose_partition(
    backend: &Backend,
    topic: &str,
    requested: Option<i32>,
    key: Option<&[u8]>,
) -> Result<i32, SourceError> {
    let names = [topic.to_owned()];
    let metadata = timed(backend.client.metadata(Some(&names))).await;
    let count = metadata.and_then(|it| Ok(it.topic(topic)?.partitions.len()));
    let count = i32::try_from(count.map_err(|it| rejection(&it, PERMISSION))?).unwrap_or(i32::MAX);
    match requested {
        None => Ok(Partitioner::new(count, machine::random()).choose(key)),
        Some(index) if (0..count).contains(&index) => Ok(index),
        Some(index) => Err(SourceError::Invalid(format!(
            "{topic} has no partition {index}: choose one below {count}."
        ))),
    }
}

/// Writes the record at most once. `note` ends the audit entry.
pub(super) async fn append(
    backend: &Backend,
    action: Action,
    topic: &str,
    partition: i32,
    record: RawRecord,
    note: &str,
) -> Result<Written, SourceError> {
    let (batch, has_key) = (record.batch(), record.key.is_some());
    drop(record);
    let client = (backend.connect)(None);
    let attempt = Attempt::start(&*backend.host, action, &format!("{topic}-{partition}{note}"));
    let producer = client.producer(topic, Delivery::Idempotent);
    let offset = match Box::pin(producer.send_one(partition, batch)).await {
        Ok(appended) => appended.base_offset,
        Err(error) => {
            return Err(with_hint(attempt.fail(&error, PERMISSION), error.code(), has_key));
        }
    };
    attempt.complete(format!("{topic}-{partition}@{offset}{note}"));
    Ok(Written { topic: topic.to_owned(), partition, offset })
}

/// Adds the likely cause to the rejections whose message omits it.
fn with_hint(error: SourceError, code: Option<ErrorCode>, has_key: bool) -> SourceError {
    let hint = match code {
        Some(ErrorCode::INVALID_RECORD) if !has_key => "If the topic is compacted, set a key.",
        Some(ErrorCode::INVALID_TOPIC_EXCEPTION) => "Clients cannot write to internal topics.",
        _ => return error,
    };
    SourceError::Invalid(format!("{}. {hint}", error.into_message().trim_end_matches('.')))
}

async fn serialize(
    backend: &Backend,
    part: &str,
    input: Option<Input>,
) -> Result<Option<Vec<u8>>, SourceError> {
    let Some(Input { text, subject, message }) = input else { return Ok(None) };
    let Some(subject) = subject else { return Ok(Some(text.into_bytes())) };
    let schemas = backend.schemas.as_ref().ok_or_else(|| SourceError::not_found("Registry"))?;
    let id = Box::pin(schemas.subject(&subject, None)).await?.selected.id;
    let schema = Box::pin(schemas.schema(&subject, SchemaId::Id(id))).await?;
    let (sender, receiver) = oneshot::channel();
    let job = move || drop(sender.send(encode(&schema, text.as_bytes(), message.as_deref())));
    backend.host.compute(Box::new(job)).await;
    match receiver.await {
        Ok(Ok(payload)) => Ok(Some(framing::frame(id, &payload))),
        Ok(Err(cause)) => {
            Err(SourceError::Invalid(format!("Cannot encode the {part} with schema {id}: {cause}")))
        }
        Err(_) => Err(SourceError::Busy("Encoding was interrupted. Try again.".to_owned())),
    }
}

fn encode(schema: &Schema, text: &[u8], message: Option<&str>) -> Result<Vec<u8>, String> {
    if text.len() > JSON_BYTES_MAX {
        return Err(format!("the JSON exceeds {JSON_BYTES_MAX} bytes: use `barnabas produce`"));
    }
    if message.is_some() && schema.format() != Format::Protobuf {
        return Err("the schema is not Protobuf: omit the message name".to_owned());
    }
    let encode_json = |json: &Json| {
        schema.encode_as(json, message, DecimalBytes::Typed).map_err(|error| error.to_string())
    };
    // A string, such as a typical key, needs no quotes.
    let bare = str::from_utf8(text)
        .ok()
        .filter(|it| !it.is_empty() && it.trim() == *it && !it.starts_with(['"', '{', '[']));
    let string = bare.map(|it| Json::String(it.to_owned()));
    match (Json::from_input(text), string) {
        (Ok(json), Some(string)) => {
            encode_json(&json).or_else(|error| encode_json(&string).map_err(|_| error))
        }
        (Ok(json), None) | (Err(_), Some(json)) => encode_json(&json),
        (Err(error), None) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn suggests_key_only_for_record_without_one() {
        let message = |has_key: bool| {
            let error = SourceError::Invalid("rejected".to_owned());
            with_hint(error, Some(ErrorCode::INVALID_RECORD), has_key).into_message()
        };
        assert_eq!(message(false), "rejected. If the topic is compacted, set a key.");
        assert_eq!(message(true), "rejected");
    }

    #[test]
    fn tombstone_needs_explicit_null() {
        let parse = serde_json::from_value::<Produce>;
        assert!(parse(json!({"topic": "t"})).is_err());
        assert!(parse(json!({"topic": "t", "value": null})).unwrap().value.is_none());
    }

    #[test]
    fn rejects_text_for_decimals() {
        let text = r#"{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}"#;
        let schema = Schema::parse(Format::Avro, text, &[]).unwrap();
        assert_eq!(encode(&schema, b"19.99", None).unwrap(), b"\x07\xcf");
        assert_eq!(encode(&schema, br#""\u00320""#, None).unwrap(), b"20");
        for text in ["19.99", "12,50", "20", "n/a", ""] {
            let error = encode(&schema, format!("{text:?}").as_bytes(), None).unwrap_err();
            assert!(error.contains("write a JSON number"), "{error}");
        }
        assert!(encode(&schema, b"12,50", None).is_err());
    }

    #[test]
    fn accepts_string_without_quotes() {
        let schema = Schema::parse(Format::Avro, r#""string""#, &[]).unwrap();
        for text in ["42", r#""42""#] {
            assert_eq!(encode(&schema, text.as_bytes(), None).unwrap(), b"\x0442");
        }
        assert_eq!(encode(&schema, b"a-1", None).unwrap(), b"\x06a-1");
        for text in ["", "a-1\n", "\"a-1", "{a"] {
            assert!(encode(&schema, text.as_bytes(), None).is_err(), "{text}");
        }
    }

    #[test]
    fn rejects_malformed_uuids() {
        let text = r#"{"type":"string","logicalType":"uuid"}"#;
        let schema = Schema::parse(Format::Avro, text, &[]).unwrap();
        for text in ["nope", r#""nope""#] {
            assert!(encode(&schema, text.as_bytes(), None).unwrap_err().contains("not a UUID"));
        }
    }
}
