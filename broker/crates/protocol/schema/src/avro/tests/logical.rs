use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::{parse, quoted, record};
use crate::LogicalTypes::{Raw, Readable};
use crate::{DataError, DataErrorKind, DecimalBytes, Json, JsonForm, LogicalTypes, Policy, Schema};

fn decimal(precision: usize) -> String {
    format!("{{'type':'bytes','logicalType':'decimal','precision':{precision},'scale':2}}")
}

fn logical(kind: &str, name: &str) -> String {
    format!("{{'type':{kind},'logicalType':'{name}'}}")
}

fn input(text: &str) -> Json {
    Json::from_input(quoted(text).as_bytes()).unwrap()
}

fn typed(schema: &Schema, text: &str) -> Result<Vec<u8>, DataError> {
    schema.encode_as(&input(text), None, DecimalBytes::Typed)
}

fn decoded(schema: &Schema, payload: &[u8], form: LogicalTypes) -> String {
    let mut text = Vec::new();
    schema.decode_to(payload, JsonForm::Encodable(form), &mut text).unwrap();
    String::from_utf8(text).unwrap()
}

#[test]
fn converts_decimals_exactly() {
    let fixed = parse(&decimal(38).replace("'bytes'", "'fixed','name':'F','size':16")).unwrap();
    let edges = (0..126).flat_map(|bit| [1_i128 << bit, (1 << bit) - 1]);
    for unscaled in edges.flat_map(|it| [it, -it]) {
        let (sign, size) = (if unscaled < 0 { "-" } else { "" }, unscaled.abs());
        let text = format!("{sign}{}.{:02}", size / 100, size % 100);
        assert_eq!(typed(&fixed, &text).unwrap(), unscaled.to_be_bytes());
        assert_eq!(decoded(&fixed, &unscaled.to_be_bytes(), Readable), text);
    }
    let schema = parse(&decimal(6)).unwrap();
    for text in ["19.99", "19.9900", "1999e-2", r"'\u0007Ï'"] {
        assert_eq!(typed(&schema, text), Ok(vec![7, 0xcf]));
    }
    assert_eq!(typed(&schema, "-1.28"), Ok(vec![0x80]));
    for text in ["19.999", "10000", "1e999999999", "1e-99999999999", "'abc'"] {
        assert!(typed(&schema, text).is_err(), "{text}");
    }
}

#[test]
fn rejects_typed_text_for_every_logical_type() {
    let texts = [
        "20",
        "-5",
        "19.99",
        "19,99",
        "$19.99",
        "19.99 ",
        "n/a",
        r"n\/a",
        "NULL",
        "-",
        "",
        " ",
        r"\t",
        r"20\r",
        r"\u00a0",
        r"\u00a35",
        r"\u003cnil\u003e",
        "€5",
        "P1Y2M3DT4H5M",
    ];
    for kind in [
        decimal(38),
        decimal(4).replace("'bytes'", "'fixed','name':'F','size':2"),
        logical("'bytes'", "decimal"),
        logical("'bytes'", "big-decimal"),
        logical("'fixed','name':'F','size':12", "duration"),
        logical("'string'", "uuid"),
        logical("'int'", "date"),
        logical("'int'", "time-millis"),
        logical("'long'", "timestamp-micros"),
    ] {
        let nullable = parse(&format!("['null',{kind}]")).unwrap();
        for text in texts.map(|it| format!("'{it}'")) {
            let error = typed(&nullable, &text).unwrap_err().message;
            assert!(error.contains(": write") && error.contains("null for"), "{kind}: {error}");
        }
    }
    let with_string = parse(&format!("[{},'string']", decimal(38))).unwrap();
    assert_eq!(typed(&with_string, "'n/a'").unwrap(), b"\x02\x06n/a");
    let uuid = parse(&logical("'string'", "uuid")).unwrap();
    assert_eq!(typed(&uuid, "'123E4567-e89b-12d3-a456-426614174000'").unwrap().len(), 37);
    assert!(typed(&uuid, "'123e4567e89b12d3a456426614174000'").is_err());
}

#[test]
fn rejects_typed_date_without_dashes() {
    let date = logical("'int'", "date");
    for schema in [date.clone(), format!("['null',{date}]")].map(|it| parse(&it).unwrap()) {
        assert!(typed(&schema, "20260304").unwrap_err().message.contains("2026-12-31"));
        assert_eq!(typed(&schema, "20516").unwrap(), typed(&schema, "'2026-03-04'").unwrap());
    }
}

#[test]
fn an_escape_applies_to_one_string() {
    let schema = parse(&format!("{{'type':'array','items':{}}}", decimal(6))).unwrap();
    assert_eq!(typed(&schema, r"['\u00320']").unwrap(), b"\x02\x0420\0");
    assert!(typed(&schema, r"['\u00320','20']").is_err());
}

#[test]
fn programs_may_send_all_bytes_but_empty_and_quoted_decimals() {
    let schema = parse(&decimal(18)).unwrap();
    let encode = |text: &str| schema.encode(&input(text), None);
    for text in ["20", "n/a", ".5", " "] {
        assert_eq!(encode(&format!("'{text}'")).unwrap(), text.as_bytes());
    }
    assert_eq!(encode("''").unwrap_err().kind, DataErrorKind::DecimalBytes);
    assert!(encode("'-19.99'").unwrap_err().message.contains(r"escape the point as \u002e"));
    assert_eq!(encode(r"'19\u002e99'").unwrap(), b"19.99");
}

#[test]
fn encodes_own_output_again() {
    const BYTES: &[u8] = b"0123456789....,-+ \t\n\"\\/un\0\x07\x7f\x85\xa0\xff";
    let kinds = [decimal(4), decimal(18), logical("'bytes'", "big-decimal")];
    let schemas = kinds.map(|it| parse(&format!("['null','string',{it}]")).unwrap());
    let mut random = SmallRng::seed_from_u64(1);
    for _ in 0..3000 {
        let size = random.random_range(1..7_u8);
        let mut payload = vec![4, 2 * size];
        payload.extend((0..size).map(|_| BYTES[random.random_range(0..BYTES.len())]));
        for schema in &schemas {
            let again = |form, rule| {
                let text = decoded(schema, &payload, form);
                let value = Json::from_input(text.as_bytes()).unwrap();
                schema.encode_as(&value, None, rule).expect(&text)
            };
            assert_eq!(again(Raw, DecimalBytes::Typed), payload);
            assert_eq!(again(Raw, DecimalBytes::Encoded), payload);
            // A number loses the padding of its bytes.
            let read = |payload: &[u8]| decoded(schema, payload, Readable);
            assert_eq!(read(&again(Readable, DecimalBytes::Typed)), read(&payload));
        }
    }
    let uuid = parse(&logical("'string'", "uuid")).unwrap();
    for payload in ["\x06n/a", "\x08😀"].map(str::as_bytes) {
        assert_eq!(typed(&uuid, &format!("{:#}", uuid.decode(payload).unwrap())).unwrap(), payload);
    }
}

#[test]
fn changed_scale_or_time_unit_is_incompatible() {
    let fixed = |it: String| it.replace("'bytes'", "'fixed','name':'F','size':8");
    let rescaled = || decimal(6).replace(":2", ":4");
    let long = |name| logical("'long'", name);
    for (reader, writer, is_compatible) in [
        (rescaled(), decimal(6), false),
        (fixed(rescaled()), fixed(decimal(6)), false),
        (format!("['string',{}]", rescaled()), format!("['string',{}]", decimal(6)), false),
        (logical("'bytes'", "big-decimal"), decimal(6), false),
        (long("timestamp-micros"), long("timestamp-millis"), false),
        (long("time-micros"), logical("'int'", "time-millis"), false),
        (format!("['null',{}]", long("timestamp-millis")), logical("'int'", "date"), false),
        (decimal(9), decimal(6), true),
        (long("timestamp-millis"), "'long'".to_owned(), true),
        ("'bytes'".to_owned(), decimal(6), true),
    ] {
        let (new, old) = (parse(&reader).unwrap(), parse(&writer).unwrap());
        let found = new.incompatibilities(&old, Policy::Strict).unwrap();
        assert_eq!(found.is_empty(), is_compatible, "{reader} {found:?}");
    }
}

#[test]
fn converts_dates_and_times_exactly() {
    for (name, number, text, invalid) in [
        ("date", 2_932_896_i64, "9999-12-31", "20260101"),
        ("time-millis", 1500, "00:00:01.500", "00:00:01.5001"),
        ("time-micros", 1, "00:00:00.000001", "12:00Z"),
        ("timestamp-millis", -1, "1969-12-31T23:59:59.999Z", "2026-01-01T00:00:00"),
        ("timestamp-nanos", 1, "1970-01-01T00:00:00.000000001Z", "2300-01-01T00:00Z"),
        ("local-timestamp-micros", 0, "1970-01-01T00:00:00.000000", "2026-01-01T00:00Z"),
    ] {
        let kind = if ["date", "time-millis"].contains(&name) { "int" } else { "long" };
        let schema = parse(&format!("{{'type':'{kind}','logicalType':'{name}'}}")).unwrap();
        let payload = schema.encode(&text.into(), None).unwrap();
        assert_eq!(schema.decode(&payload), Ok(number.into()));
        assert_eq!(decoded(&schema, &payload, Readable), format!("{text:?}"));
        assert!(schema.encode(&invalid.into(), None).is_err(), "{invalid}");
    }
    let schema = parse("{'type':'long','logicalType':'timestamp-millis'}").unwrap();
    assert_eq!(typed(&schema, "'1970-01-01T02:00:00+02:00'"), Ok(vec![0]));
    let payload = schema.encode(&i64::MIN.into(), None).unwrap();
    assert_eq!(decoded(&schema, &payload, Readable), i64::MIN.to_string());
}

#[test]
fn unions_prefer_avros_own_encoding() {
    let scalars = parse(&format!("['int',{}]", decimal(6))).unwrap();
    assert_eq!(typed(&scalars, "1"), Ok(vec![0, 2]));
    assert_eq!(typed(&scalars, "0.01"), Ok(vec![2, 2, 1]));
    let wrap = |name, kind: &str| record(name, &format!("{{'name':'a','type':{kind}}}"));
    let records = parse(&format!("[{},{}]", wrap("A", &decimal(6)), wrap("B", "'int'"))).unwrap();
    assert_eq!(typed(&records, "{'a':1}"), Ok(vec![2, 2]));
}

#[test]
fn equivalence_ignores_property_order() {
    let schema = parse("{'scale':2,'precision':6,'logicalType':'decimal','type':'bytes'}").unwrap();
    assert!(schema.is_equivalent(&parse(&decimal(6)).unwrap()));
    assert!(!schema.is_equivalent(&parse(&decimal(7)).unwrap()));
}

#[test]
fn copies_bytes_beyond_precision_on_request() {
    let schema = parse(&decimal(6)).unwrap();
    let value = "abc".into();
    assert_eq!(schema.encode(&value, None).unwrap_err().kind, DataErrorKind::DecimalBytes);
    assert_eq!(schema.encode_as(&value, None, DecimalBytes::Any).unwrap(), b"abc");
}

#[test]
fn tells_union_tags_from_map_keys() {
    let union = |it| parse(&format!("[{},{{'type':'map','values':'{it}'}}]", decimal(6))).unwrap();
    for text in ["{'bytes':'19.99'}", "{'bytes':'abc'}"] {
        assert!(typed(&union("string"), text).is_err(), "{text}");
    }
    assert_eq!(typed(&union("int"), "{'bytes':1}").unwrap(), b"\x02\x02\x0abytes\x02\0");
    assert_eq!(typed(&union("int"), "{'bytes':0.01}").unwrap(), [0, 2, 1]);
    let output = decoded(&union("double"), &[0, 2, 1], Readable);
    assert_eq!(typed(&union("double"), &output).unwrap(), [0, 2, 1]);
}

#[test]
fn rejects_leap_seconds() {
    let schema = parse("{'type':'int','logicalType':'time-millis'}").unwrap();
    assert!(typed(&schema, "'12:00:60'").is_err());
}
