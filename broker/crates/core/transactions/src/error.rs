//! Transaction errors and their Kafka error codes.

use barnabas_wire::ErrorCode;

/// The reason that a transactional request was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransactionError {
    /// The previous transaction is not complete. The client retries.
    #[error("the last transaction is not complete yet")]
    ConcurrentTransactions,
    /// The coordinator has reached its limit of transactional ids.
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
    /// The transaction's state does not allow this commit or abort.
    #[error("the transaction state does not allow this commit or abort")]
    InvalidTxnState,
    /// The client has probably abandoned the request. Otherwise it retries.
    #[error("the producer has used a newer connection")]
    OlderConnection,
    /// Another process has taken over the transactional id.
    #[error("the producer was fenced by a newer producer with the same transactional id")]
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
            Self::ConcurrentTransactions | Self::OlderConnection => {
                ErrorCode::CONCURRENT_TRANSACTIONS
            }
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
