//! Rejects strings that Avro would store as another value than their author meant.

use super::decimal::DecimalType;
use crate::avro::binary::{Result, latin1};
use crate::avro::model::{Kind, Type};
use crate::decoded::DecimalBytes;
use crate::error::{DataErrorKind, excerpt};

const EMPTY: &str = "is not a decimal: write a JSON number, or the byte \\u0000 for zero";
const QUOTED: &str = "would be stored as bytes, which are another number: remove the quotes, or \
                      if these are the decimal's bytes, escape the point as \\u002e";
const TEXT: &str = "is text, not a decimal: write a JSON number such as 19.99, without quotes";
const NO_UUID: &str = "is not a UUID: write one like 123e4567-e89b-12d3-a456-426614174000";
const OPAQUE: &str =
    "is text, but the logical type needs its binary form: write each byte like \\u0041";

/// Checks a string that is not escaped.
pub(in crate::avro) fn check_string(schema: &Type, text: &str, rule: DecimalBytes) -> Result<()> {
    let Some(name) = schema.logical_type() else { return Ok(()) };
    let decimal = DecimalType::of(schema);
    let problem = match (rule, &schema.kind, name) {
        (DecimalBytes::Any, ..) => return Ok(()),
        (DecimalBytes::Encoded, ..) if decimal.is_some() && text.is_empty() => EMPTY,
        (DecimalBytes::Encoded, ..) if decimal.is_some() && has_digits_around_point(text) => QUOTED,
        (DecimalBytes::Typed, Kind::String, "uuid") if !is_uuid(text) => NO_UUID,
        (
            DecimalBytes::Typed,
            Kind::Bytes | Kind::Fixed(_),
            "decimal" | "big-decimal" | "duration" | "uuid",
        ) if is_text(text) => decimal.map_or(OPAQUE, |_| TEXT),
        _ => return decimal.map_or(Ok(()), |it| it.check_precision(&latin1(text)?)),
    };
    Err(DataErrorKind::DecimalBytes.with(format!("{} {problem}", excerpt(text))))
}

/// The control characters from U+0080 on count as text, because they appear in mojibake.
fn is_text(text: &str) -> bool {
    !text.chars().any(|it| it.is_ascii_control() && !it.is_whitespace())
}

fn has_digits_around_point(text: &str) -> bool {
    let is_digits = |it: &str| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit());
    let parts = text.strip_prefix(['-', '+']).unwrap_or(text).split_once('.');
    parts.is_some_and(|(whole, fraction)| is_digits(whole) && is_digits(fraction))
}

fn is_uuid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && text.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}
