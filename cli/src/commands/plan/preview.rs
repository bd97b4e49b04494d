//! `barnabas plan -f`.

use std::collections::BTreeMap;

use barnabas_balancer::Model;
use barnabas_crds::cluster::{ActionType, PlannedAction};
use barnabas_crds::preview::predict;
use barnabas_crds::{KafkaCluster, KafkaTopic, quantity};
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::dry_run::dry_run;
use super::estimate::Change;
use crate::admin::reassignment::{Snapshot, ongoing};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_CLUSTER, KAFKA_TOPIC, KubernetesArguments, Namespace};
use crate::output::{Report, Table};
use crate::text::print_note;

/// The namespace and name of a KafkaCluster.
type ClusterKey = (String, String);

/// What the manifests change in one cluster.
#[derive(Default)]
struct Edit {
    /// The stored KafkaCluster, if any, and the edited one.
    cluster: Option<(Option<KafkaCluster>, KafkaCluster)>,
    /// The KafkaTopics with new `replicas` or `placement`. A new resource may adopt a topic.
    topics: Vec<KafkaTopic>,
    actions: Vec<PlannedAction>,
}

pub(super) async fn run(connection: &ConnectionArguments, manifests: Vec<Value>) -> Result<Report> {
    let mut table = Table::new(&["cluster", "type", "nodes", "partitions", "bytes", "reason"]);
    let (mut failures, mut warnings) = (Vec::new(), Vec::new());
    for (key, mut edit) in edits(connection.kubernetes()?, &manifests).await? {
        let name = &key.1;
        if let Err(error) = Box::pin(estimate(connection, &key, &mut edit, &mut failures)).await {
            warnings.push(format!(
                "the size and feasibility of replica moves in {name} are unknown: {error}"
            ));
        }
        for it in edit.actions {
            let (type_, nodes, partitions) =
                (json!(it.type_), json!(it.nodes), json!(it.partitions));
            table.push([json!(name), type_, nodes, partitions, json!(it.bytes), json!(it.reason)]);
        }
    }
    let is_idle = table.is_empty() && failures.is_empty() && warnings.is_empty();
    let mut report = Report::from_table("actions", table);
    (report.failures, report.warnings) = (failures, warnings);
    let nothing = "Nothing will be restarted, reconfigured or moved.\n";
    Ok(if is_idle { report.with_text(nothing.to_owned()) } else { report })
}

/// Validates the manifests and predicts their actions from the specs alone.
async fn edits(
    kubernetes: &KubernetesArguments,
    manifests: &[Value],
) -> Result<BTreeMap<ClusterKey, Edit>> {
    let mut all: BTreeMap<ClusterKey, Edit> = BTreeMap::new();
    let matches = |name: &Value| kubernetes.matches_cluster(name.as_str().unwrap_or_default());
    let mut skipped = 0;
    for manifest in manifests {
        let (kind, name) = (&manifest["kind"], &manifest["metadata"]["name"]);
        let cluster_ref = &manifest["spec"]["clusterRef"]["name"];
        if kind == KAFKA_CLUSTER.name && name.is_string() && matches(name) {
            let (old, new) = Box::pin(dry_run(kubernetes, KAFKA_CLUSTER, manifest)).await?;
            let name = new.name_any();
            if old.as_ref().is_some_and(|it| it.data["status"]["plan"].is_object()) {
                print_note(&format!("{name} also has pending actions: see `barnabas plan`"));
            }
            let edit = all.entry((new.namespace().unwrap_or_default(), name)).or_default();
            let (old, new) = (old.as_ref().map(typed).transpose()?, typed(&new)?);
            edit.actions.splice(..0, predict(old.as_ref(), &new));
            edit.cluster = Some((old, new));
        } else if kind == KAFKA_TOPIC.name && name.is_string() && matches(cluster_ref) {
            let (old, new) = Box::pin(dry_run(kubernetes, KAFKA_TOPIC, manifest)).await?;
            let (old, new) = (old.as_ref().map(typed).transpose()?, typed(&new)?);
            all.entry(cluster_of(&new)).or_default().add_topic(old.as_ref(), new);
        } else {
            skipped += 1;
        }
    }
    if all.is_empty() {
        let text = "the input has no matching KafkaCluster or KafkaTopic: check kind, \
                    metadata.name and -c";
        return Err(Error::Usage(text.to_owned()));
    }
    if skipped > 0 {
        print_note(&format!("other resources are not checked: {skipped}"));
    }
    Ok(all)
}

impl Edit {
    fn add_topic(&mut self, old: Option<&KafkaTopic>, new: KafkaTopic) {
        let is_same = |old: &KafkaTopic| {
            old.spec.replicas == new.spec.replicas && old.spec.placement == new.spec.placement
        };
        if new.spec.replicas.is_none() || old.is_some_and(is_same) {
            return;
        }
        self.actions.extend(old.map(|it| PlannedAction {
            type_: ActionType::MoveReplicas,
            reason: format!("replicas or placement of topic {} changed", it.topic_name()),
            nodes: Vec::new(),
            partitions: None,
            bytes: None,
        }));
        self.topics.push(new);
    }

    fn replace_moves(&mut self, moves: Vec<PlannedAction>) {
        let at = self.actions.iter().position(is_move).unwrap_or(self.actions.len());
        self.actions.retain(|it| !is_move(it));
        self.actions.splice(at..at, moves);
    }
}

fn is_move(action: &PlannedAction) -> bool {
    action.type_ == ActionType::MoveReplicas
}

/// Replaces the predicted moves with planned ones, or adds a failure if they are infeasible.
async fn estimate(
    connection: &ConnectionArguments,
    key: &ClusterKey,
    edit: &mut Edit,
    failures: &mut Vec<Error>,
) -> Result<()> {
    if edit.topics.is_empty() && !edit.actions.iter().any(is_move) {
        return Ok(());
    }
    let (connection, name) = (connection.with_namespace(&key.0), &key.1);
    let namespace = connection.kubernetes()?.namespace().await?;
    let unchanged: KafkaCluster;
    let (old, new) = match &edit.cluster {
        Some((None, _)) => return Ok(()),
        Some((Some(old), new)) => (old, new),
        None => {
            unchanged = typed(&namespace.get(KAFKA_CLUSTER, name).await?)?;
            (&unchanged, &unchanged)
        }
    };
    let mut sizes = new.spec.node_pools.iter().map(|pool| &pool.storage.size);
    if let Some(size) = sizes.find(|size| quantity::bytes(size).is_none()) {
        return Err(Error::Failed(format!("cannot read the volume size {}", size.0)));
    }
    let stored = stored_topics(&namespace, key).await?;
    let model = Box::pin(observe(&connection, name)).await?;
    let change = Change { old, new, edited: &edit.topics, stored: &stored };
    match change.moves(model) {
        Ok(moves) => edit.replace_moves(moves),
        Err(why) => failures.push(Error::Failed(format!("the edit of {name} would stall: {why}"))),
    }
    Ok(())
}

/// Reads all replicas and their sizes. A partial view would understate the moves.
async fn observe(connection: &ConnectionArguments, name: &str) -> Result<Model> {
    let cluster = connection.kafka_cluster(name).await?;
    let mut snapshot = Snapshot::take(&cluster).await?;
    let hint = "Use --user to select a KafkaUser that may describe the cluster and all topics.";
    if let Some(error) = snapshot.size_errors.pop() {
        return Err(Error::Failed(format!("{error}\n{hint}")));
    }
    if snapshot.hidden_topics() > 0 {
        return Err(Error::Failed(format!("some topics are hidden or being deleted\n{hint}")));
    }
    if !ongoing(&cluster).await?.is_empty() {
        return Err(Error::Failed("partitions are being reassigned: try again later".to_owned()));
    }
    Ok(snapshot.model)
}

/// Lists the KafkaTopics that manage a topic of the cluster. Those of tenants are included if the
/// user may list all namespaces.
async fn stored_topics(namespace: &Namespace, key: &ClusterKey) -> Result<Vec<KafkaTopic>> {
    let listed = match namespace.list_all_namespaces(KAFKA_TOPIC, "").await {
        Ok(listed) => listed,
        Err(_) => namespace.list(KAFKA_TOPIC, None).await?,
    };
    let managing = listed.iter().filter(|it| it.data["status"]["topicId"].is_string());
    let mut topics = managing.map(typed).collect::<Result<Vec<KafkaTopic>>>()?;
    topics.retain(|it| cluster_of(it) == *key);
    Ok(topics)
}

fn cluster_of(topic: &KafkaTopic) -> ClusterKey {
    let cluster = topic.spec.cluster_ref.clone();
    (cluster.namespace.or_else(|| topic.namespace()).unwrap_or_default(), cluster.name)
}

fn typed<T: DeserializeOwned>(resource: &DynamicObject) -> Result<T> {
    serde_json::from_value(json!(resource)).map_err(|error| {
        let name = resource.name_any();
        Error::Failed(format!("failed to parse the resource {name}: {error}. Upgrade the CLI"))
    })
}
