use super::{doubling_records, parse, quoted, record};
use crate::{Dependency, Format, Policy, Schema, SchemaError};

fn with_reference(text: &str, referenced: &str) -> Result<Schema, SchemaError> {
    let dependency = Dependency { name: "common".to_owned(), text: quoted(referenced) };
    Schema::parse(Format::Avro, &quoted(text), &[dependency])
}

fn differences(reader: &str, writer: &str) -> Vec<String> {
    let found = parse(reader).unwrap().incompatibilities(&parse(writer).unwrap(), Policy::Strict);
    found.unwrap().iter().map(|it| format!("{} {}", it.kind, it.path).trim().to_owned()).collect()
}

#[test]
fn prints_canonical_text_in_java_order() {
    let schema = parse(
        "{'z':1.50, 'aliases':['a.Old'], 'name':'a.R', 'type':'record', /* comment */ 'fields':[
            {'default':'1', 'type':{'type':'double'}, 'name':'x', 'order':'ascending'},
            {'name':'y', 'type':['null','a.R']}]}",
    );
    let expected = "{'type':'record','name':'R','namespace':'a','fields':[\
        {'name':'x','type':'double','default':1.0},{'name':'y','type':['null','R']}],\
        'z':1.5,'aliases':['Old']}";
    let schema = schema.unwrap();
    assert_eq!((schema.canonical(), schema.record_name()), (&*quoted(expected), Some("a.R")));
}

#[test]
fn normalizes_properties_aliases_and_defaults() {
    for (field, expected) in [
        ("'type':'double','default':-0", "'type':'double','default':0.0"),
        ("'type':'float','default':1", "'type':'float','default':1.0"),
        (
            "'type':'int','z':{'b':1,'a':2},'a':0,'aliases':['y','x']",
            "'type':'int','aliases':['x','y'],'a':0,'z':{'a':2,'b':1}",
        ),
        (
            "'type':{'type':'bytes','a':0,'scale':2,'precision':4,'logicalType':'decimal'}",
            "'type':{'type':'bytes','logicalType':'decimal','precision':4,'scale':2,'a':0}",
        ),
        (
            "'type':{'type':'long','logicalType':'date','a':0}",
            "'type':{'type':'long','a':0,'logicalType':'date'}",
        ),
    ] {
        let text = |field| record("R", &format!("{{'name':'f',{field}}}"));
        assert_eq!(parse(&text(field)).unwrap().normalized(), quoted(&text(expected)));
    }
}

#[test]
fn names_references_and_inlines_their_nested_types() {
    let nested = "{'type':'fixed','name':'F','size':1}";
    let common = record("C", &format!("{{'name':'f','type':{nested}}}"));
    let schema = with_reference("['C','F']", &common).unwrap();
    assert_eq!(schema.canonical(), quoted(&format!("['C',{nested}]")));
    assert_eq!(schema.formatted("resolved"), quoted(&format!("[{common},'F']")));
    assert!(with_reference(schema.canonical(), &common).is_ok());
}

#[test]
fn rejects_invalid_schemas_with_cause() {
    for (text, expected) in [
        ("'Missing'", "unknown type 'Missing'"),
        ("['int','int']", "contains 'int' twice"),
        ("[['int']]", "another union"),
        ("{'type':'fixed','name':'F','size':-1}", "'size' must be"),
        ("{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "one of the symbols"),
        (&record("int", ""), "primitive type"),
        (&record("1R", ""), "must match"),
        (&record("R", "{'name':'a','type':{'type':'array'}}"), "field 'a': the attribute 'items'"),
        (&record("R", "{'name':'a','type':'int'},{'name':'a','type':'int'}"), "two fields"),
        (&record("R", &format!("{{'name':'a','type':{}}}", record("R", ""))), "two different"),
    ] {
        let message = parse(text).unwrap_err().to_string();
        assert!(message.contains(expected), "{text}: {message}");
    }
}

#[test]
fn checks_defaults_and_namespaces_only_in_new_schemas() {
    for text in [
        record("my-app.R", ""),
        record("Größe", ""),
        record("R", "{'name':'a','type':'string','default':null}"),
        record("R", "{'name':'a','type':'R','default':{}}"),
    ] {
        assert!(parse(&text).unwrap().check_new().is_err(), "{text}");
        assert_eq!(with_reference("'int'", &text).unwrap().check_new(), Ok(()));
    }
}

#[test]
fn applies_resolution_rules() {
    let enumeration = |rest| format!("{{'type':'enum','name':'E','symbols':{rest}}}");
    let fixed = |name, rest| format!("{{'type':'fixed','name':'{name}','size':{rest}}}");
    for (reader, writer, expected) in [
        ("'double'", "['int','float']", ""),
        ("'int'", "'long'", "TYPE_MISMATCH"),
        ("['null','bytes']", "'string'", ""),
        ("['null','int']", "['null','string']", "MISSING_UNION_BRANCH"),
        (&enumeration("['A']"), &enumeration("['A','B']"), "MISSING_ENUM_SYMBOLS"),
        (&enumeration("['A'],'default':'A'"), &enumeration("['A','B']"), ""),
        (&fixed("a.F", "1"), &fixed("b.F", "1"), ""),
        (&fixed("G", "1,'aliases':['F']"), &fixed("F", "1"), ""),
        (&fixed("G", "2"), &fixed("F", "1"), "NAME_MISMATCH,FIXED_SIZE_MISMATCH"),
    ] {
        assert_eq!(differences(reader, writer).join(","), expected, "{reader} {writer}");
    }
}

#[test]
fn reports_field_paths_inside_recursive_unions() {
    let order = |fields: &str| {
        let user = record("User", &format!("{{'name':'last','type':['null','Order']}},{fields}"));
        record("Order", &format!("{{'name':'user','type':['null',{user}]}}"))
    };
    let reader = order("{'name':'id','type':'int'},{'name':'email','type':'string'}");
    let writer = order("{'name':'id','type':'long'}");
    let expected = ["TYPE_MISMATCH user.id", "READER_FIELD_MISSING_DEFAULT_VALUE user.email"];
    assert_eq!(differences(&reader, &writer), expected);
    assert!(differences(&writer, &reader).is_empty());
}

#[test]
fn bounds_depth_and_steps() {
    let is_too_complex = |error| matches!(error, Some(SchemaError::TooComplex(_)));
    assert!(is_too_complex(with_reference("'R2000'", &doubling_records(2000)).err()));
    assert!(is_too_complex(parse(&doubling_records(40)).unwrap().check_new().err()));
    // The reader skips the first field, so resolution enters the chain at its deep end.
    let chain = |name| {
        let types = format!("{{'name':'{name}','default':{{}},'type':{}}}", doubling_records(400));
        parse(&record("Top", &format!("{types},{{'name':'z','type':'R400'}}"))).unwrap()
    };
    assert!(is_too_complex(chain("a").incompatibilities(&chain("b"), Policy::Strict).err()));
    assert!(parse(&("{'type':'array','items':".repeat(128) + "'int'" + &"}".repeat(128))).is_ok());
}
