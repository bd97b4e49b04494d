use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};

use super::super::{ProtobufSchema, well_known};
use super::{parse, proto3, reference};
use crate::parsed::ParsedSchema;

const ORDER: &str = "package shop; // A comment.
    import 'confluent/meta.proto';
    enum State { NEW = 0; }
    message Order {
      message Line { oneof price { int64 cents = 1; } string sku = 2; }
      map<string, Line> lines = 0x3;
      /* Another. */ optional State state = 1 [json_name = 's', deprecated = true];
      string card = 2 [(confluent.field_meta).tags = 'PII', (confluent.field_meta).doc = 'a\\'b'];
      reserved 9 to max, 5;
    }";

fn error(text: &str) -> String {
    ProtobufSchema::parse(text, &[]).err().unwrap_or_else(|| panic!("accepted {text}")).to_string()
}

#[test]
fn prints_canonical_text() {
    let expected = "syntax = \"proto3\";
package shop;

import \"confluent/meta.proto\";

message Order {
  reserved 9 to max, 5;

  map<string, Line> lines = 3;
  optional State state = 1 [
    deprecated = true,
    json_name = \"s\"
  ];
  string card = 2 [
    (confluent.field_meta).tags = \"PII\",
    (confluent.field_meta).doc = \"a\\'b\"
  ];

  message Line {
    string sku = 2;\n  \n    oneof price {
      int64 cents = 1;
    }
  }
}
enum State {
  NEW = 0;
}
";
    assert_eq!(proto3(ORDER).canonical(), expected);
    assert_eq!(parse(&format!("\u{feff}{}", expected.replace('\n', "\r\n"))).canonical(), expected);
    assert_eq!(proto3(ORDER).record_name(), Some("shop.Order"));
}

#[test]
fn normalizes_text_and_descriptor_alike() {
    let text = proto3(ORDER);
    let binary = parse(&text.formatted("serialized").unwrap());
    assert!(binary.canonical().contains("repeated .shop.Order.LinesEntry lines = 3;"));
    assert_eq!(parse(&binary.formatted("serialized").unwrap()).canonical(), binary.canonical());
    let normalized = text.normalized();
    assert_eq!(binary.normalized(), normalized);
    assert!(normalized.contains("reserved 5;\n  reserved 9 to max;\n\n  optional .shop.State"));
    assert!(normalized.contains("tags: \"PII\"\n  }];\n  map<string, .shop.Order.Line> lines"));
}

#[test]
fn keeps_defaults_exact() {
    for (kind, value, expected) in [
        ("double", "1e-5", "0.00001"),
        ("double", "1e30", "1000000000000000000000000000000"),
        ("float", "-inf", "-inf"),
        ("uint64", "0xffffffffffffffff", "18446744073709551615"),
        ("bytes", "'010'", "010"),
        ("bytes", "''", "\"\""),
        ("bytes", r"'\0\377'", "\"\0\u{ff}\""),
        ("string", "'é' \"\\n\"", "\"é\\n\""),
    ] {
        let schema = parse(&format!("message M {{ optional {kind} a = 1 [default = {value}]; }}"));
        let normalized = schema.normalized();
        assert!(normalized.contains(&format!("[default = {expected}]")), "{normalized}");
        assert_eq!(parse(&normalized).normalized(), normalized);
        assert_eq!(parse(&schema.formatted("serialized").unwrap()).normalized(), normalized);
    }
}

#[test]
fn keeps_unknown_options_unless_extensions_are_ignored() {
    let schema = parse(
        "import 'gogo.proto'; message M { option (gogo.x) = 1; extensions 5; }
         extend M { optional int32 e = 5; }",
    );
    assert!(schema.canonical().contains("option (gogo.x) = 1;"));
    let plain = schema.formatted("ignore_extensions").unwrap();
    assert_eq!(plain, "\nimport \"gogo.proto\";\n\nmessage M {}\n");
}

#[test]
fn imports_well_known_files() {
    for path in well_known::DECLARATIONS.iter().map(|it| it.0).chain(["google/protobuf/api.proto"])
    {
        let schema = proto3(&format!("import public '{path}';"));
        let package = path.rsplit_once('/').unwrap().0.replace('/', ".");
        assert!(schema.record_name().unwrap().starts_with(&package), "{path}");
    }
}

#[test]
fn accepts_descriptor_proto_as_schema() {
    let file = well_known::standard("google/protobuf/descriptor.proto").unwrap();
    let schema = parse(&BASE64_STANDARD.encode(file.encode_to_vec()));
    assert_eq!(schema.record_name(), Some("google.protobuf.FileDescriptorSet"));
}

#[test]
fn resolves_chains_of_public_imports_and_names_broken_references() {
    let text = "import 'a'; message M { optional C c = 1; }";
    let mut files = [
        reference("c", "import public 'a'; message C {}"),
        reference("b", "import public 'c';"),
        reference("a", "import public 'b';"),
    ];
    assert!(ProtobufSchema::parse(text, &files).unwrap().normalized().contains(" .C c"));
    files[1].text = "message".to_owned();
    let error = ProtobufSchema::parse(text, &files).err().unwrap();
    assert!(error.to_string().starts_with("reference 'b': line 1"), "{error}");
}

#[test]
fn explains_invalid_schemas() {
    let entry = "option map_entry = true; optional int32 key = 1;";
    for (text, expected) in [
        (" ", "empty"),
        ("message M {\n  optional int32 a = 1\n}", "line 3, column 1: expected ';'"),
        ("message M {", "expected '}'"),
        ("/* open", "unterminated comment"),
        ("edition = '2023';", "editions"),
        ("message M { int32 a = 1; }", "'int32 a = 1;'"),
        ("import 'x.proto'; message M { optional X x = 1; }", "reference for the import 'x.proto'"),
        ("import 'a'; import 'b'; message M { optional X x = 1; }", "import 'a' and 'b'"),
        ("message M { optional bool a = 1; optional bool b = 1; }", "already used"),
        ("message M { reserved 1 to 5, 3; }", "overlap at 3"),
        (&format!("message E {{ {entry} }}"), "not a valid map entry"),
        (&format!("message E {{ {entry} optional E value = 2; }}"), "is a map entry"),
        (
            "message M { extensions 1; } extend M { optional bool a = 1; optional M b = 1; }",
            "reuses number 1",
        ),
        ("package google.protobuf; import 'a'; message FileOptions {}", "redefined"),
        (&"message M {".repeat(10_000), "deeper than 31"),
        (&format!("option a = {}", "{a:[".repeat(10_000)), "deeper than 16"),
        (&format!("option a = {}", "[".repeat(10_000)), "deeper than 16"),
        (&format!("option a{} = 1;", ".a".repeat(10_000)), "deeper than 16"),
        (&format!("option a = [{}];", "1,".repeat(50_000)), "more than 50000"),
        (&format!("package {}a;", "a.".repeat(300)), "exceeds 512"),
        (&format!("option a = \"{}\";", "'".repeat(600_000)), "formatted schema exceeds"),
    ] {
        assert!(error(text).contains(expected), "{text:.80}: {}", error(text));
    }
}

#[test]
fn survives_altered_option_types() {
    let schema = parse(
        "package google.protobuf;
         message FieldOptions { repeated bool packed = 2 [packed = true]; }
         message MessageOptions { map<string, bool> map_entry = 7; }",
    );
    assert_eq!(schema.record_name(), Some("google.protobuf.FieldOptions"));
}

#[test]
fn accepts_deepest_nesting() {
    let schema = parse(&("message M {".repeat(31) + &"}".repeat(31)));
    assert_eq!(parse(&schema.formatted("serialized").unwrap()).normalized(), schema.canonical());
}

#[test]
fn rejects_descriptors_with_syntax_in_names_or_deep_nesting() {
    let message = |name: &str, nested_type| {
        vec![DescriptorProto { name: Some(name.to_owned()), nested_type, ..Default::default() }]
    };
    let deep = (0..98).fold(Vec::new(), |nested, _| message("M", nested));
    for (message_type, expected) in
        [(message("A {} message B", Vec::new()), "invalid name"), (deep, "nesting")]
    {
        let file = FileDescriptorProto { message_type, ..Default::default() };
        assert!(error(&BASE64_STANDARD.encode(file.encode_to_vec())).contains(expected));
    }
}

#[test]
fn never_stores_empty_text() {
    for text in [";", "// A comment.", "import weak 'a';"] {
        assert!(ProtobufSchema::parse(text, &[]).is_err(), "{text}");
    }
    assert!(parse("syntax = 'proto2';").normalized().contains("proto2"));
}
