//! Converts stored records to JSON.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use barnabas_client::cluster::Partition;
use barnabas_http_api::{ApiError, check_json};
use barnabas_records::Record;
use barnabas_schema::{Json, Schema, framing};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::options::ReadOptions;
use crate::context::Context;
use crate::error::{Result, SERIALIZATION_FAILED, from_registry};
use crate::format::Embedded;

/// The size of one record as JSON. It must fit in a response that another broker relays.
const RECORD_BYTES_MAX: usize = 12 << 20;
const HEADERS_MAX: usize = 10_000;
const CACHED_SCHEMAS_MAX: usize = 16;

pub(super) struct Decoder<'a> {
    ctx: Context<'a>,
    options: ReadOptions,
    /// Schemas that the caller was authorized to read during this request.
    schemas: BTreeMap<i32, Arc<Schema>>,
}

impl<'a> Decoder<'a> {
    pub(super) fn new(ctx: Context<'a>, options: ReadOptions) -> Self {
        Self { ctx, options, schemas: BTreeMap::new() }
    }

    pub(super) async fn record(&mut self, from: &Partition, record: &Record<'_>) -> Result<String> {
        let mut members = vec![
            ("topic", from.0.as_str().into()),
            ("key", self.key(record.key).await?),
            ("value", self.data(record.value).await?),
            ("partition", from.1.into()),
            ("offset", record.offset.into()),
        ];
        if self.options.has_details {
            members.extend([("timestamp", record.timestamp.into()), ("headers", headers(record)?)]);
        }
        let text = Json::object(members).to_string();
        check_size(text.len())?;
        Ok(text)
    }

    /// Plain text keys are common beside JSON or Avro values, so they are returned as strings.
    async fn key(&mut self, key: Option<&[u8]>) -> Result<Json> {
        self.data(key).await.or_else(|error| {
            let unframed = key.filter(|key| framing::split(key).is_err());
            unframed.and_then(|key| str::from_utf8(key).ok()).map(Json::from).ok_or(error)
        })
    }

    async fn data(&mut self, data: Option<&[u8]>) -> Result<Json> {
        let Some(data) = data else { return Ok(Json::Null) };
        check_size(data.len())?;
        self.ctx.cpu.admit(data.len()).await;
        match self.options.format {
            Embedded::Binary => Ok(BASE64.encode(data).into()),
            Embedded::Text => str::from_utf8(data).map(Json::from).map_err(undecodable),
            Embedded::Json => {
                check_json(data).map_err(|_| undecodable("the JSON is too deep or too large"))?;
                Json::from_slice(data).map_err(|error| undecodable(format!("not JSON: {error}")))
            }
            Embedded::Schema(_) => {
                let (id, payload) = framing::split(data).map_err(undecodable)?;
                let schema = self.schema(id).await?;
                // Waiting for the schema may have ended the permit.
                self.ctx.cpu.admit(data.len()).await;
                schema.decode(payload).map_err(undecodable)
            }
        }
    }

    async fn schema(&mut self, id: i32) -> Result<Arc<Schema>> {
        if let Some(schema) = self.schemas.get(&id) {
            return Ok(Arc::clone(schema));
        }
        let schema = Box::pin(self.ctx.registry()?.schema_as(self.ctx.caller, id)).await;
        let schema = schema.map_err(from_registry)?;
        if self.schemas.len() < CACHED_SCHEMAS_MAX {
            self.schemas.insert(id, Arc::clone(&schema));
        }
        Ok(schema)
    }
}

/// An error for data that no format can return.
pub(super) fn unreadable(cause: impl Display) -> ApiError {
    ApiError::new(SERIALIZATION_FAILED, format!("{cause}. Skip it, or use a Kafka client."))
}

fn undecodable(cause: impl Display) -> ApiError {
    ApiError::new(SERIALIZATION_FAILED, format!("{cause}. Skip it, or use the binary format."))
}

fn check_size(bytes: usize) -> Result<()> {
    if bytes > RECORD_BYTES_MAX {
        return Err(unreadable(format!("the record exceeds {} MiB", RECORD_BYTES_MAX >> 20)));
    }
    Ok(())
}

fn headers(record: &Record<'_>) -> Result<Json> {
    if record.headers().nth(HEADERS_MAX).is_some() {
        return Err(unreadable(format!("the record has more than {HEADERS_MAX} headers")));
    }
    let headers = record.headers().map(|header| {
        let key = String::from_utf8_lossy(header.key).into_owned();
        let value = header.value.map(|value| BASE64.encode(value));
        Json::object([("key", key.into()), ("value", value.into())])
    });
    Ok(Json::Array(headers.collect()))
}
