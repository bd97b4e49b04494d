//! Decodes keys and values that have a schema id.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_records::Record;
use barnabas_schema::framing::{self, KEY_HEADER, SchemaId, VALUE_HEADER};
use barnabas_schema::{Format, JsonForm, Schema};
use tokio::time::{Instant, timeout};

use crate::limits::TREE_BYTES_MAX;
use crate::source::{Query, SourceError};

/// For all lookups of one request.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Lookups per request and side. Binary data can resemble any number of schema ids.
const LOOKUPS_MAX: usize = 100;
/// No further schema is looked up once those of a request use this much memory.
const SCHEMA_BYTES_MAX: usize = 8 << 20;
/// Maximum bytes of a key or value to decode.
const PAYLOAD_MAX: usize = 1 << 20;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Side {
    Key,
    Value,
}

/// A schema that must be [loaded](Decoder::load) before the record is decoded again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MissingSchema {
    side: Side,
    pub id: SchemaId,
}

impl MissingSchema {
    pub(crate) fn subject(self, topic: &str) -> String {
        match self.side {
            Side::Key => format!("{topic}-key"),
            Side::Value => format!("{topic}-value"),
        }
    }
}

/// A key or value: JSON if it was decoded, otherwise the raw data.
pub(crate) struct Data<'a> {
    pub bytes: Cow<'a, [u8]>,
    pub schema_id: Option<SchemaId>,
    pub format: Option<Format>,
    /// Why decoding failed.
    pub error: Option<String>,
}

/// The schemas of one request.
#[derive(Default)]
pub(crate) struct Decoder {
    has_registry: bool,
    /// Indexed by [`Side`].
    schemas: [BTreeMap<SchemaId, Result<Arc<Schema>, SourceError>>; 2],
    schema_bytes: usize,
    waited: Duration,
    /// The total size of the decoded trees, as a measure of CPU time.
    pub decoded_bytes: usize,
}

impl Decoder {
    pub(crate) fn new(has_registry: bool) -> Self {
        Self { has_registry, ..Self::default() }
    }

    /// Stores the result of `lookup`, even a failure.
    pub(crate) async fn load(&mut self, missing: MissingSchema, lookup: Query<'_, Arc<Schema>>) {
        let started = Instant::now();
        let late =
            || SourceError::Unavailable("The schema registry did not respond in time.".to_owned());
        let found = timeout(TIMEOUT.saturating_sub(self.waited), lookup).await;
        let found = found.unwrap_or_else(|_| Err(late()));
        self.waited += started.elapsed();
        self.schema_bytes += found.as_deref().map_or(0, Schema::retained_bytes);
        self.schemas[missing.side as usize].insert(missing.id, found);
    }

    /// Returns `None` for a null key or value.
    pub(crate) fn decode<'a>(
        &mut self,
        record: &Record<'a>,
        side: Side,
    ) -> Result<Option<Data<'a>>, MissingSchema> {
        self.decode_as(record, side, JsonForm::Displayed)
    }

    pub(crate) fn decode_as<'a>(
        &mut self,
        record: &Record<'a>,
        side: Side,
        form: JsonForm,
    ) -> Result<Option<Data<'a>>, MissingSchema> {
        let (raw, header) = match side {
            Side::Key => (record.key, KEY_HEADER),
            Side::Value => (record.value, VALUE_HEADER),
        };
        let Some(raw) = raw else { return Ok(None) };
        let mut data = Data { bytes: raw.into(), schema_id: None, format: None, error: None };
        let header = framing::last_header(record.headers().map(|it| (it.key, it.value)), header);
        for (id, payload) in framing::candidates(header, raw) {
            // A small big-endian integer would pass for schema 0.
            if matches!(id, SchemaId::Id(..=0)) {
                continue;
            }
            let schemas = &self.schemas[side as usize];
            let is_full = schemas.len() >= LOOKUPS_MAX || self.schema_bytes >= SCHEMA_BYTES_MAX;
            let schema = match schemas.get(&id) {
                Some(found) => found.clone(),
                None if !self.has_registry => {
                    Err(SourceError::NotFound("No schema registry is configured.".to_owned()))
                }
                None if is_full => {
                    Err(SourceError::Invalid("Too many schemas: open the record.".to_owned()))
                }
                None => return Err(MissingSchema { side, id }),
            };
            let (schema_id, format) = (Some(id), schema.as_deref().ok().map(Schema::format));
            // A `Long` key from 2^24 on passes for a schema id, unless the registry says otherwise.
            let may_be_long = matches!(side, Side::Key)
                && raw.len() == size_of::<i64>()
                && !matches!(schema, Err(SourceError::Busy(_) | SourceError::Unavailable(_)));
            let schema = schema.map_err(SourceError::into_message);
            match schema.and_then(|schema| self.json(&schema, &payload, form)) {
                Ok(json) => {
                    return Ok(Some(Data { bytes: json.into(), schema_id, format, error: None }));
                }
                Err(error) if data.error.is_none() && !may_be_long => {
                    (data.schema_id, data.format, data.error) = (schema_id, format, Some(error));
                }
                Err(_) => {}
            }
        }
        Ok(Some(data))
    }

    fn json(&mut self, schema: &Schema, payload: &[u8], form: JsonForm) -> Result<Vec<u8>, String> {
        let bytes = (payload.len() <= PAYLOAD_MAX).then(|| schema.decoding_bytes(payload));
        self.decoded_bytes += bytes.unwrap_or(0);
        if bytes.is_none_or(|bytes| bytes > TREE_BYTES_MAX) {
            return Err("Too large: use barnabas consume --decode.".to_owned());
        }
        let mut json = Vec::with_capacity(3 * payload.len());
        schema.decode_to(payload, form, &mut json).map_err(|error| error.to_string())?;
        Ok(json)
    }
}
