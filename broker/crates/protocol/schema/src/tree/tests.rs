use super::{FloatStyle, Json};
use crate::limits::JSON_DEPTH_MAX;

#[test]
fn keeps_member_order_and_number_text() {
    let text = r#"{"z":[1.50,-0,1e400,123456789012345678901234567890],"a":{},"m":[null,true]}"#;
    assert_eq!(Json::parse(text).unwrap().to_string(), text);
    assert_eq!(Json::parse(r#"{"a":1, "b":2, "a":3}"#).unwrap().to_string(), r#"{"a":3,"b":2}"#);
}

#[test]
fn escapes_like_jackson() {
    let value = Json::parse(r#""\u001f\/\u00e9\ud83d\ude00\b\"\\\n""#).unwrap();
    assert_eq!(value.to_string(), r#""\u001F/é😀\b\"\\\n""#);
}

#[test]
fn prints_numbers_like_java() {
    for (text, double, decimal) in [
        ("-0", "0", "0"),
        ("-0.0", "-0.0", "0.0"),
        ("1.50", "1.5", "1.50"),
        ("1e3", "1000.0", "1E+3"),
        ("1.5e1", "15.0", "15"),
        ("10000000.0", "1.0E7", "10000000.0"),
        ("-0.000001", "-1.0E-6", "-0.000001"),
        ("0.00000012", "1.2E-7", "1.2E-7"),
        ("5e-324", "4.9E-324", "5E-324"),
        ("1e400", "\"Infinity\"", "1E+400"),
    ] {
        let value = Json::parse(text).unwrap();
        assert_eq!(value.to_jackson(FloatStyle::Double), double);
        assert_eq!(value.to_jackson(FloatStyle::BigDecimal), decimal);
    }
}

#[test]
fn rejects_invalid_documents_with_position() {
    let documents = r#"|[1,]|[,1]|{"a":1,}|{a:1}|01|1.|-|1e+-1|"\é"|"\ud800"|"a\|1 2|/**/1|nul|é"#;
    for text in documents.split('|') {
        assert!(Json::parse(text).is_err(), "{text}");
    }
    let error = Json::parse("{\n\"é\" 1}").unwrap_err();
    assert_eq!(error.to_string(), "invalid JSON at line 2, column 5: expected ':'");
    assert!(Json::from_slice(b"\"\xff\"").is_err());
}

#[test]
fn skips_comments_on_request() {
    assert_eq!(Json::parse_with_comments("/* a */[1, // b\n2]//").unwrap().to_string(), "[1,2]");
    assert!(Json::parse_with_comments("1 /*/").is_err());
}

#[test]
fn limits_depth() {
    let nested = |depth| Json::parse(&("[".repeat(depth) + &"]".repeat(depth)));
    assert!(nested(JSON_DEPTH_MAX).is_ok());
    assert!(nested(JSON_DEPTH_MAX + 1).is_err());
}

#[test]
fn converts_to_and_from_serde_json() {
    let value = serde_json::json!({"a": [u64::MAX, i64::MIN, 0.1, "x", null, false]});
    assert_eq!(Json::from(value.clone()).to_value(), value);
}

#[test]
fn names_trailing_commas_and_comments() {
    for (text, cause) in [("[1, ]", "comma"), (r#"{"a":1,}"#, "comma"), ("[1 // x", "comments")] {
        assert!(Json::parse(text).unwrap_err().to_string().contains(cause), "{text}");
    }
}

#[test]
fn names_commas_in_numbers() {
    for text in ["19,99", r#"{"a":1,234.5}"#] {
        assert!(Json::parse(text).unwrap_err().to_string().contains("cannot contain a comma"));
    }
}
