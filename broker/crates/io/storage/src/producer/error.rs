//! Producer state validation errors.

/// The reason that a batch or marker was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProducerError {
    /// Kafka: `TRANSACTION_COORDINATOR_FENCED`.
    #[error("marker of coordinator epoch {epoch}, the last one had {current}")]
    CoordinatorFenced {
        /// Epoch of the marker.
        epoch: i32,
        /// The current coordinator epoch.
        current: i32,
    },
    /// Kafka: `INVALID_PRODUCER_EPOCH`.
    #[error("producer {producer_id} has epoch {epoch}, the current one is {current}")]
    InvalidEpoch {
        /// The producer that sent the batch.
        producer_id: i64,
        /// Epoch of the batch.
        epoch: i16,
        /// The current producer epoch.
        current: i16,
    },
    /// Kafka: `INVALID_TXN_STATE`.
    #[error("the batch of producer {producer_id} is not part of its open transaction")]
    InvalidTxnState {
        /// The producer that sent the batch.
        producer_id: i64,
    },
    /// Kafka: `OUT_OF_ORDER_SEQUENCE_NUMBER`.
    #[error("producer {producer_id} sent sequence {sequence} after {last}")]
    OutOfOrderSequence {
        /// The producer that sent the batch.
        producer_id: i64,
        /// First sequence of the batch.
        sequence: i32,
        /// Last sequence appended, or -1 if there is none.
        last: i32,
    },
}
