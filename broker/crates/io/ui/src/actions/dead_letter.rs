//! Resends the dead letters of share groups, Kafka Connect, Kafka Streams and Spring.
//!
//! Any producer can forge the headers, so they only suggest a target for the user to confirm.

use std::str::FromStr;

use barnabas_records::HEADER_LEN;
use barnabas_records::crc::crc32c;
use serde::{Deserialize, Serialize};

use super::record::{Written, append, choose_partition};
use crate::backend::{Action, Backend};
use crate::excerpt::Excerpt;
use crate::records::{RawRecord, read_raw};
use crate::source::SourceError;
use crate::view::{Part, RecordView};

/// Prefixes of the headers that describe a failure. They would distort the handling of the next.
const FAILURE_HEADERS: [&str; 9] = [
    "__dlq.errors.",
    "__connect.errors.",
    "__streams.errors.",
    "kafka_dlt-",
    "kafka_original-",
    "kafka_exception-",
    "kafka_key-exception-",
    "retry_topic-",
    "springDeserializerException",
];

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "RecordLocation"))]
struct Location {
    topic: String,
    partition: i32,
    offset: i64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "ResendRequest"))]
pub(crate) struct Preview {
    letter: Location,
    topic: Option<String>,
    partition: Option<i32>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "ResendPlan"))]
pub(crate) struct Plan {
    letter: Location,
    topic: String,
    partition: i32,
    /// Detects that the record is no longer the previewed one.
    checksum: u32,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ResendPreview {
    plan: Plan,
    key: Option<Part>,
    value: Option<Part>,
    headers: Vec<(Excerpt, Option<Excerpt>)>,
    headers_left_out: usize,
    /// Where the bytes come from.
    note: String,
}

/// Where the failed record was consumed from.
#[derive(Debug, Default, PartialEq, Eq)]
struct Origin {
    topic: Option<String>,
    partition: Option<i32>,
}

pub(crate) async fn preview_resend(
    backend: &Backend,
    request: Preview,
) -> Result<ResendPreview, SourceError> {
    let Preview { letter, topic, partition } = request;
    let (record, origin, note) = load(backend, &letter).await?;
    let topic = topic.or_else(|| origin.topic.clone()).ok_or_else(|| {
        SourceError::Invalid("No header names the original topic. Enter a target topic.".to_owned())
    })?;
    let is_origin = origin.topic.as_ref() == Some(&topic);
    let partition = partition.or(origin.partition.filter(|_| is_origin));
    let partition = choose_partition(backend, &topic, partition, record.key.as_deref()).await?;
    let RecordView { key, value, headers, headers_left_out, .. } =
        Box::pin(record.preview(backend, &topic)).await?;
    let plan = Plan { letter, topic, partition, checksum: checksum(&record) };
    Ok(ResendPreview { plan, key, value, headers, headers_left_out, note })
}

pub(crate) async fn resend(backend: &Backend, plan: Plan) -> Result<Written, SourceError> {
    let partition = choose_partition(backend, &plan.topic, Some(plan.partition), None).await?;
    let (record, ..) = load(backend, &plan.letter).await?;
    if checksum(&record) != plan.checksum {
        return Err(SourceError::Invalid("The record has changed. Preview it again.".to_owned()));
    }
    let record = RawRecord { timestamp_ms: backend.host.wall_ms(), ..record };
    let note = format!(" from {}", plan.letter.name());
    append(backend, Action::Resend, plan.topic.as_str(), partition, record, &note).await
}

impl Location {
    fn name(&self) -> String {
        format!("{}-{}@{}", self.topic, self.partition, self.offset)
    }

    async fn read(&self, backend: &Backend) -> Result<RawRecord, SourceError> {
        Box::pin(read_raw(backend, &self.topic, self.partition, self.offset)).await
    }
}

/// Returns the record to send, its origin, and a note on where its bytes come from.
async fn load(
    backend: &Backend,
    at: &Location,
) -> Result<(RawRecord, Origin, String), SourceError> {
    let letter = at.read(backend).await?;
    let Some(source) = share_source(&letter) else {
        let (origin, note) = (origin(&letter), "A copy of this record, without failure headers.");
        return Ok((without_failure_headers(letter), origin, note.to_owned()));
    };
    let original = source.read(backend).await;
    let (record, note) = restore(letter, original, &source.name())?;
    Ok((record, Origin { topic: Some(source.topic), partition: Some(source.partition) }, note))
}

/// A share group's dead letter never has the original headers, and may lack the key and value.
fn restore(
    letter: RawRecord,
    original: Result<RawRecord, SourceError>,
    name: &str,
) -> Result<(RawRecord, String), SourceError> {
    let is_copy = letter.key.is_some() || letter.value.is_some();
    let cause = match original {
        // The headers have no topic ID, so only the time can reveal a recreated topic.
        Ok(it) if !is_copy && it.timestamp_ms > letter.timestamp_ms => {
            return Err(SourceError::Invalid(format!(
                "The record at {name} is newer than the dead letter: the topic was recreated, or \
                 the producer's clock is ahead. Open that record, and resend it from its own page \
                 if it is the right one."
            )));
        }
        Ok(it) if !is_copy || (it.key == letter.key && it.value == letter.value) => {
            return Ok((it, format!("A copy of the record at {name}, with its headers.")));
        }
        Ok(_) => "That offset now holds a different record.".to_owned(),
        Err(error @ (SourceError::Busy(_) | SourceError::Unavailable(_))) => return Err(error),
        Err(error) => error.into_message(),
    };
    let cause = format!("the original at {name} cannot be read. {cause}");
    if !is_copy {
        return Err(SourceError::Invalid(format!("The dead letter has no content, and {cause}")));
    }
    Ok((without_failure_headers(letter), format!("The headers are lost, because {cause}")))
}

fn share_source(letter: &RawRecord) -> Option<Location> {
    Some(Location {
        topic: last_header(letter, "__dlq.errors.topic")?,
        partition: last_header(letter, "__dlq.errors.partition")?,
        offset: last_header(letter, "__dlq.errors.offset")?,
    })
}

fn origin(letter: &RawRecord) -> Origin {
    for prefix in ["__connect.errors", "__streams.errors"] {
        if let topic @ Some(_) = last_header(letter, &format!("{prefix}.topic")) {
            let partition = last_header(letter, &format!("{prefix}.partition"));
            return Origin { topic, partition };
        }
    }
    // Spring may append headers at each retry topic, and writes numbers in binary.
    let spring = |prefix: &str| {
        let topic = first_header(letter, &format!("{prefix}-topic"))?;
        let partition = first_header(letter, &format!("{prefix}-partition"));
        let partition = partition.and_then(|it| it.try_into().ok()).map(i32::from_be_bytes);
        Some(Origin { topic: String::from_utf8(topic.to_vec()).ok(), partition })
    };
    spring("kafka_original").or_else(|| spring("kafka_dlt-original")).unwrap_or_default()
}

fn first_header<'a>(record: &'a RawRecord, name: &str) -> Option<&'a [u8]> {
    record.headers.iter().find(|it| it.0 == name.as_bytes())?.1.as_deref()
}

fn last_header<T: FromStr>(record: &RawRecord, name: &str) -> Option<T> {
    let value = record.headers.iter().rfind(|it| it.0 == name.as_bytes())?.1.as_deref()?;
    str::from_utf8(value).ok()?.parse().ok()
}

fn without_failure_headers(mut record: RawRecord) -> RawRecord {
    record
        .headers
        .retain(|it| !FAILURE_HEADERS.iter().any(|name| it.0.starts_with(name.as_bytes())));
    record
}

fn checksum(record: &RawRecord) -> u32 {
    crc32c(&record.batch()[HEADER_LEN..])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(value: Option<&str>, headers: &[(&str, &str)]) -> RawRecord {
        let headers = headers.iter().map(|it| (it.0.into(), Some(it.1.into()))).collect();
        RawRecord { timestamp_ms: 0, key: None, value: value.map(Vec::from), headers }
    }

    #[test]
    fn finds_origin_and_keeps_only_original_headers() {
        let own = [("trace", "1"), ("trace", "\0")];
        let connect = [("__connect.errors.topic", "t"), ("__connect.errors.partition", "2")];
        let streams = [("__streams.errors.topic", "t"), ("__streams.errors.partition", "2")];
        let spring = [
            ("springDeserializerExceptionValue", "x"),
            ("kafka_dlt-original-topic", "t"),
            ("kafka_dlt-original-partition", "\0\0\0\x02"),
            ("kafka_dlt-original-topic", "t-retry"),
        ];
        for added in [&connect[..], &streams[..], &spring[..]] {
            let letter = record(None, &[&own[..], added].concat());
            assert_eq!(origin(&letter), Origin { topic: Some("t".to_owned()), partition: Some(2) });
            assert_eq!(without_failure_headers(letter).headers, record(None, &own).headers);
        }
    }

    #[test]
    fn restores_original_and_never_invents_tombstone() {
        let original = |value| record(Some(value), &[("trace", "1")]);
        let sent = |copy, original: Option<RawRecord>| {
            let letter = record(copy, &[("__dlq.errors.group", "g")]);
            let original = original.ok_or_else(|| SourceError::not_found("Record"));
            restore(letter, original, "t-0@1").ok().map(|it| checksum(&it.0))
        };
        let (whole, copy) = (checksum(&original("a")), checksum(&record(Some("a"), &[])));
        assert_ne!(whole, copy);
        assert_eq!(sent(None, Some(original("a"))), Some(whole));
        assert_eq!(sent(Some("a"), Some(original("a"))), Some(whole));
        assert_eq!(sent(Some("a"), Some(original("b"))), Some(copy));
        assert_eq!(sent(Some("a"), None), Some(copy));
        assert_eq!(sent(None, None), None);
        let newer = || RawRecord { timestamp_ms: 1, ..original("a") };
        assert_eq!(sent(None, Some(newer())), None);
        assert_eq!(sent(Some("a"), Some(newer())), Some(whole));
    }
}
