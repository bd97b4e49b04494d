//! Conversions between [`Json`], Rust values and `serde_json`.

use serde::{Serialize, Serializer};
use serde_json::Value;

use super::{Json, Number};

impl Json {
    /// Converts to `serde_json`, which sorts members and rounds numbers to 64 bits.
    pub fn to_value(&self) -> Value {
        serde_json::to_value(self).unwrap_or_default()
    }
}

/// Keeps the order of members, but rounds numbers to 64 bits. `Display` is exact.
impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(value) => serializer.serialize_bool(*value),
            Self::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(value), _) => serializer.serialize_i64(value),
                (_, Some(value)) => serializer.serialize_u64(value),
                _ => serializer.serialize_f64(number.as_f64().clamp(f64::MIN, f64::MAX)),
            },
            Self::String(text) | Self::Escaped(text) => serializer.serialize_str(text),
            Self::Array(items) => serializer.collect_seq(items),
            Self::Object(members) => serializer.collect_map(members),
        }
    }
}

impl From<Value> for Json {
    fn from(value: Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(value) => Self::Bool(value),
            Value::Number(number) => Self::Number(Number(number.to_string().into())),
            Value::String(text) => Self::String(text),
            Value::Array(items) => Self::Array(items.into_iter().map(Self::from).collect()),
            Value::Object(members) => Self::object(members.into_iter().map(|(k, v)| (k, v.into()))),
        }
    }
}

impl From<bool> for Json {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl From<&str> for Json {
    fn from(text: &str) -> Self {
        Self::String(text.to_owned())
    }
}

impl From<String> for Json {
    fn from(text: String) -> Self {
        Self::String(text)
    }
}

impl<T: Into<Json>> From<Option<T>> for Json {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

macro_rules! from_integers {
    ($($type:ty),*) => {$(
        impl From<$type> for Json {
            fn from(value: $type) -> Self {
                Self::Number(Number(value.to_string().into()))
            }
        }
    )*};
}
from_integers!(i32, i64, u32, u64, usize);

macro_rules! from_floats {
    ($($type:ty),*) => {$(
        /// Non-finite values become the strings `NaN`, `Infinity` and `-Infinity`.
        impl From<$type> for Json {
            fn from(value: $type) -> Self {
                if value.is_finite() {
                    Self::Number(Number(format!("{value:?}").into()))
                } else if value.is_nan() {
                    "NaN".into()
                } else {
                    Self::from(if value > 0.0 { "Infinity" } else { "-Infinity" })
                }
            }
        }
    )*};
}
from_floats!(f32, f64);
