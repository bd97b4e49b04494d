//! Per-request context for handlers.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use barnabas_metadata::tenant::Limit;
use barnabas_net::{BusyTime, ConnectionContext, ConnectionRejection, ListenerRole};
use barnabas_runtime::cpu::Unavailable;
use barnabas_wire::{ApiKey, RequestHeader};

use super::early_batches::EarlyBatches;
use super::peer;
use super::user_controller::{NotControllerFlag, UserController};
use crate::access::{Operation, Principal, QuotaHandles, Requester, Resource, Usage};
use crate::audit::AuditContext;
use crate::controller_link::{ControllerHandle, ControllerScope};
use crate::fetch_sessions::ConnectionFetches;
use crate::node::{Node, Security};
use crate::recalls::Client;

/// From this version on, AddPartitionsToTxn comes from brokers.
const ADD_PARTITIONS_BROKERS_SINCE: i16 = 4;

/// Increases with each connection that the process accepts.
#[derive(Debug)]
struct ConnectionNumber(u64);

impl Default for ConnectionNumber {
    fn default() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

/// What a connection's requests cache for their successors.
#[derive(Debug, Default)]
pub(super) struct ConnectionState {
    number: ConnectionNumber,
    quotas: QuotaHandles,
    fetches: ConnectionFetches,
    early_batches: EarlyBatches,
    has_unacknowledged_records: AtomicBool,
    rejects_produce: AtomicBool,
    rejected_bytes: AtomicUsize,
    /// Set by the first request after the client has named its software.
    client: OnceLock<Option<Arc<Client>>>,
}

impl ConnectionState {
    /// The connection's recall state, if the client is librdkafka.
    pub(super) fn recallable_client(&self) -> Option<&Arc<Client>> {
        self.client.get()?.as_ref()
    }

    /// See [`RequestContext::reject_successors`].
    pub(super) fn rejects_produce(&self) -> bool {
        self.rejects_produce.load(Ordering::Relaxed)
    }
}

/// A request's header and connection.
#[derive(Clone, Debug)]
pub struct RequestContext {
    node: Arc<Node>,
    /// The connection on which the request arrived.
    pub connection: Arc<ConnectionContext>,
    /// The principal that the request is authorized as.
    pub principal: Principal,
    /// The API that the request calls.
    pub key: ApiKey,
    /// Version of the request and of the response to it.
    pub version: i16,
    /// Echoed in the response.
    pub correlation_id: i32,
    /// The client id from the request header.
    pub client_id: Option<String>,
    /// Every API that is served, by ascending key.
    pub(super) apis: &'static [ApiKey],
    /// Monotonic time at which the request was fully received.
    pub received_ms: i64,
    /// When local processing ended and the request first had to wait.
    waits_since: OnceLock<Instant>,
    /// Whether a node forwarded the request on behalf of a client.
    is_forwarded: bool,
    /// Whether forwarding timed out, so the request completes without a controller.
    is_forwarding_expired: bool,
    /// Whether the request is part of a SASL exchange, so the user is not yet known.
    pub(super) is_sasl_exchange: bool,
    /// Whether the records of a Produce request must be rejected for the tenant's byte rate.
    pub(super) is_over_rate: bool,
    /// Set if the request did not reach the active controller.
    pub(super) missed: NotControllerFlag,
    state: Arc<ConnectionState>,
}

impl RequestContext {
    pub(super) fn new(
        node: &Arc<Node>,
        apis: &'static [ApiKey],
        connection: &Arc<ConnectionContext>,
        principal: &Principal,
        state: Arc<ConnectionState>,
        header: RequestHeader,
    ) -> Self {
        Self {
            node: Arc::clone(node),
            connection: Arc::clone(connection),
            principal: principal.clone(),
            key: header.api_key,
            version: header.api_version,
            correlation_id: header.correlation_id,
            client_id: header.client_id,
            apis,
            received_ms: node.clock.monotonic_ms(),
            waits_since: OnceLock::new(),
            is_forwarded: false,
            is_forwarding_expired: false,
            is_sasl_exchange: false,
            is_over_rate: false,
            missed: NotControllerFlag::default(),
            state,
        }
    }

    /// Creates the context of a forwarded request, with the original principal and address.
    pub(super) fn forwarded(
        &self,
        principal: &Principal,
        address: IpAddr,
        header: RequestHeader,
    ) -> Self {
        let connection = Arc::new(ConnectionContext {
            is_internal: false,
            peer: (address, 0).into(),
            principal: principal.clone(),
            // All users whose requests a node forwards share its connection.
            busy: BusyTime::default(),
            ..(*self.connection).clone()
        });
        let context =
            Self::new(&self.node, self.apis, &connection, principal, Arc::default(), header);
        Self { is_forwarded: true, ..context }
    }

    /// Returns a copy for use after forwarding has timed out.
    pub(super) fn without_controller(&self) -> Self {
        Self { is_forwarding_expired: true, ..self.clone() }
    }

    /// Returns the node, for dispatch and forwarding. Handlers get their components as arguments.
    pub(super) fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// A number that is higher for connections that were opened later.
    pub(super) fn connection_number(&self) -> u64 {
        self.state.number.0
    }

    /// Returns the access control that applies to the request.
    pub(super) fn security(&self) -> &Security {
        &self.node.security
    }

    /// The principal, address and client id of the sender.
    #[must_use]
    pub fn requester(&self) -> Requester<'_> {
        Requester {
            principal: &self.principal,
            address: self.connection.peer.ip(),
            client_id: self.client_id.as_deref(),
        }
    }

    /// Runs `work` in the CPU pool, and charges the time to the client's request quota.
    pub(super) async fn compute<T: Send + 'static>(
        &self,
        memory_bytes: u64,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Unavailable> {
        let (result, time) =
            self.node.cpu.run((&self.principal).into(), memory_bytes, work).await?;
        self.connection.busy.add(time);
        Ok(result)
    }

    /// Marks the end of local processing.
    pub(super) fn mark_waiting(&self) {
        // As in Apache Kafka, everything after the first wait is remote time.
        let _ = self.waits_since.set(Instant::now());
    }

    /// Time from `started` to the first wait, or `total` without a wait. `None` on controller
    /// listeners, because the metadata log thread does not report waits.
    pub(super) fn local_time(&self, started: Instant, total: Duration) -> Option<Duration> {
        let waited = self.waits_since.get().map(|since| since.duration_since(started));
        (self.connection.role == ListenerRole::Broker).then(|| waited.unwrap_or(total))
    }

    /// Takes the thread time used so far. Quota-exempt requests must call this too, or the
    /// connection's next request is charged for them.
    pub(super) fn take_usage(&self) -> Usage {
        Usage { busy: self.connection.busy.take(), ..Usage::default() }
    }

    /// Charges the client and returns the throttle time.
    pub(super) fn charge(&self, usage: Usage) -> Duration {
        if self.is_direct_to_controller() || self.is_from_broker() {
            return Duration::ZERO;
        }
        self.node.security.quotas.charge(self.requester(), usage, &self.state.quotas)
    }

    /// The fetch size above which the client would always be throttled, or memory is short.
    pub(super) fn fetch_bytes_max(&self) -> usize {
        let quota = self.node.security.quotas.fetch_bytes_max(self.requester(), &self.state.quotas);
        quota.min(self.node.connections.response_memory.fetch_bytes_max(self.principal.tenant()))
    }

    /// See [`peer::is_node`].
    pub(super) fn is_from_node(&self) -> bool {
        let client_id = self.client_id.as_deref().unwrap_or_default().as_bytes();
        !self.is_forwarded
            && peer::is_node(&self.node, &self.connection, &self.principal, client_id)
    }

    /// A limit of the client's tenant.
    pub(super) fn tenant_limit(&self, limit: Limit) -> Option<u64> {
        self.state.quotas.tenant_limit(&self.node.security.tenants, &self.principal, limit)
    }

    /// Whether an operation on the cluster is neither allowed nor explicitly denied.
    pub(super) fn is_unspecified(&self, operation: Operation) -> bool {
        !self.allows_unaudited(operation, Resource::Cluster)
            && !self.security().authorizer.denies(self.requester(), operation, Resource::Cluster)
    }

    /// Rejects the later Produce requests of the connection, except those with acks=0.
    pub(super) fn reject_successors(&self) {
        self.state.rejects_produce.store(true, Ordering::Relaxed);
    }

    /// If a Produce request follows [`Self::reject_successors`], the bytes of all that did.
    pub(super) fn count_successor(&self, bytes: usize) -> Option<usize> {
        let count = || self.state.rejected_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.state.rejects_produce().then(|| count().saturating_add(bytes))
    }

    /// Records the `acks` of a Produce request. Returns whether the connection has never used 0.
    pub(super) fn expects_responses(&self, acks: i16) -> bool {
        !self.state.has_unacknowledged_records.fetch_or(acks == 0, Ordering::Relaxed) && acks != 0
    }

    /// See [`QuotaHandles::produce_backoff`].
    pub(super) fn produce_backoff(&self) -> Option<Duration> {
        let (tenants, now_ms) = (&self.node.security.tenants, self.node.clock.monotonic_ms());
        self.state.quotas.produce_backoff(tenants, &self.principal, now_ms)
    }

    /// Tells the recall state of the request. ApiVersions cannot create that state, because it
    /// may precede authentication.
    pub(super) fn track_for_recall(&self) {
        if self.connection.software.get().is_some()
            && self.connection.role == ListenerRole::Broker
            && let Some(client) =
                self.state.client.get_or_init(|| self.node.recalls.connect(&self.connection))
        {
            client.sent(self.key);
        }
    }

    pub(super) fn recallable_client(&self) -> Option<&Client> {
        self.state.recallable_client().map(Arc::as_ref)
    }

    pub(super) fn early_batches(&self) -> &EarlyBatches {
        &self.state.early_batches
    }

    pub(super) fn fetch_state(&self) -> &ConnectionFetches {
        &self.state.fetches
    }

    /// Applies the per-address limits of the inter-broker listener, unless the request may come
    /// from a broker. The Fetch handler does this for consumers that have `ClusterAction`.
    ///
    /// # Errors
    /// [`ConnectionRejection`]: the connection must be closed.
    pub(super) fn admit(&self) -> Result<(), ConnectionRejection> {
        let is_exempt = !self.connection.is_internal
            || self.is_from_broker()
            || (self.key == ApiKey::Fetch && self.has_cluster_action());
        if is_exempt { Ok(()) } else { self.connection.address_limits.admit_client() }
    }

    /// Whether this is an inter-broker API on the inter-broker listener, sent with `ClusterAction`.
    /// Only these requests and replica fetches are exempt from quotas there.
    fn is_from_broker(&self) -> bool {
        self.connection.is_internal
            && is_sent_by_brokers(self.key, self.version)
            && self.has_cluster_action()
    }

    pub(super) fn has_cluster_action(&self) -> bool {
        self.node.security.has_cluster_action(self.requester())
    }

    /// Whether the request arrived on a listener dedicated to nodes.
    pub(super) fn is_inter_node(&self) -> bool {
        self.connection.is_internal || self.is_direct_to_controller()
    }

    /// Whether a node sent this to the controller under its own principal, as earlier releases also
    /// do for their clients. Exempt from quotas: delayed heartbeats would fence a broker.
    pub(super) fn is_direct_to_controller(&self) -> bool {
        self.connection.role == ListenerRole::Controller && !self.is_forwarded
    }

    /// The controller that the request is for.
    #[must_use]
    pub fn controller(&self) -> UserController<'_> {
        let handle = match self.connection.role {
            _ if self.is_forwarding_expired => ControllerHandle::default(),
            ListenerRole::Broker => self.node.cluster.controller.within(ControllerScope::Cluster),
            ListenerRole::Controller => {
                self.node.cluster.controller.within(ControllerScope::Process)
            }
        };
        let (audit_context, missed) = (self.audit_context(), &self.missed);
        UserController { context: audit_context, audit: &self.node.security.audit, handle, missed }
    }

    /// Authorizes `operation` on `resource` and audits a denial.
    #[must_use]
    pub fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_allowed = self.allows_unaudited(operation, resource);
        if !is_allowed {
            self.node.security.audit.denied(self.audit_context(), operation, resource);
        }
        is_allowed
    }

    /// Authorizes without auditing, for checks that only filter or shape the response.
    #[must_use]
    pub fn allows_unaudited(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.node.security.authorizer.allows(self.requester(), operation, resource)
    }

    /// The request's fields for audit log entries.
    pub(super) fn audit_context(&self) -> AuditContext<'_> {
        AuditContext { requester: self.requester(), api: self.key.name(), now_ms: self.received_ms }
    }

    /// The bit field of authorized operations on `resource` (KIP-430). Empty without `Describe`.
    #[must_use]
    pub fn authorized_operations(&self, resource: Resource<'_>) -> i32 {
        if !self.allows_unaudited(Operation::Describe, resource) {
            return 0;
        }
        resource
            .operations()
            .iter()
            .filter(|operation| self.allows_unaudited(**operation, resource))
            .fold(0, |bits, operation| bits | 1 << operation.code())
    }
}

/// The APIs that brokers call on each other, apart from Fetch and SASL. Throttling one of
/// them would mute a connection that replication or a coordinator depends on.
pub(super) fn is_sent_by_brokers(key: ApiKey, version: i16) -> bool {
    match key {
        ApiKey::ApiVersions
        | ApiKey::DescribeConfigs
        | ApiKey::ListOffsets
        | ApiKey::OffsetForLeaderEpoch
        | ApiKey::WriteTxnMarkers
        | ApiKey::ListTransactions
        | ApiKey::InitializeShareGroupState
        | ApiKey::ReadShareGroupState
        | ApiKey::WriteShareGroupState
        | ApiKey::DeleteShareGroupState
        | ApiKey::ReadShareGroupStateSummary => true,
        ApiKey::AddPartitionsToTxn => version >= ADD_PARTITIONS_BROKERS_SINCE,
        _ => false,
    }
}
