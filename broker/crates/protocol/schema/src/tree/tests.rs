use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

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

/// A document with whitespace, escapes, repeated members and unusual numbers.
fn awkward(random: &mut SmallRng, depth: usize) -> String {
    const NAMES: [&str; 7] = ["a", r"\u0061", "b", "value", "é", r"\/", ""];
    const SCALARS: &str =
        r#"null|true|-0|1.50|1E+400|"a b"|"null"|"\u001f\/\"\\"|"\ud83d\ude00\t""#;
    let space = |random: &mut SmallRng| *["", "", "", " ", "\n\t"].choose(random).unwrap();
    let (kind, count) = (random.random_range(0..3), random.random_range(0..4));
    let value = if kind == 0 || depth == 0 {
        SCALARS.split('|').nth(random.random_range(0..9)).unwrap().to_owned()
    } else if kind == 1 {
        let items: Vec<_> = (0..count).map(|_| awkward(random, depth - 1)).collect();
        format!("[{}{}]", items.join(","), space(random))
    } else {
        let member = |_| {
            let (before, name) = (space(random), NAMES.choose(random).unwrap());
            format!("{before}\"{name}\"{}:{}", space(random), awkward(random, depth - 1))
        };
        format!("{{{}}}", (0..count).map(member).collect::<Vec<_>>().join(","))
    };
    format!("{}{value}{}", space(random), space(random))
}

#[test]
fn compacts_text_like_printing_its_tree() {
    let mut random = SmallRng::seed_from_u64(1);
    for round in 0..5000 {
        let mut text = awkward(&mut random, 4).into_bytes();
        if round % 4 == 0 {
            text.remove(random.random_range(0..text.len()));
        }
        let (mut out, shown) = (b"[".to_vec(), String::from_utf8_lossy(&text));
        let expected = Json::from_slice(&text).map(|it| it.to_string());
        assert_eq!(Json::compact(&text, &mut out).err(), expected.clone().err(), "{shown}");
        assert_eq!(out, format!("[{}", expected.unwrap_or_default()).as_bytes(), "{shown}");
    }
}

#[test]
fn embeds_only_named_members_at_depth() {
    let mut random = SmallRng::seed_from_u64(2);
    for _ in 0..1000 {
        let value = awkward(&mut random, 4);
        let text = format!(r#"{{"value":1,"a":{{"value":{value},"b":{{"value":2}}}}}}"#);
        let envelope = Json::from_envelope(text.as_bytes(), 9, (2, &["value"])).unwrap();
        let value = Some(Json::parse(&value).unwrap()).filter(|it| !it.is_null());
        let value = Json::from(value.map(|it| it.to_string()));
        let expected = format!(r#"{{"value":1,"a":{{"value":{value},"b":{{"value":2}}}}}}"#);
        assert_eq!(envelope.to_string(), expected);
    }
}

#[test]
fn collapses_repeated_members_of_large_objects() {
    let members = |last| (1..100).map(|it| format!(r#","{it}":{last}"#)).collect::<String>();
    let (text, mut out) = (format!(r#"{{"0":0{}{}}}"#, members(1), members(2)), Vec::new());
    Json::compact(text.as_bytes(), &mut out).unwrap();
    assert_eq!(out, format!(r#"{{"0":0{}}}"#, members(2)).as_bytes());
}
