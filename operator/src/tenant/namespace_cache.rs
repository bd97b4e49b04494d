//! Cached namespace metadata.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

/// Maximum length of a namespace name.
const NAME_MAX: usize = 63;

/// Namespace lookups by name. `None` means that the namespace does not exist.
pub(super) type NamespaceMap = BTreeMap<String, Option<NamespaceInfo>>;

/// The namespace metadata that grants depend on.
#[derive(Clone, Debug, Default)]
pub(super) struct NamespaceInfo {
    pub labels: BTreeMap<String, String>,
    pub created: Option<Time>,
}

impl From<Namespace> for NamespaceInfo {
    fn from(namespace: Namespace) -> Self {
        let metadata = namespace.metadata;
        Self { labels: metadata.labels.unwrap_or_default(), created: metadata.creation_timestamp }
    }
}

/// Whether a namespace can have this name (an RFC 1123 label).
#[must_use]
pub(super) fn is_namespace_name(name: &str) -> bool {
    (1..=NAME_MAX).contains(&name.len())
        && name.trim_matches('-') == name
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}

#[cfg(test)]
pub(super) mod tests {
    use jiff::Timestamp;

    use super::*;

    /// Namespaces of the team `shop` that were created in this order.
    pub(in super::super) fn directory(names: &[&str]) -> NamespaceMap {
        let all = (0_i64..).zip(names).map(|(second, name)| {
            let labels = [("team", "shop"), ("kubernetes.io/metadata.name", *name)];
            let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
            let created = Some(Time(Timestamp::from_second(second).unwrap()));
            ((*name).to_owned(), Some(NamespaceInfo { labels, created }))
        });
        all.collect()
    }
}
