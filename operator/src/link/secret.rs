//! Stores the credentials of a cluster's links in the Secret that its brokers mount.

use std::collections::BTreeMap;

use barnabas_crds::KafkaClusterLink;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::Resource;
use kube::api::{Api, ObjectMeta, Patch, PatchParams};
use serde_json::json;

use super::credentials::{self, request_failed};
use crate::cluster::resources::labels::CLUSTER;
use crate::cluster::resources::pod::links_secret;
use crate::condition::Health;
use crate::k8s::ownership::{MANAGED, Owner};
use crate::k8s::secret::{SecretWrite, apply_secret};
use crate::reason::Reason;
use crate::view::ClusterView;

/// Maximum size of all links' files. A Secret holds 1 MiB.
const BYTES_MAX: usize = 1_000_000;

/// Makes `text` the link's only file, or removes its files.
pub(super) async fn store(
    api: &Api<Secret>,
    cluster: &ClusterView,
    link: &KafkaClusterLink,
    text: Option<String>,
) -> Result<(), Health> {
    let uid = cluster.meta().uid.as_deref();
    let owner = Owner { label: CLUSTER, name: &link.spec.cluster_ref.name, uid };
    let name = links_secret(owner.name);
    let failed = |error: kube::Error| request_failed(&name, &error);
    let found = Box::pin(api.get_opt(&name)).await.map_err(failed)?;
    let is_owned = found.as_ref().map(|secret| owner.owns(&secret.metadata));
    let prefix = credentials::prefix(link);
    let (own, others): (BTreeMap<_, _>, BTreeMap<_, _>) = found
        .and_then(|secret| secret.data)
        .into_iter()
        .flatten()
        .partition(|(key, _)| key.starts_with(&prefix));
    let key = credentials::name(link).map(|name| format!("{name}.properties"));
    let desired = BTreeMap::from_iter(key.zip(text.map(|it| ByteString(it.into_bytes()))));
    if desired == own {
        return Ok(());
    }
    if is_owned == Some(false) && !desired.is_empty() {
        let message = format!("Secret {name} does not belong to the cluster: rename or delete it");
        return Err(Health::stalled(Reason::SecretUnusable, message));
    }
    let bytes: usize = desired.values().chain(others.values()).map(|it| it.0.len()).sum();
    if bytes > BYTES_MAX && !desired.is_empty() {
        let message = format!(
            "the credentials of this cluster's links exceed {BYTES_MAX} bytes: use smaller CA \
             bundles, or delete finished links"
        );
        return Err(Health::stalled(Reason::SecretUnusable, message));
    }
    if is_owned.is_none() {
        let labels = MANAGED.split_once('=').into_iter().chain([(CLUSTER, owner.name)]);
        let metadata = ObjectMeta {
            name: Some(name.clone()),
            labels: Some(labels.map(|(key, it)| (key.to_owned(), it.to_owned())).collect()),
            owner_references: cluster.controller_owner_ref(&()).map(|it| vec![it]),
            ..ObjectMeta::default()
        };
        let secret = Secret { metadata, data: Some(desired), ..Secret::default() };
        let write = SecretWrite { is_new: true, dry_run: false };
        return Box::pin(apply_secret(api, secret, write)).await.map_err(failed);
    }
    let data: BTreeMap<_, _> =
        own.keys().chain(desired.keys()).map(|key| (key, desired.get(key))).collect();
    let (parameters, patch) = (PatchParams::default(), Patch::Merge(json!({"data": data})));
    Box::pin(api.patch(&name, &parameters, &patch)).await.map(drop).map_err(failed)
}
