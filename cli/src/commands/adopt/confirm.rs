//! Hands the topics, users, Services and PVCs over to Barnabas's operator.
//!
//! Each step is safe to repeat, and leaves Strimzi's resources safe to delete as early as possible.

use barnabas_crds::labels::{CLUSTER, FENCED, MANAGED_BY};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};

use super::convert::{Converted, convert_members};
use super::found::{CONFIRMED, Found, PAUSE, POLICY, REQUESTS, Scope, TOPIC, name_of};
use super::nodes;
use super::owners::{self, INSTANCE, RELEASED, SAVED_POD};
use super::wait::{self, Poll};
use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, KAFKA_CLUSTER, KAFKA_TOPIC, KAFKA_USER, POD, SECRET, items};
use crate::output::Report;
use crate::strimzi::object::resource;
use crate::text::print_note;
use crate::yaml;

const DEPLOYMENT: ApiKind = ApiKind::new("apps", "v1", "Deployment", "deployments");
const BUDGET: ApiKind = ApiKind::new("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets");

pub(super) async fn run(scope: &Scope, found: &Found) -> Result<Report> {
    let (namespace, name) = (&scope.namespace, &scope.name);
    if !found.is_confirmed() {
        let nodes = found.nodes();
        if nodes.iter().any(|node| found.is_foreign(node.id) || found.listed_pod(node).is_some()) {
            let text = format!("Strimzi still runs nodes: run --nodes {} first", nodes.len());
            return Err(Error::Usage(text));
        }
        nodes::await_in_sync(scope).await?;
        let mark = |_: &Value| {
            json!({
                "metadata": {"annotations": {CONFIRMED: "true"}},
                "spec": {"adoption": {"confirmed": true}},
            })
        };
        namespace.edit(KAFKA_CLUSTER, name, mark).await?;
    }
    // Afterwards, a missing KafkaUser is one that was deleted on purpose.
    if found.cluster.as_ref().is_some_and(|it| !it["spec"]["adoption"].is_null()) {
        Box::pin(hand_over(scope)).await?;
    } else {
        // Strimzi may have been unpaused since.
        owners::edit_all(scope, found, owners::release).await?;
    }
    wait::cluster(scope, None).await?;
    // The operator's policy now admits the clients.
    for policy in &found.policies {
        namespace.delete(POLICY, name_of(policy)).await?;
    }
    let mut report = Box::pin(manifests(scope)).await?;
    if !report.failures.is_empty() {
        return Ok(report);
    }
    report.warnings.push(
        "commit these manifests, and delete Strimzi's Kafka, KafkaNodePools, KafkaTopics and \
         KafkaUsers. Keep the Kafka paused until then"
            .to_owned(),
    );
    Ok(report)
}

async fn hand_over(scope: &Scope) -> Result<()> {
    let (namespace, name) = (&scope.namespace, &scope.name);
    stop_entity_operator(scope).await?;
    // Topics and users may have changed until now.
    let found = &Box::pin(Found::read(scope)).await?;
    let converted = convert_members(found);
    if !converted.blockers.is_empty() {
        return Err(Error::Failed(format!(
            "{}. To leave such a resource out and keep it in Kafka as it is, annotate it with \
             {PAUSE}=true. Then repeat --confirm",
            converted.blockers.join("; ")
        )));
    }
    Box::pin(take_members(scope, found, &converted)).await?;
    print_note("taking over the Services and PVCs");
    owners::edit_all(scope, found, owners::release).await?;
    owners::edit_all(scope, found, |it| take_over(name, it)).await?;
    // Evictions fail for a pod that two budgets select.
    namespace.delete(BUDGET, &format!("{name}-kafka")).await?;
    namespace.edit(KAFKA_CLUSTER, name, |_| json!({"spec": {"adoption": null}})).await.map(drop)
}

async fn stop_entity_operator(Scope { namespace, name }: &Scope) -> Result<()> {
    let name = format!("{name}-entity-operator");
    namespace.edit(DEPLOYMENT, &name, |_| json!({"spec": {"replicas": 0}})).await?;
    wait::until(async || {
        let pods = namespace.select(POD, &format!("strimzi.io/name={name}")).await?;
        let message = "waiting for Strimzi's Entity Operator to stop".to_owned();
        Ok(if pods.is_empty() { Poll::Done(()) } else { Poll::Pending(message) })
    })
    .await
}

/// Creates the topics and users, and disconnects Strimzi's from Kafka and from their Secrets.
async fn take_members(scope: &Scope, found: &Found, converted: &Converted) -> Result<()> {
    let namespace = &scope.namespace;
    print_note(&format!(
        "taking over {} topics and {} users",
        converted.topics.len(),
        converted.users.len()
    ));
    let of_users = found.secrets.iter().filter(|it| is_owned_by_strimzi_user(it));
    let orphan =
        |_: &Value| json!({"metadata": {"ownerReferences": null, "labels": {INSTANCE: null}}});
    let released = of_users.map(|it| namespace.edit(SECRET, name_of(it), orphan));
    stream::iter(released).buffer_unordered(REQUESTS).try_collect::<Vec<_>>().await?;
    let created = converted.members().map(async |(kind, resource)| {
        let name = name_of(resource);
        let own = match namespace.find(kind, name).await? {
            Some(own) => own,
            None => namespace.create(kind, resource).await?,
        };
        let has_secret = found.secrets.iter().any(|it| name_of(it) == name && is_of_user(it));
        if kind == KAFKA_USER && has_secret && own["spec"]["clusterRef"]["name"] == scope.name {
            namespace.edit(SECRET, name, |_| owned_by(&own)).await?;
        }
        Ok::<_, Error>(())
    });
    let results: Vec<_> = stream::iter(created).buffer_unordered(REQUESTS).collect().await;
    let mut errors =
        results.into_iter().filter_map(std::result::Result::err).map(|it| it.to_string());
    if let Some(error) = errors.next() {
        let more = errors.count();
        return Err(Error::Failed(format!(
            "{error} (and {more} more): correct this, and repeat --confirm"
        )));
    }
    let topics = found.topics.iter().map(|it| namespace.edit(TOPIC, name_of(it), unmanage));
    stream::iter(topics).buffer_unordered(REQUESTS).try_collect::<Vec<_>>().await?;
    Ok(())
}

fn is_of_user(secret: &Value) -> bool {
    secret["metadata"]["labels"]["strimzi.io/kind"] == "KafkaUser"
}

fn is_owned_by_strimzi_user(secret: &Value) -> bool {
    let is_strimzi = |it: &Value| {
        it["apiVersion"].as_str().is_some_and(|it| it.starts_with("kafka.strimzi.io/"))
    };
    is_of_user(secret) && items(&secret["metadata"]["ownerReferences"]).any(is_strimzi)
}

fn owned_by(user: &Value) -> Value {
    let owner = json!({
        "apiVersion": KAFKA_USER.resource().api_version,
        "kind": KAFKA_USER.name,
        "name": name_of(user),
        "uid": user["metadata"]["uid"],
        "controller": true,
    });
    json!({"metadata": {"ownerReferences": [owner]}})
}

/// Without its operator, the finalizer would block the deletion. The annotation keeps the topic
/// even if that operator returns.
fn unmanage(topic: &Value) -> Value {
    let others =
        items(&topic["metadata"]["finalizers"]).filter(|it| *it != "strimzi.io/topic-operator");
    json!({"metadata": {
        "finalizers": others.collect::<Vec<_>>(),
        "annotations": {"strimzi.io/managed": "false"},
    }})
}

/// The operator adopts Services and CA certificates with its labels, and finds PVCs by name.
fn take_over(cluster: &str, object: &Value) -> Value {
    let mut patch = json!({"metadata": {"annotations": {RELEASED: null, SAVED_POD: null}}});
    if object["kind"] == "Service" {
        patch["metadata"]["labels"] = json!({MANAGED_BY.0: MANAGED_BY.1, CLUSTER: cluster});
    } else if object["kind"] == "Secret" && name_of(object).ends_with("-cert") {
        patch["metadata"]["labels"][FENCED] = json!(cluster);
    }
    patch
}

/// Waits for the topics and users, and prints them with the cluster.
async fn manifests(Scope { namespace, name }: &Scope) -> Result<Report> {
    let members = async || {
        let mut all = namespace.select(KAFKA_TOPIC, "").await?;
        all.extend(namespace.select(KAFKA_USER, "").await?);
        all.retain(|it| it["spec"]["clusterRef"] == json!({"name": name}));
        Ok::<_, Error>(all)
    };
    let title = |it: &Value| format!("{} {}", it["kind"].as_str().unwrap_or_default(), name_of(it));
    let outcome = wait::until(async || {
        let (mut pending, mut stalled) = (0, Vec::new());
        for member in members().await? {
            match wait::progress(&member, None) {
                Poll::Done(()) => {}
                Poll::Pending(_) => pending += 1,
                Poll::Stalled(cause) => stalled.push(format!("{}: {cause}", title(&member))),
            }
        }
        Ok(match (pending, stalled.is_empty()) {
            (0, true) => Poll::Done(()),
            (0, false) => Poll::Stalled(stalled.join("; ")),
            _ => Poll::Pending(format!("waiting for {pending} topics and users")),
        })
    })
    .await;
    let cluster = json!(namespace.get(KAFKA_CLUSTER, name).await?);
    let all = [cluster].into_iter().chain(members().await?).map(|it| {
        let mut manifest =
            resource(it["kind"].as_str().unwrap_or_default(), name_of(&it), &it["spec"]);
        manifest["metadata"]["namespace"] = json!(namespace.name);
        yaml::text(&manifest)
    });
    let mut report = Report::default().with_text(all.collect::<Vec<_>>().join("---\n"));
    report.failures.extend(outcome.err());
    Ok(report)
}
