//! Transactional producers.

/// A producer id and epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Producer {
    /// The producer id, which its record batches carry.
    pub id: i64,
    /// A later epoch fences the earlier ones.
    pub epoch: i16,
}

/// The client's identity after InitProducerId or EndTxn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextProducer {
    /// The producer id and epoch to use from now on.
    Producer(Producer),
    /// Nothing changed. Retry the call with an unused producer id.
    NeedsId,
}

/// The transaction protocol version (`TransactionVersion`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionVersion {
    /// InitProducerId bumps the epoch.
    V1,
    /// Every EndTxn also bumps the epoch (KIP-890).
    V2,
}

impl TransactionVersion {
    /// The level stored in records. `V1` is stored as 0, because its clients do not report a level.
    #[must_use]
    pub const fn level(self) -> i16 {
        match self {
            Self::V1 => 0,
            Self::V2 => 2,
        }
    }
}
