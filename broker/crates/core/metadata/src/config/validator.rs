//! Bounds of config values.

use std::fmt;

use super::{OffsetReset, Value, address_limits};
use crate::machines::Machines;

/// A constraint on a value in addition to its type.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Validator {
    /// Anything.
    Any,
    /// An integer between two bounds, both included.
    Range {
        /// Minimum value.
        min: i64,
        /// Maximum value.
        max: i64,
    },
    /// An integer between two bounds, or -1.
    RangeOrDefault {
        /// Minimum value.
        min: i64,
        /// Maximum value.
        max: i64,
    },
    /// A number between two bounds, both included.
    Fraction {
        /// Minimum value.
        min: f64,
        /// Maximum value.
        max: f64,
    },
    /// One of these strings.
    OneOf(&'static [&'static str]),
    /// One of these strings, ignoring case.
    OneOfIgnoreCase(&'static [&'static str]),
    /// A list of these strings.
    SomeOf(&'static [&'static str]),
    /// A non-empty list of these strings.
    AtLeastOneOf(&'static [&'static str]),
    /// A non-empty string.
    NonEmpty,
    /// `*` alone, or a list of `partition:broker`.
    ThrottledReplicas,
    /// `latest`, `earliest` or `by_duration:` and an ISO 8601 duration.
    OffsetReset,
    /// A list of `address:count`.
    AddressLimits,
    /// Groups of broker ids, such as `0+3,1+4`.
    Machines,
}

impl Validator {
    /// Whether a value is in bounds.
    #[must_use]
    pub fn accepts(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Range { min, max }, Value::Integer(number)) => (min..=max).contains(&number),
            (Self::RangeOrDefault { min, max }, Value::Integer(number)) => {
                *number == -1 || (min..=max).contains(&number)
            }
            (Self::Fraction { min, max }, Value::Double(number)) => (min..=max).contains(&number),
            (Self::OneOf(texts), Value::Text(text)) => texts.contains(&text.as_str()),
            (Self::OneOfIgnoreCase(texts), Value::Text(text)) => {
                texts.iter().any(|allowed| allowed.eq_ignore_ascii_case(text))
            }
            (Self::SomeOf(allowed), Value::List(items)) => some_of(allowed, items),
            (Self::AtLeastOneOf(allowed), Value::List(items)) => {
                !items.is_empty() && some_of(allowed, items)
            }
            (Self::NonEmpty, Value::Text(text)) => !text.is_empty(),
            (Self::ThrottledReplicas, Value::List(items)) => throttled_replicas(items),
            (Self::OffsetReset, Value::Text(text)) => OffsetReset::parse(text).is_some(),
            (Self::AddressLimits, Value::Text(text)) => address_limits(text).is_some(),
            (Self::Machines, Value::Text(text)) => Machines::parse(text).is_some(),
            _ => true,
        }
    }
}

impl fmt::Display for Validator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => f.write_str("any value"),
            Self::Range { min, max: i64::MAX } => write!(f, "at least {min}"),
            Self::Range { min, max } => write!(f, "between {min} and {max}"),
            Self::RangeOrDefault { min, max } => write!(f, "between {min} and {max}, or -1"),
            Self::Fraction { min, max } => write!(f, "between {min} and {max}"),
            Self::OneOf(["", text]) => write!(f, "empty or {text}"),
            Self::OneOf(texts) => write!(f, "one of {}", texts.join(", ")),
            Self::OneOfIgnoreCase(texts) => {
                write!(f, "one of {} (case-insensitive)", texts.join(", "))
            }
            Self::SomeOf(allowed) => write!(f, "a list of {}, each once", allowed.join(", ")),
            Self::AtLeastOneOf(allowed) => {
                write!(f, "a list of at least one of {}, each once", allowed.join(", "))
            }
            Self::NonEmpty => f.write_str("a non-empty string"),
            Self::ThrottledReplicas => f.write_str("* or partition:broker,partition:broker,…"),
            Self::OffsetReset => f.write_str("latest, earliest or by_duration:<ISO 8601>"),
            Self::Machines => f.write_str("id+id,id+id,… with each broker id at most once"),
            Self::AddressLimits => {
                f.write_str("address:count,address:count,… with IP addresses, not host names")
            }
        }
    }
}

fn some_of(allowed: &[&str], items: &[String]) -> bool {
    items.iter().all(|item| allowed.contains(&item.as_str()))
}

fn throttled_replicas(items: &[String]) -> bool {
    if items == ["*"] {
        return true;
    }
    items.iter().all(|item| {
        let digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
        item.split_once(':').is_some_and(|(partition, broker)| digits(partition) && digits(broker))
    })
}
