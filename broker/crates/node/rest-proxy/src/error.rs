//! The error codes of Confluent REST Proxy, and the mapping of Kafka errors to them.

use barnabas_client::cluster::ClientError;
use barnabas_http_api::ApiError;
use barnabas_wire::ErrorCode;

pub(crate) type Result<T, E = ApiError> = std::result::Result<T, E>;

pub(crate) const KAFKA_BAD_REQUEST: u32 = 40002;
pub(crate) const FORBIDDEN: u32 = 40301;
pub(crate) const TOPIC_NOT_FOUND: u32 = 40401;
pub(crate) const PARTITION_NOT_FOUND: u32 = 40402;
pub(crate) const INSTANCE_NOT_FOUND: u32 = 40403;
pub(crate) const FORMAT_MISMATCH: u32 = 40601;
pub(crate) const INSTANCE_EXISTS: u32 = 40902;
pub(crate) const ILLEGAL_STATE: u32 = 40903;
pub(crate) const KEY_SCHEMA_MISSING: u32 = 42201;
pub(crate) const VALUE_SCHEMA_MISSING: u32 = 42202;
pub(crate) const CONVERSION_FAILED: u32 = 42203;
pub(crate) const INVALID_CONSUMER_CONFIG: u32 = 42204;
pub(crate) const INVALID_SCHEMA: u32 = 42205;
pub(crate) const INVALID_PAYLOAD: u32 = 42206;
pub(crate) const SERIALIZATION_FAILED: u32 = 42207;
pub(crate) const INVALID_BATCH: u32 = 42208;
pub(crate) const KAFKA_ERROR: u32 = 50002;
pub(crate) const KAFKA_RETRIABLE: u32 = 50003;

/// The Schema Registry's code for a schema that does not parse.
const REGISTRY_INVALID_SCHEMA: u32 = 42201;

/// A well-formed request body with invalid content.
pub(crate) fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(422, message)
}

pub(crate) fn from_kafka(error: impl Into<ClientError>) -> ApiError {
    let error = error.into();
    let (code, summary) = match &error {
        ClientError::UnknownPartition { .. } => (PARTITION_NOT_FOUND, "Partition not found"),
        _ if error.is_retriable() => (KAFKA_RETRIABLE, "Temporary Kafka error"),
        ClientError::Rejected(it) if it.is_unauthorized() => (FORBIDDEN, "Denied by ACLs"),
        ClientError::Rejected(rejection) => match rejection.code {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => (TOPIC_NOT_FOUND, "Topic not found"),
            ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE => {
                (413, "The record exceeds the topic's size limit")
            }
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::STALE_MEMBER_EPOCH
            | ErrorCode::ILLEGAL_GENERATION => {
                (ILLEGAL_STATE, "The instance is not a current member of the group")
            }
            ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::GROUP_MAX_SIZE_REACHED => {
                (ILLEGAL_STATE, "The group does not accept this consumer")
            }
            ErrorCode::UNKNOWN_SERVER_ERROR => (KAFKA_ERROR, "Kafka error"),
            _ => (KAFKA_BAD_REQUEST, "Kafka rejected the request"),
        },
        _ => (KAFKA_ERROR, "Kafka error"),
    };
    ApiError::new(code, format!("{summary}: {error}"))
}

/// Translates the registry's codes, which mean something else here: its 40403 is a missing schema.
pub(crate) fn from_registry(error: ApiError) -> ApiError {
    let error_code = match (error.error_code, error.status().as_u16()) {
        (REGISTRY_INVALID_SCHEMA, _) => INVALID_SCHEMA,
        (_, 403 | 429) => return error,
        (_, 500..) => KAFKA_RETRIABLE,
        _ => SERIALIZATION_FAILED,
    };
    ApiError { error_code, ..within("Schema Registry", error) }
}

/// Prefixes the message with the location of the error.
pub(crate) fn within(location: &str, mut error: ApiError) -> ApiError {
    error.message = format!("{location}: {}", error.message);
    error
}
