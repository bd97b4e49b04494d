//! Asks the nodes of an unhealthy cluster which peers they cannot reach. Uses HTTP and pod IPs,
//! because Kafka listeners stay closed until a node has joined, and DNS may be the problem.

use std::net::SocketAddr;
use std::time::Duration;

use barnabas_http::client::{GetError, Url, get};
use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::cluster::resources::HTTP_PORT;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::state::ClusterState;
use crate::cluster::state::peers::{PeerOutage, PeerReports, has_settled_address};
use crate::k8s::pods::{has_started, is_serving};

const QUERY_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of pods queried per reconciliation.
const PODS_MAX: usize = 128;
const RESPONSE_BYTES_MAX: usize = 32 << 10;

/// Queries the running pods whose addresses have settled, unless the cluster is healthy.
pub(crate) async fn query(state: &ClusterState) -> PeerReports {
    let (pods, now) = (&state.observed.pods, state.observed.at);
    let is_healthy = state.live.as_ref().is_some_and(|live| {
        let quorum = &live.quorum;
        !live.is_degraded() && quorum.leader.is_some() && quorum.voters.values().all(|it| *it)
    });
    if is_healthy && pods.values().all(is_serving) {
        return PeerReports::new();
    }
    let is_due = |pod: &&Pod| has_started(pod, BROKER_CONTAINER) && has_settled_address(pod, now);
    let queries: Vec<_> = pods.values().filter(is_due).take(PODS_MAX).map(query_pod).collect();
    join_all(queries).await.into_iter().collect()
}

/// Connects to a pod's probe port, and returns the URL of `path` there.
pub(super) async fn connect(pod: &Pod, path: &str) -> Option<(TcpStream, Url)> {
    let ip = pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?;
    let address = SocketAddr::new(ip, HTTP_PORT.try_into().ok()?);
    let url = Url::parse(&format!("http://{address}{path}"))?;
    Some((TcpStream::connect(address).await.ok()?, url))
}

async fn query_pod(pod: &Pod) -> (String, Option<Vec<PeerOutage>>) {
    (pod.name_any(), timeout(QUERY_TIMEOUT, fetch(pod)).await.ok().flatten())
}

async fn fetch(pod: &Pod) -> Option<Vec<PeerOutage>> {
    let (stream, url) = connect(pod, "/peers").await?;
    match get(stream, &url, None, RESPONSE_BYTES_MAX).await {
        Ok(body) => {
            Some(str::from_utf8(&body).ok()?.lines().filter_map(PeerOutage::parse).collect())
        }
        // Earlier releases lack the endpoint.
        Err(GetError::Status(_)) => Some(Vec::new()),
        Err(_) => None,
    }
}
