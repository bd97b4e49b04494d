//! Decides which CAs a new or restored cluster starts with.

use k8s_openapi::api::core::v1::Secret;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use super::secrets::{
    PROGRESS, REPLACE, SecretData, ca_metadata, earlier_id, read, set_aside, write,
};
use crate::cluster::Error;
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::CLUSTER_ID;
use crate::cluster::spec::Spec;
use crate::condition::Health;
use crate::pki::CaRotation;
use crate::reason::Reason;

/// Writes the `entries` of a backed-up CA Secret, unless the cluster has CAs already. A
/// replacement of the CAs continues at its stage.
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
        if let Some(found) = found {
            let kept = set_aside(client, spec, found).await.map_err(|Error::Kube(error)| error)?;
            if kept.is_err() {
                return Ok(kept);
            }
        }
        let metadata = ca_metadata(client, spec, found.as_ref()).await?;
        let replacement = entries.get(PROGRESS).and_then(|it| CaRotation::parse(it));
        let entries = entries.iter().map(|(key, text)| (key.as_str(), text.clone())).collect();
        write(client, metadata, found.is_none(), entries, replacement).await?;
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
    if let Err(conflict) = set_aside(client, spec, &found).await? {
        return Ok(Some(Health::stalled(conflict.reason(), conflict.to_string())));
    }
    let patch = json!({"data": null, "metadata": {
        "resourceVersion": found.resource_version(),
        "annotations": {CLUSTER_ID: spec.id, REPLACE: null},
    }});
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    api.patch(&name, &PatchParams::default(), &Patch::Merge(patch)).await?;
    Ok(None)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;

    use super::super::secrets::{read_cas, secret_data};
    use super::*;
    use crate::cluster::fixtures::spec;
    use crate::cluster::resources::labels;
    use crate::fake::FakeApi;

    fn with_id(id: &str) -> Spec {
        Spec { id: id.to_owned(), ..spec(|_| {}) }
    }

    /// An API server with the CA Secret of the deleted cluster `Old_1`.
    fn leftover() -> FakeApi {
        let (api, old) = (FakeApi::default(), with_id("Old_1"));
        let metadata = json!({
            "name": "events-authorities", "labels": labels::all(&old, None),
            "annotations": {CLUSTER_ID: old.id},
        });
        let secret = json!({"metadata": metadata, "data": {"key": ByteString("old".into())}});
        api.put("secrets", ("kafka", "events-authorities"), secret);
        api
    }

    async fn key_of(client: &Client, id: &str) -> Option<String> {
        secret_data(read_cas(client, &with_id(id)).await.unwrap().unwrap()?).remove("key")
    }

    #[tokio::test]
    async fn cluster_recreated_before_its_pvcs_gets_its_cas_back() {
        let api = leftover();
        let client = api.client();
        assert_eq!(discard_leftover_cas(&client, &with_id("new"), false).await.unwrap(), None);
        assert_eq!(key_of(&client, "new").await, None);
        let aside = read(&client, &with_id("new"), "events-authorities-old1").await.unwrap();
        assert!(aside.unwrap().unwrap().owner_references().is_empty());
        assert_eq!(key_of(&client, "Old_1").await.as_deref(), Some("old"));
    }

    #[tokio::test]
    async fn replacement_continues_after_restore() {
        const STAGE: &str = "sign for clients since 2027-01-07T08:00:00Z";
        let (old, new, spec) = (FakeApi::default(), FakeApi::default(), with_id("id"));
        let (old, new) = (old.client(), new.client());
        let metadata = ca_metadata(&old, &spec, None).await.unwrap();
        let entries = [("key", "old".to_owned())].into();
        write(&old, metadata, true, entries, CaRotation::parse(STAGE)).await.unwrap();
        let backup = secret_data(read_cas(&old, &spec).await.unwrap().unwrap().unwrap());
        import_cas(&new, &spec, &backup).await.unwrap().unwrap();
        let restored = read_cas(&new, &spec).await.unwrap().unwrap().unwrap();
        assert_eq!(restored.annotations()[REPLACE], STAGE);
    }

    #[tokio::test]
    async fn restore_sets_retained_cas_aside() {
        let api = leftover();
        let client = api.client();
        let entries = [("key".to_owned(), "restored".to_owned())].into();
        import_cas(&client, &with_id("new"), &entries).await.unwrap().unwrap();
        for (id, key) in [("new", "restored"), ("Old_1", "old"), ("new", "restored")] {
            assert_eq!(key_of(&client, id).await.as_deref(), Some(key));
        }
    }
}
