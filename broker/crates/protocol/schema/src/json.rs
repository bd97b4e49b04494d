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
use self::validation::Rules;
use crate::compatibility::{Incompatibility, Policy};
use crate::decoded::JsonForm;
use crate::error::{DataError, SchemaError, excerpt};
use crate::format::Dependency;
use crate::memory;
use crate::parsed::ParsedSchema;
use crate::tree::{FloatStyle, Json};

pub(crate) struct JsonSchema {
    canonical: String,
    title: Option<String>,
    graph: Graph,
    has_unique_items: bool,
    /// Compiled on first use: most schemas never validate a record in the broker.
    rules: OnceLock<Result<Rules, SchemaError>>,
}

impl JsonSchema {
    /// All patterns, and the syntax tree and states of one more.
    pub(crate) const COMPILING_BYTES: usize = validation::PATTERNS_BYTES_MAX + (3 << 20);

    pub(crate) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Self, SchemaError> {
        let root = Json::parse(text).map_err(|error| SchemaError::Invalid(error.to_string()))?;
        let mut documents = Vec::new();
        for Dependency { name, text } in dependencies {
            let document = Json::parse(text).map_err(|error| {
                SchemaError::Invalid(format!("reference {}: {error}", excerpt(name)))
            })?;
            documents.push((name.as_str(), document));
        }
        let graph = load::load(&root, &documents)?;
        Ok(Self {
            canonical: root.to_jackson(FloatStyle::BigDecimal),
            title: root.get("title").and_then(Json::as_str).map(str::to_owned),
            has_unique_items: graph.nodes.iter().any(|node| node.is_set("uniqueItems")),
            graph,
            rules: OnceLock::new(),
        })
    }

    fn rules(&self) -> &Result<Rules, SchemaError> {
        self.rules.get_or_init(|| Rules::compile(&self.graph))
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

    fn top_level_fields(&self) -> Vec<String> {
        let root = &self.graph[self.graph.resolve(graph::ROOT)];
        root.members("properties").map(|it| it.0.to_owned()).collect()
    }

    fn compile(&self) {
        self.rules();
    }

    fn parsed_bytes(&self) -> usize {
        memory::block(self.canonical.capacity())
            + self.title.as_deref().map_or(0, memory::text)
            + self.graph.retained_bytes()
    }

    fn compiled_bytes(&self) -> usize {
        self.rules.get().into_iter().flatten().map(|it| it.retained_bytes).sum()
    }

    fn validation_bytes(&self, payload: &[u8]) -> usize {
        let tree = validation::tree_bytes(payload);
        // The matcher's buffers are smaller than the patterns.
        tree * (1 + usize::from(self.has_unique_items)) + self.compiled_bytes()
    }

    fn encoding_bytes(&self, value: &Json) -> usize {
        let payload = value.to_vec();
        payload.capacity() + self.validation_bytes(&payload)
    }

    fn decoding_bytes(&self, payload: &[u8]) -> usize {
        validation::check_decoded_size(payload).map_or(0, |()| Json::parsing_bytes(payload))
    }

    fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        let mut unlimited = usize::MAX;
        self.validate_within(payload, &mut unlimited)
    }

    fn validate_within(&self, payload: &[u8], steps: &mut usize) -> Result<(), DataError> {
        match self.rules() {
            Ok(rules) => validation::validate(&self.graph, rules, payload, steps),
            Err(error) => Err(DataError::new(format!("the schema cannot validate: {error}"))),
        }
    }

    fn encode(&self, value: &Json, _message: Option<&str>) -> Result<Vec<u8>, DataError> {
        let payload = value.to_vec();
        self.validate(&payload).map_err(|mut error| {
            if error.message.ends_with("found string") {
                error.message.push_str(": write the value without quotes, or omit a missing one");
            }
            error
        })?;
        Ok(payload)
    }

    /// Does not validate, so that consumers can read past a record that breaks its schema.
    fn decode(&self, payload: &[u8]) -> Result<Json, DataError> {
        validation::check_decoded_size(payload)?;
        Json::from_slice(payload).map_err(|error| DataError::new(error.to_string()))
    }

    fn decode_to(&self, payload: &[u8], _: JsonForm, out: &mut Vec<u8>) -> Result<(), DataError> {
        validation::check_decoded_size(payload)?;
        Ok(Json::compact(payload, out)?)
    }
}
