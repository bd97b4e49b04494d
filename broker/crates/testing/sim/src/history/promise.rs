//! Durability guarantees.

/// A producer's delivery settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Guarantee {
    /// `acks`.
    pub acks: i16,
    /// `enable.idempotence`.
    pub idempotent: bool,
}

/// A cluster's guarantees under the faults of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterGuarantees {
    /// Committed records survive, because no fault destroys all replicas.
    pub durable: bool,
}

impl ClusterGuarantees {
    /// Whether records acknowledged with these settings must survive.
    #[must_use]
    pub fn is_durable_for(self, guarantee: Guarantee) -> bool {
        self.durable && guarantee.acks == -1
    }
}
