//! Prints compact JSON with Jackson's escapes.

use std::fmt::{self, Write};

use super::{FloatStyle, Json};

impl Json {
    /// The text that Jackson prints after parsing this value.
    pub fn to_jackson(&self, style: FloatStyle) -> String {
        fmt::from_fn(|f| write_value(f, self, Some(style))).to_string()
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_value(f, self, None)
    }
}

fn write_value(f: &mut fmt::Formatter<'_>, value: &Json, style: Option<FloatStyle>) -> fmt::Result {
    let separator = |index| if index == 0 { "" } else { "," };
    match value {
        Json::Null => f.write_str("null"),
        Json::Bool(value) => write!(f, "{value}"),
        Json::Number(number) => match style {
            Some(style) => f.write_str(&number.to_jackson(style)),
            None => f.write_str(number.as_str()),
        },
        Json::Escaped(text) if f.alternate() => write_escaped(f, text),
        Json::String(text) | Json::Escaped(text) => write_string(f, text),
        Json::Array(items) => {
            f.write_char('[')?;
            for (index, item) in items.iter().enumerate() {
                f.write_str(separator(index))?;
                write_value(f, item, style)?;
            }
            f.write_char(']')
        }
        Json::Object(members) => {
            f.write_char('{')?;
            for (index, (key, member)) in members.iter().enumerate() {
                f.write_str(separator(index))?;
                write_string(f, key)?;
                f.write_char(':')?;
                write_value(f, member, style)?;
            }
            f.write_char('}')
        }
    }
}

/// Escapes one point, letter or digit. Without any, escapes every character.
fn write_escaped(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    let found = text.find('.').or_else(|| text.find(|it: char| it.is_ascii_alphanumeric()));
    let Some(index) = found else { return write!(f, "\"{}\"", escape_all(text)) };
    f.write_char('"')?;
    write_content(f, &text[..index])?;
    write!(f, "\\u{:04x}", text.as_bytes()[index])?;
    write_content(f, &text[index + 1..])?;
    f.write_char('"')
}

/// In upper case, because most libraries that escape a no-break space use lower case.
fn escape_all(text: &str) -> impl fmt::Display {
    fmt::from_fn(move |f| text.encode_utf16().try_for_each(|unit| write!(f, "\\u{unit:04X}")))
}

/// Whether `spelling`, the source of the string `text`, makes it a [`Json::Escaped`].
pub(super) fn is_escaped(spelling: &str, text: &str) -> bool {
    let codes = spelling.split("\\u00").skip(1);
    let mut codes = codes.filter_map(|rest| u8::from_str_radix(rest.get(..2)?, 16).ok());
    codes.any(|code| code == b'.' || code.is_ascii_alphanumeric())
        || spelling.len() == 6 * text.encode_utf16().count()
            && spelling == escape_all(text).to_string()
}

fn write_string(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_char('"')?;
    write_content(f, text)?;
    f.write_char('"')
}

fn write_content(f: &mut fmt::Formatter<'_>, mut text: &str) -> fmt::Result {
    while let Some(index) = text.bytes().position(|byte| matches!(byte, ..b' ' | b'"' | b'\\')) {
        f.write_str(&text[..index])?;
        match text.as_bytes()[index] {
            b'"' => f.write_str("\\\""),
            b'\\' => f.write_str("\\\\"),
            0x08 => f.write_str("\\b"),
            0x0c => f.write_str("\\f"),
            b'\n' => f.write_str("\\n"),
            b'\r' => f.write_str("\\r"),
            b'\t' => f.write_str("\\t"),
            byte => write!(f, "\\u{byte:04X}"),
        }?;
        text = &text[index + 1..];
    }
    f.write_str(text)
}
