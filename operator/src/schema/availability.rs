//! Delays the controller in installations whose CRDs or RBAC rules predate KafkaSchema.

use std::time::Duration;

use barnabas_crds::KafkaSchema;
use kube::Client;
use kube::api::ListParams;
use tokio::time::sleep;

use crate::k8s::api_server::api;

const POLL_INTERVAL: Duration = Duration::from_secs(30);

/// Waits until KafkaSchemas can be listed in some scope. A watch would log every retry.
pub(crate) async fn wait_for_crd(client: &Client, scopes: &[Option<String>]) {
    let mut is_logged = false;
    loop {
        for scope in scopes {
            let api = api::<KafkaSchema>(client, scope.as_deref());
            match api.list(&ListParams::default().limit(1)).await {
                Err(kube::Error::Api(status)) if [403, 404].contains(&status.code) => {}
                _ => return,
            }
        }
        if !std::mem::replace(&mut is_logged, true) {
            tracing::warn!(
                "cannot list KafkaSchemas: to use them, apply this release's CRDs and RBAC rules"
            );
        }
        sleep(POLL_INTERVAL).await;
    }
}
