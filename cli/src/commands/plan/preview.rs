//! `barnabas plan -f`.

use std::collections::BTreeMap;

use barnabas_balancer::Model;
use barnabas_crds::cluster::{ActionType, PlannedAction};
use barnabas_crds::mirror::configs::TopicConfigs;
use barnabas_crds::preview::predict;
use barnabas_crds::{KafkaCluster, KafkaClusterLink, KafkaTopic, quantity};
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::dry_run::dry_run;
use super::estimate::Change;
use super::loss::{self, Loss};
use crate::admin::reassignment::{Snapshot, ongoing};
use crate::cluster::{Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{
    KAFKA_CLUSTER, KAFKA_CLUSTER_LINK, KAFKA_TOPIC, KubernetesArguments, Namespace,
};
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
    /// The managed topics with other retention configs, as stored and as edited.
    reconfigured: Vec<(KafkaTopic, KafkaTopic)>,
    /// The KafkaTopics that manage no topic yet, and so may adopt one.
    adopting: Vec<KafkaTopic>,
    actions: Vec<PlannedAction>,
    losses: Vec<Loss>,
    /// Why `losses` may be incomplete.
    unknown: Vec<String>,
}

/// With `is_strict`, a plan fails unless it is known to be reversible.
pub(super) async fn run(
    connection: &ConnectionArguments,
    manifests: Vec<Value>,
    is_strict: bool,
) -> Result<Report> {
    let mut all = edits(connection.kubernetes()?, &manifests, is_strict).await?;
    let (mut failures, mut warnings) = (Vec::new(), Vec::new());
    for (key, edit) in &mut all {
        let name = &key.1;
        if let Err(error) = Box::pin(estimate(connection, key, edit, &mut failures)).await {
            warnings.push(format!(
                "the size and feasibility of replica moves in {name} are unknown: {error}"
            ));
        }
        if let Err(error) = Box::pin(compare_topics(connection, key, edit)).await {
            edit.unknown.push(format!("what the topics of {name} would lose is unknown: {error}"));
        }
    }
    Ok(report(all, failures, warnings, is_strict))
}

fn report(
    all: BTreeMap<ClusterKey, Edit>,
    mut failures: Vec<Error>,
    mut warnings: Vec<String>,
    is_strict: bool,
) -> Report {
    let mut table = Table::new(&[
        "cluster",
        "type",
        "nodes",
        "partitions",
        "bytes",
        "irreversible",
        "from",
        "to",
        "reason",
    ]);
    let (mut irreversible, mut unknown) = (0, Vec::new());
    for ((_, name), edit) in all {
        let versions = edit.cluster.map(|(old, new)| {
            let current = old.and_then(|it| it.status?.metadata_version).map(|it| it.current);
            (current, new.spec.metadata_version)
        });
        for it in edit.actions {
            let is_final = it.type_ == ActionType::UpgradeMetadataVersion;
            let (from, to) = versions.clone().filter(|_| is_final).unwrap_or_default();
            irreversible += usize::from(is_final);
            let (type_, nodes, partitions) =
                (json!(it.type_), json!(it.nodes), json!(it.partitions));
            let (bytes, is_final, reason) = (json!(it.bytes), json!(is_final), json!(it.reason));
            let (name, from, to) = (json!(name), json!(from), json!(to));
            table.push([name, type_, nodes, partitions, bytes, is_final, from, to, reason]);
        }
        irreversible += edit.losses.len();
        for Loss { type_, reason, from, to } in edit.losses {
            let [name, from, to, reason] = [name.clone(), from, to, reason].map(Value::String);
            let (type_, nodes) = (json!(type_), json!([]));
            table.push([
                name,
                type_,
                nodes,
                Value::Null,
                Value::Null,
                json!(true),
                from,
                to,
                reason,
            ]);
        }
        unknown.extend(edit.unknown);
    }
    let verdict = (irreversible > 0).then_some(Error::Irreversible(irreversible));
    if is_strict {
        failures.extend(verdict.into_iter().chain(unknown.into_iter().map(Error::Failed)));
    } else {
        warnings.extend(unknown.into_iter().chain(verdict.map(|it| it.to_string())));
    }
    let is_idle = table.is_empty() && failures.is_empty() && warnings.is_empty();
    let mut report = Report::from_table("actions", table);
    (report.failures, report.warnings) = (failures, warnings);
    let nothing = "Nothing will be restarted, reconfigured or moved.\n";
    if is_idle { report.with_text(nothing.to_owned()) } else { report }
}

/// Validates the manifests and predicts their actions from the specs alone.
async fn edits(
    kubernetes: &KubernetesArguments,
    manifests: &[Value],
    is_strict: bool,
) -> Result<BTreeMap<ClusterKey, Edit>> {
    let mut all: BTreeMap<ClusterKey, Edit> = BTreeMap::new();
    let matches = |name: &Value| kubernetes.matches_cluster(name.as_str().unwrap_or_default());
    let (mut skipped, mut links) = (0, Vec::new());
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
            let old: Option<KafkaCluster> = old.as_ref().map(typed).transpose()?;
            let new: KafkaCluster = typed(&new)?;
            edit.actions.splice(..0, predict(old.as_ref(), &new));
            edit.losses.extend(old.iter().flat_map(|it| loss::of_cluster(&it.spec, &new.spec)));
            edit.cluster = Some((old, new));
        } else if kind == KAFKA_TOPIC.name && name.is_string() && matches(cluster_ref) {
            let (old, new) = Box::pin(dry_run(kubernetes, KAFKA_TOPIC, manifest)).await?;
            let (old, new) = (old.as_ref().map(typed).transpose()?, typed(&new)?);
            all.entry(cluster_of(&new)).or_default().add_topic(old.as_ref(), new);
        } else if kind == KAFKA_CLUSTER_LINK.name && name.is_string() && matches(cluster_ref) {
            links.push(manifest);
        } else {
            skipped += 1;
        }
    }
    if all.is_empty() && (links.is_empty() || !is_strict) {
        let text = "the input has no matching KafkaCluster or KafkaTopic: check kind, \
                    metadata.name and -c";
        return Err(Error::Usage(text.to_owned()));
    }
    for link in links {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let cluster = text(&link["spec"]["clusterRef"]["name"]);
        let edit = all.entry((text(&link["metadata"]["namespace"]), cluster)).or_default();
        match Box::pin(compare_link(kubernetes, link)).await {
            Ok(losses) => edit.losses.extend(losses),
            Err(Error::NotFound(_)) => {}
            Err(error) => edit.unknown.push(format!("what a link would lose is unknown: {error}")),
        }
    }
    if skipped > 0 {
        print_note(&format!("other resources are not checked: {skipped}"));
    }
    Ok(all)
}

async fn compare_link(kubernetes: &KubernetesArguments, manifest: &Value) -> Result<Vec<Loss>> {
    let (Some(old), new) = dry_run(kubernetes, KAFKA_CLUSTER_LINK, manifest).await? else {
        return Ok(Vec::new());
    };
    let (old, new): (KafkaClusterLink, KafkaClusterLink) = (typed(&old)?, typed(&new)?);
    Ok(loss::of_link(&new.name_any(), &old.spec, &new.spec))
}

/// Adds the losses that depend on the cluster's defaults, or on topics that exist without a
/// resource.
async fn compare_topics(
    connection: &ConnectionArguments,
    key: &ClusterKey,
    edit: &mut Edit,
) -> Result<()> {
    if edit.reconfigured.is_empty() && edit.adopting.is_empty() {
        return Ok(());
    }
    let (connection, name) = (connection.with_namespace(&key.0), &key.1);
    let files = match &edit.cluster {
        Some((None, _)) => return Ok(()),
        Some((Some(old), new)) => Ok([old, new].map(|it| it.spec.broker_configs())),
        None => match connection.kubernetes()?.namespace().await?.get(KAFKA_CLUSTER, name).await {
            Err(Error::NotFound(_)) => return Ok(()),
            found => found
                .and_then(|it| typed::<KafkaCluster>(&it))
                .map(|it| [it.spec.broker_configs(), it.spec.broker_configs()]),
        },
    };
    // A team may not read the KafkaCluster. Its topics' own configs can still be compared.
    let defaults = files.as_ref().map_or_default(|it| it.each_ref().map(loss::defaults));
    let is_complete = edit.compare_configs(&defaults);
    if !is_complete {
        files?;
    }
    if edit.adopting.is_empty() {
        return Ok(());
    }
    let cluster = connection.kafka_cluster(name).await?;
    let names = Vec::from_iter(edit.adopting.iter().map(|it| it.topic_name().to_owned()));
    let metadata = cluster.metadata(Some(&names)).await?;
    for (topic, name) in edit.adopting.iter().zip(names) {
        let count = match metadata.partitions(&name).map_err(Error::from) {
            Err(Error::Rejected(rejection)) if rejection.is_not_found() => continue,
            found => i32::try_from(found?.len()).ok(),
        };
        let configs = cluster.configs(&Resource { kind: ResourceKind::Topic, name }).await?;
        let before: TopicConfigs =
            configs.into_iter().filter_map(|it| Some((it.name, it.value?))).collect();
        let after = loss::configs_of(topic, before.clone());
        edit.losses.extend(loss::of_partitions(count, topic));
        edit.losses.extend(loss::of_configs(topic.topic_name(), &before, &after));
    }
    Ok(())
}

impl Edit {
    /// Takes the cluster's old and new defaults. Returns whether each value had a counterpart.
    fn compare_configs(&mut self, [before, after]: &[TopicConfigs; 2]) -> bool {
        let mut is_complete = true;
        for (old, new) in &self.reconfigured {
            let from = loss::configs_of(old, before.clone());
            let to = loss::configs_of(new, after.clone());
            is_complete &= from.keys().eq(to.keys());
            self.losses.extend(loss::of_configs(new.topic_name(), &from, &to));
        }
        is_complete
    }

    fn add_topic(&mut self, old: Option<&KafkaTopic>, new: KafkaTopic) {
        let status = old.and_then(|it| it.status.as_ref()).filter(|it| it.topic_id.is_some());
        if let Some((old, status)) = old.zip(status) {
            self.losses
                .extend(loss::of_partitions(status.partitions.or(old.spec.partitions), &new));
            let own = |topic: &KafkaTopic| loss::configs_of(topic, TopicConfigs::new());
            if own(old) != own(&new) {
                self.reconfigured.push((old.clone(), new.clone()));
            }
        } else {
            self.adopting.push(new.clone());
        }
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
    let mut snapshot = Snapshot::for_planning(&cluster).await?;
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    fn topic(partitions: i32, config: &Value) -> KafkaTopic {
        let spec = json!({"clusterRef": {"name": "c"}, "partitions": partitions, "config": config});
        let status = json!({"topicId": "1", "partitions": 3});
        serde_json::from_value(json!({"metadata": {"name": "t"}, "spec": spec, "status": status}))
            .unwrap()
    }

    fn outcome(edit: Edit, is_strict: bool) -> (Value, Option<u8>) {
        let all = [((String::new(), "c".to_owned()), edit)].into();
        let report = report(all, Vec::new(), Vec::new(), is_strict);
        (
            report.render(Format::Json).parse().unwrap(),
            report.failures.first().map(Error::exit_code),
        )
    }

    #[test]
    fn marks_losses_and_fails_only_on_request() {
        for (is_strict, code) in [(false, None), (true, Some(4))] {
            let mut edit = Edit::default();
            let old = topic(3, &json!({"retention.ms": 604_800_000}));
            edit.add_topic(Some(&old), topic(300, &json!({"retention.ms": 7})));
            assert!(edit.compare_configs(&Default::default()));
            let (rows, found) = outcome(edit, is_strict);
            let row = |at: usize| ["type", "irreversible", "from", "to"].map(|it| &rows[at][it]);
            assert_eq!(json!(row(0)), json!(["AddPartitions", true, "3", "300"]));
            assert_eq!(json!(row(1)), json!(["DeleteRecords", true, "604800000", "7"]));
            assert_eq!(found, code);
        }
        assert_eq!(outcome(Edit::default(), true), (json!([]), None));
    }

    #[test]
    fn does_not_pass_edit_whose_loss_is_unknown() {
        let mut edit = Edit::default();
        edit.add_topic(Some(&topic(3, &json!({"retention.ms": -1}))), topic(3, &json!({})));
        assert!(!edit.compare_configs(&Default::default()));
        for (is_strict, code) in [(false, None), (true, Some(1))] {
            let edit = Edit { unknown: vec!["forbidden".to_owned()], ..Edit::default() };
            assert_eq!(outcome(edit, is_strict).1, code);
        }
    }
}
