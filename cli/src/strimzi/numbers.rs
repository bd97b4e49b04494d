//! Reads numbers as Kubernetes does. No I/O.
//!
//! Helm passes numbers through floats, and prints those from a million on as `6.048e+08`.

use serde_json::{Value, json};

/// Replaces every float without a fraction by the integer, at any depth.
pub(super) fn normalize(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(normalize),
        Value::Object(fields) => fields.values_mut().for_each(normalize),
        Value::Number(number) if !number.is_i64() => {
            if let Some(integer) = number.as_f64().and_then(integer) {
                *value = json!(integer);
            }
        }
        _ => {}
    }
}

/// Parses a string such as `6.048e+08`, which Helm's `quote` produces from an integer.
pub(super) fn quoted_integer(text: &str) -> Option<i64> {
    text.parse().ok().filter(|_| text.contains("e+")).and_then(integer)
}

/// As a float, Java's `Long.MAX_VALUE` rounds up to 2^63. The cast rounds it back.
fn integer(float: f64) -> Option<i64> {
    (float.fract() == 0.0 && float.abs() <= i64::MAX as f64).then_some(float as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_integral_floats_to_integers() {
        let longest = 9_223_372_036_854_776_000_u64;
        let mut value =
            json!({"a": [6.048e8, -1.0, 0.5, 1e30], "b": {"c": i64::MAX as f64, "d": longest}});
        normalize(&mut value);
        let expected =
            json!({"a": [604_800_000, -1, 0.5, 1e30], "b": {"c": i64::MAX, "d": i64::MAX}});
        assert_eq!(value, expected);
    }

    #[test]
    fn parses_only_helm_notation_in_strings() {
        assert_eq!(quoted_integer("1.048576e+07"), Some(10_485_760));
        for text in ["1.0", "007", "1.25e+00", "delete+", "inf"] {
            assert_eq!(quoted_integer(text), None, "{text}");
        }
    }
}
