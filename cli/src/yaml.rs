//! YAML input and output through `serde_yaml`. No I/O.
//!
//! `serde_yaml` follows YAML 1.2, whereas kubectl follows YAML 1.1, in which unquoted `yes` is a
//! boolean and `1_000` is a number. Both directions account for the difference.

mod read;

use serde_json::Value;

pub(crate) use self::read::documents;
use crate::text::printable_json;

/// Characters that JSON allows literally but YAML only as escapes.
const ESCAPED: [char; 3] = ['\u{feff}', '\u{fffe}', '\u{ffff}'];
/// Encloses the index in a placeholder. Never part of an unquoted string.
const MARKER: char = '$';

/// Serializes `value` so that YAML 1.1 and 1.2 read it alike and a terminal can safely print it.
///
/// `serde_yaml` has no option to force quotes or escapes, so strings that need them are serialized
/// as placeholders and substituted afterwards.
pub(crate) fn text(value: &Value) -> String {
    let mut quoted = Vec::new();
    let Ok(yaml) = serde_yaml::to_string(&with_placeholders(value, &mut quoted)) else {
        // Not expected for a JSON value. JSON is valid YAML.
        return printable_json(&format!("{value}\n"));
    };
    let parts = yaml.split(MARKER).enumerate().map(|(position, part)| {
        let index = part.parse::<usize>().ok().filter(|_| position % 2 == 1);
        index.and_then(|index| quoted.get(index)).map_or(part, String::as_str)
    });
    parts.collect()
}

fn with_placeholders(value: &Value, quoted: &mut Vec<String>) -> serde_yaml::Value {
    match value {
        Value::String(text) => scalar(text, quoted),
        Value::Array(items) => items.iter().map(|item| with_placeholders(item, quoted)).collect(),
        Value::Object(fields) => {
            let entry = |(name, field): (&String, &Value)| {
                (scalar(name, quoted), with_placeholders(field, quoted))
            };
            serde_yaml::Value::Mapping(fields.iter().map(entry).collect())
        }
        other => serde_yaml::to_value(other).unwrap_or_default(),
    }
}

/// Returns `text` if it is safe without quotes, or else a placeholder for its entry in `quoted`.
fn scalar(text: &str, quoted: &mut Vec<String>) -> serde_yaml::Value {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || matches!(it, '-' | '_' | '.' | '/'))
        && read::boolean(text).is_none()
        && !text.eq_ignore_ascii_case("null");
    if is_plain {
        return text.into();
    }
    let placeholder = format!("{MARKER}{}{MARKER}", quoted.len());
    // JSON escapes are valid in YAML.
    let json = printable_json(&Value::from(text).to_string());
    quoted.push(ESCAPED.iter().fold(json, |json, character| {
        json.replace(*character, &format!("\\u{:04x}", u32::from(*character)))
    }));
    placeholder.into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn writes_block_style() {
        let value = json!([
            {"name": "orders", "inSync": [1, 2], "configs": {"retention.ms": "60000"}},
            {"name": null, "inSync": [], "configs": {}},
            [true, [1.5]],
        ]);
        let expected = "- configs:\n    retention.ms: \"60000\"\n  inSync:\n  - 1\n  - 2\n  \
                        name: orders\n- configs: {}\n  inSync: []\n  name: null\n- - true\n  - - \
                        1.5\n";
        assert_eq!(text(&value), expected);
    }

    #[test]
    fn quotes_ambiguous_keys_and_values() {
        for plain in ["orders", "a-b_c.d/e", "SCRAM-SHA-512"] {
            assert_eq!(text(&json!([plain])), format!("- {plain}\n"));
        }
        let any = ["", "12", "1e3", "null", "~", "- a", "a: b", "a #b", "*", "b:9092", "$0$"];
        let yaml_1_1 = ["yes", "No", "on", "OFF", "y", "n", "0755", "1_000", "1:30", "2026-01-01"];
        for string in any.into_iter().chain(yaml_1_1) {
            let value = json!({string: string});
            assert_eq!(text(&value), format!("\"{string}\": \"{string}\"\n"));
            assert_eq!(documents(&text(&value)).unwrap(), [value]);
        }
    }

    #[test]
    fn escapes_control_characters() {
        let yaml = text(&json!(["a\"\\\n\u{1b}\u{85}\u{feff}\u{202e}é"]));
        assert_eq!(yaml.trim_end(), r#"- "a\"\\\n\u001b\u0085\ufeff\u202eé""#);
    }
}
