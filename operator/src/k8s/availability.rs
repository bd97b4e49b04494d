//! Delays a controller in installations whose CRDs or RBAC rules predate its kind.

use std::time::Duration;

use kube::api::ListParams;
use kube::core::NamespaceResourceScope;
use kube::{Client, Resource};
use serde::de::DeserializeOwned;
use tokio::time::sleep;

use super::api_server::api;

const POLL_INTERVAL: Duration = Duration::from_secs(30);

/// Waits until `K` can be listed in some scope. A watch would log every retry.
pub(crate) async fn wait_for_crd<K>(client: &Client, scopes: &[Option<String>])
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + DeserializeOwned
        + std::fmt::Debug,
{
    let mut is_logged = false;
    loop {
        for scope in scopes {
            let api = api::<K>(client, scope.as_deref());
            match api.list(&ListParams::default().limit(1)).await {
                Err(kube::Error::Api(status)) if [403, 404].contains(&status.code) => {}
                _ => return,
            }
        }
        if !std::mem::replace(&mut is_logged, true) {
            tracing::warn!(
                "cannot list {}s: to use them, apply this release's CRDs and RBAC rules",
                K::kind(&())
            );
        }
        sleep(POLL_INTERVAL).await;
    }
}
