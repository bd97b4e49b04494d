//! What the connections of a node share.

use std::sync::Arc;

use crate::handshake_budget::HandshakeBudget;
use crate::{Admission, Arrivals, ConnectionLimits, Limits, RequestMemory};

/// The limits of a node's connections, and what counts against them.
#[derive(Debug)]
pub struct Connections {
    /// Limits that never change.
    pub limits: Limits,
    /// Open connections, and their limits.
    pub admission: Arc<Admission>,
    /// Connections that come, and limits on how fast they may.
    pub arrivals: Arrivals,
    /// Memory for the unfinished requests of clients.
    pub client_memory: Arc<RequestMemory>,
    /// The same for those of other nodes.
    pub internal_memory: Arc<RequestMemory>,
    /// The same for whoever did not authenticate yet.
    pub(super) stranger_memory: Arc<RequestMemory>,
    /// CPU time for the handshakes of clients.
    client_handshakes: HandshakeBudget,
    /// The same for those of other nodes.
    internal_handshakes: HandshakeBudget,
}

impl Connections {
    /// No connections yet.
    #[must_use]
    pub fn new(limits: Limits, admitted: ConnectionLimits) -> Self {
        Self {
            limits,
            admission: Arc::new(Admission::new(admitted)),
            arrivals: Arrivals::new(limits.rate_window),
            client_memory: Arc::new(RequestMemory::new(limits.max_queued_bytes)),
            internal_memory: Arc::new(RequestMemory::new(limits.max_queued_bytes)),
            stranger_memory: Arc::new(RequestMemory::of_strangers()),
            client_handshakes: HandshakeBudget::default(),
            internal_handshakes: HandshakeBudget::default(),
        }
    }

    /// CPU time for the handshake of a connection.
    pub(super) fn handshake_budget(&self, is_internal: bool) -> &HandshakeBudget {
        if is_internal { &self.internal_handshakes } else { &self.client_handshakes }
    }

    /// Memory for the unfinished requests of a connection.
    pub(super) fn request_memory(&self, is_internal: bool) -> &Arc<RequestMemory> {
        if is_internal { &self.internal_memory } else { &self.client_memory }
    }
}
