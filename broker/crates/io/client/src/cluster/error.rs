//! Errors of the cluster client.

use std::fmt::Display;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use barnabas_security::SecurityProtocol;
use barnabas_wire::{ApiKey, ErrorCode};

use crate::PeerError;

pub(super) type Result<T, E = ClientError> = std::result::Result<T, E>;

/// A failed client operation.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ClientError {
    /// The configuration has no bootstrap address.
    #[error("no bootstrap address is configured")]
    NoBootstrap,
    /// The metadata lists no live broker.
    #[error("no broker is available: try again in a moment")]
    NoBrokers,
    /// No connection was established, so the request was not sent.
    #[error("failed to connect to {}: {}", .0.address, .0.reason())]
    Unreachable(ConnectionError),
    /// No valid response arrived. The broker may have processed the request.
    #[error("request to {} failed: {}", .0.address, .0.reason())]
    NoResponse(ConnectionError),
    /// The caller stopped waiting. The broker may have processed the request.
    #[error("no response within {} s", .0.as_secs())]
    TimedOut(Duration),
    /// The broker and the client have no version of an API in common.
    #[error("{address} supports no compatible version of {}", key.name())]
    Unsupported {
        /// The broker, as `host:port`.
        address: String,
        /// The API of the request.
        key: ApiKey,
    },
    /// The broker returned an error code.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The topic exists, but the partition does not.
    #[error("{topic} has no partition {partition}")]
    UnknownPartition {
        /// The topic name.
        topic: String,
        /// The requested partition index.
        partition: i32,
    },
    /// No live broker has the requested ID.
    #[error("there is no broker {id}: the ids are {known}")]
    UnknownBroker {
        /// The requested ID.
        id: i32,
        /// The IDs of the live brokers, separated by commas.
        known: String,
    },
    /// The response was decoded, but its content is invalid.
    #[error("{0}")]
    InvalidResponse(String),
}

impl ClientError {
    /// Whether this is a [transient rejection](Rejection::is_transient).
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Rejected(rejection) if rejection.is_transient())
    }

    /// Whether an idempotent request may succeed if it is repeated. Includes timeouts and
    /// connection errors.
    #[must_use]
    pub fn is_retriable(&self) -> bool {
        matches!(self, Self::Unreachable(_)) || self.is_transient() || self.may_be_appended()
    }

    /// Whether the leader may have appended a batch that failed with this error.
    #[must_use]
    pub fn may_be_appended(&self) -> bool {
        match self {
            Self::NoResponse(_) | Self::TimedOut(_) => true,
            Self::Rejected(rejection) => rejection.may_be_appended(),
            _ => false,
        }
    }

    /// The Kafka error code, if a broker returned one.
    #[must_use]
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Rejected(rejection) => Some(rejection.code),
            _ => None,
        }
    }

    /// Whether the requested resource does not exist.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        match self {
            Self::UnknownPartition { .. } | Self::UnknownBroker { .. } => true,
            Self::Rejected(rejection) => rejection.is_not_found(),
            _ => false,
        }
    }

    /// Names `resource` in a rejection.
    #[must_use]
    pub fn about(self, resource: impl Display) -> Self {
        match self {
            Self::Rejected(rejection) => rejection.about(resource).into(),
            error => error,
        }
    }

    pub(super) fn no_leader(topic: &str, partition: i32) -> Self {
        let resource = format!("{topic}-{partition}");
        let message = "the partition has no leader".to_owned();
        Rejection { resource, code: ErrorCode::LEADER_NOT_AVAILABLE, message }.into()
    }
}

/// The details of a connection failure.
#[derive(Clone, Debug)]
pub struct ConnectionError {
    /// The broker, as `host:port`.
    pub address: String,
    /// The protocol that the client used.
    pub security_protocol: SecurityProtocol,
    /// The kind of failure.
    pub kind: PeerError,
    /// The underlying DNS, TCP, TLS or SASL error, if any.
    pub source: Option<Arc<io::Error>>,
}

impl ConnectionError {
    /// Returns the most specific description of the cause.
    #[must_use]
    pub fn reason(&self) -> String {
        self.source.as_ref().map_or_else(|| self.kind.to_string(), ToString::to_string)
    }
}

/// An error code for a request or for one resource in it.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{resource}: {code}{}{message}", if message.is_empty() { "" } else { ": " })]
pub struct Rejection {
    /// The affected topic, partition, group or other resource.
    pub resource: String,
    /// The Kafka error code.
    pub code: ErrorCode,
    /// The broker's error message, or an empty string.
    pub message: String,
}

impl Rejection {
    /// Fails unless `code` is [`ErrorCode::NONE`].
    pub fn check(
        resource: impl Display,
        code: ErrorCode,
        message: Option<String>,
    ) -> Result<(), Self> {
        if code.is_none() {
            return Ok(());
        }
        Err(Self { resource: resource.to_string(), code, message: message.unwrap_or_default() })
    }

    /// Names the resource as the caller's user knows it.
    #[must_use]
    pub fn about(self, resource: impl Display) -> Self {
        Self { resource: resource.to_string(), ..self }
    }

    /// Treats an unknown partition as transient. A leader may receive the metadata of a new
    /// partition later than the broker that advertised it.
    pub(super) fn by_leader(self) -> Self {
        match self.code {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                Self { code: ErrorCode::LEADER_NOT_AVAILABLE, ..self }
            }
            _ => self,
        }
    }

    /// Whether a retry is safe and may succeed soon, for example after an election.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        self.code.is_retriable()
            && self.code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            && !self.may_be_appended()
    }

    /// Whether the leader may have appended the records despite the error.
    #[must_use]
    pub fn may_be_appended(&self) -> bool {
        [ErrorCode::REQUEST_TIMED_OUT, ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND]
            .contains(&self.code)
    }

    /// Whether ACLs denied access to a topic, a group or the cluster.
    #[must_use]
    pub fn is_unauthorized(&self) -> bool {
        matches!(
            self.code,
            ErrorCode::TOPIC_AUTHORIZATION_FAILED
                | ErrorCode::GROUP_AUTHORIZATION_FAILED
                | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
        )
    }

    /// Whether the resource does not exist.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        matches!(
            self.code,
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::GROUP_ID_NOT_FOUND
                | ErrorCode::TRANSACTIONAL_ID_NOT_FOUND
                | ErrorCode::RESOURCE_NOT_FOUND
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_partition_from_a_leader_is_transient() {
        let rejected = |code| Rejection::check("orders-0", code, None).unwrap_err().by_leader();
        assert!(rejected(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION).is_transient());
        assert_eq!(rejected(ErrorCode::UNKNOWN_TOPIC_ID).code, ErrorCode::UNKNOWN_TOPIC_ID);
    }
}
