//! Applies a permitted KafkaConnect: its user, topics, Secrets and workload objects.

use std::collections::BTreeMap;

use barnabas_crds::condition::{READY, STALLED};
use barnabas_crds::connect::{ConnectNames, ConnectStorage};
use barnabas_crds::{KafkaConnect, KafkaUser};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Secret, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::ResourceExt;
use kube::api::{Api, PropagationPolicy};

use super::access::{self, Login};
use super::files::{self, CLIENT_FILE, LOGGING_FILE, REVISION, WORKER_FILE};
use super::pod::{Pods, template_fingerprint};
use super::{objects, properties};
use crate::condition::Health;
use crate::connect::context::Context;
use crate::connect::owned::{Parent, SecretData, failure, secret_data};
use crate::connect::runtime::ClientProperties;
use crate::connect::topics::{self, InternalTopic};
use crate::java;
use crate::k8s::apply::{delete, dry_run};
use crate::k8s::secret::has_owner_label;
use crate::key::ClusterKey;
use crate::reason::Reason;
use crate::tenant::Grant;
use crate::view::ClusterView;

/// A permitted KafkaConnect.
pub(super) struct Target<'a> {
    pub pods: Pods<'a>,
    pub cluster: (&'a ClusterKey, &'a ClusterView),
    pub grant: Option<&'a Grant>,
    pub storage: &'a ConnectStorage,
    /// The existing StatefulSet. Its changes do not wait for Kafka to be available.
    pub found: Option<&'a StatefulSet>,
}

/// Applies everything in order, and returns the StatefulSet. Fails with the first obstacle.
pub(super) async fn converge(
    context: &Context,
    target: &Target<'_>,
    now: Timestamp,
) -> Result<StatefulSet, Health> {
    let (client, Pods { connect, names, .. }) = (&context.client, target.pods);
    let parent = Parent::from(connect);
    let settings = properties::user_settings(&connect.spec)?;
    target.pods.check()?;
    let mut created = Ok(());
    if connect.spec.storage.is_none() {
        let internal = internal_topics(names, target.storage);
        created = topics::ensure(client, &parent, &connect.spec.cluster_ref, &internal).await;
    }
    let properties = Box::pin(client_properties(context, &parent, target)).await?;
    created?;
    let files = [
        (WORKER_FILE, properties::worker(settings, names, target.storage, &properties)),
        (LOGGING_FILE, properties::logging(connect.spec.log_level.unwrap_or_default())),
        (CLIENT_FILE, java::properties(&properties)),
    ];
    let revision = write_secrets(context, &parent, names, files, now).await?;
    let desired = objects::stateful_set(&parent, &target.pods, &revision, target.found);
    if target.found.and_then(template_fingerprint) != template_fingerprint(&desired) {
        Box::pin(check_stateful_set(context, &target.pods, &desired)).await?;
    }
    let annotations = &connect.spec.service_account_annotations;
    parent.ensure(client, objects::service_account(&parent, names, annotations)).await?;
    Box::pin(parent.ensure(client, objects::headless_service(&parent, names))).await?;
    Box::pin(parent.ensure(client, objects::api_service(&parent, names))).await?;
    Box::pin(parent.ensure(client, objects::disruption_budget(&parent, names))).await?;
    Box::pin(network_policy(context, &parent, target)).await?;
    let applied = Box::pin(parent.ensure(client, desired)).await?;
    target.pods.check_applied(&applied).map(|()| applied)
}

/// Fails if the API server would reject the StatefulSet or drop its image volumes.
async fn check_stateful_set(
    context: &Context,
    pods: &Pods<'_>,
    desired: &StatefulSet,
) -> Result<(), Health> {
    let api = Api::<StatefulSet>::namespaced(context.client.clone(), &pods.names.namespace);
    let name = pods.names.workers();
    let applied = dry_run(&api, &name, desired).await;
    pods.check_applied(&applied.map_err(|it| failure(&format!("StatefulSet {name}"), &it))?)
}

/// Connect requires one partition for configs. The others hold a few records per task.
fn internal_topics(names: &ConnectNames, storage: &ConnectStorage) -> [InternalTopic; 3] {
    let topic = |suffix: &str, topic: &str, partitions| InternalTopic {
        resource: format!("{}-{suffix}", names.workers()),
        topic: topic.to_owned(),
        partitions,
        is_reread: suffix == "offsets",
    };
    [
        topic("configs", &storage.config_topic, 1),
        topic("offsets", &storage.offset_topic, 5),
        topic("status", &storage.status_topic, 1),
    ]
}

async fn client_properties(
    context: &Context,
    parent: &Parent,
    target: &Target<'_>,
) -> Result<ClientProperties, Health> {
    let ((key, cluster), Pods { connect, names, .. }) = (target.cluster, target.pods);
    let type_ = match access::login(cluster, target.grant.is_some())? {
        Login::User(type_) => type_,
        Login::Anonymous(listener) => {
            let trust = context.connections.trust(key).ok_or_else(|| waiting_for_cluster(key))?;
            return Ok(access::anonymous_properties(cluster, listener, &trust));
        }
    };
    if !cluster.is_observed() {
        let api = Api::<KafkaUser>::namespaced(context.client.clone(), &names.namespace);
        let found = parent.get(&api, &names.workers()).await?;
        if !found.is_some_and(|user| access::is_in_use(&user, type_)) {
            return Err(waiting_for_cluster(key));
        }
    }
    let user = access::user(connect, names, type_, target.storage, target.grant);
    let user = parent.ensure(&context.client, user).await?;
    let name = user.name_any();
    let waiting =
        || Health::reconciling(Reason::WaitingForUser, format!("waiting for KafkaUser {name}"));
    if !is_ready(&user)? && target.found.is_none() {
        return Err(waiting());
    }
    let api = Api::<Secret>::namespaced(context.client.clone(), &names.namespace);
    let secret = api.get_opt(&name).await.map_err(|it| failure(&format!("Secret {name}"), &it))?;
    let uid = user.uid().unwrap_or_default();
    let is_users = |secret: &Secret| {
        has_owner_label(secret, &uid) || secret.owner_references().iter().any(|it| it.uid == uid)
    };
    let secret = secret.filter(is_users).map(secret_data);
    let properties = secret.map(|data| files::client_properties(&data));
    properties.filter(|it| it.contains_key("bootstrap.servers")).ok_or_else(waiting)
}

/// Updates the ACLs of an existing KafkaUser, so that a narrower `access` takes effect even while
/// the rest of the spec is rejected.
pub(super) async fn update_user(
    context: &Context,
    connect: &KafkaConnect,
    names: &ConnectNames,
    storage: &ConnectStorage,
    grant: Option<&Grant>,
) {
    let (parent, client) = (Parent::from(connect), &context.client);
    let api = Api::<KafkaUser>::namespaced(client.clone(), &names.namespace);
    let Ok(Some(found)) = parent.get(&api, &names.workers()).await else { return };
    let user = access::user(connect, names, found.spec.authentication.type_, storage, grant);
    if let Err(Health { message, .. }) = parent.ensure(client, user).await {
        tracing::warn!(names.namespace, names.name, error = message, "failed to update the ACLs");
    }
}

/// Removes `serviceAccountAnnotations` from the ServiceAccount, if it exists and is owned.
pub(super) async fn strip_service_account(
    context: &Context,
    connect: &KafkaConnect,
    names: &ConnectNames,
) {
    let (parent, client) = (Parent::from(connect), &context.client);
    let api = Api::<ServiceAccount>::namespaced(client.clone(), &names.namespace);
    let Ok(Some(_)) = parent.get(&api, &names.workers()).await else { return };
    let account = objects::service_account(&parent, names, &BTreeMap::new());
    if let Err(Health { message, .. }) = parent.ensure(client, account).await {
        tracing::warn!(names.namespace, names.name, error = message, "failed to strip annotations");
    }
}

fn is_ready(user: &KafkaUser) -> Result<bool, Health> {
    let status = user.status.iter().filter(|it| it.observed_generation == user.metadata.generation);
    let mut conditions = status.flat_map(|it| &it.conditions).filter(|it| it.status == "True");
    if let Some(stalled) = conditions.clone().find(|condition| condition.type_ == STALLED) {
        let message = format!(
            "KafkaUser {}, which is derived from access and quotas of this KafkaConnect: {}",
            user.name_any(),
            stalled.message
        );
        return Err(Health::stalled(Reason::UserStalled, message));
    }
    Ok(conditions.any(|condition| condition.type_ == READY))
}

/// The health while the KafkaCluster is missing or not ready.
pub(super) fn waiting_for_cluster(key: &ClusterKey) -> Health {
    let ClusterKey { namespace, cluster } = key;
    let message = format!("waiting for KafkaCluster {cluster} in namespace {namespace}");
    Health::reconciling(Reason::WaitingForCluster, message)
}

/// Returns the revision of the configuration files.
async fn write_secrets(
    context: &Context,
    parent: &Parent,
    names: &ConnectNames,
    files: [(&str, String); 3],
    now: Timestamp,
) -> Result<String, Health> {
    let client = &context.client;
    let failed = |error: &dyn std::error::Error| {
        Health::reconciling(
            Reason::TryingAgain,
            format!("cannot issue the REST certificate: {error}"),
        )
    };
    let name = names.tls_secret();
    let before = parent.read_secret(client, &name).await?;
    let certificates = files::certificates(before.as_ref(), names, now.as_second());
    let certificates = certificates.map_err(|error| failed(&error))?;
    parent.write_secret(client, &name, before.as_ref(), &certificates).await?;

    let name = names.config_secret();
    let before = parent.read_secret(client, &name).await?;
    let config = files::config(before.as_ref(), files, &certificates).map_err(|it| failed(&it))?;
    parent.write_secret(client, &name, before.as_ref(), &config).await?;

    // The connectors' loop fills this Secret. Pods must never mount another one with its name.
    let name = names.values_secret();
    if parent.read_secret(client, &name).await?.is_none() {
        parent.write_secret(client, &name, None, &SecretData::new()).await?;
    }
    Ok(files::text(&config, REVISION).to_owned())
}

/// Follows `networkPolicy` of the KafkaCluster, which reflects the platform.
async fn network_policy(
    context: &Context,
    parent: &Parent,
    target: &Target<'_>,
) -> Result<(), Health> {
    let names = target.pods.names;
    if target.cluster.1.manages_network_policies() {
        let scrapers = context.tenants.metrics_peers(Some(target.cluster.0)).await;
        let policy = objects::network_policy(parent, &target.pods, scrapers);
        return parent.ensure(&context.client, policy).await.map(drop);
    }
    let (api, name) = (
        Api::<NetworkPolicy>::namespaced(context.client.clone(), &names.namespace),
        names.workers(),
    );
    // A policy of another owner may have the name.
    let Ok(Some(policy)) = parent.get(&api, &name).await else { return Ok(()) };
    let uid = policy.uid().unwrap_or_default();
    let deleted = delete(&api, &name, &uid, None, PropagationPolicy::Background).await;
    deleted.map_err(|error| failure(&format!("NetworkPolicy {name}"), &error))
}
