use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::{doubling_records, parse, quoted, record};
use crate::limits::DATA_DEPTH_MAX;
use crate::{DataError, DecimalBytes, Json, JsonForm, LogicalTypes};

fn encode(schema: &str, value: &str) -> Result<Vec<u8>, DataError> {
    parse(schema).unwrap().encode(&Json::parse(&quoted(value)).unwrap(), None)
}

#[test]
fn round_trips_every_type() {
    for (text, value, payload) in [
        ("'null'", "null", &b""[..]),
        ("'boolean'", "true", b"\x01"),
        ("'int'", "-2147483648", b"\xff\xff\xff\xff\x0f"),
        ("'long'", "9223372036854775807", b"\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01"),
        ("'float'", "0.1", b"\xcd\xcc\xcc\x3d"),
        ("'double'", "'-Infinity'", b"\0\0\0\0\0\0\xf0\xff"),
        ("'string'", "'é'", b"\x04\xc3\xa9"),
        ("'bytes'", "'é'", b"\xe9"),
        ("['null','bytes']", "{'bytes':'é'}", b"\x02\x02\xe9"),
        ("[{'type':'fixed','name':'a.F','size':1}]", "{'a.F':'x'}", b"\0x"),
        ("{'type':'enum','name':'E','symbols':['A','B']}", "'B'", b"\x02"),
        ("{'type':'array','items':'null'}", "[null,null]", b"\x04\0"),
        ("{'type':'map','values':'int'}", "{'k':1}", b"\x02\x02k\x02\0"),
    ] {
        let schema = parse(text).unwrap();
        assert_eq!(encode(text, value).unwrap(), payload, "{text}");
        assert_eq!(schema.validate(payload), Ok(()), "{text}");
        assert_eq!(schema.decode(payload).unwrap().to_string(), quoted(value));
    }
}

#[test]
fn encodes_defaults_and_unambiguous_untagged_unions() {
    let with_default = record("R", "{'name':'a','type':['int','long'],'default':1}");
    for (schema, value, payload) in [
        ("['null','string']", "'x'", &b"\x02\x02x"[..]),
        ("['int','long']", "2147483648.0", b"\x02\x80\x80\x80\x80\x10"),
        ("['string',{'type':'map','values':'int'}]", "{'string':1}", b"\x02\x02\x0cstring\x02\0"),
        (&with_default, "{}", b"\0\x02"),
    ] {
        assert_eq!(encode(schema, value).unwrap(), payload, "{schema}");
    }
}

#[test]
fn rejects_values_that_would_lose_data() {
    for (field_type, value, expected) in [
        ("['int','long']", "{'a':1}", "a: the value matches both int and long"),
        ("['null','int']", "{'a':'1'}", "a: expected null or int, found a JSON string"),
        ("'long'", "{'a':''}", "a: expected long, found a JSON string: write a number"),
        ("'string'", "{'a':1}", "a: expected string, found a JSON number: put it in"),
        ("'int'", "{'a':2147483648}", "a: '2147483648' is not a valid int"),
        ("'long'", "{'a':1.5}", "a: '1.5' is not a valid long"),
        ("'float'", "{'a':1e39}", "a: '1e39' is not a valid float"),
        ("'bytes'", "{'a':'€'}", "a: write each byte"),
        ("'int'", "{}", "a: the field is missing"),
        ("'int'", "{'a':1,'b':2}", "the schema has no field 'b'"),
    ] {
        let schema = record("R", &format!("{{'name':'a','type':{field_type}}}"));
        let message = encode(&schema, value).unwrap_err().to_string();
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn reports_damaged_payloads_by_schema_path() {
    let item = record("Item", "{'name':'n','type':'null'},{'name':'v','type':['boolean','int']}");
    let text = record("R", &format!("{{'name':'m','type':{{'type':'map','values':{item}}}}}"));
    let schema = parse(&text).unwrap();
    assert_eq!(schema.validate(b"\x01\x08\x02k\0\x01\0"), Ok(()));
    for (payload, expected) in [
        (&b"\x02\x02k\0\x02\0"[..], "m.v: a boolean"),
        (b"\x02\x02k\x04\0", "m.v: the enum symbol or union branch"),
        (b"\x02\x02k\x02\xff\xff\xff\xff\x1f\0", "m.v: an integer overflows"),
        (b"\x02\x02k", "m.v: the data ends"),
        (b"\x02\x02\xff", "m: a string"),
        (b"\x02\x01", "m: a length"),
        (b"\x01\x06\x02k\0\x01\0", "m: the size of a block"),
        (b"\0\0", "the data continues"),
    ] {
        let error = schema.validate(payload).unwrap_err();
        assert!(error.to_string().starts_with(expected), "{error}");
        assert_eq!(schema.decode(payload), Err(error));
    }
}

#[test]
fn limits_nesting() {
    let schema = parse(&record("R", "{'name':'next','type':['null','R']}")).unwrap();
    let list = |length: usize| [vec![2; length - 1], vec![0]].concat();
    let (deepest, too_deep) = (list(DATA_DEPTH_MAX), list(DATA_DEPTH_MAX + 1));
    assert_eq!(schema.validate(&deepest), Ok(()));
    assert_eq!(schema.encode(&schema.decode(&deepest).unwrap(), None), Ok(deepest));
    assert!(schema.validate(&too_deep).is_err() && schema.decode(&too_deep).is_err());
    let endless = record("R", "{'name':'a','type':'R','default':{}}");
    assert!(parse(&endless).unwrap().validate(b"").is_err() && encode(&endless, "{}").is_err());
}

#[test]
fn bounds_values_that_occupy_no_bytes() {
    let nulls = parse("{'type':'array','items':'null'}").unwrap();
    let payload = b"\xfe\xff\xff\xff\xff\xff\xff\xff\x7f\0";
    assert!(nulls.validate(payload).is_err() && nulls.decode(payload).is_err());
    let doubling = doubling_records(60);
    assert_eq!(parse(&doubling).unwrap().validate(&[2 * 60]), Ok(()));
    assert!(encode(&doubling, "{'R60':{}}").unwrap_err().message.contains("expands"));
}

#[test]
fn estimates_expansion_before_decoding() {
    let schema = parse("{'type':'array','items':'null'}").unwrap();
    let payload = [0x80, 0x80, 1, 0];
    let actual = schema.decode(&payload).unwrap().retained_bytes();
    assert!((actual..4 * actual).contains(&schema.decoding_bytes(&payload)));
}

#[test]
fn decodes_each_form_after_existing_text() {
    let fields = "{'name':'m','type':{'type':'map','values':['null','string']}},\
                  {'name':'u','type':{'type':'string','logicalType':'uuid'}},\
                  {'name':'d','type':{'type':'int','logicalType':'date'}}";
    let schema = parse(&record("R", fields)).unwrap();
    // The map has the keys a, b and a.
    let payload = b"\x06\x02a\0\x02b\0\x02a\x02\x02\x1f\0\x02n\x02";
    for (form, a, rest) in [
        (JsonForm::Encodable(LogicalTypes::Raw), r"{'string':'\u001F'}", r"'\u006e','d':1"),
        (JsonForm::Displayed, r"{'string':'\u001F'}", "'n','d':'1970-01-02'"),
        (JsonForm::Declared, r"'\u001F'", "'n','d':'1970-01-02'"),
    ] {
        let mut out = b"1,".to_vec();
        assert!(schema.decode_to(&payload[..payload.len() - 1], form, &mut out).is_err());
        schema.decode_to(payload, form, &mut out).unwrap();
        let expected = quoted(&format!("1,{{'m':{{'a':{a},'b':null}},'u':{rest}}}"));
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}

#[test]
fn encodes_text_like_its_tree() {
    let item = record("I", "{'name':'x','type':'float','default':1}");
    let items = format!("{{'type':'array','items':{item}}}");
    let many = format!("[{}{{}}]", "{'x':2},".repeat(70));
    let fields = [
        ("'long'", ["1", "-7.0", "1e400"]),
        ("'string','default':'d'", ["'é'", r"'\u0041\n'", "1"]),
        ("['null','int'],'default':null", ["null", "{'int':2}", "'x'"]),
        ("{'type':'int','logicalType':'date'}", ["'2026-01-01'", "5", "20260101"]),
        ("{'type':'string','logicalType':'uuid'},'default':''", [r"'\u006e'", r"'\u002e'", "'n'"]),
        ("{'type':'enum','name':'E','symbols':['A','B']}", ["'A'", "'B'", "'C'"]),
        (&items, ["[ ]", &many, "[{'x':'NaN'},{'x':1e39}]"]),
    ];
    let field = |(at, (kind, _))| format!("{{'name':'f{at}','type':{kind}}}");
    let declared: Vec<_> = fields.into_iter().enumerate().map(field).collect();
    let schema = parse(&record("R", &declared.join(","))).unwrap();
    let (mut random, mut valid) = (SmallRng::seed_from_u64(1), 0);
    for _ in 0..1000 {
        let mut members = Vec::new();
        for (at, (_, values)) in fields.iter().enumerate() {
            let value = values[random.random_range(0..21_usize) / 10];
            members.push(format!("'f{at}': {value}"));
        }
        let (a, b) = (random.random_range(0..fields.len()), random.random_range(0..fields.len()));
        match random.random_range(0..8) {
            0 => members.swap(a, b),
            1 | 2 => drop(members.remove(a)),
            3 => members.insert(a, format!("'f{b}':{}", fields[b].1[1])),
            4 => members.insert(a, ["'g':1", ""][b % 2].to_owned()),
            _ => {}
        }
        let text =
            quoted(&format!("{{{}}}{}", members.join(","), if a + b == 0 { "1" } else { "" }));
        let tree = Json::from_input(text.as_bytes());
        let expected = tree.map(|it| schema.encode_as(&it, None, DecimalBytes::Typed));
        valid += usize::from(matches!(expected, Ok(Ok(_))));
        assert_eq!(
            schema.encode_text(text.as_bytes(), None, DecimalBytes::Typed),
            expected,
            "{text}"
        );
    }
    assert!((300..900).contains(&valid), "{valid}");
}
