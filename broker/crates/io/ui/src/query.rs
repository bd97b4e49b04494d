//! Timeouts and error messages for the UI's requests.

use std::time::Duration;

use barnabas_client::cluster::ClientError;
use barnabas_wire::ErrorCode;
use futures::FutureExt;

use crate::source::SourceError;

/// Short, so that a hung broker does not freeze the page.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);

/// Applies the UI's timeout to a query, which is boxed to keep the caller's future small.
pub fn timed<T>(
    query: impl Future<Output = Result<T, ClientError>>,
) -> impl Future<Output = Result<T, ClientError>> {
    tokio::time::timeout(TIMEOUT, Box::pin(query))
        .map(|result| result.unwrap_or(Err(ClientError::TimedOut(TIMEOUT))))
}

pub(crate) fn is_denied(error: &ClientError) -> bool {
    matches!(error, ClientError::Rejected(rejection) if rejection.is_unauthorized())
}

pub(crate) fn denial(permission: &str) -> String {
    format!("Your user needs an ACL that allows {permission}.")
}

/// Converts the failure of a query that requires `permission`.
pub(crate) fn explain(error: &ClientError, permission: &str) -> SourceError {
    match error {
        _ if is_denied(error) => SourceError::Denied(denial(permission)),
        _ if error.is_not_found() => SourceError::NotFound(error_text(error)),
        ClientError::TimedOut(limit) => SourceError::Unavailable(format!(
            "No response within {} s. Check the cluster's health on the overview page.",
            limit.as_secs()
        )),
        _ => SourceError::Unavailable(error_text(error)),
    }
}

/// Formats an error for the user. The broker's message, if any, replaces the error code.
pub(crate) fn error_text(error: &ClientError) -> String {
    let ClientError::Rejected(it) = error else { return error.to_string() };
    let cause = if it.message.is_empty() { code_text(it.code) } else { it.message.clone() };
    format!("{}: {cause}", it.resource)
}

/// Explains the common codes, and spells the others as words.
pub(crate) fn code_text(code: ErrorCode) -> String {
    let text = match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => "the topic or partition does not exist",
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::LEADER_NOT_AVAILABLE => {
            "the partition's leader is offline or has changed; retry in a moment"
        }
        ErrorCode::NOT_COORDINATOR
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => {
            "the group coordinator is not ready; retry in a moment"
        }
        ErrorCode::NOT_ENOUGH_REPLICAS => "too few replicas are in sync; check the brokers",
        ErrorCode::MESSAGE_TOO_LARGE => "the record exceeds the topic's max.message.bytes",
        _ => {
            return code
                .to_string()
                .trim_end_matches("_EXCEPTION")
                .replace('_', " ")
                .to_lowercase();
        }
    };
    text.to_owned()
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::Rejection;

    use super::*;

    #[test]
    fn replaces_error_codes_with_words() {
        for (code, message, expected) in [
            (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "", "t: the topic or partition does not exist"),
            (ErrorCode::INVALID_TOPIC_EXCEPTION, "", "t: invalid topic"),
            (ErrorCode::INVALID_RECORD, "No key.", "t: No key."),
        ] {
            let error = Rejection::check("t", code, Some(message.to_owned())).unwrap_err();
            assert_eq!(explain(&error.into(), "Read").into_message(), expected);
        }
    }
}
