//! Reads and writes the stored status of a cluster.

use std::sync::Once;

use barnabas_crds::condition::WARNING;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt;
use kube::api::{Api, Patch, PatchParams};
use kube::runtime::events::EventType;
use serde_json::{Value, json};

use crate::MANAGER;
use crate::cluster::remembered::reconciling;
use crate::cluster::{Context, Error};
use crate::condition::Health;
use crate::reason::Reason;
use crate::tenant::Warning;

/// The API server's error text after the path of an unknown field.
const UNDECLARED: &str = ": field not declared in schema";

/// Writes the status if it changed and publishes Events for transitions. Returns the updated
/// resource, or `None` if it was modified or deleted since it was read.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn store_status(
    context: &Context,
    cluster: &KafkaCluster,
    mut status: KafkaClusterStatus,
    health: &Health,
) -> Result<Option<KafkaCluster>, Error> {
    let before = cluster.status.clone().unwrap_or_default();
    let generation = cluster.metadata.generation;
    status.observed_generation = generation;
    status.operator_version = Some(env!("CARGO_PKG_VERSION").to_owned());
    // Keep the last known values while the brokers do not respond.
    status.metadata_version = status.metadata_version.or_else(|| before.metadata_version.clone());
    status.extensions_level = status.extensions_level.or(before.extensions_level);
    status.format_version = status.format_version.or(before.format_version);
    status.extensions = status.extensions.or(before.extensions);
    status.unclean_elections = status.unclean_elections.or(before.unclean_elections);
    let moved = context.admins.connections().moved_users(&crate::cluster::key_of(cluster));
    super::moved_users::report(
        &mut status.conditions,
        &moved,
        &before.conditions,
        context.io.now(),
    );
    let warning = status.conditions.iter().find(|it| it.type_ == WARNING).cloned();
    status.conditions = health.conditions(&before.conditions, generation, context.io.now());
    status.conditions.extend(warning.map(|it| Condition { observed_generation: generation, ..it }));
    if status == before {
        return Ok(Some(cluster.clone()));
    }
    let api: Api<KafkaCluster> =
        Api::namespaced(context.client.clone(), &cluster.namespace().unwrap_or_default());
    let written = match write(&api, cluster, &status).await {
        Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => return Ok(None),
        other => other?,
    };
    context.events.transition(cluster, &before.conditions, health).await;
    let reported = Warning::all_in(&before.conditions);
    for Warning { reason, message } in Warning::all_in(&status.conditions) {
        if reported.iter().all(|old| old.reason != reason) {
            context.events.publish(cluster, EventType::Warning, &reason.name(), &message).await;
        }
    }
    if let (Some(old), Some(new)) = (&before.certificate_expires, &status.certificate_expires)
        && old != new
    {
        let note = format!("renewed the node certificate, valid until {new}");
        context.events.publish(cluster, EventType::Normal, "CertificateReplaced", &note).await;
    }
    if health.reconciling == Some(Reason::RollPaused)
        && reconciling(cluster) != Some(Reason::RollPaused)
    {
        context.events.publish(cluster, EventType::Warning, "RollPaused", &health.message).await;
    }
    Ok(Some(written))
}

/// Writes a status. Omits fields missing from an outdated CRD, which would fail the whole write.
async fn write(
    api: &Api<KafkaCluster>,
    cluster: &KafkaCluster,
    status: &KafkaClusterStatus,
) -> kube::Result<KafkaCluster> {
    static WARNING: Once = Once::new();
    let mut patch = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1",
        "kind": "KafkaCluster",
        "metadata": {
            "name": cluster.name_any(),
            "uid": cluster.uid(),
            "resourceVersion": cluster.resource_version(),
        },
        "status": status,
    });
    let manager = PatchParams::apply(MANAGER).force();
    loop {
        let written = api.patch_status(&cluster.name_any(), &manager, &Patch::Apply(&patch)).await;
        let Err(kube::Error::Api(response)) = &written else { return written };
        if !remove_fields(&mut patch["status"], &undeclared(&response.message)) {
            return written;
        }
        WARNING.call_once(|| {
            tracing::warn!(
                error = response.message.as_str(),
                "the CustomResourceDefinitions are older than the operator, so statuses lack \
                 fields: upgrade them"
            );
        });
    }
}

/// Extracts the unknown field names from an error message.
fn undeclared(message: &str) -> Vec<&str> {
    let mut paths: Vec<&str> = message.split(UNDECLARED).collect();
    // Drop the text after the last match.
    paths.pop();
    paths.into_iter().filter_map(|path| Some(path.rsplit_once('.')?.1)).collect()
}

/// Recursively removes the fields with these names. Returns whether any were found.
fn remove_fields(value: &mut Value, names: &[&str]) -> bool {
    match value {
        Value::Object(fields) => {
            let count = fields.len();
            fields.retain(|name, _| !names.contains(&name.as_str()));
            let is_shorter = fields.len() < count;
            fields
                .values_mut()
                .fold(is_shorter, |found, field| remove_fields(field, names) || found)
        }
        Value::Array(items) => {
            let mut found = false;
            for item in items {
                found |= remove_fields(item, names);
            }
            found
        }
        _ => false,
    }
}
