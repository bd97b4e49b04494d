//! Generates the custom resources that are equivalent to CLI commands. No I/O.

use barnabas_records::crc::crc32c;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::yaml;

/// Maximum length of a resource name.
const NAME_MAX: usize = 253;
/// Maximum length of the part of a name that precedes a checksum.
const STEM_MAX: usize = 200;

/// The cluster that generated resources refer to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ManifestCluster<'a> {
    /// Name of the KafkaCluster.
    pub cluster: &'a str,
    /// `None` leaves the namespace to `kubectl apply`.
    pub namespace: Option<&'a str>,
}

/// Renders the resource for a topic or user. If `name` is not a valid Kubernetes name, the resource
/// gets a derived name and `spec.<field>` holds the original.
pub(crate) fn document(
    cluster: ManifestCluster<'_>,
    kind: &str,
    (field, name): (&str, &str),
    mut spec: Value,
) -> Result<String> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || matches!(it, '.' | '_' | '-');
    if name.is_empty() || !name.chars().all(is_allowed) {
        let text = "letters, digits, '.', '_' and '-'";
        return Err(Error::Usage(format!("a {kind} name must consist of {text}: {name:?}")));
    }
    let resource = resource_name(name);
    let mut metadata = json!({"name": resource});
    if let Some(namespace) = cluster.namespace {
        metadata["namespace"] = json!(namespace);
    }
    spec["clusterRef"] = json!({"name": cluster.cluster});
    if resource != name {
        spec[field] = json!(name);
    }
    let version = "kafka.barnabas.dev/v1alpha1";
    let all = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec});
    Ok(yaml::text(&all))
}

/// Derives a valid Kubernetes name. A changed name gets a checksum, so that `a_b` and `a-b` do not
/// collide.
fn resource_name(name: &str) -> String {
    let lowercase = name.to_ascii_lowercase().replace('_', "-");
    let parts = lowercase.split('.').map(|part| part.trim_matches('-'));
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    let valid = parts.join(".");
    if valid == name && name.len() <= NAME_MAX {
        return valid;
    }
    let stem = valid.get(..STEM_MAX).unwrap_or(&valid).trim_end_matches(['.', '-']);
    let separator = if stem.is_empty() { "" } else { "-" };
    format!("{stem}{separator}{:08x}", crc32c(name.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_valid_names() {
        for name in ["orders", "a-b.c", "0", &"a".repeat(253)] {
            assert_eq!(resource_name(name), name);
        }
    }

    #[test]
    fn derived_names_are_valid_and_distinct() {
        let names = ["Orders", "a_b", "A-b", "a-B", "a..b", ".a", "a-.b", "_", &"a".repeat(255)];
        let mut seen: Vec<String> = names.iter().map(|name| resource_name(name)).collect();
        for name in &seen {
            let is_valid = |label: &str| {
                let ends = [label.chars().next(), label.chars().last()];
                ends.iter().all(|end| end.is_some_and(|end| end.is_ascii_alphanumeric()))
            };
            assert!(name.split('.').all(is_valid) && name.len() <= NAME_MAX, "{name}");
        }
        assert!(seen[1].starts_with("a-b-"), "{seen:?}");
        seen.sort();
        seen.dedup();
        assert_eq!(seen.len(), names.len());
    }

    #[test]
    fn spec_holds_kafka_name_if_it_differs() {
        let home = ManifestCluster { cluster: "events", namespace: Some("kafka") };
        let text = document(home, "KafkaUser", ("userName", "Shop_App"), json!({})).unwrap();
        assert!(text.contains("  userName: Shop_App\n"), "{text}");
        assert!(text.contains("  namespace: kafka\n"), "{text}");
        let text = document(home, "KafkaUser", ("userName", "app"), json!({})).unwrap();
        assert!(!text.contains("userName"), "{text}");
    }
}
