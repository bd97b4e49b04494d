//! Asks the coordinator of a share partition, here or on another broker (`PersisterStateManager`).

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

/// Whoever wants to know or to change the state of share partitions.
#[derive(Debug)]
pub struct Persister {
    here: Arc<ShareCoordinator>,
    brokers: Brokers,
}

/// A request that share coordinators answer.
pub trait StateRequest: Request + Send + 'static {
    /// Answers it on this broker.
    fn serve(
        self,
        coordinator: &ShareCoordinator,
        image: &Image,
    ) -> impl Future<Output = Self::Response> + Send;
}

macro_rules! served {
    ($($request:ident by $method:ident;)*) => {$(
        impl StateRequest for $request {
            async fn serve(self, coordinator: &ShareCoordinator, image: &Image) -> Self::Response {
                coordinator.$method(image, self).await
            }
        }
    )*};
}

served! {
    DeleteShareGroupStateRequest by delete;
    InitializeShareGroupStateRequest by initialize;
    ReadShareGroupStateRequest by read;
    ReadShareGroupStateSummaryRequest by summary;
    WriteShareGroupStateRequest by write;
}

impl Persister {
    /// Asks `here` what this broker coordinates, and others over connections of `peers`.
    #[must_use]
    pub fn new(
        node_id: i32,
        here: Arc<ShareCoordinator>,
        peers: Peers,
        settings: ReplicaSettings,
    ) -> Self {
        Self { here, brokers: Brokers { node_id, peers, settings } }
    }

    /// Asks the coordinator of a share partition something about it; `None` if there is none, or it
    /// does not answer.
    pub async fn ask<R: StateRequest>(
        &self,
        image: &Image,
        key: &ShareKey,
        request: R,
    ) -> Option<R::Response> {
        self.ask_broker(image, share_coordinator_of(image, key)?, request).await
    }

    /// Asks a broker about share partitions that it coordinates; `None` if it does not answer.
    pub async fn ask_broker<R: StateRequest>(
        &self,
        image: &Image,
        broker: i32,
        request: R,
    ) -> Option<R::Response> {
        if broker == self.brokers.node_id {
            return Some(request.serve(&self.here, image).await);
        }
        self.brokers.ask(image, broker, request).await
    }
}
