use serde_json::{Value, json};

use super::{MODERN, chain, parse};
use crate::{Policy, SchemaError};

fn changes(writer: &Value, reader: &Value, policy: Policy) -> Vec<String> {
    let found = parse(reader).incompatibilities(&parse(writer), policy).unwrap();
    found.iter().map(|it| format!("{} {}", it.kind, it.path)).collect()
}

/// Each case is a schema, a stricter one, and the last finding when the stricter one reads.
fn assert_one_way(cases: &Value) {
    for case in cases.as_array().unwrap() {
        let (wide, narrow) = (&case[0], &case[1]);
        assert_eq!(changes(narrow, wide, Policy::Strict), [""; 0], "{case}");
        let found = changes(wide, narrow, Policy::Strict);
        assert_eq!(found.last().map(String::as_str), case[2].as_str(), "{case}");
    }
}

#[test]
fn compares_scalars() {
    assert_one_way(&json!([
        [true, {"type": "null"}, "TYPE_CHANGED #/"],
        [{"type": "null"}, false, "TYPE_CHANGED #/"],
        [{"type": "number"}, {"type": "integer"}, "TYPE_NARROWED #/"],
        [{"maxLength": 80}, {"maxLength": 40}, "MAX_LENGTH_DECREASED #/maxLength"],
        [{"minimum": -0.5}, {"minimum": 0}, "MINIMUM_INCREASED #/minimum"],
        [{"minimum": 0}, {"minimum": 0, "maximum": 9}, "MAXIMUM_ADDED #/maximum"],
        [{"multipleOf": 0.01}, {"multipleOf": 0.07}, "MULTIPLE_OF_EXPANDED #/multipleOf"],
        [{"type": "string"}, {"pattern": "^(?!x)"}, "PATTERN_ADDED #/pattern"],
        [{"enum": [1.0, "EUR"]}, {"enum": [1]}, "ENUM_ARRAY_NARROWED #/enum"],
        [{"minLength": 1, "connect.type": "bytes"}, {"minimum": 0, "connect.type": "bytes"}, null],
    ]));
}

#[test]
fn compares_objects() {
    let id = json!({"id": {"type": "integer"}});
    let defaulted = json!({"id": {"type": "integer", "default": 0}});
    let numbers = json!({"^i": {"type": "number"}});
    assert_one_way(&json!([
        [{"properties": id}, {"properties": id, "required": ["id"]},
            "REQUIRED_ATTRIBUTE_ADDED #/required/id"],
        [{"properties": id}, {"properties": defaulted, "required": ["id"]}, null],
        [{"type": "object"}, {"properties": id, "required": ["id"]},
            "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/id"],
        [{"properties": id, "additionalProperties": false}, {"additionalProperties": false},
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/id"],
        [{"patternProperties": numbers}, {"patternProperties": numbers, "properties": id},
            "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/id"],
        [{"type": "object"}, {"$schema": MODERN, "unevaluatedProperties": false},
            "UNEVALUATED_PROPERTIES_REMOVED #/unevaluatedProperties"],
        [{"dependencies": {"zip": ["city"]}}, {"dependencies": {"zip": ["city", "state"]}},
            "DEPENDENCY_ARRAY_EXTENDED #/dependencies/zip"],
        [{"type": "object"}, {"dependencies": {"zip": false}},
            "DEPENDENCY_SCHEMA_ADDED #/dependencies/zip"],
    ]));
}

#[test]
fn compares_arrays() {
    let (number, integer) = (json!({"type": "number"}), json!({"type": "integer"}));
    assert_one_way(&json!([
        [{"items": number}, {"items": integer}, "TYPE_NARROWED #/items"],
        [{"type": "array"}, {"uniqueItems": true}, "UNIQUE_ITEMS_ADDED #/uniqueItems"],
        [{"items": [number]}, {"$schema": MODERN, "prefixItems": [number, number]},
            "ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1"],
        [{"items": [number], "additionalItems": false}, {"$schema": MODERN, "items": false},
            "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL #/items/0"],
        [{"items": [], "additionalItems": number}, {"items": [integer], "additionalItems": number},
            "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/items/0"],
    ]));
}

#[test]
fn compares_combinations() {
    let [number, integer, none] = ["number", "integer", "null"].map(|it| json!({"type": it}));
    assert_one_way(&json!([
        [{"type": ["null", "number"]}, number, "TYPE_CHANGED #/"],
        [{"oneOf": [none, number]}, {"oneOf": [number, number]}, "SUM_TYPE_NARROWED #/"],
        [{"oneOf": [none, number]}, {"oneOf": [integer, none]}, "TYPE_NARROWED #/oneOf/0"],
        [{"anyOf": [none, number]}, {"oneOf": [none, number]}, "COMBINED_TYPE_CHANGED #/"],
        [{"anyOf": [number, integer]}, {"anyOf": [integer, number]}, null],
        [{"allOf": [number]}, {"allOf": [number, integer]}, "PRODUCT_TYPE_EXTENDED #/"],
        [{"type": "integer", "enum": [1, 2]}, {"type": "integer", "enum": [1]},
            "ENUM_ARRAY_NARROWED #/enum"],
        [{"not": integer}, {"not": number}, "NOT_TYPE_EXTENDED #/not"],
    ]));
}

#[test]
fn lenient_policy_allows_optional_properties_in_open_objects() {
    let old = json!({"type": "object"});
    let mut new = json!({"type": "object", "properties": {"note": {"type": "string"}}});
    let found = parse(&new).incompatibilities(&parse(&old), Policy::Strict).unwrap();
    assert_eq!(found[0].path, "#/properties/note");
    assert!(["additionalProperties", "LENIENT"].iter().all(|it| found[0].advice.contains(it)));
    assert_eq!(changes(&old, &new, Policy::Lenient), [""; 0]);
    new["required"] = json!(["note"]);
    assert_eq!(changes(&old, &new, Policy::Lenient).len(), 1);
}

/// `b` is first compared while `a` is assumed to be compatible, in a branch that may fail.
#[test]
fn revokes_verdicts_after_wrong_assumption() {
    let [a, b] = ["a", "b"].map(|it| json!({"$ref": format!("#/$defs/{it}")}));
    let schema = |first: &Value, leaf: &str| {
        json!({"properties": {"first": first, "second": b}, "$defs": {
            "a": {"properties": {"b": b, "leaf": {"type": leaf}}},
            "b": {"properties": {"a": a}},
        }})
    };
    let (writer, reader) = (schema(&a, "string"), schema(&json!({"anyOf": [a, true]}), "null"));
    let expected = "TYPE_CHANGED #/properties/second/properties/a/properties/leaf";
    assert_eq!(changes(&writer, &reader, Policy::Strict), [expected]);
}

#[test]
fn bounds_steps_and_depth() {
    let compare = |length, link: fn(Value) -> Value| {
        let [reader, writer] = [false, true].map(|last| chain(length, link, &last.into()));
        reader.incompatibilities(&writer, Policy::Strict).map(|found| found.len())
    };
    assert_eq!(compare(159, |next| json!({"properties": {"a": next, "b": next}})), Ok(1));
    assert_eq!(compare(159, |next| json!({"oneOf": [next]})), Ok(100));
    let too_deep = compare(160, |next| json!({"prefixItems": [next]}));
    assert!(matches!(too_deep, Err(SchemaError::TooComplex(_))));

    let union = |values: std::ops::Range<i32>| {
        parse(&json!({"oneOf": Value::from_iter(values.map(|it| json!({"enum": vec![it; 20]})))}))
    };
    assert_eq!(union(-1..500).incompatibilities(&union(0..500), Policy::Strict), Ok(vec![]));
    let too_wide = union(-500..0).incompatibilities(&union(0..500), Policy::Strict);
    assert!(matches!(too_wide, Err(SchemaError::TooComplex(_))));
}
