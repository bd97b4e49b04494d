//! `POST /v3/clusters/{cluster}/topics/{topic}/records` and `…/records:batch`.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_http_api::{ApiError, ApiResponse, StatusCode, check_json};
use barnabas_schema::{Format, Json, write};
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::json;

use super::encoder::{Encoder, Part, SubjectSchema, encoding_bytes};
use super::fields::{self, Fields};
use super::selector::{Selector, Source, Subject};
use super::writer::{NewRecord, RECORDS_MAX, Stored, Writer};
use crate::context::Context;
use crate::error::{INVALID_BATCH, INVALID_PAYLOAD, Result, invalid, within};
use crate::format::{Embedded, JSON, require_json};
use crate::metadata::check_cluster_id;
use crate::time;

const ENTRY: &[&str] = &["id", "key", "value", "partition_id", "headers", "timestamp"];
const RECORD: &[&str] = ENTRY.split_at(1).1;
const DATA: &[&str] =
    &["type", "data", "subject", "subject_name_strategy", "schema_id", "schema_version", "schema"];
const SCHEMA_FIELDS: &[&str] = DATA.split_at(2).1;
const ENTRY_ID_BYTES_MAX: usize = 80;
/// Distinct schemas in one request.
const SCHEMAS_MAX: usize = 100;

/// The encoder and size of a record's key and value.
type Parts = Vec<(Encoder, usize)>;

/// The result for a stored record. Clients see the members in this order.
#[derive(Serialize)]
struct Report<'a> {
    cluster_id: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_code: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<PartReport>,
    offset: i64,
    partition_id: i32,
    timestamp: Option<String>,
    topic_name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<PartReport>,
}

#[derive(Serialize)]
struct PartReport {
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_id: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_version: Option<i32>,
    size: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    r#type: &'static str,
}

/// Produces concatenated JSON objects, and responds with one line for each.
pub(crate) async fn stream(ctx: Context<'_>, cluster: &str, topic: &str) -> Result<ApiResponse> {
    let mut writer = open(ctx, cluster, topic).await?;
    let records = documents(&ctx.request.body)?;
    let named = named_schemas(&writer, &records);
    let converter = Box::pin(Converter::new(ctx, topic, &named));
    let (converter, records) = writer.tree.wait_for(converter, records, documents).await?;
    let bytes = encoding_bytes(ctx, converter.resolved(), &records).await;
    let records = writer.tree.reserve_encoding(bytes, records, documents).await?;
    let parts = convert(converter, &mut writer, &records, RECORD).await?;
    drop(records);
    let mut body = Vec::new();
    for (result, parts) in writer.finish().await?.into_iter().zip(parts) {
        match result.map(|stored| report(cluster, topic, stored, parts)) {
            Ok(report) => append(&mut body, &Report { error_code: Some(200), ..report }),
            Err(error) => append(&mut body, &json!(error)),
        }
        body.extend_from_slice(b"\r\n");
    }
    Ok(ApiResponse::ok(JSON, body))
}

pub(crate) async fn batch(ctx: Context<'_>, cluster: &str, topic: &str) -> Result<ApiResponse> {
    let mut writer = open(ctx, cluster, topic).await?;
    let body = fields::parse(&ctx.request.body)?;
    let entries = Fields::new(&body, &["entries"])?.array("entries")?;
    let ids: Vec<_> = entries.iter().filter_map(entry_id).map(str::to_owned).collect();
    if entries.is_empty() || ids.iter().collect::<BTreeSet<_>>().len() < entries.len() {
        let message = format!(
            "'entries' must not be empty, and each needs a unique 'id' of 1 to \
             {ENTRY_ID_BYTES_MAX} letters, digits, underscores or hyphens."
        );
        return Err(ApiError::new(INVALID_BATCH, message));
    }
    let named = named_schemas(&writer, entries);
    let converter = Box::pin(Converter::new(ctx, topic, &named));
    let (converter, body) = writer.tree.wait_for(converter, body, fields::parse).await?;
    let entries = Fields::new(&body, &["entries"])?.array("entries")?;
    let bytes = encoding_bytes(ctx, converter.resolved(), entries).await;
    let body = writer.tree.reserve_encoding(bytes, body, fields::parse).await?;
    let entries = Fields::new(&body, &["entries"])?.array("entries")?;
    let parts = convert(converter, &mut writer, entries, ENTRY).await?;
    drop(body);
    let mut body = br#"{"failures":["#.to_vec();
    let mut successes = br#"],"successes":["#.to_vec();
    for ((result, parts), id) in writer.finish().await?.into_iter().zip(parts).zip(ids) {
        match result.map(|stored| report(cluster, topic, stored, parts)) {
            Ok(report) => {
                write::separator(&mut successes);
                append(&mut successes, &Report { id: Some(id), ..report });
            }
            Err(error) => {
                let mut failure = json!(error);
                failure["id"] = id.into();
                write::separator(&mut body);
                append(&mut body, &failure);
            }
        }
    }
    body.append(&mut successes);
    body.extend_from_slice(b"]}");
    Ok(ApiResponse::ok(JSON, body).with_status(StatusCode::MULTI_STATUS))
}

async fn open<'a>(ctx: Context<'a>, cluster: &str, topic: &'a str) -> Result<Writer<'a>> {
    check_cluster_id(ctx, cluster)?;
    require_json(ctx.request)?;
    Writer::open(ctx, topic).await
}

fn entry_id(entry: &Json) -> Option<&str> {
    let id = entry.get("id")?.as_str()?;
    let is_legal = id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    (is_legal && (1..=ENTRY_ID_BYTES_MAX).contains(&id.len())).then_some(id)
}

fn append(out: &mut Vec<u8>, result: &impl Serialize) {
    // Results have only strings as keys, and a vector accepts every write.
    let _ = serde_json::to_writer(out, result);
}

/// Stops one document past the limit, which the writer then reports.
fn documents(body: &[u8]) -> Result<Vec<Json>> {
    check_json(body)?;
    let mut stream = serde_json::Deserializer::from_slice(body).into_iter::<IgnoredAny>();
    let (mut documents, mut start) = (Vec::new(), 0);
    while documents.len() <= RECORDS_MAX
        && let Some(next) = stream.next()
    {
        next.map_err(|error| {
            ApiError::new(400, format!("The request body is not valid JSON: {error}"))
        })?;
        let document = Json::from_input(&body[start..stream.byte_offset()]);
        documents.push(document.map_err(|error| fields::not_json(&error))?);
        start = stream.byte_offset();
    }
    if documents.is_empty() {
        return Err(ApiError::new(INVALID_PAYLOAD, "The request body must contain a record."));
    }
    Ok(documents)
}

/// Copies the distinct schema selections of a leased body, which can then be resolved without it.
fn named_schemas(writer: &Writer<'_>, records: &[Json]) -> Vec<(Part, Json)> {
    let (mut seen, mut named) = (BTreeSet::new(), Vec::new());
    if !writer.tree.has_lease() {
        return named;
    }
    let names = [&DATA[..1], SCHEMA_FIELDS].concat();
    for record in records {
        for part in [Part::Key, Part::Value] {
            if let Some(Ok(fields)) = record.get(part.name()).map(|it| Fields::new(it, DATA)) {
                let format = match format_of(fields) {
                    Ok(None) => None,
                    Ok(Some(Embedded::Schema(format))) => Some(format),
                    _ => continue,
                };
                if seen.len() < SCHEMAS_MAX
                    && selector(fields, part, format).is_ok_and(|it| seen.insert(it))
                {
                    named.push((part, fields.copy_scalars(&names)));
                }
            }
        }
    }
    named
}

/// Adds each record, or the reason why it is invalid, to `writer`.
async fn convert<'a>(
    mut converter: Converter<'a>,
    writer: &mut Writer<'_>,
    records: &'a [Json],
    known: &[&str],
) -> Result<Vec<Parts>> {
    let mut all = vec![Parts::new(); records.len()];
    for (json, parts) in records.iter().zip(&mut all) {
        let record = converter.record(json, known, parts).await.map_err(|error| {
            // v3 reports a malformed record as 400.
            if error.error_code == 422 { ApiError { error_code: 400, ..error } } else { error }
        });
        writer.push(record).await?;
    }
    Ok(all)
}

fn report<'a>(cluster: &'a str, topic: &'a str, stored: Stored, parts: Parts) -> Report<'a> {
    let (mut key, mut value) = (None, None);
    for (Encoder { part, format, schema }, size) in parts {
        let (schema_id, schema_version) = schema.as_ref().map(|it| (it.id, it.version)).unzip();
        let subject = schema.map(|it| it.subject);
        let report = PartReport { schema_id, schema_version, size, subject, r#type: format.name() };
        *(if part == Part::Key { &mut key } else { &mut value }) = Some(report);
    }
    Report {
        cluster_id: cluster,
        error_code: None,
        id: None,
        key,
        offset: stored.offset,
        partition_id: stored.partition,
        timestamp: time::rfc3339(stored.timestamp_ms),
        topic_name: topic,
        value,
    }
}

/// Encodes the records of a request, resolving each schema once.
struct Converter<'a> {
    ctx: Context<'a>,
    topic: &'a str,
    schemas: BTreeMap<Selector<'a>, Result<SubjectSchema>>,
}

impl<'a> Converter<'a> {
    async fn new(ctx: Context<'a>, topic: &'a str, named: &'a [(Part, Json)]) -> Result<Self> {
        let mut converter = Self { ctx, topic, schemas: BTreeMap::new() };
        for (part, json) in named {
            // A failure is cached, and reported with each of its records.
            let _ = converter.encoder(Fields::new(json, DATA)?, *part).await;
        }
        Ok(converter)
    }

    fn resolved(&self) -> Vec<&SubjectSchema> {
        self.schemas.values().flatten().collect()
    }

    async fn record(
        &mut self,
        json: &'a Json,
        known: &[&str],
        parts: &mut Parts,
    ) -> Result<NewRecord> {
        let fields = Fields::new(json, known)?;
        Ok(NewRecord {
            partition: fields.integer("partition_id")?,
            headers: fields.headers("name")?,
            timestamp_ms: fields.timestamp_ms()?,
            key: self.data(fields, Part::Key, parts).await?,
            value: self.data(fields, Part::Value, parts).await?,
        })
    }

    /// Encodes a key or value, and describes it in `parts`.
    async fn data(
        &mut self,
        record: Fields<'a>,
        part: Part,
        parts: &mut Parts,
    ) -> Result<Option<Vec<u8>>> {
        let Some(json) = record.get(part.name()) else { return Ok(None) };
        let fields = Fields::new(json, DATA).map_err(|error| within(part.name(), error))?;
        let encoder = self.encoder(fields, part).await.map_err(|it| within(part.name(), it))?;
        self.ctx.cpu.admit(encoder.schema_cost()).await;
        let data = self.ctx.cpu.measure(|| encoder.encode(self.ctx, fields.get("data")))?;
        parts.push((encoder, data.as_ref().map_or(0, Vec::len)));
        Ok(data)
    }

    async fn encoder(&mut self, fields: Fields<'a>, part: Part) -> Result<Encoder> {
        let selector = match format_of(fields)? {
            None => selector(fields, part, None)?,
            Some(Embedded::Schema(format)) => selector(fields, part, Some(format))?,
            Some(format) => {
                return match SCHEMA_FIELDS.iter().find(|name| fields.get(name).is_some()) {
                    Some(name) => Err(invalid(format!("type {} has no '{name}'", format.name()))),
                    None => Ok(Encoder { part, format, schema: None }),
                };
            }
        };
        let schema = match self.schemas.get(&selector) {
            Some(known) => known.clone()?,
            None if self.schemas.len() == SCHEMAS_MAX => {
                return Err(invalid(format!("a request may use {SCHEMAS_MAX} schemas: split it")));
            }
            None => {
                let resolved = Box::pin(selector.resolve(self.ctx, self.topic)).await;
                // The wait may have ended the permit for the body.
                self.ctx.cpu.admit(self.ctx.request.body.len()).await;
                self.schemas.entry(selector).or_insert(resolved).clone()?
            }
        };
        Ok(Encoder { part, format: Embedded::Schema(schema.format), schema: Some(schema) })
    }
}

fn format_of(fields: Fields<'_>) -> Result<Option<Embedded>> {
    fields.read("type", Embedded::NAMES, |it| Embedded::from_name(it.as_str()?))
}

fn selector(fields: Fields<'_>, part: Part, format: Option<Format>) -> Result<Selector<'_>> {
    let subject = match (fields.text("subject")?, fields.text("subject_name_strategy")?) {
        (Some(name), None) => Subject::Named(name),
        (None, None | Some("TOPIC_NAME")) => Subject::Topic,
        (None, Some("RECORD_NAME")) => Subject::Record,
        (None, Some("TOPIC_RECORD_NAME")) => Subject::TopicRecord,
        _ => {
            return Err(invalid(
                "set either 'subject', or 'subject_name_strategy' to TOPIC_NAME, RECORD_NAME or \
                 TOPIC_RECORD_NAME",
            ));
        }
    };
    let (id, version) = (fields.integer("schema_id")?, fields.integer("schema_version")?);
    let source = match (id, version, fields.text("schema")?) {
        (None, None, None) => Source::Latest,
        (Some(id), None, None) => Source::Id(id),
        (None, Some(version), None) => Source::Version(version),
        (None, None, Some(text)) => {
            Source::Text(format.ok_or_else(|| invalid("'schema' needs a 'type'"))?, text)
        }
        _ => return Err(invalid("set only one of 'schema_id', 'schema_version' and 'schema'")),
    };
    Ok(Selector { part, subject, source, format })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_members_sorted_by_name() {
        let parts = vec![(Encoder { part: Part::Key, format: Embedded::Text, schema: None }, 3)];
        let stored = Stored { partition: 1, offset: 2, timestamp_ms: 0 };
        let mut text = Vec::new();
        append(&mut text, &Report { error_code: Some(200), ..report("c", "t", stored, parts) });
        let expected = concat!(
            r#"{"cluster_id":"c","error_code":200,"key":{"size":3,"type":"STRING"},"offset":2,"#,
            r#""partition_id":1,"timestamp":"1970-01-01T00:00:00Z","topic_name":"t"}"#
        );
        assert_eq!(write::into_string(text), expected);
    }

    #[test]
    fn splits_concatenated_documents_without_changing_them() {
        let parts = [r#"{"b":"}{","a":1.10}"#, "{}", r#"{"n":123456789012345678901234567890}"#];
        for separator in ["", "\r\n"] {
            let found = documents(parts.join(separator).as_bytes()).unwrap();
            assert_eq!(found.iter().map(Json::to_string).collect::<Vec<_>>(), parts);
        }
        assert_eq!(documents(b"{} {").unwrap_err().error_code, 400);
        assert_eq!(documents(b" \n").unwrap_err().error_code, INVALID_PAYLOAD);
    }
}
