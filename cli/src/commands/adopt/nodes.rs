//! Moves nodes between the StrimziPodSets and the StatefulSets.

use barnabas_crds::labels::{FENCED, MANAGED_BY};
use serde_json::{Value, json};

use super::found::{
    Found, KAFKA, Node, POD_SET, STATEFUL_SET, Scope, annotation, foreign_nodes, name_of,
};
use super::owners::{self, SAVED_POD};
use super::wait::{self, Poll};
use super::{checks, preflight};
use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, CLAIM, KAFKA_CLUSTER, POD, SECRET, condition, items};
use crate::output::Report;
use crate::text::print_note;

const ACCOUNT: ApiKind = ApiKind::new("", "v1", "ServiceAccount", "serviceaccounts");
/// The reasons of the KafkaCluster while all nodes are in sync, and while the next one may stop.
const IN_SYNC: Option<&str> = Some("Adopting");
const MAY_STOP: Option<&str> = Some("NodeMayStop");

/// Replaces nodes until Barnabas runs `count` of them.
pub(super) async fn forward(
    scope: &Scope,
    found: &Found,
    cluster: &Value,
    count: usize,
) -> Result<()> {
    let nodes = found.nodes();
    let own = nodes.iter().filter(|node| !found.is_foreign(node.id)).count();
    if own > count {
        return Err(Error::Usage(format!(
            "Barnabas runs {own} nodes already: --back returns them"
        )));
    }
    owners::edit_all(scope, found, owners::release).await?;
    if found.cluster.is_none() {
        fence(scope).await?;
        scope.namespace.create(KAFKA_CLUSTER, cluster).await?;
    }
    for node in nodes.iter().filter(|it| !found.is_foreign(it.id)) {
        reclaim(scope, found, node).await?;
    }
    for (position, node) in nodes.iter().enumerate().filter(|(_, it)| found.is_foreign(it.id)) {
        // An interrupted run has stopped this node.
        let is_stopped = found.listed_pod(node).is_none();
        if position < count {
            print_note(&format!("replacing {} ({} of {})", node.pod, position + 1, nodes.len()));
            if !is_stopped {
                Box::pin(stop_kafka(scope, found, node)).await?;
            }
            if !found.has_kafka() {
                scope.namespace.delete(POD, &node.pod).await?;
            }
            wait::pod_gone(scope, &node.pod, POD_SET.name).await?;
            owners::select_pod(scope, found, &node.pod, true).await?;
            set_adoption(scope, None, |ids| ids.retain(|id| *id != node.id)).await?;
        } else if is_stopped {
            start_kafka(scope, found, node).await?;
        }
    }
    await_in_sync(scope).await
}

/// Undoes what Strimzi does to a replaced node while it is unpaused.
async fn reclaim(scope: &Scope, found: &Found, node: &Node) -> Result<()> {
    owners::select_pod(scope, found, &node.pod, true).await?;
    if found.listed_pod(node).is_some() {
        print_note(&format!("replacing {} again, because Strimzi was unpaused", node.pod));
        await_may_stop(scope, node).await?;
        edit_pods(scope, node, None).await?;
        wait::pod_gone(scope, &node.pod, POD_SET.name).await?;
    }
    Ok(())
}

/// Creates the nodes' ServiceAccount as the operator would. If the operator of 0.4.0 still runs, it
/// then stalls instead of starting pods on Strimzi's volumes.
async fn fence(Scope { namespace, name }: &Scope) -> Result<()> {
    let account = format!("{name}-broker");
    if namespace.find(ACCOUNT, &account).await?.is_none() {
        let labels = json!({MANAGED_BY.0: MANAGED_BY.1, FENCED: name});
        let metadata = json!({"name": account, "labels": labels});
        let account = json!({"apiVersion": "v1", "kind": ACCOUNT.name, "metadata": metadata});
        namespace.create(ACCOUNT, &account).await?;
    }
    Ok(())
}

/// The check reads the node's own copy of the metadata, which can be behind the operator's view.
async fn pass_preflight(scope: &Scope, node: &Node) -> Result<()> {
    const ATTEMPTS: usize = 5;
    for _ in 0..ATTEMPTS {
        await_in_sync(scope).await?;
        if preflight::run(scope, node).await? {
            return Ok(());
        }
    }
    Err(preflight::failed(node))
}

async fn stop_kafka(scope: &Scope, found: &Found, node: &Node) -> Result<()> {
    Box::pin(pass_preflight(scope, node)).await?;
    let pod = found.listed_pod(node).map(Value::to_string);
    let saved = |_: &Value| json!({"metadata": {"annotations": {SAVED_POD: pod}}});
    for claim in found.claims_of(node) {
        scope.namespace.edit(CLAIM, name_of(claim), saved).await?;
    }
    await_may_stop(scope, node).await?;
    let kafka = scope.namespace.find(KAFKA, &scope.name).await?.unwrap_or_default();
    if let Some(problem) = checks::not_paused(&kafka) {
        return Err(Error::Failed(problem));
    }
    edit_pods(scope, node, None).await
}

/// Returns all nodes, in the opposite order, and removes what the adoption has added.
pub(super) async fn back(scope: &Scope, found: &Found) -> Result<Report> {
    let nodes = found.nodes();
    check_way_back(scope, found).await?;
    // Stopped nodes come first, because the others wait for them.
    for node in nodes.iter().filter(|it| found.is_foreign(it.id) && found.listed_pod(it).is_none())
    {
        start_kafka(scope, found, node).await?;
    }
    for node in nodes.iter().rev().filter(|it| !found.is_foreign(it.id)) {
        print_note(&format!("returning {} to Strimzi", node.pod));
        await_may_stop(scope, node).await?;
        set_adoption(scope, Some(node.id), |ids| ids.push(node.id)).await?;
        start_kafka(scope, found, node).await?;
    }
    if found.cluster.is_some() && !nodes.iter().all(|it| found.listed_pod(it).is_some()) {
        await_in_sync(scope).await?;
    }
    for node in &nodes {
        await_ready(scope, &node.pod).await?;
    }
    let (namespace, name) = (&scope.namespace, &scope.name);
    namespace.delete(KAFKA_CLUSTER, name).await?;
    // These outlive a KafkaCluster. The Secret has copies of Strimzi's CAs.
    for (kind, name) in
        [(ACCOUNT, format!("{name}-broker")), (SECRET, format!("{name}-authorities"))]
    {
        let labels =
            namespace.find(kind, &name).await?.unwrap_or_default()["metadata"]["labels"].take();
        if labels[MANAGED_BY.0] == MANAGED_BY.1 {
            namespace.delete(kind, &name).await?;
        }
    }
    owners::edit_all(scope, found, |it| owners::restore(found, it)).await?;
    let text = "Strimzi runs all nodes again. Remove the pause annotation from its Kafka.\n";
    Ok(Report::default().with_text(text.to_owned()))
}

/// Fails if Strimzi could not start a node again.
async fn check_way_back(scope: &Scope, found: &Found) -> Result<()> {
    let nodes = found.nodes();
    let missing = async |node: &Node| {
        let Some(pod) = found.listed_pod(node).cloned().or_else(|| saved_pod(found, node)) else {
            return Ok(Some(format!("StrimziPodSet {} or the saved pod {}", node.set, node.pod)));
        };
        let Some(account) = pod["spec"]["serviceAccountName"].as_str() else { return Ok(None) };
        let is_gone = scope.namespace.find(ACCOUNT, account).await?.is_none();
        Ok::<_, Error>(is_gone.then(|| format!("ServiceAccount {account}")))
    };
    let mut gone = (!found.has_kafka()).then(|| format!("Kafka {}", scope.name));
    for node in &nodes {
        gone = gone.or(missing(node).await?);
    }
    let remedy = match found.cluster {
        Some(_) => format!("finish with --nodes {} and --confirm", nodes.len()),
        None => "remove the pause annotation, so that Strimzi restores its pods".to_owned(),
    };
    gone.map_or(Ok(()), |it| {
        Err(Error::Failed(format!("{it} is gone, so nothing was changed: {remedy}")))
    })
}

async fn await_ready(scope: &Scope, pod: &str) -> Result<()> {
    wait::until(async || {
        let found = scope.namespace.find(POD, pod).await?.unwrap_or_default();
        let is_ready = condition(&found, "Ready").is_some_and(|it| it["status"] == "True");
        Ok(if is_ready { Poll::Done(()) } else { Poll::Pending(format!("waiting for {pod}")) })
    })
    .await
}

fn saved_pod(found: &Found, node: &Node) -> Option<Value> {
    found.pod_sets.iter().find(|it| name_of(it) == node.set)?;
    let mut saved = found.claims_of(node).into_iter().filter_map(|it| annotation(it, SAVED_POD));
    serde_json::from_str(saved.next()?).ok()
}

/// Lists the pod again, once the StatefulSet has given it up.
async fn start_kafka(scope: &Scope, found: &Found, node: &Node) -> Result<()> {
    wait::until(async || {
        let set = scope.namespace.find(STATEFUL_SET, &node.set).await?;
        let is_below = |set: &Value| set["spec"]["ordinals"]["start"].as_i64() > Some(node.id);
        let message = format!("waiting for Barnabas's operator to release {}", node.pod);
        Ok(if set.as_ref().is_none_or(is_below) { Poll::Done(()) } else { Poll::Pending(message) })
    })
    .await?;
    wait::pod_gone(scope, &node.pod, STATEFUL_SET.name).await?;
    owners::select_pod(scope, found, &node.pod, false).await?;
    let pod = found.listed_pod(node).cloned().or_else(|| saved_pod(found, node));
    edit_pods(scope, node, pod.as_ref()).await
}

/// Replaces the entry of a node in its StrimziPodSet.
async fn edit_pods(scope: &Scope, node: &Node, pod: Option<&Value>) -> Result<()> {
    let edit = |set: &Value| {
        let others = items(&set["spec"]["pods"]).filter(|it| name_of(it) != node.pod);
        let mut pods: Vec<&Value> = others.chain(pod).collect();
        pods.sort_by_key(|it| (name_of(it).len(), name_of(it)));
        json!({"spec": {"pods": pods}})
    };
    let edited = scope.namespace.edit(POD_SET, &node.set, edit).await?;
    edited.map(drop).ok_or_else(|| Error::NotFound(format!("StrimziPodSet {} is gone", node.set)))
}

pub(super) async fn await_in_sync(scope: &Scope) -> Result<()> {
    refresh(scope, None).await?;
    wait::cluster(scope, IN_SYNC).await
}

async fn await_may_stop(scope: &Scope, node: &Node) -> Result<()> {
    refresh(scope, Some(node.id)).await?;
    wait::cluster(scope, MAY_STOP).await
}

/// Sets `next` with a new generation, so that no status of a stopped operator is taken as current.
async fn refresh(scope: &Scope, next: Option<i64>) -> Result<()> {
    const NO_NODE: i64 = -1;
    set_adoption(scope, Some(NO_NODE), |_| {}).await?;
    set_adoption(scope, next, |_| {}).await
}

async fn set_adoption(
    scope: &Scope,
    next: Option<i64>,
    edit: impl Fn(&mut Vec<i64>),
) -> Result<()> {
    let patch = |cluster: &Value| {
        let mut ids = foreign_nodes(cluster);
        edit(&mut ids);
        ids.sort_unstable();
        ids.dedup();
        json!({"spec": {"adoption": {"foreignNodes": ids, "next": next}}})
    };
    scope.namespace.edit(KAFKA_CLUSTER, &scope.name, patch).await.map(drop)
}
