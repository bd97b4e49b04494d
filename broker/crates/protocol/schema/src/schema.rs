//! A parsed schema of any format.

use std::fmt;

use crate::avro::AvroSchema;
use crate::compatibility::{Incompatibility, Policy};
use crate::decoded::{DecimalBytes, JsonForm};
use crate::error::{DataError, SchemaError};
use crate::format::{Dependency, Format};
use crate::json::JsonSchema;
use crate::limits::{
    DEPENDENCIES_MAX, DEPENDENCY_BYTES_MAX, INCOMPATIBILITIES_MAX, SCHEMA_BYTES_MAX,
};
use crate::parsed::AnySchema;
use crate::protobuf::ProtobufSchema;
use crate::tree::{Json, JsonError};

/// A parsed schema with its references resolved.
///
/// A *payload* is what follows the schema id in a record. For Protobuf, it starts with the message
/// indexes.
pub struct Schema {
    format: Format,
    parsed: Box<dyn AnySchema>,
    parsed_bytes: usize,
}

impl Schema {
    /// Parses `text`. `dependencies` holds all direct and indirect references, each after the
    /// schemas that it references.
    pub fn parse(
        format: Format,
        text: &str,
        dependencies: &[Dependency],
    ) -> Result<Self, SchemaError> {
        check_sizes(text, dependencies)?;
        let text = text.trim_start_matches('\u{feff}');
        let parsed: Box<dyn AnySchema> = match format {
            Format::Avro => Box::new(AvroSchema::parse(text, dependencies)?),
            Format::Protobuf => Box::new(ProtobufSchema::parse(text, dependencies)?),
            Format::Json => Box::new(JsonSchema::parse(text, dependencies)?),
        };
        let parsed_bytes = size_of::<Self>() + size_of_val(&*parsed) + parsed.parsed_bytes();
        Ok(Self { format, parsed, parsed_bytes })
    }

    /// Estimates the peak memory of parsing and compiling a schema, from the length of its text
    /// and that of its references.
    pub fn parsing_bytes(format: Format, text_bytes: usize) -> usize {
        let (fixed, per_byte) = match format {
            Format::Avro => (16 << 10, 64),
            // Imports of well-known files add no text.
            Format::Protobuf => (2 << 20, 256),
            Format::Json => (JsonSchema::COMPILING_BYTES, 128),
        };
        text_bytes.saturating_mul(per_byte).saturating_add(fixed)
    }

    /// Estimates the memory that the schema holds. Only [compilation](Self::compile) changes it.
    pub fn retained_bytes(&self) -> usize {
        self.parsed_bytes + self.parsed.compiled_bytes()
    }

    /// Estimates the peak memory of [`Self::validate`].
    pub fn validation_bytes(&self, payload: &[u8]) -> usize {
        self.parsed.validation_bytes(payload)
    }

    /// Estimates the peak memory of [`Self::encode`], without `value` itself.
    pub fn encoding_bytes(&self, value: &Json) -> usize {
        self.parsed.encoding_bytes(value)
    }

    /// Estimates the peak memory of decoding, to which its time is proportional.
    pub fn decoding_bytes(&self, payload: &[u8]) -> usize {
        self.parsed.decoding_bytes(payload)
    }

    /// Whether the canonical texts are equal, for Avro up to the order of properties.
    pub fn is_equivalent(&self, other: &Self) -> bool {
        let (own, others) = (self.canonical(), other.canonical());
        let is_reordered = || Json::parse(own).is_ok_and(|it| Json::parse(others) == Ok(it));
        self.format == other.format
            && own.len() == others.len()
            && (own == others || self.format == Format::Avro && is_reordered())
    }

    /// Applies the stricter rules for newly registered schemas, such as valid Avro defaults.
    /// Stored and imported schemas are exempt.
    pub fn check_new(&self) -> Result<(), SchemaError> {
        self.parsed.check_new()
    }

    /// The schema's language.
    pub fn format(&self) -> Format {
        self.format
    }

    /// The text that Confluent Schema Registry stores and compares to assign ids.
    pub fn canonical(&self) -> &str {
        self.parsed.canonical()
    }

    /// The text that is stored instead with `normalize=true`.
    pub fn normalized(&self) -> String {
        self.parsed.normalized()
    }

    /// The text for the `format` query parameter: `resolved` for Avro, `serialized` or
    /// `ignore_extensions` for Protobuf. Any other name gives the canonical text.
    pub fn formatted(&self, name: &str) -> String {
        self.parsed.formatted(name).unwrap_or_else(|| self.canonical().to_owned())
    }

    /// The name that `RecordNameStrategy` uses: the full name of the Avro type or of the first
    /// Protobuf message, or the `title` of a JSON Schema.
    pub fn record_name(&self) -> Option<&str> {
        self.parsed.record_name()
    }

    /// Like [`Self::record_name`], but for the Protobuf message that `payload` selects.
    pub fn record_name_of(&self, payload: &[u8]) -> Option<String> {
        self.parsed.record_name_of(payload)
    }

    /// The field names of the Avro record, the JSON object or all top-level Protobuf messages.
    pub fn top_level_fields(&self) -> Vec<String> {
        self.parsed.top_level_fields()
    }

    /// Whether the text may tag a record or field, for the rules of a data contract.
    pub fn has_inline_tags(&self) -> bool {
        self.parsed.has_inline_tags()
    }

    /// The reasons why this schema cannot read records written with `writer`. Empty if it can.
    pub fn incompatibilities(
        &self,
        writer: &Self,
        policy: Policy,
    ) -> Result<Vec<Incompatibility>, SchemaError> {
        let Some(found) = self.parsed.compare(&*writer.parsed, policy) else {
            return Ok(vec![Incompatibility {
                kind: "SCHEMA_TYPE_CHANGED",
                path: String::new(),
                message: format!("{} schemas cannot read {} records", self.format, writer.format),
                advice: "keep the schema type, or use another subject".to_owned(),
            }]);
        };
        let mut found = found?;
        found.truncate(INCOMPATIBILITIES_MAX);
        Ok(found)
    }

    /// Compiles the schema once. Validation reports errors.
    pub fn compile(&self) {
        self.parsed.compile();
    }

    /// Checks that `payload` is exactly one value of this schema.
    pub fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        self.parsed.validate(payload)
    }

    /// Like [`Self::validate`], but subtracts the work from `steps`, a budget that several records
    /// share. After an error that leaves no steps, the payload may still be valid.
    pub fn validate_within(&self, payload: &[u8], steps: &mut usize) -> Result<(), DataError> {
        let result = self.parsed.validate_within(payload, steps);
        // The path can be much longer than the payload.
        result.inspect_err(|error| *steps = steps.saturating_sub(error.path.len()))
    }

    /// Encodes `value` as a payload. `message` names a Protobuf message; the default is the first.
    pub fn encode(&self, value: &Json, message: Option<&str>) -> Result<Vec<u8>, DataError> {
        self.parsed.encode(value, message)
    }

    /// Decodes `payload` into the format's JSON encoding. Print it with `{:#}` to encode it again.
    pub fn decode(&self, payload: &[u8]) -> Result<Json, DataError> {
        self.parsed.decode(payload)
    }

    /// Like [`Self::encode`], with another rule than [`DecimalBytes::Encoded`].
    pub fn encode_as(
        &self,
        value: &Json,
        message: Option<&str>,
        decimals: DecimalBytes,
    ) -> Result<Vec<u8>, DataError> {
        self.parsed.encode_as(value, message, decimals)
    }

    /// Like [`Self::encode_as`] after [`Json::from_input`], whose error is the outer one.
    pub fn encode_text(
        &self,
        text: &[u8],
        message: Option<&str>,
        decimals: DecimalBytes,
    ) -> Result<Result<Vec<u8>, DataError>, JsonError> {
        match self.parsed.try_encode_text(text, decimals) {
            Some(payload) => Ok(Ok(payload)),
            None => Ok(self.encode_as(&Json::from_input(text)?, message, decimals)),
        }
    }

    /// Decodes `payload` and appends its compact JSON. Appends nothing on failure.
    pub fn decode_to(
        &self,
        payload: &[u8],
        form: JsonForm,
        out: &mut Vec<u8>,
    ) -> Result<(), DataError> {
        let start = out.len();
        self.parsed.decode_to(payload, form, out).inspect_err(|_| out.truncate(start))
    }

    /// Like [`Self::decode`], for a Protobuf `message` without message indexes.
    pub fn decode_message(&self, data: &[u8], message: Option<&str>) -> Result<Json, DataError> {
        self.parsed.decode_message(data, message)
    }
}

impl fmt::Debug for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Schema").field(&self.format).field(&self.canonical()).finish()
    }
}

fn check_sizes(text: &str, dependencies: &[Dependency]) -> Result<(), SchemaError> {
    let dependency_bytes = dependencies.iter().map(|it| it.name.len() + it.text.len()).sum();
    for (size, limit, unit) in [
        (text.len(), SCHEMA_BYTES_MAX, "bytes"),
        (dependencies.len(), DEPENDENCIES_MAX, "direct and indirect references"),
        (dependency_bytes, DEPENDENCY_BYTES_MAX, "bytes of referenced schemas"),
    ] {
        if size > limit {
            let message = format!("the schema has {size} {unit}: reduce it to {limit} or fewer");
            return Err(SchemaError::TooLarge(message));
        }
    }
    Ok(())
}
