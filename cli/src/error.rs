//! CLI errors, hints and exit codes.

pub(crate) mod advice;

use std::io;

use barnabas_client::PeerError;
use barnabas_client::cluster::{ClientError, ConnectionError};
use barnabas_registry_client::{RegistryError, StatusCode};
use barnabas_wire::ErrorCode;

use crate::error::advice::Cause;
use crate::text::printable;

pub(crate) use barnabas_client::cluster::Rejection;

/// An `error_code` of the schema registry.
pub(crate) const INVALID_SCHEMA: u32 = 42201;
const REGISTRY_FLAGS: [&str; 2] = ["--registry", "--properties"];

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// A command failure. The variant determines the exit code.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// Invalid arguments or client config.
    #[error("{0}")]
    Usage(String),
    /// The requested resource does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The cluster is unhealthy.
    #[error("{0}")]
    Unhealthy(String),
    /// The connection failed before a request was sent.
    #[error("cannot connect to {address}: {reason}\n{advice}")]
    Unreachable { address: String, reason: String, advice: String },
    /// No response was received. The broker may have processed the request.
    #[error("no response from {address}: {reason}")]
    NoResponse { address: String, reason: String },
    /// The broker does not support the request.
    #[error("{0}")]
    Unsupported(String),
    /// The broker returned an error code.
    #[error("{}", describe(.0))]
    Rejected(#[from] Rejection),
    /// A call to the schema registry failed.
    #[error("{0}{hint}", hint = registry_hint(.0, REGISTRY_FLAGS))]
    Registry(#[from] RegistryError),
    /// A schema failed the compatibility check of this subject.
    #[error("the schema is incompatible with subject {0}")]
    Incompatible(String),
    /// A plan has this many changes that cannot be undone.
    #[error("changes that cannot be undone: {0}")]
    Irreversible(usize),
    /// Any other failure.
    #[error("{0}")]
    Failed(String),
    /// Writing output failed, e.g. on a closed pipe or a full disk.
    #[error("failed to write output: {0}")]
    Write(#[from] io::Error),
}

impl Error {
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_)
            | Self::Registry(
                RegistryError::Invalid(_) | RegistryError::Api { code: INVALID_SCHEMA, .. },
            ) => 2,
            Self::Registry(error)
                if error.is_not_found() || error.status() == Some(StatusCode::CONFLICT) =>
            {
                3
            }
            Self::NotFound(_) | Self::Unhealthy(_) | Self::Incompatible(_) => 3,
            Self::Rejected(rejection) if rejection.is_not_found() => 3,
            Self::Irreversible(_) => 4,
            _ => 1,
        }
    }

    /// Whether a retry may succeed, e.g. after a leader election.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self, Self::Rejected(rejection) if rejection.is_transient())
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
                Self::NoResponse { address: error.address, reason }
            }
            ClientError::Unsupported { address, key } => Self::Unsupported(format!(
                "{address} and this client support no common version of {}: upgrade whichever is \
                 older",
                key.name()
            )),
            ClientError::Rejected(rejection) => rejection.into(),
            ClientError::UnknownPartition { ref topic, .. } => Self::NotFound(format!(
                "{error}: run `barnabas topic describe {topic}` to list partitions"
            )),
            ClientError::UnknownBroker { .. } => Self::NotFound(error.to_string()),
            ClientError::NoBrokers | ClientError::TimedOut(_) | ClientError::InvalidResponse(_) => {
                Self::Failed(error.to_string())
            }
        }
    }
}

/// Returns advice for the underlying I/O error, or for `fallback` if there is none.
fn advice_for(error: &ConnectionError, fallback: Cause) -> String {
    error.source.as_deref().map_or(fallback, Cause::from_error).advice(error.security_protocol)
}

/// Formats a rejection with a hint. Text from the broker is escaped for the terminal.
fn describe(Rejection { resource, code, message }: &Rejection) -> String {
    let mut text = format!("{}: {code}", printable(resource));
    if !message.is_empty() {
        text = format!("{text}: {}", printable(message.trim_end()));
    }
    let needs_schema = *code == ErrorCode::INVALID_RECORD && message.contains("schema id");
    let encode = "To encode JSON with a schema, use `barnabas produce --encode` or --encode-key.";
    let is_unexplained = *code == ErrorCode::POLICY_VIOLATION && message.is_empty();
    let limit =
        is_unexplained.then_some("`barnabas tenant usage` shows whether a limit caused this.");
    match needs_schema.then_some(encode).or(limit).or(hint_for(*code)) {
        Some(hint) => format!("{text}\n{hint}"),
        None => text,
    }
}

/// `url` and `file` are the flags that select the registry.
pub(crate) fn registry_hint(error: &RegistryError, [url, file]: [&str; 2]) -> String {
    let hint = match error {
        RegistryError::Connection(cause) if cause.to_ascii_lowercase().contains("certificate") => {
            "\nThe registry has its own TLS configs: check schema.registry.ssl.truststore.* and \
             schema.registry.ssl.keystore.*."
        }
        RegistryError::Connection(cause) if cause.contains("InvalidContentType") => {
            "\nThe server does not use TLS on this port: check the URL's scheme and port."
        }
        RegistryError::Api { code: 404 | 405, .. } => {
            "\nCheck that the URL is the base URL of a schema registry."
        }
        RegistryError::Connection(_) | RegistryError::Timeout(_) => {
            return format!(
                "\nCheck that the registry is running, and its URL ({url} or schema.registry.url)."
            );
        }
        _ if error.status() == Some(StatusCode::UNAUTHORIZED) => {
            return format!(
                "\nSet schema.registry.url and basic.auth.user.info in a file, and use {file}."
            );
        }
        _ => "",
    };
    hint.to_owned()
}

/// Returns the hint for an error code that has a standard fix.
fn hint_for(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
            "Use `barnabas topic list` to list topics, or `barnabas topic create` to create one."
        }
        ErrorCode::TOPIC_ALREADY_EXISTS => "Use `barnabas topic alter` to change it.",
        ErrorCode::GROUP_ID_NOT_FOUND => "Use `barnabas group list` to list groups.",
        ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => "Use `barnabas transaction list` to list IDs.",
        ErrorCode::OFFSET_OUT_OF_RANGE => {
            "The partition was truncated below the current position. Run the command again."
        }
        ErrorCode::NON_EMPTY_GROUP => "Stop the members of the group first.",
        ErrorCode::INVALID_REPLICATION_FACTOR => {
            "The replication factor cannot exceed the number of brokers: lower --replicas."
        }
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED => {
            "Ask an administrator for access. See `barnabas acl create --help`."
        }
        ErrorCode::SECURITY_DISABLED => "Set authorizer.class.name on every controller and broker.",
        ErrorCode::RESOURCE_NOT_FOUND => "Use `barnabas user list` to list users.",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rejected(code: ErrorCode) -> Error {
        Rejection::check("orders", code, Some("why".to_owned())).unwrap_err().into()
    }

    #[test]
    fn registry_certificate_errors_name_tls_configs() {
        for cause in ["invalid peer certificate", "received fatal alert: CertificateRequired"] {
            let error = Error::from(RegistryError::Connection(cause.to_owned()));
            assert!(error.to_string().contains("schema.registry.ssl.keystore"), "{error}");
        }
    }

    #[test]
    fn rejection_shows_resource_code_message_and_hint() {
        let text = rejected(ErrorCode::TOPIC_ALREADY_EXISTS).to_string();
        assert_eq!(
            text,
            "orders: TOPIC_ALREADY_EXISTS: why\nUse `barnabas topic alter` to change it."
        );
    }

    #[test]
    fn policy_violation_without_message_leads_to_tenant_usage() {
        let error = Rejection::check("g", ErrorCode::POLICY_VIOLATION, None).unwrap_err();
        assert!(Error::from(error).to_string().contains("barnabas tenant usage"));
    }

    #[test]
    fn exit_codes_distinguish_not_found_from_failure() {
        assert_eq!(Error::Usage(String::new()).exit_code(), 2);
        assert_eq!(rejected(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION).exit_code(), 3);
        assert_eq!(rejected(ErrorCode::POLICY_VIOLATION).exit_code(), 1);
        assert!(rejected(ErrorCode::NOT_COORDINATOR).is_transient());
        assert!(!rejected(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION).is_transient());
    }

    #[test]
    fn unknown_partitions_and_brokers_exit_with_3() {
        let partition = ClientError::UnknownPartition { topic: "t".to_owned(), partition: 2 };
        let broker = ClientError::UnknownBroker { id: 3, known: String::new() };
        assert_eq!([partition, broker].map(|error| Error::from(error).exit_code()), [3, 3]);
    }

    #[test]
    fn explains_wrong_registry_url() {
        let plaintext = RegistryError::Connection("message of type InvalidContentType".to_owned());
        assert!(registry_hint(&plaintext, REGISTRY_FLAGS).contains("does not use TLS"));
        let (status, message) = (StatusCode::NOT_FOUND, String::new());
        assert!(
            registry_hint(&RegistryError::Api { status, code: 404, message }, REGISTRY_FLAGS)
                .contains("URL")
        );
    }
}
