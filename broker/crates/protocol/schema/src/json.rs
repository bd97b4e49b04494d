//! JSON Schema, drafts 4 to 2020-12.
//!
//! A schema and its references are loaded into one [`Graph`] that hides the differences between
//! drafts. Compatibility checks and validation both work on that graph.

mod compatibility;
mod decimal;
mod graph;
mod load;
mod pattern;
mod resolve;
#[cfg(test)]
mod tests;
mod validation;

use std::sync::OnceLock;

use self::graph::Graph;
use self::validation::Validator;
use crate::compatibility::{Incompatibility, Policy};
use crate::error::{DataError, SchemaError, excerpt};
use crate::format::Dependency;
use crate::parsed::ParsedSchema;
use crate::tree::{FloatStyle, Json};

pub(crate) struct JsonSchema {
    canonical: String,
    title: Option<String>,
    graph: Graph,
    /// Compiled on first use: most schemas never validate a record in the broker.
    validator: OnceLock<Result<Validator, SchemaError>>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Self, SchemaError> {
        let root = Json::parse(text).map_err(|error| SchemaError::Invalid(error.to_string()))?;
        let mut documents = Vec::new();
        for Dependency { name, text } in dependencies {
            let document = Json::parse(text).map_err(|error| {
                SchemaError::Invalid(format!("reference {}: {error}", excerpt(name)))
            })?;
            documents.push((name.as_str(), document));
        }
        Ok(Self {
            canonical: root.to_jackson(FloatStyle::BigDecimal),
            title: root.get("title").and_then(Json::as_str).map(str::to_owned),
            graph: load::load(&root, &documents)?,
            validator: OnceLock::new(),
        })
    }
}

impl ParsedSchema for JsonSchema {
    fn canonical(&self) -> &str {
        &self.canonical
    }

    fn normalized(&self) -> String {
        let Ok(mut root) = Json::parse(&self.canonical) else { return self.canonical.clone() };
        root.sort_keys();
        root.to_jackson(FloatStyle::BigDecimal)
    }

    fn check_new(&self) -> Result<(), SchemaError> {
        self.graph.check_resolved()
    }

    fn record_name(&self) -> Option<&str> {
        self.title.as_deref()
    }

    fn incompatibilities(
        &self,
        writer: &Self,
        policy: Policy,
    ) -> Result<Vec<Incompatibility>, SchemaError> {
        compatibility::check(&self.graph, &writer.graph, policy)
    }

    fn is_compiled(&self) -> bool {
        self.validator.get().is_some()
    }

    fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        let mut unlimited = usize::MAX;
        self.validate_within(payload, &mut unlimited)
    }

    fn validate_within(&self, payload: &[u8], steps: &mut usize) -> Result<(), DataError> {
        match self.validator.get_or_init(|| Validator::compile(&self.graph)) {
            Ok(validator) => validator.validate(&self.graph, payload, steps),
            Err(error) => Err(DataError::new(format!("the schema cannot validate: {error}"))),
        }
    }

    fn encode(&self, value: &Json, _message: Option<&str>) -> Result<Vec<u8>, DataError> {
        let payload = value.to_string().into_bytes();
        self.validate(&payload)?;
        Ok(payload)
    }

    /// Does not validate, so that consumers can read past a record that breaks its schema.
    fn decode(&self, payload: &[u8]) -> Result<Json, DataError> {
        validation::check_decoded_size(payload)?;
        Json::from_slice(payload).map_err(|error| DataError::new(error.to_string()))
    }
}
