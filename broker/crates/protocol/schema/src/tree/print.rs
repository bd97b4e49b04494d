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
        Json::String(text) => write_string(f, text),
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

fn write_string(f: &mut fmt::Formatter<'_>, mut text: &str) -> fmt::Result {
    f.write_char('"')?;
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
    f.write_str(text)?;
    f.write_char('"')
}
