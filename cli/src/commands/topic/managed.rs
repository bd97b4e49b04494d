//! `barnabas topic pause` and `resume`, and the changes that a KafkaTopic can revert.

use std::time::Duration;

use barnabas_crds::labels::PAUSED;
use clap::Args;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{Alter, TopicCommand};
use crate::admin::managed::{Edit, is_paused, managed_topic};
use crate::cluster::{ConfigChange, Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::kubernetes::{KAFKA_TOPIC, Namespace};
use crate::output::Report;
use crate::output::changes::Changes;
use crate::output::undo::Undo;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug, Args)]
pub(crate) struct Pause {
    /// Topic name in Kafka.
    #[arg(value_name = "TOPIC")]
    topic: String,
    /// Wait this long for the operator to confirm. The change stays afterwards.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "30s")]
    wait: Duration,
    /// Validate the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

impl TopicCommand {
    pub(crate) fn edits(&self) -> Vec<Edit> {
        match self {
            Self::Delete { topics, .. } => {
                topics.iter().cloned().map(Edit::TopicDeletion).collect()
            }
            Self::Alter(Alter { topic, partitions, replicas, set, unset, .. }) => {
                let resource = Resource { kind: ResourceKind::Topic, name: topic.clone() };
                let change = ConfigChange { set: set.clone(), unset: unset.clone() };
                let edits = [
                    partitions.map(|it| Edit::Partitions(topic.clone(), it)),
                    replicas.map(|it| Edit::ReplicationFactor(topic.clone(), it.into())),
                    (!change.is_empty()).then_some(Edit::Configs(resource, change)),
                ];
                edits.into_iter().flatten().collect()
            }
            _ => Vec::new(),
        }
    }
}

impl Pause {
    /// Pauses or resumes the KafkaTopic that manages the topic.
    pub(crate) async fn run(
        &self,
        connection: &ConnectionArguments,
        is_pause: bool,
    ) -> Result<Report> {
        let kubernetes = connection.kubernetes()?;
        let (cluster, home) = Box::pin(kubernetes.cluster_ref()).await?;
        Box::pin(annotate(&kubernetes.namespace().await?, (&cluster, &home), self, is_pause)).await
    }
}

async fn annotate(
    selected: &Namespace,
    cluster: (&str, &str),
    arguments: &Pause,
    is_pause: bool,
) -> Result<Report> {
    let (topic, dry_run) = (arguments.topic.as_str(), arguments.dry_run);
    // A resource that was paused from the start has not taken its topic over.
    let is_wanted = |it: &Value| {
        managed_topic(it) == Some(topic)
            || (!is_pause && is_paused(it) && it["status"]["topicName"] == topic)
    };
    let Some(object) = selected.members(KAFKA_TOPIC, cluster, &is_wanted).await?.pop() else {
        return Err(Error::NotFound(format!(
            "no KafkaTopic that you may list manages {topic}: see `kubectl get kafkatopics -A`"
        )));
    };
    let [namespace, name] =
        ["namespace", "name"].map(|it| object["metadata"][it].as_str().unwrap_or_default());
    let (namespace, label) = (selected.other(namespace), format!("KafkaTopic {namespace}/{name}"));
    let (done, undo) =
        if is_pause { ("paused", "topic resume") } else { ("resumed", "topic pause") };
    let mut changes = Changes::new(done, dry_run);
    if is_paused(&object) != is_pause {
        namespace.annotate(KAFKA_TOPIC, name, PAUSED, is_pause.then_some("true"), dry_run).await?;
        changes.undo(Undo::new(undo).argument(topic));
    }
    let is_confirmed = dry_run || await_status(&namespace, name, is_pause, arguments.wait).await?;
    let unconfirmed = || {
        Error::Failed(format!(
            "the operator has not confirmed that {label} is {done}: check that it runs and is up \
             to date, and that your manifests do not set {PAUSED}"
        ))
    };
    changes.record(&label, is_confirmed.then_some(()).ok_or_else(unconfirmed));
    Ok(changes.report())
}

async fn await_status(
    namespace: &Namespace,
    name: &str,
    is_pause: bool,
    wait: Duration,
) -> Result<bool> {
    let deadline = Instant::now() + wait;
    loop {
        let object = namespace.get(KAFKA_TOPIC, name).await?;
        let is_confirmed = object.data["status"]["paused"].as_bool().unwrap_or(false) == is_pause;
        if is_confirmed || Instant::now() >= deadline {
            return Ok(is_confirmed);
        }
        sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::kubernetes::mock;

    #[tokio::test]
    async fn succeeds_only_if_operator_confirms_pause() {
        for (topic, paused, code) in [("t", true, 0), ("t", false, 1), ("other", true, 3)] {
            let object = json!({
                "metadata": {"namespace": "shop", "name": "a", "annotations": {PAUSED: "true"}},
                "spec": {"clusterRef": {"name": "events"}},
                "status": {"topicName": "t", "topicId": "id", "paused": paused},
            });
            let routes = json!({"*/kafkatopics": [object], "kafkatopics/a": object});
            let pause = Pause { topic: topic.to_owned(), wait: Duration::ZERO, dry_run: false };
            let outcome =
                annotate(&mock::serve(routes).await, ("events", "shop"), &pause, true).await;
            let failure = outcome.map_or_else(Some, |mut report| report.failures.pop());
            assert_eq!(failure.map_or(0, |it| it.exit_code()), code, "{topic} {paused}");
        }
    }
}
