//! Executes the steps that move nodes between the StrimziPodSets and the StatefulSets.

use barnabas_crds::condition::{ADOPTING, NODE_MAY_STOP};
use barnabas_crds::labels::MANAGED_BY;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use super::found::{Node, Side};
use super::objects::{
    ACCOUNT, Cluster, POD_SET, PodSet, Resource, SAVED_POD, STATEFUL_SET, Scope, label, name_of,
};
use super::preflight;
use super::step::NodeStep;
use super::wait::{self, Poll};
use crate::error::{Error, Result};
use crate::kubernetes::{CLAIM, KAFKA_CLUSTER, POD, SECRET, SERVICE};

const POOL_NAME: &str = "strimzi.io/pool-name";

pub(super) async fn execute(scope: &Scope, node: &Node, step: NodeStep) -> Result<()> {
    match step {
        NodeStep::Preflight => Box::pin(pass_preflight(scope, node)).await,
        NodeStep::SavePod => {
            let pod = node.listed.as_ref().map(Value::to_string);
            for claim in &node.claims {
                let patch = json!({"metadata": {"annotations": {SAVED_POD: pod}}});
                scope.patch(CLAIM, claim, patch).await?;
            }
            Ok(())
        }
        NodeStep::AwaitMayStop => await_reason(scope, Some(node.id), NODE_MAY_STOP).await,
        NodeStep::Unlist => edit_pods(scope, node, None).await,
        NodeStep::DeletePod => scope.namespace.delete(POD, &node.pod).await,
        NodeStep::AwaitStop => wait::pod_gone(scope, &node.pod, POD_SET.name).await,
        NodeStep::Route(side) => route(scope, node, side).await,
        NodeStep::Own => set_adoption(scope, None, |ids| ids.retain(|id| *id != node.id)).await,
        NodeStep::Disown => set_adoption(scope, Some(node.id), |ids| ids.push(node.id)).await,
        NodeStep::AwaitRelease => await_release(scope, node).await,
        NodeStep::List => edit_pods(scope, node, node.strimzi_pod()).await,
    }
}

/// Deletes the objects that outlive a KafkaCluster. The Secret has copies of Strimzi's CAs.
pub(super) async fn delete_leftovers(scope: &Scope) -> Result<()> {
    for (kind, suffix) in [(ACCOUNT, "broker"), (SECRET, "authorities")] {
        let name = format!("{}-{suffix}", scope.name);
        let is_own = |it: Resource| label(&it.metadata, MANAGED_BY.0) == Some(MANAGED_BY.1);
        if scope.find(kind, &name).await?.is_some_and(is_own) {
            scope.namespace.delete(kind, &name).await?;
        }
    }
    Ok(())
}

pub(super) async fn await_in_sync(scope: &Scope) -> Result<()> {
    await_reason(scope, None, ADOPTING).await
}

pub(super) async fn await_ready(scope: &Scope, nodes: &[Node]) -> Result<()> {
    for Node { pod, .. } in nodes {
        wait::until(async || {
            let found = scope.find::<Pod>(POD, pod).await?;
            let conditions = found.and_then(|it| it.status?.conditions).unwrap_or_default();
            let is_ready = conditions.iter().any(|it| it.type_ == "Ready" && it.status == "True");
            Ok(Poll::done_if(is_ready, format!("waiting for {pod}")))
        })
        .await?;
    }
    Ok(())
}

/// The check reads the node's own copy of the metadata, which can be behind the operator's view.
async fn pass_preflight(scope: &Scope, node: &Node) -> Result<()> {
    const ATTEMPTS: usize = 5;
    for _ in 0..ATTEMPTS {
        await_in_sync(scope).await?;
        if Box::pin(preflight::run(scope, node)).await? {
            return Ok(());
        }
    }
    Err(preflight::failed(node))
}

async fn await_release(scope: &Scope, node: &Node) -> Result<()> {
    wait::until(async || {
        let set = scope.find::<StatefulSet>(STATEFUL_SET, &node.set).await?;
        let start = set.map(|set| set.spec.and_then(|it| it.ordinals?.start));
        let message = format!("waiting for Barnabas's operator to release {}", node.pod);
        Ok(Poll::done_if(start.is_none_or(|it| it > Some(node.id)), message))
    })
    .await?;
    wait::pod_gone(scope, &node.pod, STATEFUL_SET.name).await
}

async fn route(scope: &Scope, node: &Node, side: Side) -> Result<()> {
    let [foreign, own] = [Side::Strimzi, Side::Barnabas].map(Side::pod_label);
    let patch = |service: &Resource| {
        let (pod, pool) = (&node.pod, label(&service.metadata, POOL_NAME));
        let selector = match side {
            Side::Barnabas => json!({own: pod, foreign: null, POOL_NAME: null}),
            Side::Strimzi => json!({own: null, foreign: pod, POOL_NAME: pool}),
        };
        json!({"spec": {"selector": selector}})
    };
    for (service, _) in &node.services {
        scope.edit(SERVICE, service, patch).await?;
    }
    Ok(())
}

/// Replaces the entry of a node in its StrimziPodSet.
async fn edit_pods(scope: &Scope, node: &Node, pod: Option<&Value>) -> Result<()> {
    let edit = |set: &PodSet| {
        let others = set.spec.pods.iter().filter(|it| name_of(it) != node.pod);
        let mut pods: Vec<&Value> = others.chain(pod).collect();
        pods.sort_by_key(|it| (name_of(it).len(), name_of(it)));
        json!({"spec": {"pods": pods}})
    };
    let edited = scope.edit(POD_SET, &node.set, edit).await?;
    edited.map(drop).ok_or_else(|| Error::NotFound(format!("StrimziPodSet {} is gone", node.set)))
}

/// Sets `next`, and waits until the operator reports `reason` for it.
async fn await_reason(scope: &Scope, next: Option<i32>, reason: &str) -> Result<()> {
    const NO_NODE: i32 = -1;
    // Forces a new generation, so that no status of a stopped operator is taken as current.
    set_adoption(scope, Some(NO_NODE), |_| {}).await?;
    set_adoption(scope, next, |_| {}).await?;
    wait::cluster(scope, Some(reason)).await
}

async fn set_adoption(
    scope: &Scope,
    next: Option<i32>,
    edit: impl Fn(&mut Vec<i32>),
) -> Result<()> {
    let patch = |cluster: &Cluster| {
        let mut ids = cluster.spec.adoption.clone().unwrap_or_default().foreign_nodes;
        edit(&mut ids);
        ids.sort_unstable();
        ids.dedup();
        json!({"spec": {"adoption": {"foreignNodes": ids, "next": next}}})
    };
    scope.edit(KAFKA_CLUSTER, &scope.name, patch).await.map(drop)
}
