//! Names and records as a terminal may have them: whoever wrote them may be hostile.

use std::fmt::{Display, Write as _};
use std::io::{self, Write as _};
use std::str::Chars;

/// Control characters, and those that change the order or the lines of what is shown.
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

/// A name or a message on one line, without anything that a terminal would obey.
pub(crate) fn printable(text: &str) -> String {
    escaped(text, |_| false)
}

/// The bytes of a record for a terminal: lines and tabs stay, bytes that are no text are shown as
/// numbers.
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

/// JSON that says the same without anything that a terminal would obey.
pub(crate) fn printable_json(json: &str) -> String {
    let mut shown = String::with_capacity(json.len());
    for character in json.chars() {
        // Lines end between values; within them that is escaped already.
        if is_dangerous(character) && character != '\n' {
            let _ = write!(shown, "\\u{:04x}", u32::from(character));
        } else {
            shown.push(character);
        }
    }
    shown
}

/// The byte of an escape in an option's value. `rest` starts after the backslash.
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
        _ => Err("after \\ expected n, r, t, x or \\"),
    }
}

/// A number of records, in words.
pub(crate) fn records<T: Copy + Display + PartialEq + From<u8>>(count: T) -> String {
    let noun = if count == T::from(1_u8) { "record" } else { "records" };
    format!("{count} {noun}")
}

/// Prints an error on the standard error stream.
pub(crate) fn complain(message: &str) {
    print_labeled("error", message);
}

/// Prints a note on the standard error stream.
pub(crate) fn remark(message: &str) {
    print_labeled("note", message);
}

/// The text that [`complain`] prints, for a caller that draws the screen itself.
pub(crate) fn complaint(message: &str) -> String {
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

/// Prints a text at once.
pub(crate) fn say(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}

fn escaped(text: &str, stays: impl Fn(char) -> bool) -> String {
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        if is_dangerous(character) && !stays(character) {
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
    fn nothing_that_a_terminal_obeys_gets_through() {
        assert_eq!(printable("orders-é"), "orders-é");
        assert_eq!(printable("\u{1b}]0;title\u{7}"), "\\u{1b}]0;title\\u{7}");
        assert_eq!(printable("a\nb\u{9b}2J"), "a\\nb\\u{9b}2J");
        assert_eq!(printable("a\u{202e}b"), "a\\u{202e}b");
    }

    #[test]
    fn one_record_is_no_plural() {
        assert_eq!([0_u64, 1, 2].map(records), ["0 records", "1 record", "2 records"]);
    }

    #[test]
    fn json_says_the_same_without_control_characters() {
        let value = serde_json::json!({"a": "\u{1b}[2J\u{9b}2J\u{7f}\u{202e}é\n"});
        let shown = printable_json(&format!("{value:#}\n"));
        assert!(shown.contains("\\u009b2J\\u007f\\u202eé\\n"), "{shown}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), value);
    }

    #[test]
    fn records_keep_their_lines_and_show_what_is_no_text() {
        assert_eq!(printable_bytes(b"{\n\t1}"), "{\n\t1}");
        assert_eq!(printable_bytes(b"a\xff\x1b[2J\r"), "a\\xff\\u{1b}[2J\\r");
    }
}
