//! Requests to other brokers.

use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_metadata::Image;
use barnabas_partitions::follower::ReplicaSettings;
use barnabas_wire::Request;

/// The minimum request timeout, longer than the remote broker's wait for replicas.
/// `request.timeout.ms` can only raise it; otherwise a marker could be resent while still being
/// written.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a request for another broker got no response.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum NoResponse {
    #[error("the broker was fenced or has registered again")]
    Fenced,
    #[error("the broker has not registered the inter-broker listener")]
    NoEndpoint,
    #[error("the partition has no leader")]
    NoLeader,
    #[error(transparent)]
    Peer(#[from] PeerError),
}

#[derive(Debug)]
pub(crate) struct Brokers {
    /// This broker.
    pub(crate) node_id: i32,
    pub(crate) peers: Peers,
    pub(crate) settings: ReplicaSettings,
}

impl Brokers {
    /// Sends a request to another broker. Returns `None` if there is no response.
    pub(crate) async fn send<R: Request + Send + 'static>(
        &self,
        image: &Image,
        broker: i32,
        request: R,
    ) -> Option<R::Response> {
        self.try_send(image, broker, request).await.ok()
    }

    /// Like [`Self::send`], but returns the cause of a failure.
    pub(crate) async fn try_send<R: Request + Send + 'static>(
        &self,
        image: &Image,
        broker: i32,
        request: R,
    ) -> Result<R::Response, NoResponse> {
        let registered = image.cluster.broker(broker).ok_or(NoResponse::NoEndpoint)?;
        self.peers.record_broker_epoch(broker, registered.epoch);
        let endpoint = self.settings.endpoint(registered).ok_or(NoResponse::NoEndpoint)?;
        let (host, port) = (endpoint.host.clone(), endpoint.port);
        let to = PeerAddress { id: broker, host, port };
        let limit = self.peers.request_timeout_or(REQUEST_TIMEOUT).max(REQUEST_TIMEOUT);
        let response = self.peers.call(&to, request, limit).await;
        response
            .inspect_err(|error| {
                tracing::debug!(broker, %error, api = %R::KEY, "request to broker failed");
            })
            .map_err(NoResponse::Peer)
    }
}
