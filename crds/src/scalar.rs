//! Deserializes untyped fields without keeping lists and objects.
//!
//! The API server accepts any JSON in such a field. As a `Value`, a deeply nested one would exceed
//! the parser's recursion limit and fail the whole list, and a long one would take many times its
//! size in memory.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// Deserializes a map. Lists and objects among its values become empty ones.
pub(crate) fn scalars<'de, D: Deserializer<'de>>(
    given: D,
) -> Result<BTreeMap<String, Value>, D::Error> {
    let map = BTreeMap::<String, Scalar>::deserialize(given)?;
    Ok(map.into_iter().map(|(name, Scalar(value))| (name, value)).collect())
}

struct Scalar(Value);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(given: D) -> Result<Self, D::Error> {
        given.deserialize_any(ScalarVisitor).map(Self)
    }
}

struct ScalarVisitor;

impl<'de> Visitor<'de> for ScalarVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Value, A::Error> {
        IgnoredAny.visit_seq(items).map(|_| Value::Array(Vec::new()))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Value, A::Error> {
        IgnoredAny.visit_map(entries).map(|_| Value::Object(serde_json::Map::new()))
    }
}

#[cfg(test)]
mod tests {
    use kube::core::{ObjectList, WatchEvent};
    use serde_json::json;

    use crate::{KafkaConnect, KafkaConnector, KafkaMirror};

    #[test]
    fn reads_resources_with_deeply_nested_values() {
        let deep = format!("{}{}", "[".repeat(5000), "]".repeat(5000));
        let config = json!({"deep": "DEEP", "on": true, "ratio": 0.5, "n": -1, "text": "a"});
        let object = json!({"metadata": {}, "spec": {
            "clusterRef": {"name": "a"}, "connectRef": {"name": "a"}, "class": "a", "topics": [],
            "source": {"bootstrapServers": "a:1"}, "resources": {"limits": {"cpu": "DEEP"}},
            "config": config, "mirrorMaker": {"sourceConfig": config, "checkpointConfig": config},
        }});
        let object = object.to_string().replace("\"DEEP\"", &deep);
        let event = format!(r#"{{"type": "ADDED", "object": {object}}}"#);
        let list = format!(r#"{{"metadata": {{}}, "items": [{object}]}}"#);
        serde_json::from_str::<WatchEvent<KafkaConnect>>(&event).unwrap();
        serde_json::from_str::<WatchEvent<KafkaMirror>>(&event).unwrap();
        let list: ObjectList<KafkaConnector> = serde_json::from_str(&list).unwrap();
        let expected = json!({"deep": [], "on": true, "ratio": 0.5, "n": -1, "text": "a"});
        assert_eq!(json!(list.items[0].spec.config), expected);
    }
}
