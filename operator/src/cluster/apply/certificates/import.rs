//! Decides which CAs a new or restored cluster starts with.

use k8s_openapi::api::core::v1::Secret;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use super::secrets::{REPLACE, SecretData, ca_metadata, read, write};
use crate::cluster::Error;
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::CLUSTER_ID;
use crate::cluster::spec::Spec;
use crate::condition::Health;
use crate::reason::Reason;

/// Writes the `entries` of a backed-up CA Secret, unless the cluster has CAs already.
///
/// # Errors
///
/// Fails if an API request fails.
pub(crate) async fn import_cas(
    client: &Client,
    spec: &Spec,
    entries: &SecretData,
) -> kube::Result<Result<(), Conflict>> {
    let name = spec.ca_secret();
    let found = read(client, spec, &name).await.map_err(|Error::Kube(error)| error)?;
    if let Ok(found) = &found
        && found.as_ref().is_none_or(|it| earlier_id(spec, it).is_some())
        && !entries.is_empty()
    {
        let metadata = ca_metadata(client, spec, found.as_ref()).await?;
        let entries = entries.iter().map(|(key, text)| (key.as_str(), text.clone())).collect();
        write(client, metadata, found.is_none(), entries, None).await?;
        tracing::info!(cluster = spec.name, "restored the cluster CAs from the backup");
    }
    Ok(found.map(drop))
}

/// Keeps a new cluster from trusting the certificates of a deleted one with the same name. Returns
/// a stall if PVCs exist, because the CAs may belong to their data.
pub(crate) async fn discard_leftover_cas(
    client: &Client,
    spec: &Spec,
    has_claims: bool,
) -> Result<Option<Health>, Error> {
    let name = spec.ca_secret();
    let Ok(Some(found)) = read(client, spec, &name).await? else { return Ok(None) };
    let Some(id) = earlier_id(spec, &found) else { return Ok(None) };
    if has_claims {
        let message = format!(
            "Secret {name} has the CAs of an earlier cluster: set spec.clusterId to {id} if the \
             PVCs have its data, or delete the Secret"
        );
        return Ok(Some(Health::stalled(Reason::ClusterIdMismatch, message)));
    }
    let patch = json!({"data": null, "metadata": {
        "resourceVersion": found.resource_version(),
        "annotations": {CLUSTER_ID: spec.id, REPLACE: null},
    }});
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    api.patch(&name, &PatchParams::default(), &Patch::Merge(patch)).await?;
    tracing::info!(cluster = spec.name, "discarded the CAs of a deleted cluster");
    Ok(None)
}

/// Returns the ID of the deleted cluster that left this CA Secret behind, if one did.
fn earlier_id<'a>(spec: &Spec, secret: &'a Secret) -> Option<&'a String> {
    secret.annotations().get(CLUSTER_ID).filter(|id| **id != spec.id)
}
