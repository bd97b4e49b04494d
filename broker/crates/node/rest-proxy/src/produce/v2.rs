//! `POST /topics/{topic}` and `POST /topics/{topic}/partitions/{partition}`.

use barnabas_http_api::{ApiResponse, StatusCode};
use barnabas_schema::Json;
use serde::Serialize;

use super::encoder::{Encoder, Part, encoding_bytes};
use super::fields::{self, Fields};
use super::selector::{Selector, Source, Subject};
use super::writer::{NewRecord, Stored, Writer};
use crate::context::Context;
use crate::error::{FORBIDDEN, KAFKA_ERROR, KAFKA_RETRIABLE, Result, invalid, within};
use crate::format::{Embedded, V2};

const BODY: &[&str] =
    &["records", "key_schema", "key_schema_id", "value_schema", "value_schema_id"];
/// Headers and timestamps are extensions of the Strimzi bridge.
const RECORD: &[&str] = &["key", "value", "partition", "headers", "timestamp"];
/// The depth of a record in the body.
const RECORD_DEPTH: usize = 3;

#[derive(Serialize)]
struct Response {
    offsets: Vec<RecordResult>,
    key_schema_id: Option<i32>,
    value_schema_id: Option<i32>,
}

#[derive(Default, Serialize)]
struct RecordResult {
    partition: Option<i32>,
    offset: Option<i64>,
    error_code: Option<u32>,
    error: Option<String>,
}

impl From<Result<Stored>> for RecordResult {
    fn from(result: Result<Stored>) -> Self {
        match result {
            Ok(Stored { partition, offset, .. }) => {
                Self { partition: Some(partition), offset: Some(offset), ..Self::default() }
            }
            Err(error) => {
                let code = match error.error_code {
                    code @ (FORBIDDEN | KAFKA_RETRIABLE) => code,
                    _ => KAFKA_ERROR,
                };
                Self { error_code: Some(code), error: Some(error.message), ..Self::default() }
            }
        }
    }
}

/// Sends nothing unless every record can be encoded.
pub(crate) async fn produce(
    ctx: Context<'_>,
    topic: &str,
    partition: Option<i32>,
) -> Result<ApiResponse> {
    let format = Embedded::of_body(ctx.request)?;
    let mut writer = Writer::open(ctx, topic).await?;
    let parse: fn(&[u8]) -> _ =
        if format == Embedded::Json { parse_embedded } else { fields::parse };
    let json = parse(&ctx.request.body)?;
    let body = Fields::new(&json, BODY)?;
    if body.array("records")?.is_empty() {
        return Err(invalid("'records' must contain at least one record"));
    }
    let named = body.copy_scalars(&BODY[1..]);
    let encoders = Box::pin(async {
        let body = Fields::new(&named, BODY)?;
        let keys = encoder(ctx, topic, body, format, Part::Key).await?;
        encoder(ctx, topic, body, format, Part::Value).await.map(|values| (keys, values))
    });
    let ((keys, values), json) = writer.tree.wait_for(encoders, json, parse).await?;
    let schemas = keys.schema.iter().chain(&values.schema).collect();
    let bytes = encoding_bytes(ctx, schemas, Fields::new(&json, BODY)?.array("records")?).await;
    let json = writer.tree.reserve_encoding(bytes, json, parse).await?;
    let records = Fields::new(&json, BODY)?.array("records")?;
    // One record can hold most of the body, and resolving a schema may have ended the permit.
    ctx.cpu.admit(ctx.request.body.len()).await;
    for (number, json) in records.iter().enumerate() {
        ctx.cpu.admit(keys.schema_cost().max(values.schema_cost())).await;
        let record = ctx.cpu.measure(|| record(ctx, json, partition, &keys, &values));
        let record = record.map_err(|error| within(&format!("records[{number}]"), error))?;
        record.partition.map_or(Ok(()), |index| writer.check_partition(index))?;
        writer.push(Ok(record)).await?;
    }
    drop(json);
    let [key_schema_id, value_schema_id] = [keys, values].map(|it| Some(it.schema?.id));
    let offsets: Vec<_> = writer.finish().await?.into_iter().map(RecordResult::from).collect();
    let is_denied = offsets.iter().any(|result| result.error_code == Some(FORBIDDEN));
    let status = if is_denied { StatusCode::FORBIDDEN } else { StatusCode::OK };
    let response = Response { offsets, key_schema_id, value_schema_id };
    Ok(ApiResponse::json(V2, &response).with_status(status))
}

/// Parses a body in the JSON format. Keys and values become strings with the text to store.
fn parse_embedded(body: &[u8]) -> Result<Json> {
    fields::parse_envelope(body, (RECORD_DEPTH, &["key", "value"]))
}

async fn encoder(
    ctx: Context<'_>,
    topic: &str,
    body: Fields<'_>,
    format: Embedded,
    part: Part,
) -> Result<Encoder> {
    let mut schema = None;
    if let Embedded::Schema(format) = format {
        let id = body.integer(&format!("{}_schema_id", part.name()))?;
        let text = body.text(&format!("{}_schema", part.name()))?;
        if let Some(source) = id.map(Source::Id).or(text.map(|text| Source::Text(format, text))) {
            let selector = Selector { part, subject: Subject::Topic, source, format: Some(format) };
            schema = Some(Box::pin(selector.resolve_any_strategy(ctx, topic)).await?);
        }
    }
    // `parse_embedded` has converted JSON to text.
    let format = if format == Embedded::Json { Embedded::Text } else { format };
    Ok(Encoder { part, format, schema })
}

fn record(
    ctx: Context<'_>,
    json: &Json,
    partition: Option<i32>,
    keys: &Encoder,
    values: &Encoder,
) -> Result<NewRecord> {
    let fields = Fields::new(json, RECORD)?;
    Ok(NewRecord {
        partition: fields.integer("partition")?.or(partition),
        key: keys.encode(ctx, fields.get("key"))?,
        value: values.encode(ctx, fields.get("value"))?,
        headers: fields.headers("key")?,
        timestamp_ms: fields.timestamp_ms()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn embeds_keys_and_values_but_not_headers() {
        let body =
            br#"{"records": [{"key": "\u0061", "value": {"a": 1, "b": 1.0, "a": {"key": 2}}},
            {"value": null, "headers": [{"key": "h", "value": "AA=="}]}]}"#;
        let first = r#"{"key":"\"a\"","value":"{\"a\":{\"key\":2},\"b\":1.0}"}"#;
        let second = r#"{"value":null,"headers":[{"key":"h","value":"AA=="}]}"#;
        let expected = format!(r#"{{"records":[{first},{second}]}}"#);
        assert_eq!(parse_embedded(body).unwrap().to_string(), expected);
    }

    #[test]
    fn limits_nesting_of_embedded_values() {
        let parse = |depth: usize| {
            let value = "[".repeat(depth - RECORD_DEPTH) + &"]".repeat(depth - RECORD_DEPTH);
            parse_embedded(format!(r#"{{"records":[{{"value":{value}}}]}}"#).as_bytes())
        };
        assert!(parse(100).is_ok());
        let error = parse(101).unwrap_err();
        assert_eq!(error.message, "The request body is nested deeper than 100 levels.");
    }
}
