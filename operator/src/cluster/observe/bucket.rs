//! Asks the nodes about uploads, backups and a restore. They respond from memory, even while the
//! object store hangs.

use std::time::Duration;

use barnabas_http::client::get;
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::peers::connect;
use crate::cluster::spec::Cluster;
use crate::cluster::state::bucket::NodeReport;
use crate::cluster::state::observed::Observed;
use crate::k8s::pods::is_serving;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of nodes queried at once.
const CONCURRENCY: usize = 32;
const RESPONSE_BYTES_MAX: usize = 128 << 10;

/// Queries the ready nodes of a cluster that has a bucket.
pub(crate) async fn query(cluster: &Cluster, observed: &Observed) -> Vec<NodeReport> {
    let Some(settings) = &cluster.bucket else { return Vec::new() };
    let mut queries = Vec::new();
    for (id, pool) in cluster.nodes() {
        let Some(pod) = observed.pods.get(&pool.pod(id)).filter(|pod| is_serving(pod)) else {
            continue;
        };
        queries.push(async move {
            let (tiering, backup, restore) = tokio::join!(
                fetch(pod, pool.broker.then_some(barnabas_tiering::status::PATH)),
                fetch(pod, pool.broker.then_some(barnabas_backup::status::PATH)),
                fetch(pod, settings.source.is_some().then_some("/restore")),
            );
            NodeReport { id, tiering, backup, restore }
        });
    }
    stream::iter(queries).buffered(CONCURRENCY).collect().await
}

async fn fetch<T: DeserializeOwned>(pod: &Pod, path: Option<&str>) -> Option<T> {
    let request = async {
        let (stream, url) = connect(pod, path?).await?;
        get(stream, &url, None, RESPONSE_BYTES_MAX).await.ok()
    };
    serde_json::from_slice(&timeout(QUERY_TIMEOUT, Box::pin(request)).await.ok()??).ok()
}
