//! Reads and writes the operator's certificate Secrets.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Api, Patch, PatchParams};
use kube::{Client, ResourceExt};
use serde_json::json;

use crate::cluster::Error;
use crate::cluster::conflict::Conflict;
use crate::cluster::ownership::check_owner;
use crate::cluster::resources::labels::INSTANCE;
use crate::cluster::resources::{CLUSTER_ID, metadata, retain};
use crate::cluster::retry::is_final;
use crate::cluster::spec::Spec;
use crate::k8s::secret::{SecretWrite, apply_secret};
use crate::pki::CaRotation;

/// Annotation on the CA Secret that requests a [`CaRotation`] and then records its progress.
pub(super) const REPLACE: &str = "kafka.barnabas.dev/replace";

/// Key in the CA Secret that repeats the progress in [`REPLACE`], because backups have no
/// annotations.
pub(super) const PROGRESS: &str = "replacement";

/// Label of the Secrets with the CAs of deleted clusters. Its value is their name.
const CAS_OF: &str = "kafka.barnabas.dev/cas-of";

pub(super) type SecretData = BTreeMap<String, String>;

/// Reads a Secret and checks that the cluster owns it.
pub(super) async fn read(
    client: &Client,
    spec: &Spec,
    name: &str,
) -> Result<Result<Option<Secret>, Conflict>, Error> {
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    let Some(found) = api.get_opt(name).await? else { return Ok(Ok(None)) };
    let live = json!({"metadata": found.metadata});
    if let Err(conflict) = check_owner(spec, &format!("Secret {name}"), &live) {
        return Ok(Err(conflict));
    }
    Ok(Ok(Some(found)))
}

/// Reads the CA Secret. If it has the CAs of another cluster ID, and those of this one were set
/// aside, swaps them first. A missing Secret stays missing: it may have been deleted after a leak.
pub(super) async fn read_cas(
    client: &Client,
    spec: &Spec,
) -> Result<Result<Option<Secret>, Conflict>, Error> {
    let found = read(client, spec, &spec.ca_secret()).await?;
    let other = found.iter().flatten().find(|it| earlier_id(spec, it).is_some());
    let Some(other) = other else { return Ok(found) };
    let Ok(Some(own)) = read(client, spec, &aside_name(spec, &spec.id)).await? else {
        return Ok(found);
    };
    if let Err(conflict) = set_aside(client, spec, other).await? {
        return Ok(Err(conflict));
    }
    copy(client, own, ca_metadata(client, spec, None).await?, false).await?;
    tracing::info!(cluster = spec.name, "restored the CAs that were set aside");
    read(client, spec, &spec.ca_secret()).await
}

/// Returns the ID of the deleted cluster that left this CA Secret behind, if one did.
pub(super) fn earlier_id<'a>(spec: &Spec, secret: &'a Secret) -> Option<&'a String> {
    secret.annotations().get(CLUSTER_ID).filter(|id| **id != spec.id)
}

/// Copies the CAs of a deleted cluster before they are replaced, because its volumes may still
/// exist without PVCs.
pub(super) async fn set_aside(
    client: &Client,
    spec: &Spec,
    found: &Secret,
) -> Result<Result<(), Conflict>, Error> {
    let has_cas = found.data.as_ref().is_some_and(|data| !data.is_empty());
    let Some(id) = earlier_id(spec, found).filter(|_| has_cas) else { return Ok(Ok(())) };
    let name = aside_name(spec, id);
    let is_new = match read(client, spec, &name).await? {
        Ok(earlier) => earlier.is_none(),
        Err(conflict) => return Ok(Err(conflict)),
    };
    let mut metadata = metadata(spec, &name, None);
    retain(&mut metadata);
    metadata.labels.get_or_insert_default().insert(CAS_OF.to_owned(), spec.name.clone());
    metadata.annotations = Some([(CLUSTER_ID.to_owned(), id.clone())].into());
    copy(client, found.clone(), metadata, is_new).await?;
    tracing::info!(cluster = spec.name, name, "set the CAs of a deleted cluster aside");
    Ok(Ok(()))
}

fn aside_name(spec: &Spec, id: &str) -> String {
    let id: String = id.chars().filter(char::is_ascii_alphanumeric).collect();
    format!("{}-{}", spec.ca_secret(), id.to_ascii_lowercase())
}

/// Writes the CAs of a Secret, with the progress of their replacement, to another one.
async fn copy(client: &Client, from: Secret, to: ObjectMeta, is_new: bool) -> kube::Result<()> {
    let replacement = from.annotations().get(REPLACE).and_then(|it| CaRotation::parse(it));
    let entries = secret_data(from);
    let entries = entries.iter().map(|(key, text)| (key.as_str(), text.clone())).collect();
    write(client, to, is_new, entries, replacement).await
}

pub(super) fn secret_data(secret: Secret) -> SecretData {
    let data = secret.data.unwrap_or_default().into_iter();
    data.filter_map(|(key, value)| Some((key, String::from_utf8(value.0).ok()?))).collect()
}

/// Decodes values lossily, so that a DER `ca.crt` is reported as malformed instead of missing.
pub(super) fn lossy_secret_data(secret: Secret) -> SecretData {
    let data = secret.data.unwrap_or_default().into_iter();
    data.map(|(key, value)| (key, String::from_utf8_lossy(&value.0).into_owned())).collect()
}

/// The value of [`PROGRESS`].
pub(super) fn progress(replacement: Option<CaRotation>) -> Option<String> {
    replacement.filter(|it| it.is_in_progress()).map(|it| it.to_string())
}

/// Writes a Secret, annotated with the progress of the CA replacement.
pub(super) async fn write(
    client: &Client,
    mut metadata: ObjectMeta,
    is_new: bool,
    mut entries: BTreeMap<&str, String>,
    replacement: Option<CaRotation>,
) -> kube::Result<()> {
    entries.remove(PROGRESS);
    entries.extend(progress(replacement).map(|text| (PROGRESS, text)));
    let data =
        entries.into_iter().map(|(key, text)| (key.to_owned(), ByteString(text.into_bytes())));
    if let Some(replacement) = replacement {
        metadata
            .annotations
            .get_or_insert_default()
            .insert(REPLACE.to_owned(), replacement.to_string());
    }
    let secret = Secret { metadata, data: Some(data.collect()), ..Secret::default() };
    let api: Api<Secret> = Api::namespaced(client.clone(), &secret.namespace().unwrap_or_default());
    apply_secret(&api, secret, SecretWrite { is_new, dry_run: false }).await
}

/// Returns the metadata of the CA Secret, and updates the owner of the one that was `found`. The
/// CAs are retained if any PVC is.
pub(super) async fn ca_metadata(
    client: &Client,
    spec: &Spec,
    found: Option<&Secret>,
) -> kube::Result<ObjectMeta> {
    let name = spec.ca_secret();
    let mut is_owned = spec.deletes_claims() && !spec.layout.always_retains_cas();
    let has_owner = |it: &Secret| it.owner_references().iter().any(|it| it.uid == spec.owner.uid);
    if let Some(found) = found.filter(|it| has_owner(it) != is_owned) {
        let patch = json!({"metadata": {
            "resourceVersion": found.resource_version(),
            "ownerReferences": is_owned.then_some([&spec.owner]),
            "annotations": {CLUSTER_ID: spec.id},
            "labels": {INSTANCE: is_owned.then_some(&spec.name)},
        }});
        let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
        match api.patch(&name, &PatchParams::default(), &Patch::Merge(patch)).await {
            // See `k8s::secret`.
            Err(kube::Error::Api(status)) if is_final(status.code) => {
                let error = status.message.as_str();
                tracing::warn!(name, error, "failed to update the owner of the CA Secret");
                is_owned = !is_owned;
            }
            result => drop(result?),
        }
    }
    let mut metadata = metadata(spec, &name, None);
    metadata.annotations = Some([(CLUSTER_ID.to_owned(), spec.id.clone())].into());
    if !is_owned {
        retain(&mut metadata);
    }
    Ok(metadata)
}

/// Applies a change of `deleteClaim` to the CA Secret, without issuing certificates.
pub(crate) async fn update_ca_owner(client: &Client, spec: &Spec) -> Result<(), Error> {
    if let Ok(found) = read_cas(client, spec).await? {
        ca_metadata(client, spec, found.as_ref()).await?;
    }
    Ok(())
}
