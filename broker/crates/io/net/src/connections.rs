//! State shared by all connections of a node.

use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use barnabas_runtime::{Unpoisoned, machine};
use tokio::time::Instant;

use crate::handshake_budget::HandshakeBudget;
use crate::headroom::Headroom;
use crate::sockets::Sockets;
use crate::tenant_shares::TenantShares;
use crate::{
    ConnectionGate, ConnectionLimits, ConnectionRateLimiter, Limits, ListenerRole, LogRateLimiter,
    RequestMemory, ResponseMemory,
};

/// Dropped connections that are logged per address and window.
const WARNINGS_MAX: u32 = 5;
/// The part of the memory limit that requests get by default.
const REQUEST_MEMORY_DIVISOR: usize = 8;

/// A node's connection limits and their current usage.
#[derive(Debug)]
pub struct Connections {
    /// Limits that never change.
    pub limits: Limits,
    /// Open connections, and their limits.
    pub gate: Arc<ConnectionGate>,
    /// Connection creation rates and their limits.
    pub rate_limiter: ConnectionRateLimiter,
    /// Memory for the unfinished requests of clients.
    pub client_memory: Arc<RequestMemory>,
    /// Memory for partial requests from other nodes.
    pub internal_memory: Arc<RequestMemory>,
    /// Memory for partial requests from unauthenticated clients.
    pub(super) unauthenticated_memory: Arc<RequestMemory>,
    /// Memory of unsent responses.
    pub response_memory: Arc<ResponseMemory>,
    pub(super) sockets: Arc<Sockets>,
    pub(super) tenants: Arc<TenantShares>,
    /// CPU time for the handshakes of clients.
    client_handshakes: HandshakeBudget,
    /// CPU time for the handshakes of other nodes.
    internal_handshakes: HandshakeBudget,
    warnings: Mutex<LogRateLimiter>,
    created: Instant,
}

impl Connections {
    /// Creates the state with no open connections.
    #[must_use]
    pub fn new(limits: Limits, admitted: ConnectionLimits) -> Self {
        Self::with_headroom(limits, admitted, Headroom::of_process())
    }

    pub(super) fn with_headroom(
        limits: Limits,
        admitted: ConnectionLimits,
        headroom: Option<Headroom>,
    ) -> Self {
        let (gate, headroom) = (Arc::new(ConnectionGate::new(admitted)), headroom.map(Arc::new));
        if let Some(memory_limit) = headroom.as_ref().map(|it| it.limit)
            && !limits.scales_queued_bytes
            && limits.max_queued_bytes > Some(memory_limit)
        {
            tracing::warn!(
                memory_limit,
                "queued.max.request.bytes exceeds the memory limit; unset it"
            );
        }
        let scaling = headroom.clone().filter(|_| limits.scales_queued_bytes);
        let scaled_bytes = scaling.as_ref().map(|it| it.limit / REQUEST_MEMORY_DIVISOR);
        let queued_bytes = scaled_bytes.or(limits.max_queued_bytes);
        Self {
            limits,
            tenants: TenantShares::new(Arc::clone(&gate), machine::cores()),
            gate,
            rate_limiter: ConnectionRateLimiter::new(limits.rate_window),
            client_memory: Arc::new(RequestMemory::new(queued_bytes).within(scaling)),
            internal_memory: Arc::new(RequestMemory::new(queued_bytes)),
            unauthenticated_memory: Arc::new(RequestMemory::for_unauthenticated()),
            response_memory: ResponseMemory::new(headroom.as_ref()),
            sockets: Arc::default(),
            client_handshakes: HandshakeBudget::default(),
            internal_handshakes: HandshakeBudget::default(),
            warnings: Mutex::new(LogRateLimiter::new(WARNINGS_MAX)),
            created: Instant::now(),
        }
    }

    /// Closes the connections of broker listeners, including those that wait for a disk.
    pub fn disconnect_clients(&self) {
        self.sockets.close_all(ListenerRole::Broker);
    }

    /// Rate-limits warnings about dropped connections. See [`LogRateLimiter::admit`].
    pub(super) fn admit_warning(&self, address: IpAddr) -> Option<u64> {
        let now_ms = i64::try_from(self.created.elapsed().as_millis()).unwrap_or_default();
        self.warnings.lock().unpoisoned().admit(&address, now_ms)
    }

    /// CPU time for the handshake of a connection.
    pub(super) fn handshake_budget(&self, is_internal: bool) -> &HandshakeBudget {
        if is_internal { &self.internal_handshakes } else { &self.client_handshakes }
    }
}
