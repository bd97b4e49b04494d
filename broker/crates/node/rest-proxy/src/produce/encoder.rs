//! Converts the keys and values of a request to bytes.

use std::slice;
use std::sync::Arc;

use barnabas_http_api::ApiError;
use barnabas_registry_api::Entry;
use barnabas_schema::{Format, Json, framing};

use super::fields::decode_base64;
use crate::context::Context;
use crate::cpu::UNKNOWN_BYTES;
use crate::error::{CONVERSION_FAILED, KEY_SCHEMA_MISSING, Result, VALUE_SCHEMA_MISSING};
use crate::format::Embedded;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Key,
    Value,
}

impl Part {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }
}

/// A schema version in a subject.
#[derive(Clone)]
pub(super) struct SubjectSchema {
    pub subject: String,
    pub id: i32,
    pub version: i32,
    pub format: Format,
    pub entry: Arc<Entry>,
}

#[derive(Clone)]
pub(super) struct Encoder {
    pub part: Part,
    pub format: Embedded,
    pub schema: Option<SubjectSchema>,
}

impl Encoder {
    /// The size to declare in addition to the data. A schema can make even small data expensive.
    pub(super) fn schema_cost(&self) -> usize {
        if self.schema.is_some() { UNKNOWN_BYTES } else { 0 }
    }

    /// Absent data stays null in every format.
    pub(super) fn encode(&self, ctx: Context<'_>, data: Option<&Json>) -> Result<Option<Vec<u8>>> {
        let Some(data) = data else { return Ok(None) };
        let part = self.part.name();
        let expected = |what| ApiError::new(400, format!("the {part} must be {what}"));
        Ok(Some(match (self.format, &self.schema) {
            (Embedded::Binary, _) => decode_base64(data).ok_or_else(|| expected("base64"))?,
            (Embedded::Json, _) => data.to_vec(),
            (Embedded::Text, _) => data.as_str().ok_or_else(|| expected("a string"))?.into(),
            (Embedded::Schema(_), Some(SubjectSchema { id, entry, .. })) => {
                let payload = ctx.schema(entry)?.encode(data, None).map_err(|error| {
                    let message = format!("the {part} does not match schema {id}: {error}");
                    ApiError::new(CONVERSION_FAILED, message)
                })?;
                framing::frame(*id, &payload)
            }
            (Embedded::Schema(_), None) => {
                let is_key = self.part == Part::Key;
                let code = if is_key { KEY_SCHEMA_MISSING } else { VALUE_SCHEMA_MISSING };
                let message = format!("a {part} needs '{part}_schema' or '{part}_schema_id'");
                return Err(ApiError::new(code, message));
            }
        }))
    }
}

/// The most memory that encoding one of `records` can take. JSON Schema needs no more than
/// the request's default reserve.
pub(super) async fn encoding_bytes(
    ctx: Context<'_>,
    mut schemas: Vec<&SubjectSchema>,
    records: &[Json],
) -> usize {
    schemas.retain(|it| it.format != Format::Json);
    if schemas.is_empty() {
        return 0;
    }
    ctx.cpu.admit(UNKNOWN_BYTES).await;
    let mut largest = None;
    let mut bytes: usize = 0;
    for schema in schemas {
        ctx.cpu.admit(UNKNOWN_BYTES).await;
        // Encoding reports the error.
        let Ok(parsed) = ctx.schema(&schema.entry) else { continue };
        // Avro's defaults can make a smaller record the most expensive one.
        let records = if schema.format == Format::Avro {
            records
        } else {
            let find = || records.iter().max_by_key(|it| it.retained_bytes());
            largest.get_or_insert_with(find).map_or(&[][..], slice::from_ref)
        };
        bytes = records.iter().map(|it| parsed.encoding_bytes(it)).fold(bytes, usize::max);
    }
    bytes
}
