//! Config validation errors and their protocol error codes.

use barnabas_wire::ErrorCode;
use thiserror::Error;

use super::Scope;

/// An invalid config in a request or a properties file.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigError {
    /// No config has that name.
    #[error("Unknown {scope} config name: {name}.{}", did_you_mean(*nearest))]
    Unknown {
        /// The config scope ([`Scope::name`]).
        scope: &'static str,
        /// The name given.
        name: String,
        /// The most similar known name, if any is close.
        nearest: Option<&'static str>,
    },
    /// The value is not of the config's type.
    #[error("Invalid value {value} for configuration {name}: expected {expected}")]
    Type {
        /// Config name.
        name: String,
        /// Value given.
        value: String,
        /// A description of the expected type.
        expected: &'static str,
    },
    /// The value is out of bounds.
    #[error("Invalid value {value} for configuration {name}: must be {expected}")]
    OutOfBounds {
        /// Config name.
        name: String,
        /// Value given.
        value: String,
        /// The allowed values, in words that follow "must be" in the message.
        expected: String,
    },
    /// The value is longer than [`super::MAX_VALUE_LEN`].
    #[error(
        "The configuration value of {name} has {len} bytes, the maximum is {}",
        super::MAX_VALUE_LEN
    )]
    TooLong {
        /// Config name.
        name: String,
        /// Length given, bytes.
        len: usize,
    },
    /// No value where one is needed.
    #[error("Null value not supported for : {name}")]
    Null {
        /// Config name.
        name: String,
    },
    /// The value enables an unsupported feature.
    #[error("Configuration {name} cannot be set to {value}: {reason}")]
    Unsupported {
        /// Config name.
        name: String,
        /// Value given.
        value: String,
        /// The reason that the value is unsupported.
        reason: &'static str,
    },
    /// The config can only be set in the file.
    #[error("Cannot update {name} dynamically: it is read at start, from the properties file")]
    NotDynamic {
        /// Config name.
        name: String,
    },
    /// The config can only be set for one broker at a time.
    #[error("Cannot update {name} as a cluster-wide default: set it for each broker")]
    PerBrokerOnly {
        /// Config name.
        name: String,
    },
    /// The config cannot be set for a single listener.
    #[error("{name} cannot be set for one listener: set it without the prefix, for all")]
    NotPerListener {
        /// Config name, with the prefix.
        name: String,
    },
    /// Append or subtract on something that is not a list.
    #[error("Can't {op} to key {name} because its type is not LIST")]
    NotList {
        /// Config name.
        name: String,
        /// `APPEND` or `SUBTRACT`.
        op: &'static str,
    },
    /// Two configs contradict each other.
    #[error("{0}")]
    Conflict(String),
}

impl ConfigError {
    /// The error code that Kafka returns for this error: `INVALID_REQUEST` for values that a broker
    /// cannot apply (KAFKA-13609), otherwise `INVALID_CONFIG`, also for errors that Kafka does not
    /// have. Client metrics use their own codes (`ClientMetricsConfigs`).
    #[must_use]
    pub fn code(&self, scope: Scope) -> ErrorCode {
        match self {
            Self::Null { .. } => ErrorCode::INVALID_REQUEST,
            Self::Unknown { .. } | Self::OutOfBounds { .. } if scope == Scope::ClientMetrics => {
                ErrorCode::INVALID_REQUEST
            }
            Self::Unknown { .. }
            | Self::Unsupported { .. }
            | Self::NotList { .. }
            | Self::TooLong { .. } => ErrorCode::INVALID_CONFIG,
            _ if scope == Scope::Broker => ErrorCode::INVALID_REQUEST,
            _ => ErrorCode::INVALID_CONFIG,
        }
    }
}

fn did_you_mean(nearest: Option<&'static str>) -> String {
    nearest.map_or_default(|name| format!(" Did you mean {name}?"))
}
