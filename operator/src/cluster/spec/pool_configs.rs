//! Which broker configs may differ between pools.

use std::collections::BTreeMap;

use barnabas_crds::config::Configs;
use barnabas_crds::config::broker::{CONFIGS, accepts};
use barnabas_crds::config::dynamic::{is_cluster_only, is_dynamic, overriding_synonyms};

/// Name prefixes of the configs on which all nodes must agree, because they decide which records
/// are kept or who has access. A rollback of a pool could otherwise undo them.
const UNIFORM: &[&str] = &[
    "barnabas.",
    "connections.max.reauth.",
    "delete.topic.",
    "http.api.",
    "log.cleanup.",
    "log.retention.",
    "offsets.",
    "ssl.",
    "transaction.state.",
];

/// Returns the first config that a pool cannot set, and the rest of a sentence about it.
pub(super) fn find_invalid<'a>(
    pool: &'a Configs,
    shared: &BTreeMap<String, String>,
) -> Option<(&'a str, &'static str)> {
    pool.iter().find_map(|(name, value)| {
        let why = if !CONFIGS.iter().any(|(known, _)| known == name) {
            "is unknown or managed by the operator: correct or remove it"
        } else if is_cluster_only(name) || UNIFORM.iter().any(|it| name.starts_with(it)) {
            "must be the same on all nodes: move it to spec.config"
        } else if is_dynamic(name) && shared.contains_key(name)
            || overriding_synonyms(name).into_iter().any(|it| shared.contains_key(it))
        {
            "would lose to the cluster-wide value: remove it from spec.config"
        } else if !accepts(name, &value.to_string()) {
            "has an invalid value: correct or remove it"
        } else {
            return None;
        };
        Some((name.as_str(), why))
    })
}

#[cfg(test)]
mod tests {
    use barnabas_crds::config::ConfigValue;

    use super::*;

    #[test]
    fn accepts_only_node_local_configs() {
        let shared = [("message.max.bytes".to_owned(), "1".to_owned())].into();
        let is_valid = |name: &str| {
            find_invalid(&[(name.to_owned(), ConfigValue::Number(1 << 20))].into(), &shared)
                .is_none()
        };
        assert!(is_valid("log.segment.bytes") && is_valid("num.replica.fetchers"));
        for name in [
            "typo",
            "compression.type",
            "super.users",
            "log.retention.ms",
            "min.insync.replicas",
            "message.max.bytes",
        ] {
            assert!(!is_valid(name), "{name}");
        }
    }
}
