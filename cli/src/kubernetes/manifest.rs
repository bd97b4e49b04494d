//! Generates the custom resources that are equivalent to CLI commands. No I/O.

use barnabas_ui::manifest::{API_VERSION, check_name, resource_name};
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::yaml;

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
    field: &str,
    name: &str,
    mut spec: Value,
) -> Result<String> {
    check_name(kind, name).map_err(Error::Usage)?;
    let resource = resource_name(name);
    let mut metadata = json!({"name": resource});
    if let Some(namespace) = cluster.namespace {
        metadata["namespace"] = json!(namespace);
    }
    spec["clusterRef"] = json!({"name": cluster.cluster});
    if resource != name {
        spec[field] = json!(name);
    }
    let all = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata, "spec": spec});
    Ok(yaml::text(&all))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spec_holds_kafka_name_if_it_differs() {
        let home = ManifestCluster { cluster: "events", namespace: Some("kafka") };
        let text = document(home, "KafkaUser", "userName", "Shop_App", json!({})).unwrap();
        assert!(text.contains("  userName: Shop_App\n"), "{text}");
        assert!(text.contains("  namespace: kafka\n"), "{text}");
        let text = document(home, "KafkaUser", "userName", "app", json!({})).unwrap();
        assert!(!text.contains("userName"), "{text}");
    }
}
