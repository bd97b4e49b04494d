//! The APIs as what answers connections.

use std::fmt::Display;
use std::sync::Arc;

use barnabas_net::{BadRequest, ConnectionContext, Pending, Service, Session};
use bytes::Bytes;

use super::authentication::{Authentication, Turn};
use super::dispatch::start;
use super::questions;
use crate::access::Principal;
use crate::node::Node;

/// Answers connections with the APIs of a node.
#[must_use]
pub fn service(node: &Arc<Node>) -> Arc<dyn Service> {
    Arc::new(Apis { node: Arc::clone(node) })
}

#[derive(Debug)]
struct Apis {
    node: Arc<Node>,
}

impl Service for Apis {
    fn connect(&self, connection: ConnectionContext) -> Box<dyn Session> {
        Box::new(Client {
            node: Arc::clone(&self.node),
            authentication: Authentication::new(&self.node, &connection),
            principal: connection.principal.clone(),
            connection: Arc::new(connection),
        })
    }

    fn turned_away(&self, connection: &ConnectionContext, reason: &dyn Display) {
        let now_ms = self.node.clock.monotonic_ms();
        self.node.audit.turned_away(connection, "no TLS with a client", reason, now_ms);
    }
}

/// Whoever is at the other end of a connection.
#[derive(Debug)]
struct Client {
    node: Arc<Node>,
    connection: Arc<ConnectionContext>,
    /// Who it is on a listener without SASL.
    principal: Principal,
    /// How it proves who it is on a listener with SASL.
    authentication: Option<Authentication>,
}

/// The records that a member of a share group has over the connection are free for others.
impl Drop for Client {
    fn drop(&mut self) {
        let ConnectionContext { listener, peer, .. } = &*self.connection;
        self.node.share_partitions.hang_up((Arc::clone(listener), *peer));
    }
}

impl Session for Client {
    fn start(&self, frame: Bytes) -> Result<Pending, BadRequest> {
        let Some(authentication) = &self.authentication else {
            return Ok(start(&self.node, &self.connection, &self.principal, frame)?);
        };
        match authentication.take(&self.node, &self.connection, &frame)? {
            Turn::Serve(principal) => Ok(start(&self.node, &self.connection, &principal, frame)?),
            Turn::Answered(pending) => Ok(pending),
        }
    }

    /// An answer must not be older than the one before it: librdkafka takes a new topic that a
    /// later Metadata lacks for deleted, and drops the records that it has for it.
    fn waits_for_earlier(&self, frame: &[u8]) -> bool {
        questions::is_question(frame)
    }

    fn max_frame_bytes(&self) -> usize {
        let authentication = self.authentication.as_ref();
        authentication
            .map_or(usize::MAX, |authentication| authentication.max_frame_bytes(&self.node))
    }
}
