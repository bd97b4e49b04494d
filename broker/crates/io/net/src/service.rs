//! What answers the requests of connections.

use std::error::Error;
use std::fmt::{Debug, Display};
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;

use crate::{ConnectionContext, Outgoing};

/// Answers whoever connects.
pub trait Service: Debug + Send + Sync {
    /// A connection was accepted; returns what answers its requests.
    fn connect(&self, connection: ConnectionContext) -> Box<dyn Session>;

    /// A connection was accepted, and its TLS handshake refused.
    fn turned_away(&self, connection: &ConnectionContext, reason: &dyn Display);
}

/// Answers the requests of one connection.
pub trait Session: Debug + Send + Sync {
    /// Takes the next request. Its processing begins when the answer is first polled.
    ///
    /// # Errors
    /// [`BadRequest`].
    fn start(&self, frame: Bytes) -> Result<Pending, BadRequest>;

    /// Whether a request begins only when all earlier ones are answered.
    fn waits_for_earlier(&self, frame: &[u8]) -> bool;

    /// Whether a request that has begun runs to its end although the connection closes.
    fn outlives_connection(&self, frame: &[u8]) -> bool;

    /// The largest request that it takes next, bytes, where that is less than the listener's limit.
    fn max_frame_bytes(&self) -> usize {
        usize::MAX
    }

    /// Whether the client has yet to say who it is: only then are its requests limited.
    fn is_stranger(&self) -> bool {
        self.max_frame_bytes() != usize::MAX
    }
}

/// Why a request cannot be answered: its connection is closed, as Kafka does.
pub type BadRequest = Box<dyn Error + Send + Sync>;

/// A request being processed.
pub type Pending = Pin<Box<dyn Future<Output = Result<Answered, BadRequest>> + Send>>;

/// A request that was processed.
#[derive(Debug)]
pub struct Answered {
    /// The response, if the client expects one.
    pub outgoing: Option<Outgoing>,
    /// For how long the connection is to be muted (KIP-219).
    pub throttle: Duration,
    /// Whether the connection ends when the answers before are out.
    pub hang_up: bool,
}

impl Answered {
    /// Bytes that its response holds in memory.
    pub(super) fn memory(&self) -> usize {
        self.outgoing.as_ref().map_or(0, Outgoing::memory)
    }
}
