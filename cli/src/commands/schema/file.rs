//! Interprets a schema file: a bare schema, or one saved from a registry's API.

use barnabas_registry_client::SchemaContent;
use barnabas_schema::{Format, Json};

const JSON_SCHEMA_KEYWORDS: [&str; 9] =
    ["$schema", "$id", "$ref", "$defs", "definitions", "properties", "oneOf", "anyOf", "allOf"];
const PROTOBUF_KEYWORDS: [&str; 5] = ["syntax", "edition", "package", "message", "enum"];

/// The format is `given`, or follows from the extension or else from the content.
pub(super) fn interpret(
    text: &str,
    extension: &str,
    given: Option<Format>,
) -> Result<SchemaContent, String> {
    if text.trim().is_empty() {
        return Err("the file is empty".to_owned());
    }
    let format = given.or(match extension.to_ascii_lowercase().as_str() {
        "avsc" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        "avdl" | "avpr" => return Err("convert Avro IDL and protocols to .avsc files".to_owned()),
        _ => None,
    });
    let bare = |format: Format| SchemaContent::new(format.name(), text.to_owned(), Vec::new());
    let json = match Json::parse_with_comments(text) {
        Ok(json) => json,
        Err(_) if format.map_or_else(|| is_protobuf(text), |it| it == Format::Protobuf) => {
            return Ok(bare(Format::Protobuf));
        }
        Err(_) if ["yaml", "yml"].iter().any(|it| extension.eq_ignore_ascii_case(it)) => {
            return Err("YAML is not supported: convert it, e.g. with `yq -o json`".to_owned());
        }
        Err(error) => return Err(error.to_string()),
    };
    // `jq .schema` without -r prints the schema as a string.
    if let Some(inner) = json.as_str().filter(|it| it.contains(['{', '[', '"'])) {
        return interpret(inner, extension, given);
    }
    let body = if let Some([only]) = json.as_array() { only } else { &json };
    if body.get("schema").is_some() && body.get("type").is_none() && guess(body).is_none() {
        let saved: SchemaContent = serde_json::from_value(body.to_value())
            .map_err(|error| format!("invalid registry request or response: {error}"))?;
        let name =
            given.map(Format::name).or(saved.schema_type.as_deref()).or(format.map(Format::name));
        let schema_type = name.filter(|it| *it != Format::Avro.name()).map(str::to_owned);
        return Ok(SchemaContent { schema_type, ..saved });
    }
    let unknown = || "cannot detect the schema type: use --type avro, protobuf or json".to_owned();
    format.or_else(|| guess(&json)).map(bare).ok_or_else(unknown)
}

fn is_protobuf(text: &str) -> bool {
    let mut first_words =
        text.lines().filter_map(|line| line.trim().split([' ', '\t', '=']).next());
    first_words.any(|word| PROTOBUF_KEYWORDS.contains(&word))
}

/// `None` if both formats are possible, as for `{"type": "string"}`.
fn guess(json: &Json) -> Option<Format> {
    match json.get("type").and_then(Json::as_str) {
        Some(
            "record" | "enum" | "fixed" | "map" | "int" | "long" | "float" | "double" | "bytes",
        ) => Some(Format::Avro),
        Some("object" | "integer" | "number") => Some(Format::Json),
        _ if JSON_SCHEMA_KEYWORDS.iter().any(|it| json.get(it).is_some()) => Some(Format::Json),
        _ => matches!(json, Json::String(_) | Json::Array(_)).then_some(Format::Avro),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_formats() {
        for (text, extension, expected) in [
            (r#"/* Licence */ {"type": "record"}"#, "json", "AVRO"),
            (r#"{"type": "string"}"#, "AVSC", "AVRO"),
            (r#""string""#, "", "AVRO"),
            (r#"{"properties": {}, "schema": "x"}"#, "json", "JSON"),
            ("// Orders\nsyntax=\"proto3\";", "txt", "PROTOBUF"),
        ] {
            let found = interpret(text, extension, None).unwrap();
            assert_eq!((found.format(), found.schema.as_str()), (expected, text));
        }
    }

    #[test]
    fn unwraps_saved_responses() {
        let body = r#"{"id": 4, "schema": "message A {}", "schemaType": "PROTOBUF"}"#;
        for text in [body, &format!("[{body}]"), r#""message A {}""#] {
            let found = interpret(text, "json", None).unwrap();
            assert_eq!((found.format(), found.schema.as_str()), ("PROTOBUF", "message A {}"));
        }
    }

    #[test]
    fn explains_unusable_files() {
        assert!(interpret("type: object", "yml", None).unwrap_err().contains("YAML"));
        for (text, expected) in
            [(" \n", "empty"), ("{\n\"a\": 1,}", "line 2"), (r#"{"type": "string"}"#, "--type")]
        {
            assert!(interpret(text, "json", None).unwrap_err().contains(expected), "{text}");
        }
    }
}
