//! Restores the CAs before the first node starts, so that clients' certificates and trust stores
//! stay valid. The check prints them as they are in the bucket: encrypted with the user's key.

use std::collections::BTreeMap;

use barnabas_backup_core::snapshot::SEALED_FILES_LABEL;
use barnabas_backup_core::{BackupKey, unseal_files};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::Client;
use kube::api::{Api, LogParams};

use crate::cluster::apply::certificates::import_cas;
use crate::cluster::resources::bucket::KEY_ENTRY;
use crate::cluster::resources::bucket_check::pod_name;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::spec::Spec;

/// Fits the largest Secret in base64.
const LOG_BYTES_MAX: i64 = 2 << 20;

/// Creates the CA Secret from the output of a successful check, if the cluster is restored with a
/// key. The inner error needs user action.
pub(super) async fn restore(client: &Client, spec: &Spec) -> kube::Result<Result<(), String>> {
    let source = spec.bucket.as_ref().and_then(|settings| settings.source.as_ref());
    let Some(name) = source.and_then(|it| it.encryption_key_secret_name.as_ref()) else {
        return Ok(Ok(()));
    };
    let secret = Api::<Secret>::namespaced(client.clone(), &spec.namespace).get(name).await?;
    let key = secret.data.and_then(|mut data| data.remove(KEY_ENTRY)).unwrap_or_default();
    let parameters = LogParams {
        container: Some(BROKER_CONTAINER.name.to_owned()),
        limit_bytes: Some(LOG_BYTES_MAX),
        ..LogParams::default()
    };
    let (pods, pod) = (Api::<Pod>::namespaced(client.clone(), &spec.namespace), pod_name(spec));
    Ok(match decrypt(&pods.logs(&pod, &parameters).await?, &key.0) {
        Ok(entries) => import_cas(client, spec, &entries).await?.map_err(|it| it.to_string()),
        Err(cause) => Err(format!("cannot restore the CAs ({cause}): delete pod {pod} to retry")),
    })
}

/// Returns the entries of the backed-up CA Secret. There are none if the source had no CAs.
fn decrypt(log: &str, key: &[u8]) -> Result<BTreeMap<String, String>, String> {
    let text = log.lines().find_map(|line| line.strip_prefix(SEALED_FILES_LABEL));
    let text = text.ok_or("the log of the check is incomplete")?.trim();
    if text.is_empty() {
        return Ok(BTreeMap::new());
    }
    let sealed = STANDARD.decode(text).map_err(|error| error.to_string())?;
    let key = BackupKey::parse(key).map_err(|error| error.to_string())?;
    let files = unseal_files(&key, &sealed).map_err(|error| error.to_string())?.into_iter();
    Ok(files.map(|(name, bytes)| (name, String::from_utf8_lossy(&bytes).into_owned())).collect())
}
