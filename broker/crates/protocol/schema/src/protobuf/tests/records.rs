use prost_reflect::prost::Message;
use prost_reflect::prost_types::Any;

use super::{parse, proto3};
use crate::parsed::ParsedSchema;
use crate::tree::Json;
use crate::{DataErrorKind, DecimalBytes};

fn json(text: &str) -> Json {
    Json::parse(text).unwrap()
}

#[test]
fn round_trips_json() {
    let schema = proto3(
        "import 'google/protobuf/timestamp.proto'; import 'google/protobuf/any.proto';
         message M {
           uint64 big_id = 1; float ratio = 2; map<int32, bytes> parts = 3;
           google.protobuf.Timestamp at = 4; google.protobuf.Any extra = 5; bool unset = 6;
         }
         message N { double x = 1; }",
    );
    let rest = r#""ratio": 0.1, "parts": {"-1": "AP8="}, "at": "2020-01-02T03:04:05Z",
        "extra": {"@type": "type.googleapis.com/N", "x": 0.30000000000000004}"#;
    let input = json(&format!(r#"{{"big_id": 18446744073709551615, {rest}}}"#));
    let output = json(&format!(r#"{{"bigId": "18446744073709551615", "unset": false, {rest}}}"#));
    assert_eq!(schema.decode(&schema.encode(&input, None).unwrap()), Ok(output));
}

#[test]
fn indexes_declared_messages_only() {
    let schema = proto3(
        "package p; message A {}
         message B { map<bool, bool> m = 1; message C { repeated int32 n = 1 [packed = false]; } }",
    );
    let payload = schema.encode(&json(r#"{"n": [7]}"#), Some("B.C")).unwrap();
    assert_eq!(payload, [4, 2, 0, 8, 7]);
    assert_eq!(schema.record_name_of(&payload).as_deref(), Some("p.B.C"));
    assert_eq!(schema.record_name_of(&[4, 2, 2]).as_deref(), Some("p.B.C"));
    assert_eq!(schema.encode(&json("{}"), Some("p.A")), Ok(vec![0]));
    assert!(schema.encode(&json("{}"), Some("D")).is_err());
    for indexes in [&[][..], &[1], &[2], &[2, 4], &[4, 0, 0]] {
        assert!(schema.validate(indexes).unwrap_err().message.contains("indexes"));
    }
}

#[test]
fn names_invalid_fields() {
    let schema = proto3("message M { M next = 1; string text = 2; repeated fixed32 list = 3; }");
    for (payload, path) in [
        (&b"\0\x1a\x04abcd\x1dabcd"[..], None),
        (b"\0\x48\x01\x53\x08\x01\x54", None),
        (b"\0\x0a\x03\x12\x01\xff", Some("next.text")),
        (b"\0\x10\x01", Some("text")),
        (b"\0\x12\x05a", Some("text")),
        (b"\0\x1a\x03abc", Some("list")),
        (b"\0\x53", Some("")),
        (b"\0\x54", Some("")),
        (b"\0\0", Some("")),
    ] {
        assert_eq!(
            schema.validate(payload).err().map(|it| it.path).as_deref(),
            path,
            "{payload:?}"
        );
        assert_eq!(schema.decode(payload).is_ok(), path.is_none());
    }
    let error = schema.encode(&json(r#"{"next": {"list": [1, true]}}"#), None).unwrap_err();
    assert!(error.message.starts_with("next.list[1]: "), "{error}");
}

#[test]
fn enforces_required_fields_in_groups() {
    let schema = parse("message M { optional group G = 1 { required bool a = 2; } }");
    assert_eq!(schema.encode(&json(r#"{"g": {"a": true}}"#), None), Ok(vec![0, 11, 16, 1, 12]));
    assert_eq!(schema.encode(&json(r#"{"g": {}}"#), None).unwrap_err().path, "g.a");
}

#[test]
fn limits_depth() {
    let schema = proto3("message M { M m = 1; }");
    let nested = |depth| json(&format!("{}{{}}{}", r#"{"m":"#.repeat(depth), "}".repeat(depth)));
    assert_eq!(schema.decode(&schema.encode(&nested(99), None).unwrap()), Ok(nested(99)));
    assert!(schema.encode(&nested(126), None).unwrap_err().message.contains("deeper"));
    let groups = [vec![0], vec![0x53; 100_000]].concat();
    assert!(schema.validate(&groups).unwrap_err().message.contains("deeper"));

    let schema = proto3("import public 'google/protobuf/any.proto';");
    let type_url = "type.googleapis.com/google.protobuf.Any";
    let wrap = |value, _| Any { type_url: type_url.to_owned(), value }.encode_to_vec();
    let payload = [vec![0], (0..2000).fold(Vec::new(), wrap)].concat();
    assert!(schema.decode(&payload).unwrap_err().message.contains("deeper"));
}

#[test]
fn limits_expansion_by_defaults() {
    let fields: String = (2..1000).map(|number| format!("bool f{number} = {number};")).collect();
    let schema = proto3(&format!("message M {{ repeated M m = 1; {fields} }}"));
    let payload = [vec![0], [10, 0].repeat(2000)].concat();
    assert_eq!(schema.validate(&payload), Ok(()));
    assert!(schema.decode(&payload).unwrap_err().message.contains("exceeds"));
}

#[test]
fn limits_work_for_large_defaults_and_oneofs() {
    let text = "x".repeat(20_000);
    let fields: String = (3..1000).map(|number| format!("bool f{number} = {number};")).collect();
    let schema = parse(&format!(
        "message M {{
           repeated M m = 1; optional string s = 2 [default = '{text}']; oneof o {{ {fields} }}
         }}"
    ));
    for data in [[18, 0].repeat(4000), [24, 1].repeat(70_000)] {
        assert!(schema.decode(&[vec![0], data].concat()).unwrap_err().message.contains("exceeds"));
    }
    let value = Json::object([("m", Json::Array(vec![json(r#"{"f3":true}"#); 35_000]))]);
    assert!(schema.encode(&value, None).unwrap_err().message.contains("largest oneof"));
}

#[test]
fn never_rounds_integers() {
    let schema = proto3("message M { int64 i = 1; uint64 u = 2; double d = 3; }");
    let encode = |field, number| schema.encode(&json(&format!(r#"{{"{field}":{number}}}"#)), None);
    for (field, number) in [
        ("i", "-9223372036854775809"),
        ("i", "9007199254740993.0"),
        ("i", "1e-999"),
        ("u", "18446744073709551616"),
    ] {
        assert!(encode(field, number).is_err(), "{number}");
        assert!(encode("d", number).is_ok(), "{number}");
    }
    for (number, plain) in [("1e18", "1000000000000000000"), ("-20.0", "-20"), ("0.0", "0")] {
        assert_eq!(encode("i", number).unwrap(), encode("i", plain).unwrap());
    }
    assert!(encode("d", "1e999").unwrap_err().message.contains("out of range"));
}

#[test]
fn encodes_maps_deterministically() {
    let schema = proto3("message M { repeated string list = 1; map<int32, M> map = 2; }");
    let wrap = |inner: Json| {
        let map = Json::object((0..8).map(|key| (key.to_string(), inner.clone())));
        Json::object([("list", json(r#"["b","a"]"#)), ("map", map)])
    };
    let value = wrap(wrap(json(r#"{"list":[],"map":{}}"#)));
    let payload = schema.encode(&value, None).unwrap();
    assert_eq!(schema.encode(&value, None).unwrap(), payload);
    assert_eq!(schema.decode(&payload), Ok(value));
}

#[test]
fn accepts_similar_field_names() {
    for (syntax, [first, second], output) in [
        (3, ["_id", "id"], r#"{"Id":1,"id":2}"#),
        (3, ["deleted", "__deleted"], r#"{"deleted":1,"Deleted":2}"#),
        (3, ["username", "user_name"], r#"{"username":1,"userName":2}"#),
        (2, ["user_id", "userId"], r#"{"user_id":1,"userId":2}"#),
    ] {
        let fields = format!("optional int32 {first} = 1; optional int32 {second} = 2;");
        let schema = parse(&format!("syntax = 'proto{syntax}'; message M {{ {fields} }}"));
        for input in [json(output), Json::object([(first, 1.into()), (second, 2.into())])] {
            assert_eq!(schema.encode(&input, None), Ok(vec![0, 8, 1, 16, 2]));
        }
        assert_eq!(schema.decode_message(&[8, 1, 16, 2], Some("M")), Ok(json(output)));
        assert_eq!(schema.top_level_fields(), [first, second]);
        assert_eq!(schema.validate(&[0, 8]).unwrap_err().path, first);
        assert_eq!(parse(&schema.formatted("serialized").unwrap()).canonical(), schema.canonical());
    }
}

#[test]
fn decodes_field_masks_empty_anys_and_long_enum_lists() {
    let schema = proto3(
        "import 'google/protobuf/field_mask.proto'; import 'google/protobuf/any.proto';
         message M { google.protobuf.FieldMask m = 1; google.protobuf.Any a = 2; repeated E e = 3; }
         enum E { A = 0; }",
    );
    let decoded = schema.decode(b"\0\x0a\x10\x0a\x0eaddress_line_1\x12\0");
    assert_eq!(decoded, Ok(json(r#"{"m":"addressLine1","a":{},"e":[]}"#)));
    let payload = [vec![0, 0x1a, 0x80, 0x80, 8], vec![0; 128 << 10]].concat();
    assert!(schema.decode(&payload).unwrap().retained_bytes() < schema.decoding_bytes(&payload));
}

#[test]
fn finds_inline_tags() {
    for (option, expected) in
        [(".tags = 'A'", true), ("= {tags: ['A']}", true), (".doc = ''", false)]
    {
        let text = format!("message M {{ bool tags = 1 [(confluent.field_meta){option}]; }}");
        assert_eq!(proto3(&text).has_inline_tags(), expected, "{option}");
    }
}

#[test]
fn rejects_typed_text_for_decimals_and_numbers() {
    let schema = proto3(
        "import 'confluent/type/decimal.proto';
         message M { map<string, confluent.type.Decimal> sums = 1; int32 n = 2; double x = 3;
           bool b = 4; bytes data = 5; }",
    );
    let typed = |text: &str| {
        schema.encode_as(&Json::from_input(text.as_bytes()).unwrap(), None, DecimalBytes::Typed)
    };
    let sum = |text: &str| format!(r#"{{"sums":{{"a":{{"value":"{text}"}}}}}}"#);
    for text in ["1999", "20", "n/a", "NULL"] {
        assert_eq!(typed(&sum(text)).unwrap_err().kind, DataErrorKind::DecimalBytes);
    }
    for base64 in ["", "B88=", "1999", "++++"] {
        let payload = schema.encode(&json(&sum(base64)), None).unwrap();
        assert_eq!(typed(&format!("{:#}", schema.decode(&payload).unwrap())), Ok(payload));
    }
    assert_eq!(typed(r#"{"n":"20"}"#), Ok(vec![0, 16, 20]));
    for (name, text) in [("n", ""), ("n", "n/a"), ("x", "19,99"), ("b", "yes"), ("data", "n/a")] {
        let error = typed(&format!(r#"{{"{name}":"{text}"}}"#)).unwrap_err();
        assert!(error.message.contains(": write"), "{error}");
    }
}
