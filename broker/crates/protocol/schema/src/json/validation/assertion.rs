//! Keywords without subschemas, prepared for evaluation.

use std::cmp::Ordering::{self, Greater, Less};

use serde::Deserialize;

use super::formats;
use super::value::Value;
use crate::json::decimal::Decimal;
use crate::json::graph::{Node, Type};
use crate::memory;
use crate::tree::Json;

const PLACES_MAX: i32 = 12;

pub(super) enum Assertion {
    /// Sorted [keys](key), and the length of the longest.
    Among(Vec<Vec<u8>>, usize),
    /// A limit on the number, length or size of values of one type.
    Bound {
        of: Type,
        limit: f64,
        beyond: Ordering,
        is_exclusive: bool,
    },
    /// A divisor with a finite binary representation.
    Multiple(f64),
    /// Stands in for any other divisor.
    Places(i32),
    Format(usize),
    Pattern,
    Unique,
    Required,
    DependentRequired,
}

impl Assertion {
    /// `None` if the keyword is not checked, or only modifies another.
    pub(super) fn new(node: &Node, keyword: &str, value: &Json) -> Option<Self> {
        let bound = |of, beyond, is_exclusive| {
            Some(Self::Bound { of, limit: convert(value).as_f64()?, beyond, is_exclusive })
        };
        match keyword {
            "const" => Some(Self::among(std::slice::from_ref(value))),
            "enum" => value.as_array().map(Self::among),
            "minimum" => bound(Type::Number, Less, node.is_set("exclusiveMinimum")),
            "maximum" => bound(Type::Number, Greater, node.is_set("exclusiveMaximum")),
            "exclusiveMinimum" => bound(Type::Number, Less, true),
            "exclusiveMaximum" => bound(Type::Number, Greater, true),
            "minLength" => bound(Type::String, Less, false),
            "maxLength" => bound(Type::String, Greater, false),
            "minItems" => bound(Type::Array, Less, false),
            "maxItems" => bound(Type::Array, Greater, false),
            "minProperties" => bound(Type::Object, Less, false),
            "maxProperties" => bound(Type::Object, Greater, false),
            "multipleOf" if divisor(node)?.is_binary() => {
                convert(value).as_f64().map(Self::Multiple)
            }
            "multipleOf" => places(divisor(node)?).map(Self::Places),
            "format" => {
                formats::CHECKED.iter().position(|it| Some(*it) == value.as_str()).map(Self::Format)
            }
            "pattern" => Some(Self::Pattern),
            "uniqueItems" => value.as_bool()?.then_some(Self::Unique),
            "required" => Some(Self::Required),
            "dependentRequired" => Some(Self::DependentRequired),
            _ => None,
        }
    }

    pub(super) fn retained_bytes(&self) -> usize {
        let Self::Among(keys, _) = self else { return 0 };
        memory::list(keys, |key| memory::block(key.capacity()))
    }

    fn among(values: &[Json]) -> Self {
        let values = values.iter().filter_map(|it| Value::deserialize(convert(it)).ok());
        let mut keys = Vec::from_iter(values.filter_map(|it| key(&it, usize::MAX)));
        keys.sort_unstable();
        let longest = keys.iter().map(Vec::len).max().unwrap_or(0);
        Self::Among(keys, longest)
    }
}

/// Whether the subschema's `multipleOf`, if any, is fully checked.
pub(super) fn has_exact_divisor(node: &Node) -> bool {
    divisor(node).is_none_or(|it| it.is_binary() || it.digits == 1 && places(it).is_some())
}

/// Bytes that are equal for equal values, such as 1 and 1.0. May give up beyond `bytes_max`.
pub(super) fn key(value: &Value<'_>, bytes_max: usize) -> Option<Vec<u8>> {
    let mut key = Vec::with_capacity(24);
    append_key(value, &mut key, bytes_max).map(|()| key)
}

fn append_key(value: &Value<'_>, key: &mut Vec<u8>, bytes_max: usize) -> Option<()> {
    let append_length = |length: usize, key: &mut Vec<u8>| {
        (key.len() + length <= bytes_max).then(|| key.extend((length as u32).to_le_bytes()))
    };
    let append_text = |text: &str, key: &mut Vec<u8>| {
        append_length(text.len(), key).map(|()| key.extend(text.as_bytes()))
    };
    key.push(value.kind() as u8);
    match value {
        Value::Null => {}
        Value::Bool(flag) => key.push((*flag).into()),
        Value::Number(double, rest) => {
            key.extend(double.to_le_bytes());
            key.extend(rest.to_le_bytes());
        }
        Value::String(text) => append_text(text, key)?,
        Value::Array(items) => {
            append_length(items.len(), key)?;
            items.iter().try_for_each(|item| append_key(item, key, bytes_max))?;
        }
        Value::Object(members) => {
            append_length(members.len(), key)?;
            for (name, member) in members {
                append_text(name, key)?;
                append_key(member, key, bytes_max)?;
            }
        }
    }
    Some(())
}

/// The parser of the records also parses the schema's numbers, so that both are rounded alike.
fn convert(value: &Json) -> serde_json::Value {
    serde_json::from_str(&value.to_string()).unwrap_or_else(|_| value.to_value())
}

fn divisor(node: &Node) -> Option<Decimal> {
    Decimal::new(node.number("multipleOf")?.as_f64()).filter(|it| it.digits != 0)
}

fn places(divisor: Decimal) -> Option<i32> {
    Some(-divisor.exponent).filter(|it| *it <= PLACES_MAX)
}
