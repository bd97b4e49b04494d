//! Connects the network layer to the request handlers.

mod response_size;

use std::fmt::Display;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use barnabas_http_api::ConnectionMeter;
use barnabas_net::{
    BadRequest, ConnectionContext, ListenerRole, Pending, RequestOrder, Service, Session,
};
use barnabas_wire::api::FetchRequest;
use barnabas_wire::{ApiKey, Decoder, RequestHeader};
use bytes::Bytes;
use tokio::time::{Instant, sleep_until};

use super::authentication::{Authentication, SaslAction};
use super::context::{ConnectionState, is_sent_by_brokers};
use super::dispatch::{open, start};
use super::envelope::SIZE;
use super::http_envelope::{self, Delegation};
use super::{peer, queries, restore_gate};
use crate::access::{Principal, Requester, TenantMeter, TooManyConnections};
use crate::logins::{Identity, Registration};
use crate::node::Node;

/// The first requests of a connection that are checked for replication or forwarding.
const NODE_CHECKS: u64 = 8;

/// Returns a service that serves the node's APIs.
#[must_use]
pub fn service(node: &Arc<Node>) -> Arc<dyn Service> {
    Arc::new(Apis { node: Arc::clone(node), is_authenticated: false })
}

/// Like [`service`], for in-process connections whose context already has the client's principal.
pub(crate) fn authenticated_service(node: &Arc<Node>) -> Arc<dyn Service> {
    Arc::new(Apis { node: Arc::clone(node), is_authenticated: true })
}

#[derive(Debug)]
struct Apis {
    node: Arc<Node>,
    is_authenticated: bool,
}

impl Service for Apis {
    fn connect(&self, connection: ConnectionContext) -> Box<dyn Session> {
        let is_remote = !self.is_authenticated;
        Box::new(ClientSession {
            node: Arc::clone(&self.node),
            authentication: Authentication::new(&self.node, &connection).filter(|_| is_remote),
            accepts_envelopes: is_remote && self.node.http_apis.accepts_envelopes(&connection),
            delegation: OnceLock::new(),
            registration: OnceLock::new(),
            sequence: RequestSequence::default(),
            meter: is_remote.then(|| TenantMeter::new(&self.node.security.tenants)),
            state: Arc::default(),
            principal: connection.principal.clone(),
            connection: Arc::new(connection),
        })
    }

    fn handshake_failed(&self, connection: &ConnectionContext, reason: &dyn Display) {
        let now_ms = self.node.clock.monotonic_ms();
        self.node.security.audit.connection_rejected(
            connection,
            "no TLS with a client",
            reason,
            now_ms,
        );
    }
}

/// The state of one client connection.
#[derive(Debug)]
struct ClientSession {
    node: Arc<Node>,
    connection: Arc<ConnectionContext>,
    /// The principal on a listener without SASL.
    principal: Principal,
    /// The authentication state on a SASL listener.
    authentication: Option<Authentication>,
    /// Whether brokers may act for their HTTP clients on this connection.
    accepts_envelopes: bool,
    delegation: OnceLock<Delegation>,
    /// Set once the client has authenticated, unless the connection is in-process.
    registration: OnceLock<Registration>,
    sequence: RequestSequence,
    /// `None` for an in-process connection: the HTTP listener counts its client's traffic.
    meter: Option<TenantMeter>,
    state: Arc<ConnectionState>,
}

impl ClientSession {
    fn serve(&self, principal: &Principal, frame: Bytes) -> Result<Pending, BadRequest> {
        self.record_request(principal, &frame);
        if let Some(Delegation { connection, .. }) = self.delegation.get() {
            let principal = self.node.security.tenants.identify(connection.principal.clone());
            return Ok(start(&self.node, connection, &principal, &self.state, frame)?);
        }
        let member = self.identify(principal, Some(&frame))?;
        let principal = member.as_ref().unwrap_or(principal);
        let throttle = self.joining_throttle();
        // Records with acks=0 may follow any other request. If the client then closes, a late
        // response resets the connection, which discards them.
        let may_delay = !throttle.is_zero() && queries::key_of(&frame) == Some(ApiKey::Produce);
        if self.is_http_envelope(&frame) {
            let call =
                open(&self.node, &self.connection, principal, Arc::clone(&self.state), frame)?;
            return Ok(http_envelope::start(call, &self.delegation)?);
        }
        let pending = start(&self.node, &self.connection, principal, &self.state, frame)?;
        Ok(if may_delay { delay_response(pending, throttle) } else { pending })
    }

    fn record_request(&self, principal: &Principal, frame: &Bytes) {
        let Some(Registration { login, .. }) = self.registration.get() else { return };
        login.record_received((SIZE + frame.len()) as u64);
        let earlier = login.record_request(client_id(frame), self.node.clock.monotonic_ms());
        if earlier < NODE_CHECKS
            && matches!(queries::key_of(frame), Some(ApiKey::Fetch | ApiKey::Envelope))
            && self.has_cluster_action(principal)
            && is_inter_broker(frame)
        {
            login.record_node_traffic();
        }
    }

    /// Counts an authenticated connection for its tenant. Returns [`Self::joining_throttle`].
    fn join(&self) -> Result<Duration, BadRequest> {
        if self.node.security.tenants.version().is_some()
            && let Some(principal) = self.authenticated()
        {
            self.identify(&principal, None)?;
        }
        Ok(self.joining_throttle())
    }

    /// The inherited throttle time, if the connection has just joined its tenant.
    fn joining_throttle(&self) -> Duration {
        let has_joined = self.meter.as_ref().is_some_and(TenantMeter::take_joined);
        if has_joined { self.inherited_throttle() } else { Duration::ZERO }
    }

    /// Returns the principal with its tenant, or `None` to leave it unchanged. `frame` is the
    /// request that starts, if any.
    fn identify(
        &self,
        principal: &Principal,
        frame: Option<&Bytes>,
    ) -> Result<Option<Principal>, TooManyConnections> {
        let security = &self.node.security;
        if self.connection.role == ListenerRole::Controller {
            return Ok(None);
        }
        let Some(meter) = &self.meter else {
            return Ok(Some(security.tenants.identify(principal.clone())));
        };
        // A tenant's limits must not stop replication, even if it includes the brokers' principal.
        let tenant = meter.resolve(principal, || {
            self.has_cluster_action(principal) && frame.is_none_or(is_inter_broker)
        })?;
        Ok(tenant.map(|tenant| principal.clone().with_tenant(Some(tenant))))
    }

    fn has_cluster_action(&self, principal: &Principal) -> bool {
        let address = self.connection.peer.ip();
        self.node.security.has_cluster_action(Requester { principal, address, client_id: None })
    }

    /// The connection's own principal, once it has authenticated.
    fn authenticated(&self) -> Option<Principal> {
        match &self.authentication {
            Some(authentication) => authentication.principal(),
            None => Some(self.principal.clone()),
        }
    }

    fn is_http_envelope(&self, frame: &[u8]) -> bool {
        self.accepts_envelopes && queries::key_of(frame) == Some(ApiKey::Envelope)
    }
}

/// Releases the records that share group members acquired over this connection, and charges its
/// tenant for requests that were cancelled or malformed.
impl Drop for ClientSession {
    fn drop(&mut self) {
        let ConnectionContext { listener, peer, .. } = &*self.connection;
        self.node.coordinators.share_partitions.close_connection((Arc::clone(listener), *peer));
        if let Some(client) = self.state.recallable_client() {
            self.node.recalls.disconnect(&self.connection, client);
        }
        if let Some(member) = self.principal().map(|it| it.with_tenant(self.tenant())) {
            let (busy, now_ms) = (self.connection.busy.take(), self.node.clock.monotonic_ms());
            self.node.security.tenants.charge_time(&member, busy, now_ms);
        }
    }
}

impl Session for ClientSession {
    fn start(&self, frame: Bytes) -> Result<Pending, BadRequest> {
        if let Some(meter) = &self.meter {
            meter.record_received((SIZE + frame.len()) as u64);
        }
        restore_gate::check_frame(&self.node, &self.connection, &frame)?;
        let Some(authentication) = &self.authentication else {
            return self.serve(&self.principal, frame);
        };
        match authentication.process(&self.node, &self.connection, &self.registration, &frame)? {
            SaslAction::Serve(principal) => self.serve(&principal, frame),
            SaslAction::Respond(pending) => Ok(delay_response(pending, self.join()?)),
        }
    }

    fn admit(&self) -> Result<(), BadRequest> {
        if self.meter.is_some() && self.authentication.is_none() {
            let identity = Identity::of(&self.connection);
            let registration =
                self.node.log_in(&self.connection, &self.connection.listener, identity, None)?;
            self.registration.get_or_init(|| registration);
        }
        self.join().map(drop)
    }

    fn record_sent(&self, bytes: u64) {
        if let Some(meter) = &self.meter {
            meter.record_sent(bytes);
        }
        if let Some(registration) = self.registration.get() {
            registration.login.record_sent(bytes);
        }
    }

    fn is_node(&self) -> bool {
        let registration = self.registration.get().filter(|_| !self.is_delegated());
        registration.zip(self.authenticated()).is_some_and(|(registration, principal)| {
            let principal = principal.with_tenant(self.tenant());
            let login = &registration.login;
            login.with_client_id(|id| peer::is_node(&self.node, &self.connection, &principal, id))
        })
    }

    fn is_query(&self, start: &[u8]) -> bool {
        queries::key_of(start).is_some_and(queries::is_read_only)
    }

    fn has_large_response(&self, frame: &Bytes) -> bool {
        response_size::is_large(&self.node.cluster, frame)
    }

    fn principal(&self) -> Option<Principal> {
        self.node.security.tenants.version()?;
        let delegated = self.delegation.get().map(|it| it.connection.principal.clone());
        let principal = delegated.or_else(|| self.authenticated())?;
        Some(match self.connection.role {
            ListenerRole::Broker => self.node.security.tenants.identify(principal),
            ListenerRole::Controller => principal,
        })
    }

    fn tenant(&self) -> Option<Arc<str>> {
        match &self.meter {
            Some(meter) if !self.is_delegated() => meter.tenant(),
            _ => self.principal()?.tenant().cloned(),
        }
    }

    fn inherited_throttle(&self) -> Duration {
        self.meter.as_ref().and_then(TenantMeter::member).map_or(Duration::ZERO, |member| {
            self.node.security.tenants.inherited_throttle(&member, self.node.clock.monotonic_ms())
        })
    }

    fn half_closes(&self) -> bool {
        self.state.rejects_produce()
    }

    fn is_recalled(&self) -> bool {
        self.state.recallable_client().is_some_and(|client| client.is_closing())
    }

    fn is_delegated(&self) -> bool {
        self.delegation.get().is_some()
    }

    fn order(&self, frame: &[u8]) -> RequestOrder {
        // A waiting frame is outside `queued.max.request.bytes`, so its size is limited.
        let key = queries::key_of(frame).filter(|_| frame.len() <= queries::QUERY_MAX_BYTES);
        key.map_or(RequestOrder::Concurrent, |key| self.sequence.order(key, self.connection.role))
    }

    fn outlives_connection(&self, frame: &[u8]) -> bool {
        // A forwarded HTTP request has its own task, which must notice the disconnect.
        !self.is_http_envelope(frame) && queries::key_of(frame).is_some_and(may_act_after_waiting)
    }

    fn max_frame_bytes(&self) -> usize {
        let authentication = self.authentication.as_ref();
        authentication
            .map_or(usize::MAX, |authentication| authentication.max_frame_bytes(&self.node))
    }
}

/// Orders the requests of one connection.
#[derive(Debug, Default)]
struct RequestSequence {
    /// Whether a TxnOffsetCommit arrived after the last OffsetCommit.
    has_txn_offsets: AtomicBool,
}

impl RequestSequence {
    /// Must be called once for each request, in arrival order.
    fn order(&self, key: ApiKey, role: ListenerRole) -> RequestOrder {
        if queries::is_read_only(key) {
            // A response must not be staler than its predecessor: if a later Metadata response
            // lacks a new topic, librdkafka considers it deleted and drops its records.
            return RequestOrder::AfterEarlier;
        }
        let is_exclusive = match key {
            // These act after waiting, or must follow writes that wait for verification.
            ApiKey::AlterReplicaLogDirs
            | ApiKey::AlterShareGroupOffsets
            | ApiKey::DeleteGroups
            | ApiKey::DeleteRecords
            | ApiKey::DeleteShareGroupOffsets
            | ApiKey::EndTxn
            | ApiKey::OffsetDelete => true,
            // Offsets that wait for verification would replace those of a later plain commit.
            ApiKey::TxnOffsetCommit => {
                self.has_txn_offsets.store(true, Ordering::Relaxed);
                false
            }
            ApiKey::OffsetCommit => self.has_txn_offsets.swap(false, Ordering::Relaxed),
            // Nodes send these to controllers on shared connections, which must not block.
            ApiKey::AddRaftVoter
            | ApiKey::AllocateProducerIds
            | ApiKey::CreateTopics
            | ApiKey::RemoveRaftVoter => role == ListenerRole::Broker,
            // Forwardable requests change metadata.
            _ => key.is_forwardable(),
        };
        if is_exclusive { RequestOrder::Exclusive } else { RequestOrder::Concurrent }
    }
}

/// Muting does not slow down a client that reconnects after each response. The request itself runs
/// at once, because a client with acks=0 may already have closed the connection.
fn delay_response(pending: Pending, delay: Duration) -> Pending {
    if delay.is_zero() {
        return pending;
    }
    let due = Instant::now() + delay;
    Box::pin(async move {
        let result = pending.await;
        if result.as_ref().is_ok_and(|completed| completed.outgoing.is_some()) {
            sleep_until(due).await;
        }
        result
    })
}

/// The client ID in a request's header. Empty if it is null or malformed.
fn client_id(frame: &[u8]) -> &[u8] {
    let Some((length, rest)) = frame.get(8..).and_then(<[u8]>::split_first_chunk) else {
        return &[];
    };
    let length = usize::try_from(i16::from_be_bytes(*length)).unwrap_or_default();
    rest.get(..length).unwrap_or_default()
}

/// Whether brokers send such a request to each other. Allocates none of its lists.
fn is_inter_broker(frame: &Bytes) -> bool {
    let mut body = Decoder::new(frame.clone());
    RequestHeader::decode(&mut body).is_ok_and(|header| match header.api_key {
        ApiKey::Envelope => true,
        ApiKey::Fetch => (body.outline::<FetchRequest>(header.api_version, usize::MAX))
            .is_ok_and(|(it, _)| it.replica_id >= 0 || it.replica_state.replica_id >= 0),
        key => is_sent_by_brokers(key, header.api_version),
    })
}

/// False for requests that only read, and for long polls, which act before they wait. A ShareFetch
/// that outlived its connection would lock records without a consumer. An InitProducerId could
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
    !is_long_poll && !must_end && !queries::is_read_only(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn serializes_requests_that_could_be_reordered() {
        for (key, role, expected) in [
            (ApiKey::CreateTopics, ListenerRole::Broker, RequestOrder::Exclusive),
            (ApiKey::CreatePartitions, ListenerRole::Broker, RequestOrder::Exclusive),
            (ApiKey::DescribeQuorum, ListenerRole::Broker, RequestOrder::AfterEarlier),
            (ApiKey::Produce, ListenerRole::Broker, RequestOrder::Concurrent),
            (ApiKey::CreateTopics, ListenerRole::Controller, RequestOrder::Concurrent),
            (ApiKey::Envelope, ListenerRole::Controller, RequestOrder::Concurrent),
            (ApiKey::DeleteTopics, ListenerRole::Controller, RequestOrder::Exclusive),
            (ApiKey::DeleteGroups, ListenerRole::Broker, RequestOrder::Exclusive),
            (ApiKey::DeleteRecords, ListenerRole::Broker, RequestOrder::Exclusive),
            (ApiKey::EndTxn, ListenerRole::Broker, RequestOrder::Exclusive),
        ] {
            assert_eq!(RequestSequence::default().order(key, role), expected, "{key}");
        }
    }

    #[test]
    fn commit_waits_only_after_transactional_commit() {
        use ApiKey::{OffsetCommit, Produce, TxnOffsetCommit};
        let sequence = RequestSequence::default();
        let waits = [OffsetCommit, TxnOffsetCommit, Produce, OffsetCommit, OffsetCommit]
            .map(|key| sequence.order(key, ListenerRole::Broker) == RequestOrder::Exclusive);
        assert_eq!(waits, [false, false, false, true, false]);
    }

    #[test]
    fn only_writes_outlive_connection() {
        use ApiKey::{CreateTopics, DeleteGroups, Envelope, Produce};
        let writes = [CreateTopics, DeleteGroups, Envelope, Produce];
        assert!(writes.into_iter().all(may_act_after_waiting));
        let reads = [ApiKey::Fetch, ApiKey::ShareFetch, ApiKey::Metadata];
        assert!(!reads.into_iter().any(may_act_after_waiting));
    }

    #[test]
    fn cancels_init_producer_id_on_disconnect() {
        assert!(!may_act_after_waiting(ApiKey::InitProducerId));
    }

    #[test]
    fn cancels_share_acknowledge_on_disconnect() {
        assert!(!may_act_after_waiting(ApiKey::ShareAcknowledge));
    }
}
