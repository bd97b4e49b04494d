//! Why a command does not do what it was asked for, and what to do about it.

use std::io;

use barnabas_client::PeerError;
pub(crate) use barnabas_client::cluster::Rejection;
use barnabas_client::cluster::{ClientError, ConnectionError};
use barnabas_wire::ErrorCode;

use crate::advice::Cause;
use crate::text::printable;

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// What went wrong. Who is at fault decides about the exit code.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The command cannot be meant like this; whoever typed it is at fault.
    #[error("{0}")]
    Usage(String),
    /// What was asked for does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The cluster does not work as it should.
    #[error("{0}")]
    Unhealthy(String),
    /// No connection: nothing was asked.
    #[error("cannot connect to {address}: {reason}\n{advice}")]
    Unreachable { address: String, reason: String, advice: String },
    /// A request without an answer: whether the broker acted on it is not known.
    #[error("{address} did not answer: {reason}")]
    Unanswered { address: String, reason: String },
    /// The broker does not know the request.
    #[error("{0}")]
    Unsupported(String),
    /// The cluster does not want to.
    #[error("{}", describe(.0))]
    Refused(#[from] Rejection),
    /// Anything else.
    #[error("{0}")]
    Failed(String),
    /// Nobody reads what is printed, or the disk is full.
    #[error("cannot write: {0}")]
    Write(#[from] io::Error),
}

impl Error {
    /// 0 is for what was done.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_) => 2,
            Self::NotFound(_) | Self::Unhealthy(_) => 3,
            Self::Refused(refusal) if refusal.is_not_found() => 3,
            _ => 1,
        }
    }

    /// Whether the same may succeed in a moment, as after an election.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self, Self::Refused(rejection) if rejection.is_transient())
    }
}

impl From<ClientError> for Error {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::NoBootstrap => Self::Usage(format!("{error}: set --bootstrap")),
            ClientError::Unreachable(error) => {
                let mut advice = advice_for(&error, Cause::Network);
                if matches!(error.kind, PeerError::Timeout(_)) {
                    advice = format!("{advice} {}", advice_for(&error, Cause::Protocol));
                }
                Self::Unreachable { reason: error.reason(), address: error.address, advice }
            }
            ClientError::NoResponse(error) => {
                let mut reason = error.reason();
                if matches!(error.kind, PeerError::Disconnected | PeerError::Frame(_)) {
                    reason = format!("{reason}\n{}", advice_for(&error, Cause::Protocol));
                }
                Self::Unanswered { address: error.address, reason }
            }
            ClientError::Unsupported { address, key } => Self::Unsupported(format!(
                "{address} and this program have no version of {} in common: update the older one",
                key.name()
            )),
            ClientError::Rejected(rejection) => rejection.into(),
            ClientError::UnknownPartition { ref topic, .. } => {
                Self::NotFound(format!("{error}: `barnabas topic describe {topic}` shows them"))
            }
            ClientError::UnknownBroker { .. } => Self::NotFound(error.to_string()),
            ClientError::NoBrokers | ClientError::InvalidResponse(_) => {
                Self::Failed(error.to_string())
            }
        }
    }
}

/// Returns advice for the underlying I/O error, or for `fallback` if there is none.
fn advice_for(error: &ConnectionError, fallback: Cause) -> String {
    error.source.as_deref().map_or(fallback, Cause::of).advice(error.security_protocol)
}

/// Formats a rejection with its next step. Text from the broker is escaped for the terminal.
fn describe(Rejection { resource, code, message }: &Rejection) -> String {
    let mut text = format!("{}: {code}", printable(resource));
    if !message.is_empty() {
        text = format!("{text}: {}", printable(message.trim_end()));
    }
    match next_step(*code) {
        Some(step) => format!("{text}\n{step}"),
        None => text,
    }
}

/// What helps against a refusal, where that is always the same.
fn next_step(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
            "`barnabas topic list` shows the topics, `barnabas topic create` makes one."
        }
        ErrorCode::TOPIC_ALREADY_EXISTS => "`barnabas topic alter` changes a topic.",
        ErrorCode::GROUP_ID_NOT_FOUND => "`barnabas group list` shows the groups.",
        ErrorCode::OFFSET_OUT_OF_RANGE => {
            "The partition has lost records at its end, which were read before: start again."
        }
        ErrorCode::NON_EMPTY_GROUP => "Stop the members of the group first.",
        ErrorCode::INVALID_REPLICATION_FACTOR => {
            "A topic cannot have more replicas than there are brokers: lower --replicas."
        }
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED => {
            "An administrator can grant it: `barnabas acl create --help`."
        }
        ErrorCode::SECURITY_DISABLED => {
            "The brokers have no access control: set authorizer.class.name."
        }
        ErrorCode::RESOURCE_NOT_FOUND => "`barnabas user list` shows the users.",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(code: ErrorCode) -> Error {
        Rejection::check("orders", code, Some("why".to_owned())).unwrap_err().into()
    }

    #[test]
    fn a_refusal_names_thing_code_reason_and_next_step() {
        let text = refused(ErrorCode::TOPIC_ALREADY_EXISTS).to_string();
        assert_eq!(
            text,
            "orders: TOPIC_ALREADY_EXISTS: why\n`barnabas topic alter` changes a topic."
        );
    }

    #[test]
    fn exit_codes_distinguish_what_is_missing_from_what_failed() {
        assert_eq!(Error::Usage(String::new()).exit_code(), 2);
        assert_eq!(refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION).exit_code(), 3);
        assert_eq!(refused(ErrorCode::POLICY_VIOLATION).exit_code(), 1);
        assert!(refused(ErrorCode::NOT_COORDINATOR).is_transient());
        assert!(!refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION).is_transient());
    }

    #[test]
    fn unknown_partitions_and_brokers_exit_with_3() {
        let partition = ClientError::UnknownPartition { topic: "t".to_owned(), partition: 2 };
        let broker = ClientError::UnknownBroker { id: 3, known: String::new() };
        assert_eq!([partition, broker].map(|error| Error::from(error).exit_code()), [3, 3]);
    }
}
