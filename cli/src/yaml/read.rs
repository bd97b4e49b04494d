//! Deserializes YAML into JSON values, with the booleans, numbers and merge keys of YAML 1.1.

use std::fmt;

use serde::de::{DeserializeSeed, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde_json::{Map, Number, Value};

const MERGE_KEY: &str = "<<";

/// Parses all documents in `source`. An empty document is null.
pub(crate) fn documents(source: &str) -> Result<Vec<Value>, serde_yaml::Error> {
    let documents = serde_yaml::Deserializer::from_str(source);
    documents.map(|document| JsonVisitor { source }.deserialize(document)).collect()
}

/// Parses a YAML 1.1 boolean.
pub(super) fn boolean(scalar: &str) -> Option<bool> {
    let is_any = |words: [&str; 4]| words.iter().any(|word| word.eq_ignore_ascii_case(scalar));
    let is_true = is_any(["true", "yes", "on", "y"]);
    (is_true || is_any(["false", "no", "off", "n"])).then_some(is_true)
}

/// Parses a decimal number that may contain underscores or leading zeros.
fn number(scalar: &str) -> Option<Number> {
    if scalar.starts_with('_') {
        return None;
    }
    let digits = scalar.replace('_', "");
    digits.parse::<i64>().ok().map(Number::from).or_else(|| Number::from_f64(digits.parse().ok()?))
}

#[derive(Clone, Copy)]
struct JsonVisitor<'de> {
    source: &'de str,
}

impl JsonVisitor<'_> {
    /// Whether `scalar`, a slice of the source, is neither quoted nor tagged as a string.
    /// `serde_yaml` does not expose the style of a scalar, so this checks the preceding text.
    fn is_plain(self, scalar: &str) -> bool {
        let offset = scalar.as_ptr().addr().wrapping_sub(self.source.as_ptr().addr());
        self.source.get(..offset).is_some_and(|before| {
            !before.ends_with(['"', '\'']) && !before.trim_end().ends_with("!!str")
        })
    }
}

impl<'de> DeserializeSeed<'de> for JsonVisitor<'de> {
    type Value = Value;

    fn deserialize<D: serde::Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

macro_rules! visit_primitives {
    ($($method:ident($type:ty)),*) => {
        $(fn $method<E: Error>(self, value: $type) -> Result<Value, E> {
            Ok(value.into())
        })*
    };
}

impl<'de> Visitor<'de> for JsonVisitor<'de> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value that JSON can represent")
    }

    visit_primitives!(visit_bool(bool), visit_i64(i64), visit_u64(u64));
    visit_primitives!(visit_f64(f64), visit_str(&str));

    fn visit_i128<E: Error>(self, value: i128) -> Result<Value, E> {
        self.visit_f64(value as f64)
    }

    fn visit_u128<E: Error>(self, value: u128) -> Result<Value, E> {
        self.visit_f64(value as f64)
    }

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_borrowed_str<E: Error>(self, scalar: &'de str) -> Result<Value, E> {
        let typed = boolean(scalar).map(Value::Bool).or_else(|| number(scalar).map(Value::Number));
        Ok(typed.filter(|_| self.is_plain(scalar)).unwrap_or_else(|| scalar.into()))
    }

    /// Represents a value with a custom tag as `{tag: value}`.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<Value, A::Error> {
        let (tag, content) = tagged.variant::<String>()?;
        Ok(Value::from_iter([(tag, content.newtype_variant_seed(self)?)]))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        std::iter::from_fn(|| items.next_element_seed(self).transpose()).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let (mut fields, mut merged) = (Map::new(), Vec::new());
        while let Some(key) = entries.next_key::<String>()? {
            if fields.contains_key(&key) {
                return Err(Error::custom(format!("duplicate key {key:?}")));
            }
            match (key.as_str(), entries.next_value_seed(self)?) {
                (MERGE_KEY, Value::Null) => {}
                (MERGE_KEY, Value::Array(mappings)) => merged.extend(mappings),
                (MERGE_KEY, mapping) => merged.push(mapping),
                (_, value) => fields.extend([(key, value)]),
            }
        }
        for mapping in merged {
            let Value::Object(defaults) = mapping else {
                return Err(Error::custom("the value of a merge key must be a mapping"));
            };
            for (key, value) in defaults {
                fields.entry(key).or_insert(value);
            }
        }
        Ok(Value::Object(fields))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn infers_types_only_for_unquoted_scalars() {
        let yaml = "é: [yes, Off, 1_000, 1.2.3, _1]\r\n1: ['yes', \"n\", '1_000', !!str on]\r\n";
        let expected =
            json!({"é": [true, false, 1000, "1.2.3", "_1"], "1": ["yes", "n", "1_000", "on"]});
        let twice = documents(&format!("{yaml}---\n{yaml}")).unwrap();
        assert_eq!(twice, [expected.clone(), expected]);
    }

    #[test]
    fn resolves_anchors_and_nested_merge_keys() {
        let yaml = "a: &a {p: on, q: 1}\nb: &b {<<: *a, q: 2}\nc: {r: 3, <<: [*b, {q: 4, r: 4}]}";
        assert_eq!(documents(yaml).unwrap()[0]["c"], json!({"p": true, "q": 2, "r": 3}));
    }

    #[test]
    fn rejects_duplicate_keys_and_invalid_references() {
        for yaml in ["a: 1\na: 2", "<<: 1", "a: *b", "a: &a [*a]"] {
            assert!(documents(yaml).is_err(), "{yaml}");
        }
    }
}
