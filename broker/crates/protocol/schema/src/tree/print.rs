//! Prints compact JSON with Jackson's escapes.

use std::fmt::{self, Write};

use super::{FloatStyle, Json};
use crate::write::{self, HexCase};

#[derive(Clone, Copy)]
struct Style {
    /// `None` keeps the text of numbers.
    floats: Option<FloatStyle>,
    keeps_escaped: bool,
}

impl Json {
    /// The text that Jackson prints after parsing this value.
    pub fn to_jackson(&self, floats: FloatStyle) -> String {
        self.text(Style { floats: Some(floats), keeps_escaped: false })
    }

    /// The text that `{}` prints.
    pub fn to_vec(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write(&mut out, false);
        out
    }

    /// Appends the text that `{}` prints, or with `keeps_escaped` that of `{:#}`.
    pub fn write(&self, out: &mut Vec<u8>, keeps_escaped: bool) {
        write_value(out, self, Style { floats: None, keeps_escaped });
    }

    fn text(&self, style: Style) -> String {
        let mut out = Vec::new();
        write_value(&mut out, self, style);
        write::into_string(out)
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(Style { floats: None, keeps_escaped: f.alternate() }))
    }
}

fn write_value(out: &mut Vec<u8>, value: &Json, style: Style) {
    match value {
        Json::Null => out.extend_from_slice(b"null"),
        Json::Bool(value) => write::boolean(out, *value),
        Json::Number(number) => match style.floats {
            Some(floats) => out.extend(number.to_jackson(floats).bytes()),
            None => out.extend(number.as_str().bytes()),
        },
        Json::Escaped(text) if style.keeps_escaped => write_escaped(out, text),
        Json::String(text) | Json::Escaped(text) => write::string(out, text),
        Json::Array(items) => {
            out.push(b'[');
            for item in items {
                write::separator(out);
                write_value(out, item, style);
            }
            out.push(b']');
        }
        Json::Object(members) => {
            out.push(b'{');
            for (key, member) in members {
                write::name(out, key);
                write_value(out, member, style);
            }
            out.push(b'}');
        }
    }
}

/// Escapes one point, letter or digit. Without any, escapes every character.
pub(crate) fn write_escaped(out: &mut Vec<u8>, text: &str) {
    out.push(b'"');
    match text.find('.').or_else(|| text.find(|it: char| it.is_ascii_alphanumeric())) {
        Some(index) => {
            write::content(out, &text[..index], HexCase::Upper);
            write::ascii_code(out, text.as_bytes()[index], HexCase::Lower);
            write::content(out, &text[index + 1..], HexCase::Upper);
        }
        None => out.extend_from_slice(escape_all(text).as_bytes()),
    }
    out.push(b'"');
}

/// In upper case, because most libraries that escape a no-break space use lower case.
fn escape_all(text: &str) -> String {
    let mut escaped = String::new();
    for unit in text.encode_utf16() {
        let _ = write!(escaped, "\\u{unit:04X}");
    }
    escaped
}

/// Whether `spelling`, the source of the string `text`, makes it a [`Json::Escaped`].
pub(super) fn is_escaped(spelling: &str, text: &str) -> bool {
    let codes = spelling.split("\\u00").skip(1);
    let mut codes = codes.filter_map(|rest| u8::from_str_radix(rest.get(..2)?, 16).ok());
    codes.any(|code| code == b'.' || code.is_ascii_alphanumeric())
        || spelling.len() == 6 * text.encode_utf16().count() && spelling == escape_all(text)
}
