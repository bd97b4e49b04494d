use super::super::ProtobufSchema;
use super::{parse, proto3, reference};
use crate::compatibility::Policy;
use crate::parsed::ParsedSchema;

fn problems(writer: &ProtobufSchema, reader: &ProtobufSchema) -> String {
    let found = reader.incompatibilities(writer, Policy::Strict).unwrap();
    found.iter().map(|it| format!("{} {}", it.kind, it.path)).collect::<Vec<_>>().join(", ")
}

#[test]
fn judges_changes_to_fields() {
    let schema =
        |body| proto3(&format!("message M {{ {body} }} message N {{}} enum E {{ Z = 0; }}"));
    let both = "oneof o { bool a = 1; bool b = 2; }";
    for (writer, reader, expected) in [
        ("int32 a = 1;", "E renamed = 1; M added = 2;", ""),
        ("optional string a = 1;", "repeated bytes a = 1;", ""),
        ("optional int32 a = 1; map<bool, M> b = 2;", "", ""),
        ("map<int32, M> a = 1;", "map<int64, M> b = 1;", ""),
        ("bool a = 1;", both, ""),
        (both, "", ""),
        (both, "bool a = 1; bool b = 2;", ""),
        ("int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED M.a"),
        ("bytes a = 1;", "N a = 1;", "FIELD_KIND_CHANGED M.a"),
        ("M a = 1;", "N a = 1;", "FIELD_NAMED_TYPE_CHANGED M.a"),
        ("map<bool, E> a = 1;", "map<bool, N> a = 1;", "FIELD_KIND_CHANGED M.a.value"),
        ("optional E a = 1;", "repeated E a = 1;", "FIELD_NUMERIC_LABEL_CHANGED M.a"),
        ("message Inner {}", "", "MESSAGE_REMOVED M.Inner"),
        (both, "oneof p { bool a = 1; }", "ONEOF_FIELD_REMOVED M.b"),
        ("bool a = 1; optional bool b = 2;", both, "MULTIPLE_FIELDS_MOVED_TO_ONEOF M.o"),
        ("oneof o { bool a = 1; } bool b = 2;", both, "FIELD_MOVED_TO_EXISTING_ONEOF M.o"),
    ] {
        assert_eq!(problems(&schema(writer), &schema(reader)), expected, "{writer} -> {reader}");
    }
}

#[test]
fn rejects_changed_packages_and_required_fields() {
    let (empty, required) = (parse("message M {}"), parse("message M { required bool a = 1; }"));
    assert_eq!(problems(&empty, &required), "REQUIRED_FIELD_ADDED M.a");
    assert_eq!(problems(&required, &empty), "REQUIRED_FIELD_REMOVED M.a");
    assert_eq!(problems(&empty, &parse("package p; message M {}")), "PACKAGE_CHANGED ");
}

#[test]
fn follows_references_across_packages() {
    let schema = |package: &str, kind: &str| {
        let common = format!("package {package}; message C {{ optional {kind} a = 1; }}");
        let text = format!("import 'c'; message M {{ optional {package}.C c = 1; }}");
        ProtobufSchema::parse(&text, &[reference("c", &common)]).unwrap()
    };
    let writer = schema("v1", "int32");
    assert_eq!(problems(&writer, &schema("v2", "int64")), "");
    assert_eq!(problems(&writer, &schema("v1", "float")), "FIELD_SCALAR_KIND_CHANGED v1.C.a");
}
