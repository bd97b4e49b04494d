//! What a handler knows about a request besides its body.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use barnabas_net::{BusyTime, ConnectionContext, ListenerRole, Refusal};
use barnabas_wire::{ApiKey, RequestHeader};

use super::user_controller::{Missed, UserController};
use crate::access::{Operation, Principal, Requester, Resource, Usage};
use crate::audit::Occasion;
use crate::controller_link::{ControllerHandle, Reach};
use crate::node::{Node, Security};

/// From this version on, AddPartitionsToTxn comes from brokers.
const ADD_PARTITIONS_BROKERS_SINCE: i16 = 4;

/// A request's header and connection.
#[derive(Clone, Debug)]
pub struct RequestContext {
    node: Arc<Node>,
    /// The connection it came over.
    pub connection: Arc<ConnectionContext>,
    /// Who it acts for.
    pub principal: Principal,
    /// The API that the request calls.
    pub key: ApiKey,
    /// Version of the request and of the response to it.
    pub version: i16,
    /// To be returned to the client.
    pub correlation_id: i32,
    /// The client's name for itself.
    pub client_id: Option<String>,
    /// Every API that is served, by ascending key.
    pub(super) apis: &'static [ApiKey],
    /// Monotonic time at which the request was whole, ms.
    pub received_ms: i64,
    /// When it began to wait for others, if it did.
    waits_since: OnceLock<Instant>,
    /// Whether a node has forwarded it, with the name of its client.
    is_forwarded: bool,
    /// Whether it is answered without the controller, which could not be reached in time.
    is_given_up: bool,
    /// Whether it is a step of a login, before which the user is not known.
    pub(super) is_login: bool,
    /// Whether it should have gone to another controller.
    pub(super) missed: Missed,
}

impl RequestContext {
    pub(super) fn new(
        node: &Arc<Node>,
        apis: &'static [ApiKey],
        connection: &Arc<ConnectionContext>,
        principal: &Principal,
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
            is_given_up: false,
            is_login: false,
            missed: Missed::default(),
        }
    }

    /// What is known of a request that a node has forwarded over this connection: who sent it, and
    /// from where.
    pub(super) fn forwarded(
        &self,
        (principal, address): (&Principal, IpAddr),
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
        let context = Self::new(&self.node, self.apis, &connection, principal, header);
        Self { is_forwarded: true, ..context }
    }

    /// The same request, once it is too late to look for a controller.
    pub(super) fn given_up(&self) -> Self {
        Self { is_given_up: true, ..self.clone() }
    }

    /// Returns the node, for dispatch and forwarding. Handlers get their components as arguments.
    pub(super) fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// Returns the access control that applies to the request.
    pub(super) fn security(&self) -> &Security {
        &self.node.security
    }

    /// Who sent the request.
    #[must_use]
    pub fn requester(&self) -> Requester<'_> {
        Requester {
            principal: &self.principal,
            address: self.connection.peer.ip(),
            client_id: self.client_id.as_deref(),
        }
    }

    /// Notes that others are waited for from now on.
    pub(super) fn begin_to_wait(&self) {
        // What follows the first wait belongs to it, as in Apache Kafka.
        let _ = self.waits_since.set(Instant::now());
    }

    /// How long a request that came at `started` took until it waited, or `total` if it did not.
    /// Not known on controller listeners: the thread of the metadata log does not report when it
    /// waits.
    pub(super) fn local_time(&self, started: Instant, total: Duration) -> Option<Duration> {
        let waited = self.waits_since.get().map(|since| since.duration_since(started));
        (self.connection.role == ListenerRole::Broker).then(|| waited.unwrap_or(total))
    }

    /// What the request has used, bytes apart. Also a request without quotas has to take it, or
    /// the next one of the connection is charged for it.
    pub(super) fn take_usage(&self) -> Usage {
        Usage { busy: self.connection.busy.take(), ..Usage::default() }
    }

    /// Charges the client; returns for how long it is throttled.
    pub(super) fn charge(&self, usage: Usage) -> Duration {
        if self.is_own_of_node() || self.is_from_broker() {
            return Duration::ZERO;
        }
        self.node.security.quotas.charge(self.requester(), usage)
    }

    /// Applies the per-address limits of the inter-broker listener, unless the request may come
    /// from a broker. The Fetch handler does this for consumers that have `ClusterAction`.
    ///
    /// # Errors
    /// [`Refusal`]: the connection must be closed.
    pub(super) fn admit(&self) -> Result<(), Refusal> {
        let is_exempt = !self.connection.is_internal
            || self.is_from_broker()
            || (self.key == ApiKey::Fetch && self.has_cluster_action());
        if is_exempt { Ok(()) } else { self.connection.address_limits.admit_client() }
    }

    /// Whether this is a request that brokers send to each other, on their listener and with their
    /// permission. Nothing else on that listener is exempt from quotas, except replica fetches.
    fn is_from_broker(&self) -> bool {
        self.connection.is_internal
            && is_sent_by_brokers(self.key, self.version)
            && self.has_cluster_action()
    }

    /// Until the ACLs are loaded, a broker cannot be told from a client.
    fn has_cluster_action(&self) -> bool {
        !self.node.security.authorizer.is_ready()
            || self.shows(Operation::ClusterAction, Resource::Cluster)
    }

    /// Whether it came over a listener that is dedicated to nodes.
    pub(super) fn is_among_nodes(&self) -> bool {
        self.connection.is_internal || self.is_own_of_node()
    }

    /// Whether a node asks the controller in its own name. Those of earlier releases do that for
    /// their clients, too. Quotas do not apply: a broker whose heartbeats wait is fenced.
    pub(super) fn is_own_of_node(&self) -> bool {
        self.connection.role == ListenerRole::Controller && !self.is_forwarded
    }

    /// The controller that the request is for.
    #[must_use]
    pub fn controller(&self) -> UserController<'_> {
        let handle = match self.connection.role {
            _ if self.is_given_up => ControllerHandle::default(),
            ListenerRole::Broker => self.node.cluster.controller.within(Reach::Cluster),
            ListenerRole::Controller => self.node.cluster.controller.within(Reach::Process),
        };
        let (occasion, missed) = (self.occasion(), &self.missed);
        UserController { occasion, audit: &self.node.security.audit, handle, missed }
    }

    /// Whether the principal may do `operation` to `resource`, which it asks for: a refusal is
    /// audited.
    #[must_use]
    pub fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_allowed = self.shows(operation, resource);
        if !is_allowed {
            self.node.security.audit.refused(self.occasion(), operation, resource);
        }
        is_allowed
    }

    /// Whether the principal may do `operation` to `resource`, where the answer depends on it and
    /// nothing is refused.
    #[must_use]
    pub fn shows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.node.security.authorizer.allows(self.requester(), operation, resource)
    }

    /// What lines of the audit say of this request.
    pub(super) fn occasion(&self) -> Occasion<'_> {
        Occasion { requester: self.requester(), api: self.key, now_ms: self.received_ms }
    }

    /// The bit field of the operations that are allowed on `resource` (KIP-430); none for whoever
    /// may not see it.
    #[must_use]
    pub fn authorized_operations(&self, resource: Resource<'_>) -> i32 {
        if !self.shows(Operation::Describe, resource) {
            return 0;
        }
        resource
            .operations()
            .iter()
            .filter(|operation| self.shows(**operation, resource))
            .fold(0, |bits, operation| bits | 1 << operation.code())
    }
}

/// The APIs that brokers call on each other, apart from Fetch and the login. Throttling one of
/// them would mute a connection that replication or a coordinator depends on.
fn is_sent_by_brokers(key: ApiKey, version: i16) -> bool {
    match key {
        ApiKey::ApiVersions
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
