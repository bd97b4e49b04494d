//! Validates records with `boon`.
//!
//! `boon` limits neither its time nor its stack, so it never receives a user's schema. [`lower`]
//! generates a flat, self-contained schema from the graph, and [`cost`] bounds the work for each
//! record in advance.

mod cost;
mod explain;
mod formats;
mod lower;

use boon::{CompileError, Compiler, Draft, SchemaIndex, Schemas, SchemeUrlLoader};
use serde_json::Value;

use self::cost::CostModel;
use super::graph::Graph;
use crate::error::{DataError, SchemaError, excerpt};
use crate::limits::DECODED_BYTES_MAX;

const URI: &str = "mem:/schema";

pub(super) struct Validator {
    schemas: Schemas,
    /// Reports all errors with their locations.
    detailed: SchemaIndex,
    /// Only reports whether a record is valid, which needs less memory.
    summary: SchemaIndex,
    costs: CostModel,
}

impl Validator {
    pub(super) fn compile(graph: &Graph) -> Result<Self, SchemaError> {
        graph.check_resolved()?;
        let costs = CostModel::new(graph)?;
        let lowered = lower::lower(graph, &costs)?;
        let invalid = |error: CompileError| SchemaError::Invalid(excerpt(&error.to_string()));
        let mut compiler = Compiler::new();
        // The default loader reads files. This one supports no scheme.
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        compiler.set_default_draft(Draft::V2020_12);
        formats::register(&mut compiler);
        compiler.add_resource(URI, lowered.document).map_err(invalid)?;
        let mut schemas = Schemas::new();
        let mut compile = |name: &str| {
            compiler.compile(&format!("{URI}#/$defs/{name}"), &mut schemas).map_err(invalid)
        };
        // One call takes quadratic time in the number of subschemas that are new to it.
        for id in lowered.definitions.iter().rev() {
            compile(&id.to_string())?;
        }
        let (detailed, summary) = (compile(&lowered.root.to_string())?, compile(lower::SUMMARY)?);
        Ok(Self { schemas, detailed, summary, costs })
    }

    pub(super) fn validate(
        &self,
        graph: &Graph,
        payload: &[u8],
        steps: &mut usize,
    ) -> Result<(), DataError> {
        check_decoded_size(payload)?;
        let record: Value = serde_json::from_slice(payload)
            .map_err(|error| DataError::new(format!("invalid JSON: {error}")))?;
        if self.costs.estimate(graph, &record, payload.len(), steps)?.allows_details() {
            let result = self.schemas.validate(&record, self.detailed);
            return result.map_err(|error| explain::explain(graph, &error, steps));
        }
        self.schemas.validate(&record, self.summary).map_err(|_| {
            DataError::new("the record violates the schema, and is too large to locate the field")
        })
    }
}

/// Estimates the memory of the parsed record from its punctuation.
pub(super) fn check_decoded_size(payload: &[u8]) -> Result<(), DataError> {
    const OBJECT_BYTES: usize = 640;
    const ARRAY_BYTES: usize = 256;
    const VALUE_BYTES: usize = 80;
    if payload.len() < DECODED_BYTES_MAX / OBJECT_BYTES {
        return Ok(());
    }
    let (mut size, mut is_in_string) = (payload.len(), false);
    let mut bytes = payload.iter();
    while let Some(byte) = bytes.next() {
        match (byte, is_in_string) {
            (b'"', _) => is_in_string = !is_in_string,
            (b'\\', true) => _ = bytes.next(),
            (b'{', false) => size += OBJECT_BYTES,
            (b'[', false) => size += ARRAY_BYTES,
            (b',', false) => size += VALUE_BYTES,
            _ => {}
        }
    }
    if size > DECODED_BYTES_MAX {
        let limit = DECODED_BYTES_MAX >> 20;
        return Err(DataError::new(format!("the decoded record exceeds {limit} MiB: split it")));
    }
    Ok(())
}
