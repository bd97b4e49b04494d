//! Errors with the codes of Confluent's API.

use barnabas_schema::SchemaError;

/// The `error_code` of a response. Its first three digits are the HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of Confluent's API")]
pub enum Code {
    Forbidden = 40301,
    SubjectNotFound = 40401,
    VersionNotFound = 40402,
    SchemaNotFound = 40403,
    SubjectSoftDeleted = 40404,
    SubjectNotSoftDeleted = 40405,
    VersionSoftDeleted = 40406,
    VersionNotSoftDeleted = 40407,
    ConfigNotFound = 40408,
    ModeNotFound = 40409,
    Incompatible = 40901,
    InvalidSchema = 42201,
    InvalidVersion = 42202,
    InvalidConfig = 42203,
    InvalidMode = 42204,
    NotPermitted = 42205,
    ReferenceExists = 42206,
    InvalidSubject = 42208,
    TooLarge = 42209,
    InvalidRuleSet = 42210,
    ContextNotEmpty = 42211,
    Store = 50001,
    Timeout = 50002,
    ForwardingFailed = 50003,
    UnknownLeader = 50004,
}

impl Code {
    /// An error with this code.
    #[must_use]
    pub fn with(self, message: impl Into<String>) -> Error {
        Error { code: self, message: message.into() }
    }
}

/// A rejected or failed request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// The code that clients act on.
    pub code: Code,
    /// The cause and the next step.
    pub message: String,
}

impl Error {
    /// Error 40401, in Confluent's wording, which some clients match.
    #[must_use]
    pub fn subject_not_found(subject: &str) -> Self {
        Code::SubjectNotFound.with(format!("Subject '{subject}' not found."))
    }

    /// Error 40403 for an id or GUID.
    #[must_use]
    pub fn id_not_found(id: impl std::fmt::Display) -> Self {
        Code::SchemaNotFound.with(format!("Schema {id} not found"))
    }
}

impl From<SchemaError> for Error {
    fn from(error: SchemaError) -> Self {
        let is_too_large = matches!(error, SchemaError::TooLarge(_));
        let code = if is_too_large { Code::TooLarge } else { Code::InvalidSchema };
        code.with(format!("Invalid schema: {error}"))
    }
}
