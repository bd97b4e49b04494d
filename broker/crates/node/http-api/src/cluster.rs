//! Access to the cluster on behalf of a caller.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::{Client, ClientConfig};
use barnabas_runtime::network::Dialer;
use futures::future::BoxFuture;

use crate::{ApiKind, ApiRequest, ApiResponse, Caller};

/// Sends Kafka and HTTP requests to any broker, which applies the caller's ACLs and quotas.
pub trait ClusterAccess: Debug + Send + Sync {
    /// This broker's `node.id`.
    fn node_id(&self) -> i32;

    /// The cluster id.
    fn cluster_id(&self) -> String;

    /// Whether each partition of a topic has a leader, by index, in this broker's current metadata.
    /// `None` if there is no such topic. Checks no ACLs.
    fn online_partitions(&self, topic: &str) -> Option<Vec<bool>>;

    /// Opens Kafka connections that act as `caller`. Connections to this broker stay in process.
    fn dialer(&self, caller: &Caller) -> Arc<dyn Dialer>;

    /// The configuration for a client of [`ClusterAccess::dialer`]. It bootstraps from this broker.
    fn client_config(&self) -> ClientConfig;

    /// Creates a client with its own connections, so its long polls and throttling delay no other
    /// client. Connections are limited and need a handshake: reuse the client while it is active.
    fn client(&self, caller: &Caller) -> Client {
        Client::new(self.dialer(caller), self.client_config())
    }

    /// Has `api` on another broker handle the request. Forwarded requests never wait for each
    /// other. Stops waiting if the request is abandoned.
    fn forward<'a>(
        &'a self,
        node_id: i32,
        api: ApiKind,
        caller: &'a Caller,
        request: ApiRequest,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<ApiResponse, ForwardError>>;
}

/// A forwarded request got no response from the API.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ForwardError {
    /// The request [was forwarded](ApiRequest::is_forwarded) to this broker.
    #[error("the request was already forwarded once")]
    AlreadyForwarded,
    /// The cluster has no such broker.
    #[error("broker {0} is not registered")]
    UnknownBroker(i32),
    /// The broker serves only the other HTTP API.
    #[error("broker {0} does not serve this API: enable it on every broker")]
    NotServed(i32),
    /// The request was not handled, so it is safe to retry.
    #[error("broker {0} is unavailable: {1}")]
    Unavailable(i32, String),
    /// The request may have been handled.
    #[error("broker {0} did not respond: {1}")]
    NoResponse(i32, String),
}
