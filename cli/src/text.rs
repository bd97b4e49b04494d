//! Terminal output, and escaping of untrusted names and records.

use std::fmt::{Display, Write as _};
use std::io::{self, Write as _};
use std::str::Chars;

/// Whether `character` is a control character, bidirectional control or line separator.
fn is_dangerous(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{61c}'
                | '\u{200e}'
                | '\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2066}'..='\u{2069}'
        )
}

/// Escapes a name or message for display on one line.
pub(crate) fn printable(text: &str) -> String {
    escaped(text, |_| false)
}

/// Escapes record data for a terminal. Keeps newlines and tabs, and prints invalid UTF-8 as hex.
pub(crate) fn printable_bytes(bytes: &[u8]) -> String {
    let mut shown = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        shown.push_str(&escaped(chunk.valid(), |character| matches!(character, '\n' | '\t')));
        for byte in chunk.invalid() {
            let _ = write!(shown, "\\x{byte:02x}");
        }
    }
    shown
}

/// Escapes control characters in JSON without changing its value.
pub(crate) fn printable_json(json: &str) -> String {
    let mut shown = String::with_capacity(json.len());
    for character in json.chars() {
        // Raw newlines only occur between values; inside strings they are already escaped.
        if is_dangerous(character) && character != '\n' {
            let _ = write!(shown, "\\u{:04x}", u32::from(character));
        } else {
            shown.push(character);
        }
    }
    shown
}

/// Applies [`printable_json`] to compact JSON, which has no raw characters below U+0020.
pub(crate) fn make_printable(json: &mut Vec<u8>) {
    // The first bytes of the other dangerous characters. Without an early exit, this vectorizes.
    let is_lead = |byte: u8| (byte == 0x7f) | (byte == 0xc2) | (byte == 0xd8) | (byte == 0xe2);
    if json.iter().fold(false, |found, byte| found | is_lead(*byte)) {
        *json = printable_json(&String::from_utf8_lossy(json)).into_bytes();
    }
}

/// Decodes an escape sequence in a flag value. `rest` starts after the backslash.
pub(crate) fn unescape(rest: &mut Chars<'_>) -> Result<u8, &'static str> {
    match rest.next() {
        Some('n') => Ok(b'\n'),
        Some('r') => Ok(b'\r'),
        Some('t') => Ok(b'\t'),
        Some('\\') => Ok(b'\\'),
        Some('x') => {
            let digits: String = rest.take(2).collect();
            let is_byte = digits.len() == 2 && digits.bytes().all(|it| it.is_ascii_hexdigit());
            let byte = u8::from_str_radix(&digits, 16).ok().filter(|_| is_byte);
            byte.ok_or("\\x needs two hexadecimal digits")
        }
        _ => Err("invalid escape: expected n, r, t, x or \\ after \\"),
    }
}

/// Decodes a JSON or Protobuf file in UTF-8 or UTF-16. Comments count, because they may be stored.
pub(crate) fn decode_document(bytes: &[u8]) -> Result<String, String> {
    if bytes.starts_with(b"Obj\x01") {
        return Err(
            "this is an Avro data file: extract its schema with `avro-tools getschema`, or \
             its records with `avro-tools tojson`"
                .to_owned(),
        );
    }
    let text = barnabas_properties::decode(bytes);
    barnabas_properties::check_decoded(&text).map_err(|error| error.to_string())?;
    Ok(text)
}

/// Formats a count as "1 record" or "N records".
pub(crate) fn records<T: Copy + Display + PartialEq + From<u8>>(count: T) -> String {
    let noun = if count == T::from(1_u8) { "record" } else { "records" };
    format!("{count} {noun}")
}

/// Prints an error on the standard error stream.
pub(crate) fn print_error(message: &str) {
    print_labeled("error", message);
}

/// Prints a note on the standard error stream.
pub(crate) fn print_note(message: &str) {
    print_labeled("note", message);
}

/// Formats an error like [`print_error`], for callers that draw the screen themselves.
pub(crate) fn format_error(message: &str) -> String {
    labeled("error", message)
}

fn print_labeled(kind: &str, message: &str) {
    // The stream may be closed already.
    let _ = writeln!(io::stderr(), "{}", labeled(kind, message));
}

fn labeled(kind: &str, message: &str) -> String {
    let lines: Vec<String> = message.lines().map(printable).collect();
    format!("{kind}: {}", lines.join("\n"))
}

/// Writes to stdout and flushes.
pub(crate) fn print_stdout(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}

fn escaped(text: &str, keep: impl Fn(char) -> bool) -> String {
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        if is_dangerous(character) && !keep(character) {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_unicode_documents_only() {
        for bytes in [&b"\xef\xbb\xbf\xc3\xa9\r\n"[..], b"\xff\xfe\xe9\0\r\0\n\0"] {
            assert_eq!(decode_document(bytes).unwrap(), "é\n");
        }
        assert!(decode_document(b"a\n\xe9").unwrap_err().starts_with("line 2 is not UTF-8"));
        assert!(decode_document(b"Obj\x01\x02\0").unwrap_err().contains("Avro data file"));
    }

    #[test]
    fn escapes_terminal_control_characters() {
        assert_eq!(printable("orders-é"), "orders-é");
        assert_eq!(printable("\u{1b}]0;title\u{7}"), "\\u{1b}]0;title\\u{7}");
        assert_eq!(printable("a\nb\u{9b}2J"), "a\\nb\\u{9b}2J");
        assert_eq!(printable("a\u{202e}b"), "a\\u{202e}b");
    }

    #[test]
    fn pluralizes_record_count() {
        assert_eq!([0_u64, 1, 2].map(records), ["0 records", "1 record", "2 records"]);
    }

    #[test]
    fn escaping_preserves_json_value() {
        let value = serde_json::json!({"a": "\u{1b}[2J\u{9b}2J\u{7f}\u{202e}é\n"});
        let shown = printable_json(&format!("{value:#}\n"));
        assert!(shown.contains("\\u009b2J\\u007f\\u202eé\\n"), "{shown}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), value);
    }

    #[test]
    fn finds_every_dangerous_character_in_compact_json() {
        for character in (' '..='\u{ffff}').filter(|it| is_dangerous(*it)) {
            let mut json = format!("\"{character}\"").into_bytes();
            make_printable(&mut json);
            assert_eq!(json, format!("\"\\u{:04x}\"", u32::from(character)).as_bytes());
        }
    }

    #[test]
    fn keeps_newlines_and_escapes_invalid_utf8() {
        assert_eq!(printable_bytes(b"{\n\t1}"), "{\n\t1}");
        assert_eq!(printable_bytes(b"a\xff\x1b[2J\r"), "a\\xff\\u{1b}[2J\\r");
    }
}
