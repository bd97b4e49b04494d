//! Why somebody is not let in: for the log, and in the words that are sent to the client.

use thiserror::Error;

use super::InvalidToken;

/// The answer to a client whose token is not accepted (RFC 7628).
const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;

/// An authentication that failed; the client is at fault. No message reveals whether a user exists.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum Denied {
    /// A message of PLAIN that is none.
    #[error("Invalid SASL/PLAIN response: expected 3 tokens, got {0}")]
    Tokens(usize),
    /// PLAIN without a name.
    #[error("Authentication failed: username not specified")]
    NoUser,
    /// PLAIN without a password.
    #[error("Authentication failed: password not specified")]
    NoPassword,
    /// PLAIN with another password, or for a user that there is not.
    #[error("Authentication failed: Invalid username or password")]
    Password,
    /// The client wants to act for somebody else.
    #[error(
        "Authentication failed: Client requested an authorization id that is different from \
         username"
    )]
    OtherIdentity,
    /// SCRAM with another password or for a user that there is not; a malformed message of it or of
    /// OAUTHBEARER.
    #[error(
        "Authentication failed during {} due to invalid credentials with SASL mechanism \
         {mechanism}",
        phase(*again)
    )]
    Credentials {
        /// The name of the SASL mechanism that the client used.
        mechanism: &'static str,
        /// Whether the client was authenticated before.
        again: bool,
    },
    /// The client wants to act for somebody else than the subject of its token.
    #[error(
        "Authentication failed: Client requested an authorization id that is different from the \
         token's principal name"
    )]
    OtherSubject {
        /// For whom.
        identity: String,
        /// The user that the token belongs to.
        subject: String,
    },
    /// OAUTHBEARER with a token that is not accepted.
    #[error("Authentication failed: the token is not accepted: {0}")]
    Token(InvalidToken),
    /// Re-authentication as somebody else.
    #[error("Cannot change principals during re-authentication from User.{before}: User.{now}")]
    OtherPrincipal {
        /// Who the connection belongs to.
        before: String,
        /// Who it wants to belong to.
        now: String,
    },
    /// Re-authentication by another mechanism.
    #[error(
        "SASL mechanism '{now}' requested by client is not supported for re-authentication of \
         mechanism '{before}'"
    )]
    OtherMechanism {
        /// The mechanism before.
        before: &'static str,
        /// The one that is asked for.
        now: &'static str,
    },
}

impl Denied {
    /// The answer to the client: the same as that of Apache Kafka.
    #[must_use]
    pub fn answer(&self) -> String {
        match self {
            Self::Token(_) => INVALID_TOKEN.to_owned(),
            Self::OtherSubject { identity, subject } => format!(
                "Authentication failed: Client requested an authorization id ({identity}) that is \
                 different from the token's principal name ({subject})"
            ),
            _ => self.to_string(),
        }
    }
}

fn phase(again: bool) -> &'static str {
    if again { "re-authentication" } else { "authentication" }
}
