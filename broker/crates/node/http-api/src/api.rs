//! The interface between the listener and the API that it serves.

use std::fmt::Debug;

use barnabas_client::http_envelope::SCHEMA_REGISTRY;
use futures::future::BoxFuture;

use crate::{ApiRequest, ApiResponse, Caller};

/// The routes of one HTTP API.
pub trait Api: Debug + Send + Sync {
    /// Handles an authenticated request on a network thread. The future runs to completion even if
    /// the client disconnects, so it must apply its own timeouts.
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse>;

    /// The OpenAPI document as JSON, served at `/openapi.json`.
    fn openapi(&self) -> &'static str;

    /// How many times its size a request body occupies while it is handled. The listener reserves
    /// that at once, so that new requests cannot take the memory that admitted ones still need.
    fn body_copies(&self) -> usize {
        1
    }

    /// Called once when the broker starts to shut down, while it still serves Kafka requests. Ends
    /// long polls and releases what the API holds in the cluster.
    fn shut_down(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// The HTTP APIs of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ApiKind {
    /// The Schema Registry.
    SchemaRegistry,
    /// The REST proxy.
    RestProxy,
    /// The web console.
    Console,
}

impl ApiKind {
    /// Every API.
    pub const ALL: [Self; 3] = [Self::SchemaRegistry, Self::RestProxy, Self::Console];

    /// The name in logs and metrics, and the client id for quotas.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::SchemaRegistry => SCHEMA_REGISTRY,
            Self::RestProxy => "rest-proxy",
            Self::Console => "console",
        }
    }
}
