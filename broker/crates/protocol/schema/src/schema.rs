//! A parsed schema of any format.

use std::fmt;

use crate::avro::AvroSchema;
use crate::compatibility::{Incompatibility, Policy};
use crate::error::{DataError, SchemaError};
use crate::format::{Dependency, Format};
use crate::json::JsonSchema;
use crate::limits::{
    DEPENDENCIES_MAX, DEPENDENCY_BYTES_MAX, INCOMPATIBILITIES_MAX, SCHEMA_BYTES_MAX,
};
use crate::parsed::AnySchema;
use crate::protobuf::ProtobufSchema;
use crate::tree::Json;

/// A parsed schema with its references resolved.
///
/// A *payload* is what follows the schema id in a record. For Protobuf, it starts with the message
/// indexes.
pub struct Schema {
    format: Format,
    parsed: Box<dyn AnySchema>,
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
        Ok(Self { format, parsed })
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

    /// False if the next validation or encoding must first compile the schema, which can be slow.
    pub fn is_compiled(&self) -> bool {
        self.parsed.is_compiled()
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

    /// Decodes `payload` into the format's JSON encoding.
    pub fn decode(&self, payload: &[u8]) -> Result<Json, DataError> {
        self.parsed.decode(payload)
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
