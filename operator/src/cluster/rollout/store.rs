//! Keeps the rollout record in a ConfigMap. Unlike the status, the ConfigMap is never read from a
//! lagging watch, and it keeps the user's settings out of the status.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

use super::record::Record;
use crate::MANAGER;
use crate::cluster::history::{RECORD_KEY, rollout_object};
use crate::cluster::resources::metadata;
use crate::cluster::spec::Spec;
use crate::cluster::spec::rollout::record_name;
use crate::cluster::state::observed::Observed;

/// Whether the ConfigMap lost its owner reference, as after a restore from a backup.
pub(super) fn is_orphan(spec: &Spec, observed: &Observed) -> bool {
    rollout_object(spec, observed).is_some_and(|it| it["metadata"]["ownerReferences"][0].is_null())
}

pub(super) fn version(spec: &Spec, observed: &Observed) -> Option<String> {
    Some(rollout_object(spec, observed)?["metadata"]["resourceVersion"].as_str()?.to_owned())
}

/// Writes the record. Fails with a conflict unless the ConfigMap has this resource version.
pub(super) async fn write(
    client: &Client,
    spec: &Spec,
    version: Option<&str>,
    record: &Record,
) -> kube::Result<ConfigMap> {
    let name = record_name(&spec.name);
    let mut metadata = metadata(spec, &name, None);
    // No existing object has version 1, and the API server ignores the version on creation.
    metadata.resource_version = Some(version.unwrap_or("1").to_owned());
    let data = Some([(RECORD_KEY.to_owned(), json!(record).to_string())].into());
    let config_map = ConfigMap { metadata, data, ..ConfigMap::default() };
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), &spec.namespace);
    api.patch(&name, &PatchParams::apply(MANAGER).force(), &Patch::Apply(&config_map)).await
}
