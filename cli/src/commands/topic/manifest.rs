//! `barnabas topic create --yaml`.

use barnabas_ui::manifest::check_topic_name;
use serde_json::{Map, Value, json};

use super::Create;
use crate::error::{Error, Result};
use crate::kubernetes::manifest::{ManifestCluster, document};
use crate::output::Report;

impl Create {
    /// Renders a KafkaTopic manifest for each topic.
    pub(crate) fn manifests(&self, manifest_cluster: ManifestCluster<'_>) -> Result<Report> {
        let documents = self.topics.iter().map(|name| {
            check_topic_name(name).map_err(Error::Usage)?;
            document(manifest_cluster, "KafkaTopic", "topicName", name, self.spec())
        });
        let documents: Vec<String> = documents.collect::<Result<_>>()?;
        Ok(Report::default().with_text(documents.join("---\n")))
    }

    /// Omits negative counts, which select the broker's defaults.
    fn spec(&self) -> Value {
        let mut spec = Map::new();
        if self.partitions >= 0 {
            spec.insert("partitions".to_owned(), json!(self.partitions));
        }
        if self.replicas >= 0 {
            spec.insert("replicas".to_owned(), json!(self.replicas));
        }
        if !self.set.is_empty() {
            let configs = self.set.iter().map(|(name, value)| (name.clone(), json!(value)));
            spec.insert("config".to_owned(), Value::Object(configs.collect()));
        }
        Value::Object(spec)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    fn printed(topics: &[&str]) -> Result<String> {
        let create = Create {
            topics: topics.iter().map(|name| (*name).to_owned()).collect(),
            partitions: 3,
            replicas: -1,
            set: vec![("retention.ms".to_owned(), "60000".to_owned())],
            if_not_exists: false,
            dry_run: false,
            yaml: true,
        };
        let report = create.manifests(ManifestCluster { cluster: "events", namespace: None })?;
        Ok(report.render(Format::Table))
    }

    #[test]
    fn renders_kafka_topic_manifests() {
        let expected = "apiVersion: kafka.barnabas.dev/v1alpha1\n\
                        kind: KafkaTopic\n\
                        metadata:\n  \
                          name: orders\n\
                        spec:\n  \
                          clusterRef:\n    \
                            name: events\n  \
                          config:\n    \
                            retention.ms: \"60000\"\n  \
                          partitions: 3\n";
        assert_eq!(printed(&["orders"]).unwrap(), expected);
        assert_eq!(printed(&["orders", "a"]).unwrap().matches("\n---\n").count(), 1);
    }

    #[test]
    fn rejects_invalid_topic_names() {
        for name in ["", ".", "..", "__consumer_offsets", "a b", &"a".repeat(250)] {
            assert_eq!(printed(&[name]).unwrap_err().exit_code(), 2, "{name}");
        }
    }
}
