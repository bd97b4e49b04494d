//! A JSON tree that keeps the order of members and the exact text of numbers.
//!
//! `serde_json` can do both, but only through features that would change its behaviour for every
//! crate in the build.

mod compact;
mod convert;
mod number;
mod parse;
mod print;
#[cfg(test)]
mod tests;

pub use number::{FloatStyle, Number};
pub use parse::JsonError;
pub(crate) use parse::{Parser, Token};
pub(crate) use print::write_escaped;

/// The members of an object in document order. Equality ignores the order.
pub type Object = indexmap::IndexMap<String, Json>;

/// A JSON value. `Display` prints compact JSON, with numbers as they were written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Json {
    /// `null`.
    #[default]
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number of any size and precision.
    Number(Number),
    /// A string.
    String(String),
    /// A string with escapes that no JSON library writes by itself, which tell a decimal's bytes
    /// from text. Only [`Json::from_input`] and decoding create it, and only `{:#}` keeps them.
    Escaped(String),
    /// An array.
    Array(Vec<Json>),
    /// An object.
    Object(Object),
}

impl Json {
    /// Builds an object with `members` in the given order.
    pub fn object<K: Into<String>>(members: impl IntoIterator<Item = (K, Self)>) -> Self {
        Self::Object(members.into_iter().map(|(key, value)| (key.into(), value)).collect())
    }

    /// The member `key`, if this is an object that has it.
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.as_object()?.get(key)
    }

    /// Whether this is `null`.
    pub fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// The value, if this is a boolean.
    pub fn as_bool(&self) -> Option<bool> {
        if let Self::Bool(value) = self { Some(*value) } else { None }
    }

    /// The value, if this is a number.
    pub fn as_number(&self) -> Option<&Number> {
        if let Self::Number(number) = self { Some(number) } else { None }
    }

    /// The value, if this is an integer in range, written without fraction or exponent.
    pub fn as_i64(&self) -> Option<i64> {
        self.as_number()?.as_i64()
    }

    /// The text, if this is a string.
    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(text) | Self::Escaped(text) = self { Some(text) } else { None }
    }

    /// The items, if this is an array.
    pub fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(items) = self { Some(items) } else { None }
    }

    /// The members, if this is an object.
    pub fn as_object(&self) -> Option<&Object> {
        if let Self::Object(members) = self { Some(members) } else { None }
    }

    /// The JSON type, such as `object`.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Bool(_) => "boolean",
            Self::Number(_) => "number",
            Self::String(_) | Self::Escaped(_) => "string",
            Self::Array(_) => "array",
            Self::Object(_) => "object",
        }
    }

    /// Sorts the members of all objects in Java's string order, by UTF-16 code unit.
    pub fn sort_keys(&mut self) {
        match self {
            Self::Array(items) => items.iter_mut().for_each(Self::sort_keys),
            Self::Object(members) => {
                members.sort_by(|a, _, b, _| a.encode_utf16().cmp(b.encode_utf16()));
                members.values_mut().for_each(Self::sort_keys);
            }
            _ => {}
        }
    }
}
