//! Resources that let the operator do what a command would do. Pure.

use barnabas_records::crc::crc32c;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::yaml;

/// Longest name of a resource.
const NAME_MAX: usize = 253;
/// How much of a name stays when a checksum follows it.
const STEM_MAX: usize = 200;

/// Whose resources they are.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Home<'a> {
    /// The KafkaCluster.
    pub cluster: &'a str,
    /// Its namespace, if it is not to be chosen when the resource is applied.
    pub namespace: Option<&'a str>,
}

/// A resource for something that has a name in Kafka. If Kubernetes cannot have this name, the
/// field of the spec has it.
pub(crate) fn document(
    home: Home<'_>,
    kind: &str,
    (field, name): (&str, &str),
    mut spec: Value,
) -> Result<String> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || matches!(it, '.' | '_' | '-');
    if name.is_empty() || !name.chars().all(is_allowed) {
        let text = "letters, digits, '.', '_' and '-'";
        return Err(Error::Usage(format!("the name of a {kind} can have {text}: {name:?}")));
    }
    let own = resource_name(name);
    let mut metadata = json!({"name": own});
    if let Some(namespace) = home.namespace {
        metadata["namespace"] = json!(namespace);
    }
    spec["clusterRef"] = json!({"name": home.cluster});
    if own != name {
        spec[field] = json!(name);
    }
    let version = "kafka.barnabas.dev/v1alpha1";
    let all = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec});
    Ok(yaml::text(&all))
}

/// The same name where Kubernetes can have it. Others get a checksum, so that `a_b` and `a-b` do
/// not become one resource.
fn resource_name(name: &str) -> String {
    let known = name.to_ascii_lowercase().replace('_', "-");
    let parts = known.split('.').map(|part| part.trim_matches('-'));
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
    fn names_that_kubernetes_can_have_stay() {
        for name in ["orders", "a-b.c", "0", &"a".repeat(253)] {
            assert_eq!(resource_name(name), name);
        }
    }

    #[test]
    fn other_names_become_valid_and_stay_different() {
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
    fn the_spec_has_the_name_in_kafka_where_it_is_another_one() {
        let home = Home { cluster: "events", namespace: Some("kafka") };
        let text = document(home, "KafkaUser", ("userName", "Shop_App"), json!({})).unwrap();
        assert!(text.contains("  userName: Shop_App\n"), "{text}");
        assert!(text.contains("  namespace: kafka\n"), "{text}");
        let text = document(home, "KafkaUser", ("userName", "app"), json!({})).unwrap();
        assert!(!text.contains("userName"), "{text}");
    }
}
