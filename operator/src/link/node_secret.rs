//! Stores the credentials of links in the node Secret, which brokers already mount.
//!
//! The cluster controller's server-side apply keeps these keys, because it does not own them.

use std::collections::BTreeMap;

use barnabas_crds::KafkaClusterLink;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

use super::credentials::{self, UNUSABLE, request_failed};
use crate::cluster::resources::LINK_PREFIX;
use crate::condition::Health;

/// Maximum size of all links' files. The rest of a Secret's 1 MiB is reserved for certificates.
const BYTES_MAX: usize = 512 << 10;

/// Makes `text` the link's only file, or removes its files.
pub(super) async fn store(
    api: &Api<Secret>,
    link: &KafkaClusterLink,
    text: Option<String>,
) -> Result<(), Health> {
    let name = format!("{}-tls", link.spec.cluster_ref.name);
    let failed = |error: kube::Error| request_failed(&name, &error);
    let found = Box::pin(api.get_opt(&name)).await.map_err(failed)?;
    let prefix = credentials::prefix(link);
    let (own, others): (BTreeMap<_, _>, BTreeMap<_, _>) = found
        .and_then(|secret| secret.data)
        .into_iter()
        .flatten()
        .filter(|(key, _)| key.starts_with(LINK_PREFIX))
        .partition(|(key, _)| key.starts_with(&prefix));
    let key = credentials::name(link).map(|name| format!("{name}.properties"));
    let desired = BTreeMap::from_iter(key.zip(text.map(|it| ByteString(it.into_bytes()))));
    if desired == own {
        return Ok(());
    }
    let bytes: usize = desired.values().chain(others.values()).map(|it| it.0.len()).sum();
    if bytes > BYTES_MAX && !desired.is_empty() {
        let message = format!(
            "the credentials of this cluster's links exceed {BYTES_MAX} bytes: use smaller CA \
             bundles, or delete finished links"
        );
        return Err(Health::stalled(UNUSABLE, message));
    }
    let data: BTreeMap<_, _> =
        own.keys().chain(desired.keys()).map(|key| (key, desired.get(key))).collect();
    let (parameters, patch) = (PatchParams::default(), Patch::Merge(json!({"data": data})));
    Box::pin(api.patch(&name, &parameters, &patch)).await.map(drop).map_err(failed)
}
