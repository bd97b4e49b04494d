//! Sends requests to the local or remote coordinator of a share partition
//! (`PersisterStateManager`).

use std::future::Future;
use std::sync::Arc;

use barnabas_client::Peers;
use barnabas_metadata::Image;
use barnabas_partitions::follower::ReplicaSettings;
use barnabas_shares::ShareKey;
use barnabas_wire::Request;
use barnabas_wire::api::{
    DeleteShareGroupStateRequest, InitializeShareGroupStateRequest, ReadShareGroupStateRequest,
    ReadShareGroupStateSummaryRequest, WriteShareGroupStateRequest,
};

use super::{ShareCoordinator, share_coordinator_of};
use crate::brokers::Brokers;

/// A client for reading and writing share partition state.
#[derive(Debug)]
pub struct Persister {
    local: Arc<ShareCoordinator>,
    brokers: Brokers,
}

/// A request that share coordinators handle.
pub trait StateRequest: Request + Send + 'static {
    /// Handles the request on this broker.
    fn serve(
        self,
        coordinator: &ShareCoordinator,
        image: &Image,
    ) -> impl Future<Output = Self::Response> + Send;
}

macro_rules! impl_state_request {
    ($($request:ident by $method:ident;)*) => {$(
        impl StateRequest for $request {
            async fn serve(self, coordinator: &ShareCoordinator, image: &Image) -> Self::Response {
                coordinator.$method(image, self).await
            }
        }
    )*};
}

impl_state_request! {
    DeleteShareGroupStateRequest by delete;
    InitializeShareGroupStateRequest by initialize;
    ReadShareGroupStateRequest by read;
    ReadShareGroupStateSummaryRequest by summary;
    WriteShareGroupStateRequest by write;
}

impl Persister {
    /// Creates a client that calls `local` directly and reaches other coordinators through `peers`.
    #[must_use]
    pub fn new(
        node_id: i32,
        local: Arc<ShareCoordinator>,
        peers: Peers,
        settings: ReplicaSettings,
    ) -> Self {
        Self { local, brokers: Brokers { node_id, peers, settings } }
    }

    /// Sends a request to the coordinator of `key`. Returns `None` if there is no coordinator or no
    /// response.
    pub async fn send<R: StateRequest>(
        &self,
        image: &Image,
        key: &ShareKey,
        request: R,
    ) -> Option<R::Response> {
        self.send_to(image, share_coordinator_of(image, key)?, request).await
    }

    /// Sends a request to the coordinator on `broker`. Returns `None` if there is no response.
    pub async fn send_to<R: StateRequest>(
        &self,
        image: &Image,
        broker: i32,
        request: R,
    ) -> Option<R::Response> {
        if broker == self.brokers.node_id {
            return Some(request.serve(&self.local, image).await);
        }
        self.brokers.send(image, broker, request).await
    }
}
