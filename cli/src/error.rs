//! Why a command does not do what it was asked for, and what to do about it.

use std::fmt::{self, Display, Formatter};
use std::io;

use barnabas_wire::ErrorCode;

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
    #[error(transparent)]
    Refused(#[from] Refusal),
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
            Self::Refused(refusal) if refusal.is_absence() => 3,
            _ => 1,
        }
    }

    /// Whether the same may succeed in a moment, as after an election.
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Refused(Refusal { code, .. }) => {
                // The first of these does not pass. After the others, records may be there already.
                let lasts = [
                    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                    ErrorCode::REQUEST_TIMED_OUT,
                    ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND,
                ];
                code.is_retriable() && !lasts.contains(code)
            }
            _ => false,
        }
    }
}

/// The refusal of a request, or of one thing in it.
#[derive(Debug, thiserror::Error)]
pub(crate) struct Refusal {
    /// What was refused.
    pub what: String,
    /// Kafka's code.
    pub code: ErrorCode,
    /// The broker's words; empty if it had none.
    pub message: String,
}

impl Refusal {
    /// `Ok` for [`ErrorCode::NONE`].
    pub(crate) fn unless_none(
        what: impl Display,
        code: ErrorCode,
        message: Option<String>,
    ) -> std::result::Result<(), Self> {
        if code.is_none() {
            return Ok(());
        }
        Err(Self { what: what.to_string(), code, message: message.unwrap_or_default() })
    }

    /// What the leader of a partition refuses. It may hear of a new partition later than the broker
    /// that has named it: that passes.
    pub(crate) fn by_leader(self) -> Self {
        match self.code {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                Self { code: ErrorCode::LEADER_NOT_AVAILABLE, ..self }
            }
            _ => self,
        }
    }

    /// Whether another user may do it.
    pub(crate) fn is_lack_of_rights(&self) -> bool {
        let refusals = [
            ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            ErrorCode::GROUP_AUTHORIZATION_FAILED,
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        ];
        refusals.contains(&self.code)
    }

    /// Whether there is nothing of that name.
    pub(crate) fn is_absence(&self) -> bool {
        let absences = [
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ErrorCode::UNKNOWN_TOPIC_ID,
            ErrorCode::GROUP_ID_NOT_FOUND,
            ErrorCode::RESOURCE_NOT_FOUND,
        ];
        absences.contains(&self.code)
    }
}

impl Display for Refusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", printable(&self.what), self.code)?;
        if !self.message.is_empty() {
            write!(f, ": {}", printable(self.message.trim_end()))?;
        }
        match next_step(self.code) {
            Some(step) => write!(f, "\n{step}"),
            None => Ok(()),
        }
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
        Refusal::unless_none("orders", code, Some("why".to_owned())).unwrap_err().into()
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
    fn a_leader_that_has_not_heard_of_a_partition_is_asked_again() {
        let refused = |code| Refusal::unless_none("orders-0", code, None).unwrap_err().by_leader();
        assert!(Error::from(refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)).is_transient());
        assert_eq!(refused(ErrorCode::UNKNOWN_TOPIC_ID).code, ErrorCode::UNKNOWN_TOPIC_ID);
    }
}
