//! Creates a topic, or renders its KafkaTopic if the operator manages the cluster.

use std::collections::BTreeMap;

use barnabas_client::cluster::{ClientError, creatable_topic};
use serde::{Deserialize, Serialize};

use super::attempt::{Attempt, rejection};
use crate::backend::{Action, Backend, Managed};
use crate::manifest::{API_VERSION, check_topic_name, resource_name};
use crate::query::timed;
use crate::source::SourceError;

const PERMISSION: &str = "Create on the topic";
const TIMEOUT_MS: i32 = 10_000;
const CONFIGS_MAX: usize = 100;
/// The bounds of a KafkaTopic.
const PARTITIONS_MAX: i32 = 100_000;
const REPLICAS_MAX: i32 = 1_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct NewTopic {
    name: String,
    partitions: Option<i32>,
    replicas: Option<i16>,
    #[serde(default)]
    configs: BTreeMap<String, String>,
}

#[derive(Serialize)]
#[serde(untagged)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) enum TopicOutcome {
    Created {
        topic: String,
    },
    /// With the reason why the cluster has not validated it.
    Manifest {
        yaml: String,
        unvalidated: Option<String>,
    },
}

pub(crate) async fn create_topic(
    backend: &Backend,
    topic: NewTopic,
) -> Result<TopicOutcome, SourceError> {
    topic.check().map_err(SourceError::Invalid)?;
    if let Some(managed) = &backend.managed {
        // Users who commit resources often lack the Create ACL, which validation requires.
        let result = timed(topic.send(backend, true)).await;
        let unvalidated = match result.map_err(|error| rejection(&error, PERMISSION)) {
            Err(error @ SourceError::Invalid(_)) => return Err(error),
            result => result.err().map(SourceError::into_message),
        };
        return Ok(TopicOutcome::Manifest { yaml: topic.manifest(managed), unvalidated });
    }
    let attempt = Attempt::start(&*backend.host, Action::CreateTopic, &topic.name);
    if let Err(error) = Box::pin(topic.send(backend, false)).await {
        return Err(attempt.fail(&error, PERMISSION));
    }
    attempt.complete(topic.name.clone());
    // Creation has succeeded even if this wait times out.
    let _ = timed(backend.client.await_topics(std::slice::from_ref(&topic.name))).await;
    Ok(TopicOutcome::Created { topic: topic.name })
}

impl NewTopic {
    fn check(&self) -> Result<(), String> {
        for (field, count, max) in [
            ("partitions", self.partitions, PARTITIONS_MAX),
            ("replicas", self.replicas.map(i32::from), REPLICAS_MAX),
        ] {
            if count.is_some_and(|it| !(1..=max).contains(&it)) {
                return Err(format!("Specify 1 to {max} {field}, or omit the number."));
            }
        }
        if self.configs.len() > CONFIGS_MAX {
            return Err(format!("Specify at most {CONFIGS_MAX} configs."));
        }
        check_topic_name(&self.name)
    }

    async fn send(&self, backend: &Backend, validate_only: bool) -> Result<(), ClientError> {
        let client = (backend.connect)(None).with_operation_timeout_ms(TIMEOUT_MS);
        let (partitions, replicas) = (self.partitions.unwrap_or(-1), self.replicas.unwrap_or(-1));
        let topic = creatable_topic(&self.name, partitions, replicas, &self.configs);
        let result = client.create_topics(vec![topic], validate_only).await?.pop();
        let missing = || ClientError::InvalidResponse("the response omits the topic".to_owned());
        Ok(result.ok_or_else(missing)?.1.map(drop)?)
    }

    /// Only `clusterRef` has a namespace, so the resource is valid in a tenant's namespace too.
    fn manifest(&self, managed: &Managed) -> String {
        let resource = resource_name(&self.name);
        let mut lines = vec![
            format!("apiVersion: {API_VERSION}\nkind: KafkaTopic"),
            format!("metadata:\n  name: {}", quoted(&resource)),
            format!("spec:\n  clusterRef:\n    name: {}", quoted(&managed.cluster)),
            format!("    namespace: {}", quoted(&managed.namespace)),
        ];
        if resource != self.name {
            lines.push(format!("  topicName: {}", quoted(&self.name)));
        }
        lines.extend(self.partitions.map(|count| format!("  partitions: {count}")));
        lines.extend(self.replicas.map(|count| format!("  replicas: {count}")));
        if !self.configs.is_empty() {
            lines.push("  config:".to_owned());
        }
        for (name, value) in &self.configs {
            lines.push(format!("    {}: {}", quoted(name), quoted(value)));
        }
        lines.join("\n") + "\n"
    }
}

/// A scalar that YAML 1.1 and 1.2 both read as this string.
fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|it| match it {
        ' '..='~' if it != '"' && it != '\\' => it.to_string(),
        _ => format!("\\U{:08x}", u32::from(it)),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn topic(request: Value) -> NewTopic {
        serde_json::from_value(request).unwrap()
    }

    #[test]
    fn manifest_quotes_strings_and_names_cluster_namespace() {
        let managed = Managed { cluster: "on".to_owned(), namespace: "kafka".to_owned() };
        let request = json!({"name": "1e3", "partitions": 3, "configs": {"a": "\"\nb: c"}});
        let expected = r#"apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata:
  name: "1e3"
spec:
  clusterRef:
    name: "on"
    namespace: "kafka"
  partitions: 3
  config:
    "a": "\U00000022\U0000000ab: c"
"#;
        assert_eq!(topic(request).manifest(&managed), expected);
        assert!(topic(json!({"name": "A_b"})).manifest(&managed).contains("topicName: \"A_b\""));
    }

    #[test]
    fn rejects_invalid_names_and_counts() {
        for (name, replicas, is_valid) in [("a", 1, true), ("a", 0, false), ("__a", 1, false)] {
            let request = json!({"name": name, "replicas": replicas});
            assert_eq!(topic(request).check().is_ok(), is_valid);
        }
    }
}
