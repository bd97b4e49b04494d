//! Changes dynamic configs and keeps their ledger up to date.

use std::time::Duration;

use barnabas_wire::ErrorCode;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::Api;
use serde_json::json;
use tokio::time::error::Elapsed;
use tokio::time::timeout;

use crate::cluster::plan::config_update::ConfigUpdate;
use crate::cluster::state::config_ledger::{LEDGER, RejectedConfigs};
use crate::k8s::apply::merge_patch;
use crate::kafka::{self, Admin, ApiError};

/// Keeps an unresponsive canary from delaying its rollback.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The errors that a retry would repeat.
const PERMANENT: [ErrorCode; 2] = [ErrorCode::INVALID_CONFIG, ErrorCode::INVALID_REQUEST];
/// The maximum number of characters recorded of a broker's error message.
const MESSAGE_MAX: usize = 512;

/// The reason an update is incomplete.
#[derive(Debug, thiserror::Error)]
pub(super) enum UpdateError {
    #[error("failed to annotate a PVC: {0}")]
    Ledger(#[from] kube::Error),
    #[error(transparent)]
    Kafka(#[from] kafka::Error),
    #[error(transparent)]
    Rejected(#[from] ApiError),
    #[error("the broker did not respond in time")]
    Timeout(#[from] Elapsed),
}

/// Applies an update and returns what was changed. After a failure, the next request goes to
/// another broker, because the current one may be a broken canary.
pub(super) async fn apply(
    claims: &Api<PersistentVolumeClaim>,
    admin: &Admin,
    mut update: ConfigUpdate,
) -> Result<ConfigUpdate, UpdateError> {
    let result = try_apply(claims, admin, &mut update).await;
    if result.is_err() {
        admin.switch_broker().await;
    }
    result.map(|()| update)
}

async fn try_apply(
    claims: &Api<PersistentVolumeClaim>,
    admin: &Admin,
    update: &mut ConfigUpdate,
) -> Result<(), UpdateError> {
    if let Some((id, address)) = update.canary
        && let Some(change) = update.changes.get_mut(&Some(id))
    {
        let names: Vec<&str> = change.keys().map(String::as_str).collect();
        let canary = admin.for_broker(address);
        let overrides = timeout(REQUEST_TIMEOUT, canary.overrides(id, &names)).await??;
        update.ledger.skip_manual(id, change, &overrides);
        update.changes.retain(|_, change| !change.is_empty());
    }
    for (target, change) in update.changes.clone() {
        let before = update.ledger.clone();
        update.ledger.begin(target, &change);
        store(claims, update).await?;
        let resource = target.map_or_default(|id| id.to_string());
        let request = admin.set_on_brokers([resource].into_iter(), &change);
        let result = timeout(REQUEST_TIMEOUT, request).await??;
        if let Some(error) = result.as_ref().err().filter(|it| PERMANENT.contains(&it.code)) {
            let message = error.message.chars().take(MESSAGE_MAX).collect();
            let settings = update.settings.clone();
            update.ledger = before;
            update.ledger.rejected = Some(RejectedConfigs { settings, message });
            store(claims, update).await?;
        }
        result?;
        update.ledger.commit(target, &change);
    }
    Ok(store(claims, update).await?)
}

async fn store(claims: &Api<PersistentVolumeClaim>, update: &ConfigUpdate) -> kube::Result<()> {
    let patch = json!({"metadata": {"annotations": {LEDGER: update.ledger.annotation()}}});
    for (name, uid) in &update.claims {
        merge_patch(claims, name, uid.as_deref(), patch.clone()).await?;
    }
    Ok(())
}
