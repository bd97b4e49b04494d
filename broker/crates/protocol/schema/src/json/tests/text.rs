use serde_json::{Value, json};

use super::{MODERN, parse};
use crate::{Dependency, Format, Policy, Schema};

fn with_references(schema: &Value, references: &[(&str, Value)]) -> Schema {
    let dependency =
        |(name, text): &(&str, Value)| Dependency { name: (*name).into(), text: text.to_string() };
    let dependencies: Vec<_> = references.iter().map(dependency).collect();
    Schema::parse(Format::Json, &schema.to_string(), &dependencies).unwrap()
}

fn assert_only_accepts_integers(schema: &Schema) {
    assert_eq!(schema.validate(b"1"), Ok(()), "{schema:?}");
    assert_eq!(schema.validate(b"[]").unwrap_err().message, "expected integer, found array");
}

#[test]
fn prints_canonical_and_normalized_text() {
    let text = r#"{ "title": "Caf\u00e9", "enum": [1.50, 1e3, {"b": 1, "a": 2}] }"#;
    let schema = Schema::parse(Format::Json, text, &[]).unwrap();
    assert_eq!(schema.canonical(), r#"{"title":"Café","enum":[1.50,1E+3,{"b":1,"a":2}]}"#);
    assert_eq!(schema.normalized(), r#"{"enum":[1.50,1E+3,{"a":2,"b":1}],"title":"Café"}"#);
    assert_eq!(schema.record_name(), Some("Café"));
}

#[test]
fn locates_invalid_keywords() {
    for (text, expected) in [
        ("{", "invalid JSON"),
        (r#""string""#, "#: expected a schema"),
        (r#"{"type":"record"}"#, "#/type: expected object, array"),
        (r#"{"properties":{"a/b":{"required":true}}}"#, "#/properties/a~1b/required: expected an"),
        (r#"{"items":[{"minLength":-1}]}"#, "#/items/0/minLength: expected a non-negative"),
        (r#"{"oneOf":{}}"#, "#/oneOf: expected an array"),
        (r##"{"$ref":"#"}"##, "a $ref leads to itself"),
    ] {
        let error = Schema::parse(Format::Json, text, &[]).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{text}: {error}");
    }
}

#[test]
fn resolves_local_references() {
    for schema in [
        json!({"$ref": "#/definitions/a~1b%20c", "definitions": {"a/b c": {"type": "integer"}}}),
        json!({"$ref": "#/$defs/a", "definitions": {"a": {"type": "integer"}}}),
        json!({"$ref": "#a", "type": "null", "$defs": {"enum": {"$id": "#a", "type": "integer"}}}),
        json!({"$ref": "urn:a", "$defs": {"a": {"$id": "urn:a", "type": "integer"}}}),
        json!({"$schema": MODERN, "$ref": "#a",
            "$defs": {"a": {"$anchor": "a", "type": "integer"}}}),
    ] {
        assert_only_accepts_integers(&parse(&schema));
    }
}

#[test]
fn resolves_registered_references() {
    let references = [
        ("id.json", json!({"$defs": {"id": {"type": "integer"}}})),
        ("types/key.json", json!({"$id": "urn:key", "$ref": "id.json#/$defs/id"})),
    ];
    for schema in [
        json!({"$ref": "./types/key.json"}),
        json!({"$ref": "urn:key"}),
        json!({"$id": "urn:order", "$ref": "types/key.json#"}),
        json!({"$id": "mem://shop/order", "$ref": "mem://shop/types/key.json"}),
    ] {
        assert_only_accepts_integers(&with_references(&schema, &references));
    }
}

#[test]
fn compares_contents_of_references() {
    let [old, new] = ["integer", "string"]
        .map(|it| with_references(&json!({"$ref": "id"}), &[("id", json!({"type": it}))]));
    assert_eq!(new.incompatibilities(&old, Policy::Strict).unwrap()[0].kind, "TYPE_CHANGED");
}

#[test]
fn root_overrides_dynamic_anchor() {
    let list = json!({"$dynamicAnchor": "list", "items": {"$dynamicRef": "#list"}});
    let short = json!({"$schema": MODERN, "$dynamicAnchor": "list", "$ref": "list", "maxItems": 1});
    let schema = with_references(&short, &[("list", list)]);
    assert_eq!(schema.validate(b"[[1]]"), Ok(()));
    assert!(schema.validate(b"[[1,2]]").is_err());
}

#[test]
fn never_loads_references() {
    let path = std::env::temp_dir().join(format!("barnabas-ref-{}.json", std::process::id()));
    std::fs::write(&path, "true").unwrap();
    let schema = with_references(&json!({"$ref": format!("file://{}", path.display())}), &[]);
    let errors = [
        schema.check_new().unwrap_err().to_string(),
        schema.validate(b"1").unwrap_err().to_string(),
        schema.incompatibilities(&schema, Policy::Strict).unwrap_err().to_string(),
    ];
    std::fs::remove_file(path).unwrap();
    assert!(errors.iter().all(|it| it.contains("never loaded")), "{errors:?}");
    assert_eq!(schema.decode(b"1"), Ok(1.into()));
}

#[test]
fn ignores_a_byte_order_mark() {
    assert_eq!(Schema::parse(Format::Json, "\u{feff}{}", &[]).unwrap().canonical(), "{}");
}
