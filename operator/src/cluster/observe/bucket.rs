//! Asks the nodes about uploads, backups and a restore. They respond from memory, even while the
//! object store hangs.

use std::time::Duration;

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::peers::probe_address;
use crate::cluster::io::Io;
use crate::cluster::state::bucket::NodeReport;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods::is_serving;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of nodes queried at once.
const CONCURRENCY: usize = 32;
const RESPONSE_BYTES_MAX: usize = 128 << 10;

/// Queries the ready nodes of a cluster that has a bucket.
pub(crate) async fn query(io: &dyn Io, target: &Target, observed: &Observed) -> Vec<NodeReport> {
    let Some(settings) = &target.bucket else { return Vec::new() };
    let mut queries = Vec::new();
    for (id, pool) in target.nodes() {
        let Some(pod) = observed.pods.get(&pool.pod(id)).filter(|pod| is_serving(pod)) else {
            continue;
        };
        queries.push(async move {
            let (tiering, backup, restore) = tokio::join!(
                fetch(io, pod, pool.broker.then_some(barnabas_tiering::status::PATH)),
                fetch(io, pod, pool.broker.then_some(barnabas_backup_core::status::PATH)),
                fetch(io, pod, settings.source.is_some().then_some("/restore")),
            );
            NodeReport { id, tiering, backup, restore }
        });
    }
    stream::iter(queries).buffered(CONCURRENCY).collect().await
}

async fn fetch<T: DeserializeOwned>(io: &dyn Io, pod: &Pod, path: Option<&str>) -> Option<T> {
    let request = io.get(probe_address(pod)?, path?, RESPONSE_BYTES_MAX);
    serde_json::from_slice(&timeout(QUERY_TIMEOUT, request).await.ok()??).ok()
}
