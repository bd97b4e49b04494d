//! Formats the configuration of Java programs: properties files and JAAS options. No I/O.

use std::fmt::Write;

/// Formats a properties file. Java reads it as ISO 8859-1, so the output is ASCII.
pub(crate) fn properties(
    entries: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
) -> String {
    let mut text = String::new();
    for (name, value) in entries {
        let _ = writeln!(text, "{}={}", escape(name.as_ref(), " =:#!"), escape(value.as_ref(), ""));
    }
    text
}

/// Escapes the text between the quotes of a JAAS option.
pub(crate) fn escape_jaas(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r")
}

/// Reverses [`escape_jaas`].
pub(crate) fn unescape_jaas(text: &str) -> String {
    let unescape =
        |part: &str| part.replace("\\\"", "\"").replace("\\n", "\n").replace("\\r", "\r");
    text.split("\\\\").map(unescape).collect::<Vec<_>>().join("\\")
}

fn escape(text: &str, special: &str) -> String {
    let mut escaped = String::new();
    for (at, character) in text.char_indices() {
        match character {
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            ' '..='~' => {
                let is_leading_space = at == 0 && character == ' ';
                if character == '\\' || is_leading_space || special.contains(character) {
                    escaped.push('\\');
                }
                escaped.push(character);
            }
            _ => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    let _ = write!(escaped, "\\u{unit:04x}");
                }
            }
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn properties_round_trip_as_ascii() {
        let entries = [("a b=c", " x\\y"), ("#pem", "one\r\ntwo\r\n"), ("name", "Zürich\t🦀")];
        let text = properties(entries);
        assert!(text.is_ascii() && !text.contains('\r'), "{text}");
        let parsed = barnabas_properties::parse(&text).unwrap();
        assert!(parsed.iter().map(|it| (&*it.name, &*it.value)).eq(entries), "{parsed:?}");
    }

    #[test]
    fn jaas_escaping_round_trips() {
        for text in ["a\"b", "\\n", "\\\n\\\\\"\r", "\\"] {
            assert_eq!(unescape_jaas(&escape_jaas(text)), text);
        }
    }
}
