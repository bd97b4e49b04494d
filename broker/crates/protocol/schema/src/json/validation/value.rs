//! A read-only JSON tree that borrows from the record. Small objects take a tenth of the memory
//! of `serde_json`'s.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};

use crate::json::graph::Type;

pub(super) type Members<'a> = [(Cow<'a, str>, Value<'a>)];

pub(super) enum Value<'a> {
    Null,
    Bool(bool),
    /// The nearest double, and what rounding removed from a 64-bit integer.
    Number(f64, i16),
    String(Cow<'a, str>),
    Array(Box<[Self]>),
    /// Sorted by name. Of repeated members, the last one counts.
    Object(Box<Members<'a>>),
}

impl<'a> Value<'a> {
    pub(super) fn kind(&self) -> Type {
        match self {
            Self::Null => Type::Null,
            Self::Bool(_) => Type::Boolean,
            Self::Number(..) => Type::Number,
            Self::String(_) => Type::String,
            Self::Array(_) => Type::Array,
            Self::Object(_) => Type::Object,
        }
    }

    pub(super) fn as_f64(&self) -> Option<f64> {
        if let Self::Number(number, _) = self { Some(*number) } else { None }
    }

    pub(super) fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub(super) fn items(&self) -> &[Self] {
        if let Self::Array(items) = self { items } else { &[] }
    }

    pub(super) fn members(&self) -> &Members<'a> {
        if let Self::Object(members) = self { members } else { &[] }
    }

    pub(super) fn child_count(&self) -> usize {
        self.items().len() + self.members().len()
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.members().binary_search_by(|it| compare(&it.0, name)).is_ok()
    }

    fn integer(exact: i128) -> Self {
        Self::Number(exact as f64, (exact - exact as f64 as i128) as i16)
    }
}

impl<'a> Deserialize<'a> for Value<'a> {
    fn deserialize<D: Deserializer<'a>>(input: D) -> Result<Self, D::Error> {
        input.deserialize_any(Builder)
    }
}

/// Orders names like `str`. Most differ early, where a call to `memcmp` would cost more.
fn compare(a: &str, b: &str) -> Ordering {
    a.bytes().cmp(b.bytes())
}

struct Builder;

impl<'a> Visitor<'a> for Builder {
    type Value = Value<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value<'a>, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<Value<'a>, E> {
        Ok(Value::Bool(flag))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value<'a>, E> {
        Ok(Value::integer(number.into()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value<'a>, E> {
        Ok(Value::integer(number.into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value<'a>, E> {
        // Adding zero removes the sign of -0.
        Ok(Value::Number(number + 0.0, 0))
    }

    fn visit_borrowed_str<E>(self, text: &'a str) -> Result<Value<'a>, E> {
        Ok(Value::String(text.into()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value<'a>, E> {
        Ok(Value::String(text.to_owned().into()))
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut input: A) -> Result<Value<'a>, A::Error> {
        let items = std::iter::from_fn(|| input.next_element().transpose());
        items.collect::<Result<_, _>>().map(Value::Array)
    }

    fn visit_map<A: MapAccess<'a>>(self, mut input: A) -> Result<Value<'a>, A::Error> {
        let mut members = Vec::new();
        while let Some((Value::String(name), value)) = input.next_entry()? {
            members.push((name, value));
        }
        members.sort_by(|a, b| compare(&a.0, &b.0));
        members.dedup_by(|later, kept| {
            let is_repeated = compare(&later.0, &kept.0).is_eq();
            if is_repeated {
                std::mem::swap(later, kept);
            }
            is_repeated
        });
        Ok(Value::Object(members.into()))
    }
}
