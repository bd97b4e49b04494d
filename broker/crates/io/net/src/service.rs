//! Interface between connections and request handlers.

use std::error::Error;
use std::fmt::{Debug, Display};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use barnabas_security::Principal;
use bytes::Bytes;

use crate::{ConnectionContext, External, Outgoing};

/// Creates a [`Session`] for each connection.
pub trait Service: Debug + Send + Sync {
    /// Returns the session for a newly accepted connection.
    fn connect(&self, connection: ConnectionContext) -> Box<dyn Session>;

    /// Called when the TLS handshake of a connection is rejected.
    fn handshake_failed(&self, connection: &ConnectionContext, reason: &dyn Display);
}

/// Handles the requests of one connection.
pub trait Session: Debug + Send + Sync {
    /// Accepts the next request. Processing starts when the future is first polled.
    ///
    /// # Errors
    ///
    /// See [`BadRequest`].
    fn start(&self, frame: Bytes) -> Result<Pending, BadRequest>;

    /// When the request may run, relative to the others of its connection.
    fn order(&self, frame: &[u8]) -> RequestOrder;

    /// Whether a running request completes even if the connection closes.
    fn outlives_connection(&self, frame: &[u8]) -> bool;

    /// Maximum size of the next request in bytes, if below the listener's limit.
    fn max_frame_bytes(&self) -> usize {
        usize::MAX
    }

    /// Whether the client has yet to authenticate. Only then does the session limit request sizes.
    fn is_unauthenticated(&self) -> bool {
        self.max_frame_bytes() != usize::MAX
    }

    /// Called once, before the first read.
    ///
    /// # Errors
    ///
    /// Fails if the connection must be closed.
    fn admit(&self) -> Result<(), BadRequest> {
        Ok(())
    }

    /// Reports bytes that were written to the connection.
    fn record_sent(&self, _bytes: u64) {}

    /// Whether the request that starts with these bytes only reads.
    fn is_query(&self, _start: &[u8]) -> bool {
        false
    }

    /// Whether a request is a query whose response may be large. Such a query waits while clients
    /// have not read the responses of others. Its order must not be `Concurrent`.
    fn has_large_response(&self, _frame: &Bytes) -> bool {
        false
    }

    /// Whether the peer is known to be a node. Nodes have their own request memory, and are neither
    /// held back nor closed for unread responses.
    fn is_node(&self) -> bool {
        false
    }

    /// The authenticated client, with its tenant. `None` in a cluster without tenants, whose
    /// clients get all of the request memory in FIFO order.
    fn principal(&self) -> Option<Principal> {
        None
    }

    /// The tenant of [`Session::principal`]. Called for each request. Nodes have none.
    fn tenant(&self) -> Option<Arc<str>> {
        None
    }

    /// How long the connection is muted when it joins its tenant. Otherwise, reconnecting would
    /// end a throttle.
    fn inherited_throttle(&self) -> Duration {
        Duration::ZERO
    }

    /// Whether [`CompletedRequest::close_connection`] ends only the responses. The requests that
    /// the client has already sent then still run.
    fn half_closes(&self) -> bool {
        false
    }

    /// Whether to drop the request that [`Session::start`] has just returned, respond to the
    /// earlier ones, and close.
    fn is_recalled(&self) -> bool {
        false
    }

    /// Whether a broker has dedicated the connection to one of its HTTP clients.
    fn is_delegated(&self) -> bool {
        false
    }
}

/// When a request runs. Responses are always sent in request order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestOrder {
    /// Starts while earlier requests are waiting.
    Concurrent,
    /// Starts when all earlier requests have completed. Later ones may overtake it.
    AfterEarlier,
    /// Starts when all earlier requests have completed, and completes before later ones start.
    Exclusive,
}

/// A request error that has no response. The connection is closed, as in Kafka.
pub type BadRequest = Box<dyn Error + Send + Sync>;

/// A request being processed.
pub type Pending = Pin<Box<dyn Future<Output = Result<CompletedRequest, BadRequest>> + Send>>;

/// A request that was processed.
#[derive(Debug)]
pub struct CompletedRequest {
    /// The response, if the client expects one.
    pub outgoing: Option<Outgoing>,
    /// For how long the connection is to be muted (KIP-219).
    pub throttle: Duration,
    /// Whether to close the connection after earlier responses are sent.
    pub close_connection: bool,
}

impl CompletedRequest {
    /// Memory held by the response, in bytes.
    pub(super) fn memory(&self) -> usize {
        self.outgoing.as_ref().map_or(0, Outgoing::memory)
    }

    /// Whether the response includes file ranges.
    pub(super) fn has_files(&self) -> bool {
        self.outgoing.iter().flat_map(|it| &it.files).any(|it| matches!(it, External::File(_)))
    }
}
