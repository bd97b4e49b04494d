//! Apache Avro. Canonical text and compatibility follow the Java library, version 1.12.

mod binary;
mod decode;
mod encode;
mod logical;
mod model;
mod name;
mod normalize;
mod parse;
mod print;
mod resolution;
mod strict;
#[cfg(test)]
mod tests;
mod validate;

use self::model::{Kind, Model};
use self::validate::Validator;
use crate::compatibility::{Incompatibility, Policy};
use crate::decoded::{DecimalBytes, JsonForm, LogicalTypes};
use crate::error::{DataError, SchemaError};
use crate::format::Dependency;
use crate::memory;
use crate::parsed::ParsedSchema;
use crate::tree::Json;

pub(crate) struct AvroSchema {
    model: Model,
    validator: Validator,
    canonical: String,
    /// The text of the defaults of one record, at most.
    default_bytes: usize,
}

impl AvroSchema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Self, SchemaError> {
        let model = parse::parse(text, dependencies)?;
        Ok(Self {
            canonical: print::canonical(&model)?,
            validator: Validator::new(&model),
            default_bytes: model.default_bytes(),
            model,
        })
    }
}

impl ParsedSchema for AvroSchema {
    fn check_new(&self) -> Result<(), SchemaError> {
        strict::check(&self.model)
    }

    fn canonical(&self) -> &str {
        &self.canonical
    }

    /// Falls back to the canonical text if the normalized one would exceed a limit.
    fn normalized(&self) -> String {
        let text = normalize::normalize(&self.model).and_then(|model| print::canonical(&model));
        text.unwrap_or_else(|_| self.canonical.clone())
    }

    fn formatted(&self, name: &str) -> Option<String> {
        name.eq_ignore_ascii_case("resolved").then(|| print::resolved(&self.model).ok())?
    }

    fn record_name(&self) -> Option<&str> {
        self.model[self.model.root].named.as_ref().map(|named| named.name.full())
    }

    fn top_level_fields(&self) -> Vec<String> {
        let Kind::Record(fields) = &self.model[self.model.root].kind else { return Vec::new() };
        fields.keys().cloned().collect()
    }

    fn incompatibilities(
        &self,
        writer: &Self,
        _: Policy,
    ) -> Result<Vec<Incompatibility>, SchemaError> {
        resolution::incompatibilities(&self.model, &writer.model)
    }

    fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        let mut unlimited = usize::MAX;
        self.validate_within(payload, &mut unlimited)
    }

    fn validate_within(&self, payload: &[u8], steps: &mut usize) -> Result<(), DataError> {
        self.validator.validate(&self.model, payload, steps)
    }

    fn encode(&self, value: &Json, _: Option<&str>) -> Result<Vec<u8>, DataError> {
        encode::encode(&self.model, value, DecimalBytes::Encoded)
    }

    fn encode_as(
        &self,
        value: &Json,
        _: Option<&str>,
        decimals: DecimalBytes,
    ) -> Result<Vec<u8>, DataError> {
        encode::encode(&self.model, value, decimals)
    }

    fn try_encode_text(&self, text: &[u8], decimals: DecimalBytes) -> Option<Vec<u8>> {
        encode::encode_text(&self.model, text, decimals)
    }

    fn decode(&self, payload: &[u8]) -> Result<Json, DataError> {
        let mut text = Vec::new();
        self.decode_to(payload, JsonForm::Encodable(LogicalTypes::Raw), &mut text)?;
        Ok(Json::from_decoded(&text)?)
    }

    fn decode_to(
        &self,
        payload: &[u8],
        form: JsonForm,
        out: &mut Vec<u8>,
    ) -> Result<(), DataError> {
        decode::decode(&self.model, payload, form, out)
    }

    fn parsed_bytes(&self) -> usize {
        self.model.retained_bytes()
            + self.validator.retained_bytes()
            + memory::block(self.canonical.capacity())
    }

    fn encoding_bytes(&self, value: &Json) -> usize {
        // A growing vector has up to twice the capacity that it needs.
        2 * encode::estimate(value, self.default_bytes)
    }

    fn decoding_bytes(&self, payload: &[u8]) -> usize {
        // The measure omits spare capacity and hash tables.
        3 * decode::measure(&self.model, payload)
    }
}
