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
    assert!(error(&recursive, &("[".repeat(60) + "1" + &"]".repeat(60))).contains("steps"));
    let pattern = parse(&json!({"pattern": "a[ab]{9000}c"}));
    let (record, mut steps) = (json!("ab".repeat(5000)).to_string(), 5000);
    let failure = pattern.validate_within(record.as_bytes(), &mut steps).unwrap_err();
    assert!(failure.message.contains("steps") && steps == 0);
    let nesting =
        |bits: u32| (0..12).map(move |bit| json!(vec![[(); 0]; (bits >> bit & 1) as usize]));
    let colliding: Value = (0..2000).map(|bits| Value::from_iter(nesting(bits))).collect();
    let unique = parse(&json!({"uniqueItems": true}));
    assert_eq!(unique.validate_within(colliding.to_string().as_bytes(), &mut 20_000), Ok(()));
}

#[test]
fn bounds_recursion() {
    let nested = |length| chain(length, |next| json!({"oneOf": [next]}), &json!({"type": "null"}));
    assert_eq!(error(&nested(255), "1"), "expected null, found number");
    assert!(error(&nested(256), "null").contains("nests more than"));
    assert!(error(&parse(&json!({"anyOf": [{"$ref": "#"}]})), "1").contains("nests more than"));
    let list = parse(&json!({"type": "object", "properties": {"a": {"$ref": "#"}}}));
    let record = r#"{"a":"#.repeat(127) + "1" + &"}".repeat(127);
    assert!(error(&list, &record).ends_with("expected object, found number"));
}

#[test]
fn bounds_memory() {
    let schema = parse(&json!({"items": {"type": "integer"}}));
    let array = |item: &str, last: &str| format!("[{}{last}]", item.repeat(200_000));
    assert_eq!(schema.validate(array("1,", "1").as_bytes()), Ok(()));
    assert!(error(&schema, &array("1,", "null")).contains("expected integer"));
    assert!(error(&schema, &array(r#"{"":1},"#, "1")).contains("exceeds 64 MiB"));
    let patterns = (0..10).map(|it| json!({"pattern": format!("{it}{{60000}}")}));
    let patterns = parse(&json!({"allOf": Value::from_iter(patterns)}));
    assert!(error(&patterns, "1").contains("too much memory"));
}

#[test]
fn charges_only_actual_work() {
    let operators = ["and", "or", "eq", "lt", "gt"].map(|name| {
        let properties = json!({"op": {"const": name}, "args": {"items": {"$ref": "#"}}});
        json!({"required": ["op"], "properties": properties})
    });
    let filter = (0..40).fold(json!({"op": "eq"}), |it, _| json!({"op": "gt", "args": [it]}));
    let filter = filter.to_string();
    check(&json!({"oneOf": operators}), &filter, &filter.replace("eq", "ne"));
    let text = |length| json!("x".repeat(length)).to_string();
    check(&json!({"pattern": "^[ -~]{0,5000}$"}), &text(5000), &text(5001));
}

#[test]
fn limits_never_count_as_mismatches() {
    for keyword in ["not", "if"] {
        assert!(error(&parse(&json!({keyword: {"$ref": "#"}})), "1").contains("nests more than"));
    }
}

#[test]
fn unicode_patterns_stay_small() {
    let schema = parse(&json!({"allOf": vec![json!({"pattern": r"^[\p{L} .'-]{1,255}$"}); 4]}));
    let parsed = schema.retained_bytes();
    assert_eq!(schema.validate(r#""Zoë 李""#.as_bytes()), Ok(()));
    assert!(error(&schema, r#""R2""#).contains("pattern"));
    assert!((8 << 10..20 << 10).contains(&(schema.retained_bytes() - parsed)));
}

#[test]
fn evaluates_each_keyword() {
    for (keywords, valid, invalid) in [
        (r#""enum":[{"a":1,"b":[0]}]"#, r#"{"b":[-0.0],"a":1.0}"#, r#"{"a":1,"b":[false]}"#),
        (r#""const":9007199254740993"#, "9007199254740993", "9007199254740992"),
        (r#""uniqueItems":true"#, "[[[],1],[[1]]]", "[1,2,1.0]"),
        (r#""properties":{"a":{"const":1}}"#, r#"{"a":2,"a":1}"#, r#"{"a":1,"\u0061":2}"#),
        (r#""type":"integer""#, "1.0", "1.5"),
        (r#""exclusiveMaximum":2"#, "[1,2,3]", "2"),
        (r#""minLength":2"#, r#""ab""#, r#""é""#),
        (r#""maxItems":1"#, "[1]", "[1,2]"),
        (r#""minProperties":1"#, "[]", "{}"),
        (r#""propertyNames":{"maxLength":1}"#, r#"{"a":1}"#, r#"{"ab":1}"#),
        (r#""dependentSchemas":{"a":false}"#, r#"{"b":1}"#, r#"{"a":1}"#),
        (r#""contains":{"const":1},"maxContains":1"#, "[1,2]", "[1,1]"),
        (r#""contains":{"const":1},"unevaluatedItems":false"#, "[1,1]", "[1,2]"),
        (r#""anyOf":[true,{"items":{"const":1}}],"unevaluatedItems":false"#, "[1]", "[1,2]"),
        (r#""oneOf":[{"minimum":1},{"minimum":2}]"#, "1", "2"),
        (r#""if":{"const":1},"else":{"not":{"minimum":0}}"#, "1", "2"),
    ] {
        let schema = format!(r#"{{"$schema":"{MODERN}",{keywords}}}"#);
        check(&schema.parse().unwrap(), valid, invalid);
    }
}

#[test]
fn advises_on_quoted_numbers_when_encoding() {
    let schema = parse(&json!({"type": "number"}));
    assert!(schema.encode(&"20".into(), None).unwrap_err().message.contains("without quotes"));
}
