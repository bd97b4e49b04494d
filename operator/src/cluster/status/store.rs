//! The status of a cluster: as it was written last, and its next writing.

use std::sync::Once;

use barnabas_crds::condition::RECONCILING;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, Patch, PatchParams};
use kube::runtime::events::EventType;
use serde_json::{Value, json};

use super::{PAUSED, ROLLING};
use crate::MANAGER;
use crate::cluster::{Context, Error};
use crate::condition::Health;

/// What the API server says behind the path of a field that it does not know.
const UNDECLARED: &str = ": field not declared in schema";

/// Whether a roll was going on when the last status was written.
#[must_use]
pub(crate) fn rolls(cluster: &KafkaCluster) -> bool {
    reconciling(cluster).is_some_and(|reason| reason == ROLLING || reason == PAUSED)
}

fn reconciling(cluster: &KafkaCluster) -> Option<&str> {
    let conditions = &cluster.status.as_ref()?.conditions;
    let condition = conditions.iter().find(|old| old.type_ == RECONCILING)?;
    Some(&condition.reason)
}

/// Writes the status if it says something new, and reports a change between ready, working and
/// stalled. Answers with the resource as it is then; with none, and nothing written, if it is no
/// longer the one that was read: the pass that follows knows more.
///
/// # Errors
/// The API server refused or did not answer.
pub(crate) async fn store_status(
    context: &Context,
    cluster: &KafkaCluster,
    mut status: KafkaClusterStatus,
    health: &Health,
) -> Result<Option<KafkaCluster>, Error> {
    let before = cluster.status.clone().unwrap_or_default();
    let generation = cluster.metadata.generation;
    status.observed_generation = generation;
    status.conditions = health.conditions(&before.conditions, generation, Timestamp::now());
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
    if let (Some(old), Some(new)) = (&before.certificate_expires, &status.certificate_expires)
        && old != new
    {
        let note = format!("the nodes have a new certificate, which lasts until {new}");
        context.events.publish(cluster, EventType::Normal, "CertificateReplaced", &note).await;
    }
    if health.reconciling == Some(PAUSED) && reconciling(cluster) != Some(PAUSED) {
        context.events.publish(cluster, EventType::Warning, PAUSED, &health.message).await;
    }
    Ok(Some(written))
}

/// Writes a status. Fields that the CustomResourceDefinition lacks, because it is older than the
/// operator, are left out: otherwise no status would be written at all.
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
        let Err(kube::Error::Api(answer)) = &written else { return written };
        if !leave_out(&mut patch["status"], &undeclared(&answer.message)) {
            return written;
        }
        WARNING.call_once(|| {
            tracing::warn!(
                error = answer.message.as_str(),
                "the CustomResourceDefinitions are older than the operator, so statuses lack \
                 fields: upgrade them"
            );
        });
    }
}

/// The names of the fields that the API server does not know.
fn undeclared(message: &str) -> Vec<&str> {
    let mut paths: Vec<&str> = message.split(UNDECLARED).collect();
    // What follows the last one.
    paths.pop();
    paths.into_iter().filter_map(|path| Some(path.rsplit_once('.')?.1)).collect()
}

/// Takes all fields of these names out of a value. Answers whether there were any.
fn leave_out(value: &mut Value, names: &[&str]) -> bool {
    match value {
        Value::Object(fields) => {
            let count = fields.len();
            fields.retain(|name, _| !names.contains(&name.as_str()));
            let is_shorter = fields.len() < count;
            fields.values_mut().fold(is_shorter, |found, field| leave_out(field, names) || found)
        }
        Value::Array(items) => {
            let mut found = false;
            for item in items {
                found |= leave_out(item, names);
            }
            found
        }
        _ => false,
    }
}
