//! Requests to other brokers.

use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_metadata::Image;
use barnabas_partitions::follower::ReplicaSettings;
use barnabas_wire::Request;

/// How long a broker may be silent: longer than it waits for replicas. `request.timeout.ms` can
/// only raise it, or a marker would be sent again while the first is still being written.
const ANSWER_MAX: Duration = Duration::from_secs(30);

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
    /// Asks another broker; `None` if it does not answer.
    pub(crate) async fn ask<R: Request + Send + 'static>(
        &self,
        image: &Image,
        broker: i32,
        request: R,
    ) -> Option<R::Response> {
        self.try_ask(image, broker, request).await.ok()
    }

    /// Like [`Self::ask`], with the reason for a missing response.
    pub(crate) async fn try_ask<R: Request + Send + 'static>(
        &self,
        image: &Image,
        broker: i32,
        request: R,
    ) -> Result<R::Response, NoResponse> {
        let registered = image.cluster.broker(broker).ok_or(NoResponse::NoEndpoint)?;
        self.peers.note_broker_epoch(broker, registered.epoch);
        let endpoint = self.settings.endpoint(registered).ok_or(NoResponse::NoEndpoint)?;
        let (host, port) = (endpoint.host.clone(), endpoint.port);
        let to = PeerAddress { id: broker, host, port };
        let limit = self.peers.request_timeout_or(ANSWER_MAX).max(ANSWER_MAX);
        let answer = self.peers.call(&to, request, limit).await;
        answer
            .inspect_err(|error| {
                tracing::debug!(broker, %error, api = %R::KEY, "a broker does not answer");
            })
            .map_err(NoResponse::Peer)
    }
}
