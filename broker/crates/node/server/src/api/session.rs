//! The APIs as what answers connections.

use std::fmt::Display;
use std::sync::Arc;

use barnabas_net::{BadRequest, ConnectionContext, Pending, Service, Session};
use barnabas_wire::ApiKey;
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
        self.node.security.audit.turned_away(connection, "no TLS with a client", reason, now_ms);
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
        self.node.coordinators.share_partitions.hang_up((Arc::clone(listener), *peer));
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

    fn outlives_connection(&self, frame: &[u8]) -> bool {
        questions::key_of(frame).is_some_and(may_act_after_waiting)
    }

    fn max_frame_bytes(&self) -> usize {
        let authentication = self.authentication.as_ref();
        authentication
            .map_or(usize::MAX, |authentication| authentication.max_frame_bytes(&self.node))
    }
}

/// False for requests that only read, and for long polls, which act before they wait. A ShareFetch
/// that outlived its connection would lock records that nobody receives. An InitProducerId could
/// finish after its retry, bump the epoch again and fence the live producer. A ShareAcknowledge
/// acts before it waits, and would delay the release of its member's other records.
fn may_act_after_waiting(key: ApiKey) -> bool {
    let is_long_poll = matches!(
        key,
        ApiKey::Fetch
            | ApiKey::FetchSnapshot
            | ApiKey::JoinGroup
            | ApiKey::ShareFetch
            | ApiKey::SyncGroup
    );
    let must_end = matches!(key, ApiKey::InitProducerId | ApiKey::ShareAcknowledge);
    !is_long_poll && !must_end && !questions::only_asks(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_outlive_their_connection_and_reads_do_not() {
        use ApiKey::{CreateTopics, DeleteGroups, Envelope, Produce};
        let writes = [CreateTopics, DeleteGroups, Envelope, Produce];
        assert!(writes.into_iter().all(may_act_after_waiting));
        let reads = [ApiKey::Fetch, ApiKey::ShareFetch, ApiKey::Metadata];
        assert!(!reads.into_iter().any(may_act_after_waiting));
    }

    #[test]
    fn an_abandoned_init_producer_id_is_cancelled() {
        assert!(!may_act_after_waiting(ApiKey::InitProducerId));
    }

    #[test]
    fn a_waiting_share_acknowledge_does_not_keep_the_session_of_a_closed_connection() {
        assert!(!may_act_after_waiting(ApiKey::ShareAcknowledge));
    }
}
