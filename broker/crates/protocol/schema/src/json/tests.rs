mod evolution;
mod records;
mod text;

use serde_json::{Map, Value, json};

use crate::{Format, Schema};

const MODERN: &str = "https://json-schema.org/draft/2020-12/schema";

fn parse(schema: &Value) -> Schema {
    let schema = Schema::parse(Format::Json, &schema.to_string(), &[]).unwrap();
    schema.check_new().unwrap();
    schema
}

/// `length` definitions, each made by `link` from a reference to the next, followed by `last`.
fn chain(length: usize, link: impl Fn(Value) -> Value, last: &Value) -> Schema {
    let reference = |index: usize| json!({"$ref": format!("#/$defs/{index}")});
    let mut definitions: Map<_, _> =
        (0..length).map(|index| (index.to_string(), link(reference(index + 1)))).collect();
    definitions.insert(length.to_string(), last.clone());
    parse(&json!({"$schema": MODERN, "$ref": "#/$defs/0", "$defs": definitions}))
}
