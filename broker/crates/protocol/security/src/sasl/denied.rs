//! Authentication failures, with their log and client messages.

use thiserror::Error;

use super::InvalidToken;

/// Error response for a rejected token (RFC 7628).
const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;

/// An authentication failure caused by the client. No message reveals whether a user exists.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum SaslError {
    /// Malformed PLAIN message.
    #[error("Invalid SASL/PLAIN response: expected 3 tokens, got {0}")]
    Tokens(usize),
    /// PLAIN without a name.
    #[error("Authentication failed: username not specified")]
    NoUser,
    /// PLAIN without a password.
    #[error("Authentication failed: password not specified")]
    NoPassword,
    /// PLAIN with a wrong password or an unknown user.
    #[error("Authentication failed: Invalid username or password")]
    Password,
    /// The authorization id differs from the username.
    #[error(
        "Authentication failed: Client requested an authorization id that is different from \
         username"
    )]
    AuthorizationIdMismatch,
    /// SCRAM with a wrong password or an unknown user, or a malformed SCRAM or OAUTHBEARER message.
    #[error(
        "Authentication failed during {} due to invalid credentials with SASL mechanism \
         {mechanism}",
        phase(*is_reauthentication)
    )]
    Credentials {
        /// The name of the SASL mechanism that the client used.
        mechanism: &'static str,
        /// Whether this was a re-authentication.
        is_reauthentication: bool,
    },
    /// The authorization id differs from the token's subject.
    #[error(
        "Authentication failed: Client requested an authorization id that is different from the \
         token's principal name"
    )]
    SubjectMismatch {
        /// The requested authorization id.
        identity: String,
        /// The user that the token belongs to.
        subject: String,
    },
    /// OAUTHBEARER with a token that is not accepted.
    #[error("Authentication failed: the token is not accepted: {0}")]
    Token(InvalidToken),
    /// Re-authentication as a different principal.
    #[error("Cannot change principals during re-authentication from User.{before}: User.{now}")]
    PrincipalChanged {
        /// The current principal.
        before: String,
        /// The requested principal.
        now: String,
    },
    /// Re-authentication by another mechanism.
    #[error(
        "SASL mechanism '{now}' requested by client is not supported for re-authentication of \
         mechanism '{before}'"
    )]
    MechanismChanged {
        /// The current mechanism.
        before: &'static str,
        /// The requested mechanism.
        now: &'static str,
    },
}

impl SaslError {
    /// The error message for the client, identical to Apache Kafka's.
    #[must_use]
    pub fn client_message(&self) -> String {
        match self {
            Self::Token(_) => INVALID_TOKEN.to_owned(),
            Self::SubjectMismatch { identity, subject } => format!(
                "Authentication failed: Client requested an authorization id ({identity}) that is \
                 different from the token's principal name ({subject})"
            ),
            _ => self.to_string(),
        }
    }
}

fn phase(is_reauthentication: bool) -> &'static str {
    if is_reauthentication { "re-authentication" } else { "authentication" }
}
