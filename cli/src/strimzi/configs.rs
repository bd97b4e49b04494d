//! Converts broker and topic configs. No I/O.

use barnabas_crds::config::definition::ValueType;
use barnabas_metadata::config::{DURABLE_ACKS, LOG_DURABLE_ACKS};
use serde_json::{Map, Value, json};

use super::numbers::quoted_integer;
use super::object::Object;

/// Enumerated configs for which the CRDs accept fewer values than Apache Kafka.
const LIMITED: [&str; 4] = [
    "group.consumer.assignors",
    "group.coordinator.rebalance.protocols",
    "replica.selector.class",
    PROTOCOLS,
];
const PROTOCOLS: &str = "ssl.enabled.protocols";
const CIPHER_SUITES: &str = "ssl.cipher.suites";
/// Minimum segment size in bytes. Kafka allowed smaller segments before 4.0.
const SEGMENT_MIN: i64 = 1 << 20;

/// Converts the configs at `path` that are in `supported`, and reports the others.
pub(crate) fn configs(object: &mut Object, path: &str, supported: &[(&str, ValueType)]) -> Value {
    let Value::Object(given) = object.take(path) else { return Value::Null };
    let mut converted = Map::new();
    for (name, value) in given {
        let value = match value {
            Value::Null => continue,
            Value::Array(items) => json!(items.iter().map(text).collect::<Vec<_>>().join(",")),
            Value::String(given) => canonical(given.trim()),
            value if value.is_i64() => value,
            value => json!(text(&value)),
        };
        let Some((_, kind)) = supported.iter().find(|(key, _)| *key == name) else {
            // The value may be a password.
            let text = "left out: this config is unsupported or managed by the operator";
            object.note(&format!("{path}/{name}"), &Value::Null, text);
            continue;
        };
        if let Some(reason) = rejection(&name, *kind, &value) {
            object.note(&format!("{path}/{name}"), &value, &reason);
        } else {
            converted.insert(name, value);
        }
    }
    if !has_usable_suite(&converted) {
        let value = converted.remove(CIPHER_SUITES).unwrap_or_default();
        let text = "left out: the operator's certificates need a TLS 1.3 suite, or ECDHE_ECDSA \
                    with GCM or CHACHA20 for TLS 1.2";
        object.note(&format!("{path}/{CIPHER_SUITES}"), &value, text);
    }
    if converted.is_empty() { Value::Null } else { Value::Object(converted) }
}

/// Normalizes a string value to the form that the CRDs accept. Kafka's booleans are
/// case-insensitive.
fn canonical(given: &str) -> Value {
    let boolean = ["true", "false"].into_iter().find(|word| word.eq_ignore_ascii_case(given));
    quoted_integer(given).map_or_else(|| json!(boolean.unwrap_or(given)), Value::from)
}

/// Whether clients could connect with these cipher suites. Strimzi's certificates have RSA keys,
/// and the operator's have ECDSA keys.
fn has_usable_suite(configs: &Map<String, Value>) -> bool {
    let Some(suites) = configs.get(CIPHER_SUITES) else { return true };
    let offers = |version: &str| configs.get(PROTOCOLS).is_none_or(|it| text(it).contains(version));
    let is_usable = |suite: &str| {
        let is_aead = suite.contains("_GCM_") || suite.contains("_CHACHA20_");
        let fits = if suite.contains("_WITH_") {
            suite.starts_with("TLS_ECDHE_ECDSA_WITH_") && offers("TLSv1.2")
        } else {
            suite.starts_with("TLS_") && offers("TLSv1.3")
        };
        is_aead && fits
    };
    text(suites).split(',').map(str::trim).any(is_usable)
}

/// Formats a value as Kafka reads it.
fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Parses a config value as an integer.
pub(super) fn integer(value: &Value) -> Option<i64> {
    text(value).parse().ok()
}

/// Explains why `value` is not supported for a known config, or returns `None` if it is.
fn rejection(name: &str, kind: ValueType, value: &Value) -> Option<String> {
    if [DURABLE_ACKS, LOG_DURABLE_ACKS].contains(&name) {
        return Some("left out: set it yourself to opt out of durable acknowledgements".to_owned());
    }
    let is_segment = ["segment.bytes", "log.segment.bytes"].contains(&name);
    if is_segment && integer(value).is_some_and(|bytes| bytes < SEGMENT_MIN) {
        return Some(format!("left out: must be at least {SEGMENT_MIN}"));
    }
    let values = match &kind {
        ValueType::Only(default) => std::slice::from_ref(default),
        ValueType::OneOf(values) if LIMITED.contains(&name) => values,
        _ => return None,
    };
    let is_possible = values.contains(&text(value).as_str());
    (!is_possible).then(|| format!("left out: must be {:?}", values.join(" or ")))
}

#[cfg(test)]
mod tests {
    use barnabas_crds::config::{broker, topic};

    use super::*;
    use crate::strimzi::object::Notes;

    #[test]
    fn drops_unsupported_values_of_limited_configs() {
        for name in LIMITED.into_iter().chain(["group.share.assignors"]) {
            let (_, kind) = broker::CONFIGS.iter().find(|(key, _)| *key == name).unwrap();
            assert!(rejection(name, *kind, &json!("com.example.Custom")).is_some(), "{name}");
        }
    }

    #[test]
    fn drops_unusable_cipher_suites() {
        let cases = [
            ("TLSv1.2", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", false),
            ("TLSv1.2", "TLS_AES_256_GCM_SHA384", false),
            ("TLSv1.2", "TLS_AES_256_GCM_SHA384, TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", true),
            ("TLSv1.3", "TLS_AES_256_GCM_SHA384", true),
        ];
        for (protocols, suites, is_kept) in cases {
            let given = json!({PROTOCOLS: protocols, CIPHER_SUITES: suites});
            let found =
                configs(&mut Object::read(json!({"config": given})), "/config", &broker::CONFIGS);
            assert_eq!(found[PROTOCOLS], protocols);
            assert_eq!(found[CIPHER_SUITES] == suites, is_kept, "{protocols} {suites}");
        }
    }

    #[test]
    fn converts_values_to_integers_or_strings() {
        let given = json!({
            "cleanup.policy": ["compact", "delete"],
            "min.cleanable.dirty.ratio": 0.1,
            "preallocate": true,
            "remote.storage.enable": true,
            "retention.ms": 7_200_000,
            "rsm.config.storage.aws.secret.access.key": "hidden",
            "segment.bytes": "16384",
            "unclean.leader.election.enable": false,
        });
        let mut topic = Object::read(json!({"kind": "KafkaTopic", "config": given}));
        let expected = json!({
            "cleanup.policy": "compact,delete",
            "min.cleanable.dirty.ratio": "0.1",
            "remote.storage.enable": "true",
            "retention.ms": 7_200_000,
            "unclean.leader.election.enable": "false",
        });
        assert_eq!(configs(&mut topic, "/config", topic::CONFIGS), expected);
        let mut notes = Notes::default();
        topic.finish(&mut notes);
        let lines = notes.lines();
        let rejected =
            ["preallocate=\"true\"", "rsm.config.storage.aws.secret.access.key:", "segment.bytes="];
        for rejected in rejected {
            let count = lines.iter().filter(|line| line.contains(rejected)).count();
            assert_eq!(count, 1, "{rejected}: {lines:?}");
        }
        assert!(!lines.iter().any(|line| line.contains("hidden")), "{lines:?}");
    }
}
