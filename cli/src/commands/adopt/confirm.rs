//! Executes the steps that hand the topics and users over to Barnabas's operator.

use std::mem::discriminant;

use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, json};

use super::convert::{Converted, convert_members};
use super::found::{Found, Members};
use super::objects::{
    Manifest, PAUSE, REQUESTS, Resource, Scope, TOPIC, label, name_in, name_of, parse,
};
use super::owners::INSTANCE;
use super::wait::{self, Poll, progress};
use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, KAFKA_TOPIC, KAFKA_USER, POD, SECRET};
use crate::output::Report;
use crate::strimzi::object::resource;
use crate::text::print_note;
use crate::yaml;

const DEPLOYMENT: ApiKind = ApiKind::new("apps", "v1", "Deployment", "deployments");

pub(super) async fn stop_entity_operator(scope: &Scope) -> Result<()> {
    let name = format!("{}-entity-operator", scope.name);
    scope.patch(DEPLOYMENT, &name, json!({"spec": {"replicas": 0}})).await?;
    wait::until(async || {
        let pods = scope.namespace.select(POD, &format!("strimzi.io/name={name}")).await?;
        let message = "waiting for Strimzi's Entity Operator to stop".to_owned();
        Ok(Poll::done_if(pods.is_empty(), message))
    })
    .await
}

/// Fails if a topic or user has a blocker.
pub(super) fn convert(found: &Found, members: &Members) -> Result<Converted> {
    let converted = convert_members(found, members);
    let blockers = [&converted.blockers[..], &converted.unready[..]].concat();
    if !blockers.is_empty() {
        return Err(Error::Failed(format!(
            "{}. To leave such a resource out and keep it in Kafka as it is, annotate it with \
             {PAUSE}=true. Then repeat --confirm",
            blockers.join("; ")
        )));
    }
    let (topics, users) = (converted.topics.len(), converted.users.len());
    print_note(&format!("taking over {topics} topics and {users} users"));
    Ok(converted)
}

/// Keeps the users' Secrets from being deleted with Strimzi's KafkaUsers.
pub(super) async fn release_secrets(scope: &Scope, members: &Members) -> Result<()> {
    let owned = members.secrets.values().filter(|secret| {
        let mut owners = secret.metadata.owner_references.iter().flatten();
        is_of_user(secret) && owners.any(|it| it.api_version.starts_with("kafka.strimzi.io/"))
    });
    let orphan = json!({"metadata": {"ownerReferences": null, "labels": {INSTANCE: null}}});
    let released = owned.map(|it| scope.patch(SECRET, name_in(&it.metadata), orphan.clone()));
    stream::iter(released).buffer_unordered(REQUESTS).try_collect::<Vec<_>>().await.map(drop)
}

/// Creates the topics and users, and makes each user the owner of its Secret.
pub(super) async fn create(scope: &Scope, members: &Members, converted: &Converted) -> Result<()> {
    let created = converted.members().map(async |(kind, resource)| {
        let name = name_of(resource);
        let own: Manifest = match scope.find(kind, name).await? {
            Some(own) => own,
            None => parse(&scope.namespace.create(kind, resource).await?)?,
        };
        let has_secret = members.secrets.get(name).is_some_and(is_of_user);
        if kind == KAFKA_USER && has_secret && own.spec["clusterRef"]["name"] == scope.name {
            scope.patch(SECRET, name, owned_by(&own)).await?;
        }
        Ok::<_, Error>(())
    });
    let results: Vec<_> = stream::iter(created).buffer_unordered(REQUESTS).collect().await;
    let mut errors = results.into_iter().filter_map(std::result::Result::err);
    let Some(error) = errors.next() else { return Ok(()) };
    let more = errors.count();
    Err(Error::Failed(format!("{error} (and {more} more): correct this, and repeat --confirm")))
}

/// Disconnects Strimzi's KafkaTopics from Kafka. Without its operator, the finalizer would block
/// the deletion. The annotation keeps the topic even if that operator returns.
pub(super) async fn unmanage_topics(scope: &Scope, members: &Members) -> Result<()> {
    let unmanage = |topic: &Resource| {
        let mut finalizers = topic.metadata.finalizers.clone().unwrap_or_default();
        finalizers.retain(|it| it != "strimzi.io/topic-operator");
        let annotations = json!({"strimzi.io/managed": "false"});
        json!({"metadata": {"finalizers": finalizers, "annotations": annotations}})
    };
    let edits = members.topics.iter().map(|it| scope.edit(TOPIC, name_of(it), unmanage));
    stream::iter(edits).buffer_unordered(REQUESTS).try_collect::<Vec<_>>().await.map(drop)
}

/// Waits for the topics and users, and prints them with the cluster.
pub(super) async fn manifests(scope: &Scope, found: &Found) -> Result<Report> {
    let mut members = list(scope).await?;
    let outcome = wait::until(async || {
        if has_advanced(scope, &members).await? {
            members = list(scope).await?;
        }
        Ok(summary(&members))
    })
    .await;
    let cluster: Manifest = parse(&found.objects.cluster)?;
    let all = [&cluster].into_iter().chain(&members).map(|it| {
        let mut manifest = resource(&it.kind, name_in(&it.metadata), &it.spec);
        manifest["metadata"]["namespace"] = json!(scope.namespace.name);
        yaml::text(&manifest)
    });
    let mut report = Report::default().with_text(all.collect::<Vec<_>>().join("---\n"));
    match outcome {
        Ok(()) => report.warnings.push(
            "commit these manifests, and delete Strimzi's Kafka, KafkaNodePools, KafkaTopics and \
             KafkaUsers. Keep the Kafka paused until then"
                .to_owned(),
        ),
        Err(error) => report.failures.push(error),
    }
    Ok(report)
}

/// Barnabas's topics and users of the cluster.
async fn list(scope: &Scope) -> Result<Vec<Manifest>> {
    let mut all = scope.select::<Manifest>(KAFKA_TOPIC, "").await?;
    all.extend(scope.select::<Manifest>(KAFKA_USER, "").await?);
    let reference = json!({"name": scope.name});
    all.retain(|it| it.spec["clusterRef"] == reference);
    Ok(all)
}

/// Whether the last pending member, or else the last stalled one, has left that state. Polling one
/// member avoids listing thousands.
async fn has_advanced(scope: &Scope, members: &[Manifest]) -> Result<bool> {
    let last_pending = members.iter().rfind(|it| matches!(progress(it, None), Poll::Pending(_)));
    let last_stalled = || members.iter().rfind(|it| matches!(progress(it, None), Poll::Stalled(_)));
    let Some(awaited) = last_pending.or_else(last_stalled) else { return Ok(false) };
    let kind = if awaited.kind == KAFKA_USER.name { KAFKA_USER } else { KAFKA_TOPIC };
    let current = scope.find::<Manifest>(kind, name_in(&awaited.metadata)).await?;
    let state = |it: &Manifest| discriminant(&progress(it, None));
    Ok(current.is_none_or(|it| state(&it) != state(awaited)))
}

fn summary(members: &[Manifest]) -> Poll<()> {
    let (mut pending, mut stalled) = (0, Vec::new());
    for member in members {
        match progress(member, None) {
            Poll::Done(()) => {}
            Poll::Pending(_) => pending += 1,
            Poll::Stalled(cause) => {
                stalled.push(format!("{} {}: {cause}", member.kind, name_in(&member.metadata)));
            }
        }
    }
    match (pending, stalled.is_empty()) {
        (0, true) => Poll::Done(()),
        (0, false) => Poll::Stalled(stalled.join("; ")),
        _ => Poll::Pending(format!("waiting for {pending} topics and users")),
    }
}

fn is_of_user(secret: &Secret) -> bool {
    label(&secret.metadata, "strimzi.io/kind") == Some("KafkaUser")
}

fn owned_by(user: &Manifest) -> Value {
    let owner = json!({
        "apiVersion": KAFKA_USER.resource().api_version,
        "kind": KAFKA_USER.name,
        "name": user.metadata.name,
        "uid": user.metadata.uid,
        "controller": true,
    });
    json!({"metadata": {"ownerReferences": [owner]}})
}
