//! JSON as YAML, in the forms that all versions of YAML read alike. Pure.

use serde_json::Value;

use crate::text::printable_json;

/// Words that some versions of YAML take for something else than text.
const WORDS: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];
/// Characters that YAML allows only as escapes, and JSON as they are.
const ESCAPED: [char; 3] = ['\u{feff}', '\u{fffe}', '\u{ffff}'];

/// The lines of a value.
pub(crate) fn text(value: &Value) -> String {
    lines(value).into_iter().map(|line| line + "\n").collect()
}

fn lines(value: &Value) -> Vec<String> {
    match value {
        Value::Array(items) if !items.is_empty() => items.iter().flat_map(item).collect(),
        Value::Object(members) if !members.is_empty() => members.iter().flat_map(member).collect(),
        Value::String(text) => vec![scalar(text)],
        // Numbers, null, [] and others are the same in both.
        other => vec![other.to_string()],
    }
}

fn item(value: &Value) -> Vec<String> {
    let heads = std::iter::once("- ").chain(std::iter::repeat("  "));
    heads.zip(lines(value)).map(|(head, line)| format!("{head}{line}")).collect()
}

fn member((name, value): (&String, &Value)) -> Vec<String> {
    let name = scalar(name);
    let is_nested = match value {
        Value::Array(items) => !items.is_empty(),
        Value::Object(members) => !members.is_empty(),
        _ => false,
    };
    if !is_nested {
        return vec![format!("{name}: {}", lines(value).concat())];
    }
    let below = lines(value).into_iter().map(|line| format!("  {line}"));
    std::iter::once(format!("{name}:")).chain(below).collect()
}

/// A text, in quotes unless it surely means itself.
fn scalar(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || matches!(it, '-' | '_' | '.' | '/'))
        && !WORDS.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain {
        return text.to_owned();
    }
    // The escapes of JSON are also those of YAML.
    let quoted = printable_json(&Value::from(text).to_string());
    ESCAPED.iter().fold(quoted, |quoted, hidden| {
        quoted.replace(*hidden, &format!("\\u{:04x}", u32::from(*hidden)))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lists_and_objects_are_indented() {
        let value = json!([
            {"name": "orders", "inSync": [1, 2], "configs": {"retention.ms": "60000"}},
            {"name": null, "inSync": [], "configs": {}},
            [true, [1.5]],
        ]);
        let expected = "- configs:\n    retention.ms: \"60000\"\n  inSync:\n    - 1\n    - 2\n  \
                        name: orders\n- configs: {}\n  inSync: []\n  name: null\n- - true\n  - - \
                        1.5\n";
        assert_eq!(text(&value), expected);
    }

    #[test]
    fn text_stays_text() {
        let plain = ["orders", "a-b_c.d/e", "SCRAM-SHA-512"];
        assert_eq!(plain.map(scalar), plain);
        for quoted in ["", "12", "1e3", "No", "null", "~", "- a", "a: b", "a #b", "*", "b:9092"] {
            assert_eq!(scalar(quoted), format!("\"{quoted}\""));
        }
        assert_eq!(scalar("a\"\\\n\u{1b}\u{85}\u{feff}é"), r#""a\"\\\n\u001b\u0085\ufeffé""#);
    }
}
