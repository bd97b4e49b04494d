//! Transactional producers.

/// A producer, and which of those with its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Producer {
    /// The producer id, which its record batches carry.
    pub id: i64,
    /// A later epoch fences the earlier ones.
    pub epoch: i16,
}

/// Who a client is after InitProducerId or EndTxn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Successor {
    /// The client goes on as this producer.
    Producer(Producer),
    /// Nothing is changed. The request needs a producer id that nobody had before.
    NeedsId,
}

/// When the epoch of a client changes (`TransactionVersion`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionVersion {
    /// With InitProducerId.
    V1,
    /// Also with each end of a transaction (KIP-890).
    V2,
}

impl TransactionVersion {
    /// The number in records, 0 for the first version: its clients do not say more.
    #[must_use]
    pub const fn level(self) -> i16 {
        match self {
            Self::V1 => 0,
            Self::V2 => 2,
        }
    }
}
