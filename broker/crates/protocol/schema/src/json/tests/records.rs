use serde_json::{Value, json};

use super::{MODERN, chain, parse};
use crate::{Json, Schema};

fn error(schema: &Schema, record: &str) -> String {
    schema.validate(record.as_bytes()).unwrap_err().to_string()
}

fn check(schema: &Value, valid: &str, invalid: &str) {
    let schema = parse(schema);
    assert_eq!(schema.validate(valid.as_bytes()), Ok(()), "{schema:?}");
    assert!(schema.validate(invalid.as_bytes()).is_err(), "{schema:?}");
}

#[test]
fn applies_keywords_by_draft() {
    let v4 = "http://json-schema.org/draft-04/schema#";
    check(&json!({"$schema": v4, "minimum": 1, "exclusiveMinimum": true, "const": 7}), "2", "1");
    check(&json!({"items": [true], "additionalItems": false}), "[1]", "[1,2]");
    check(&json!({"type": "array", "additionalItems": false}), "[1]", "1");
    check(&json!({"dependencies": {"a": ["b"], "c": false}}), r#"{"b":1}"#, r#"{"a":1}"#);
    check(&json!({"if": {"minimum": 5}, "then": {"const": 7}}), "4", "6");
    check(&json!({"format": "date"}), r#""2024-02-29""#, r#""2023-02-29""#);
    check(&json!({"$schema": MODERN, "type": "string", "format": "date"}), r#""x""#, "1");
    check(&json!({"$schema": MODERN, "prefixItems": [true], "items": false}), "[1]", "[1,2]");
    let base = json!({"properties": {"a": true}});
    let closed = json!({"$schema": MODERN, "allOf": [base], "unevaluatedProperties": false});
    check(&closed, r#"{"a":1}"#, r#"{"b":1}"#);
}

#[test]
fn divides_decimals_exactly() {
    check(&json!({"multipleOf": 0.01}), "19.99", "19.995");
    check(&json!({"multipleOf": 0.05, "format": "date"}), "0.15", "0.151");
    check(&json!({"multipleOf": 0.25}), "1.75", "1.76");
    check(&json!({"multipleOf": 30}), "90", "100");
}

#[test]
fn reads_patterns_as_ecma_262() {
    check(&json!({"pattern": r"^\d+$"}), r#""12""#, r#""١٢""#);
    check(&json!({"pattern": r"^[\w-.[]+\s\<\/$"}), r#""a-.[ </""#, r#""é </""#);
    check(&json!({"pattern": r"^[+-\d]+$"}), r#""-1""#, r#""A]""#);
    let alike = json!({"patternProperties": {r"\d": {"minimum": 1}, "[0-9]": {"maximum": 1}}});
    check(&alike, r#"{"7":1}"#, r#"{"7":0}"#);
    check(&alike, r#"{"7":1}"#, r#"{"7":2}"#);
}

#[test]
fn unsupported_patterns_reject_no_valid_record() {
    for pattern in ["^(?!a)", r"(b)\1", "(b{1000}){1000}", "[b+--b]"] {
        let other = json!({"pattern": pattern});
        check(&json!({"type": "string", "pattern": pattern}), r#""bb""#, "1");
        check(&json!({"type": "string", "not": other}), r#""a""#, "1");
        check(&json!({"type": "string", "oneOf": [other, {"const": "a"}]}), r#""a""#, "1");
        let members = json!({pattern: true});
        let map =
            json!({"type": "object", "patternProperties": members, "additionalProperties": false});
        check(&map, r#"{"bb":1}"#, "1");
    }
}

#[test]
fn errors_name_fields_without_record_data() {
    let line = json!({"required": ["sku"], "properties": {"sku": {"pattern": "^[0-9]+$"}}});
    let schema = parse(&json!({"additionalProperties": false, "properties": {
        "lines": {"items": line},
        "byUser": {"additionalProperties": line},
        "note": {"oneOf": [{"type": "null"}, {"type": "string", "maxLength": 2}]},
    }}));
    for (record, expected) in [
        (r#"{"lines":[{"sku":"1"},{}]}"#, "lines.sku: the required property is missing"),
        (r#"{"byUser":{"ann":{"sku":"x"}}}"#, "byUser.sku: the value violates pattern '^[0-9]+$'"),
        (r#"{"note":"secret"}"#, "note: the value violates maxLength 2"),
        (r#"{"note":1}"#, "note: expected string, found number"),
        (r#"{"secret":1}"#, "the object has a property that the schema does not allow"),
        ("{} secret", "invalid JSON: trailing characters at line 1 column 4"),
    ] {
        assert_eq!(error(&schema, record), expected);
    }
}

#[test]
fn round_trips_order_and_numbers() {
    let schema = parse(&json!({"type": "object"}));
    let text = r#"{"b":123456789012345678901234567890,"a":1.10}"#;
    let payload = schema.encode(&Json::parse(text).unwrap(), None).unwrap();
    assert_eq!(schema.decode(&payload).unwrap().to_string(), text);
    assert!(schema.encode(&Json::Null, None).is_err());
}

#[test]
fn bounds_exponential_and_quadratic_work() {
    let doubling = chain(60, |next| json!({"allOf": [next, next]}), &json!(true));
    assert!(error(&doubling, "1").contains("steps"));
    let recursive = parse(&json!({"items": {"$ref": "#"}, "contains": {"$ref": "#"}}));
    assert!(error(&recursive, &("[".repeat(60) + &"]".repeat(60))).contains("steps"));
    let pattern = parse(&json!({"pattern": "a[ab]{9000}c"}));
    assert!(error(&pattern, &json!("ab".repeat(5000)).to_string()).contains("steps"));
    let nesting =
        |bits: u32| (0..12).map(move |bit| json!(vec![[(); 0]; (bits >> bit & 1) as usize]));
    let colliding: Value = (0..2000).map(|bits| Value::from_iter(nesting(bits))).collect();
    assert!(error(&parse(&json!({"uniqueItems": true})), &colliding.to_string()).contains("steps"));
}

#[test]
fn bounds_recursion() {
    let nested = |length| chain(length, |next| json!({"oneOf": [next]}), &json!({"type": "null"}));
    assert_eq!(error(&nested(63), "1"), "expected null, found number");
    assert!(error(&nested(64), "null").contains("nests more than"));
    assert!(error(&parse(&json!({"anyOf": [{"$ref": "#"}]})), "1").contains("nests more than"));
    let list = parse(&json!({"type": "object", "properties": {"a": {"$ref": "#"}}}));
    let record = r#"{"a":"#.repeat(63) + "1" + &"}".repeat(63);
    assert!(error(&list, &record).ends_with("expected object, found number"));
}

#[test]
fn bounds_memory() {
    let schema = parse(&json!({"items": {"type": "integer"}}));
    let array = |item: &str, last: &str| format!("[{}{last}]", item.repeat(150_000));
    assert_eq!(schema.validate(array("1,", "1").as_bytes()), Ok(()));
    assert!(error(&schema, &array("1,", "null")).contains("too large to locate"));
    assert!(error(&schema, &array(r#"{"":1},"#, "1")).contains("exceeds 64 MiB"));
    let patterns = parse(&json!({"allOf": vec![json!({"pattern": "a{20000}"}); 10]}));
    assert!(error(&patterns, "1").contains("too much memory"));
}
