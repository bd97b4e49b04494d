//! The JSON forms of Avro's logical types.
//!
//! Avro's JSON encoding writes a decimal as a string of bytes, so `"19.99"` means 2114127281.21 at
//! scale 2. Output escapes the point of such a string, which tells it from a quoted number.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

use crate::tree::Json;

const ESCAPED_POINT: &str = r"\u002e";

/// How Avro's decimals, dates, times and timestamps are decoded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogicalTypes {
    /// As the underlying type, which is Avro's JSON encoding.
    #[default]
    Raw,
    /// As numbers and ISO 8601 text. A value outside its type's range stays raw.
    Readable,
}

/// A decoded record. `Display` prints JSON that `Schema::encode_typed` accepts.
#[derive(Debug)]
pub struct Decoded {
    /// The record.
    pub value: Json,
    /// The bytes of decimals that look like quoted numbers.
    pub(crate) ambiguous: BTreeSet<String>,
}

impl Decoded {
    /// Escapes the point of ambiguous decimals in `json`, a JSON text that embeds the record.
    pub fn escape(&self, json: String) -> String {
        if self.ambiguous.is_empty() {
            return json;
        }
        let parts = json.split('"').map(|part| {
            if self.ambiguous.contains(part) {
                Cow::Owned(part.replace('.', ESCAPED_POINT))
            } else {
                Cow::Borrowed(part)
            }
        });
        parts.collect::<Vec<_>>().join("\"")
    }
}

impl fmt::Display for Decoded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.escape(self.value.to_string()))
    }
}

/// Whether `text` is a number with digits on both sides of a point.
pub(crate) fn is_quoted_decimal(text: &str) -> bool {
    let is_digits = |it: &str| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit());
    let parts = text.strip_prefix(['-', '+']).unwrap_or(text).split_once('.');
    parts.is_some_and(|(whole, fraction)| is_digits(whole) && is_digits(fraction))
}

/// The strings that the JSON text `source` spells with an escaped point.
pub(crate) fn escaped_decimals(source: &[u8]) -> BTreeSet<String> {
    let source = String::from_utf8_lossy(source).to_ascii_lowercase();
    let escaped = source.split('"').filter(|part| part.contains(ESCAPED_POINT));
    escaped.map(|part| part.replace(ESCAPED_POINT, ".")).collect()
}
