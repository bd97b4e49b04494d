//! Timeouts and error messages for the UI's requests.

use std::time::Duration;

use barnabas_client::cluster::ClientError;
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
        _ if error.is_not_found() => SourceError::NotFound(error.to_string()),
        ClientError::TimedOut(limit) => SourceError::Unavailable(format!(
            "No response within {} s. Check the cluster's health on the overview page.",
            limit.as_secs()
        )),
        _ => SourceError::Unavailable(error.to_string()),
    }
}
