//! JSON numbers, and how Java prints them.

use std::borrow::Cow;

/// The text of a valid JSON number. Equality compares the text, so `1` differs from `1.0`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Number(pub(super) Box<str>);

/// The Java type in which Jackson holds numbers that have a fraction or an exponent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FloatStyle {
    /// As in Avro: `1e3` becomes `1000.0`, and `1.50` becomes `1.5`.
    Double,
    /// As in Confluent's JSON Schema provider: `1e3` becomes `1E+3`, and `1.50` is kept.
    BigDecimal,
}

impl Number {
    /// The number as it was written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the number has neither a fraction nor an exponent.
    pub fn is_integer(&self) -> bool {
        !self.0.contains(['.', 'e', 'E'])
    }

    /// The value, if it [is an integer](Self::is_integer) in range.
    pub fn as_i64(&self) -> Option<i64> {
        self.0.parse().ok()
    }

    /// The value, if it [is an integer](Self::is_integer) in range.
    pub fn as_u64(&self) -> Option<u64> {
        self.0.parse().ok()
    }

    /// The nearest double. Infinite if the number is out of range.
    pub fn as_f64(&self) -> f64 {
        self.0.parse().unwrap_or(f64::NAN)
    }

    pub(super) fn to_jackson(&self, style: FloatStyle) -> Cow<'_, str> {
        match style {
            _ if self.as_str() == "-0" => "0".into(),
            _ if self.is_integer() => self.as_str().into(),
            FloatStyle::Double => java_double(self.as_f64()).into(),
            FloatStyle::BigDecimal => big_decimal(&self.0).map_or(self.as_str().into(), Cow::Owned),
        }
    }
}

/// `Double.toString` of Java 19 and later. Jackson quotes the infinities.
fn java_double(value: f64) -> String {
    if value.is_infinite() {
        return format!("\"{}Infinity\"", if value < 0.0 { "-" } else { "" });
    }
    if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
        return format!("{value:?}");
    }
    let shortest = format!("{value:E}");
    if shortest.contains('.') { shortest } else { format!("{value:.1E}") }
}

/// `BigDecimal.toString`. `None` if the exponent is out of range.
fn big_decimal(text: &str) -> Option<String> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let scale = fraction.len() as i64 - i64::from(exponent.parse::<i32>().ok()?);
    let digits = format!("{whole}{fraction}");
    let (sign, digits) = match digits.trim_start_matches(['-', '0']) {
        "" => ("", "0"),
        digits => (if text.starts_with('-') { "-" } else { "" }, digits),
    };
    let adjusted = digits.len() as i64 - 1 - scale;
    Some(match usize::try_from(scale) {
        Ok(0) => format!("{sign}{digits}"),
        Ok(scale) if adjusted >= -6 => {
            let padded = "0".repeat((scale + 1).saturating_sub(digits.len())) + digits;
            let (whole, fraction) = padded.split_at(padded.len() - scale);
            format!("{sign}{whole}.{fraction}")
        }
        _ => {
            let (first, rest) = digits.split_at(1);
            let point = if rest.is_empty() { "" } else { "." };
            format!("{sign}{first}{point}{rest}E{adjusted:+}")
        }
    })
}
