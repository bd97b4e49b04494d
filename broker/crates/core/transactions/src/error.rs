//! Why a request of a transactional producer is refused, and Kafka's code for it.

use barnabas_wire::ErrorCode;

/// A refused request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionError {
    /// The last transaction is not complete: the client tries again.
    #[error("the last transaction is not complete yet")]
    ConcurrentTransactions,
    /// This broker has no room for another transactional id.
    #[error("too many transactional ids")]
    CoordinatorNotAvailable,
    /// The transactional id is not known, or another producer id belongs to it.
    #[error("the producer id does not belong to the transactional id")]
    InvalidProducerIdMapping,
    /// A request without a transactional id.
    #[error("a transactional id is missing")]
    InvalidRequest,
    /// Zero or less, or more than `transaction.max.timeout.ms`.
    #[error("the transaction's timeout is out of bounds")]
    InvalidTimeout,
    /// There is no transaction that could end so.
    #[error("there is no transaction that could end so")]
    InvalidTxnState,
    /// Another process has taken over the transactional id.
    #[error("another producer has the transactional id now")]
    ProducerFenced,
    /// The transaction has more partitions than fit in a record.
    #[error("the transaction has too many partitions")]
    TooManyPartitions,
}

impl TransactionError {
    /// Kafka's error code.
    #[must_use]
    pub fn code(self) -> ErrorCode {
        match self {
            Self::ConcurrentTransactions => ErrorCode::CONCURRENT_TRANSACTIONS,
            Self::CoordinatorNotAvailable => ErrorCode::COORDINATOR_NOT_AVAILABLE,
            Self::InvalidProducerIdMapping => ErrorCode::INVALID_PRODUCER_ID_MAPPING,
            Self::InvalidRequest => ErrorCode::INVALID_REQUEST,
            Self::InvalidTimeout => ErrorCode::INVALID_TRANSACTION_TIMEOUT,
            Self::InvalidTxnState => ErrorCode::INVALID_TXN_STATE,
            Self::ProducerFenced => ErrorCode::PRODUCER_FENCED,
            Self::TooManyPartitions => ErrorCode::UNKNOWN_SERVER_ERROR,
        }
    }
}
