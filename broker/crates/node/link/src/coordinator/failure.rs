//! Describes failed requests to the source.

use barnabas_client::SaslFailure;
use barnabas_client::cluster::{ClientError, Rejection};
use barnabas_link::coordinator::problem;
use barnabas_metadata::link::{Problem, Reason};
use barnabas_wire::ErrorCode;

/// `what` completes "Cannot read".
pub(super) fn failure(what: &str, subject: &str, error: &ClientError) -> Problem {
    let (reason, advice) = match error {
        ClientError::Unreachable(cause)
            if cause.source.as_deref().and_then(SaslFailure::from_io_error).is_some() =>
        {
            (Reason::CredentialsInvalid, "Check the link's credentials.")
        }
        ClientError::Unsupported { .. } => {
            (Reason::SourceUnsupported, "A link needs Kafka 2.8 or later.")
        }
        ClientError::Rejected(rejection) if rejection.is_unauthorized() => (
            Reason::SourceAccessDenied,
            "Grant the link's user Read and DescribeConfigs on the selected topics, and Describe \
             on the selected groups.",
        ),
        _ => (Reason::SourceUnreachable, "Check the source's brokers and the network."),
    };
    problem(reason, subject, format!("Cannot read {what} from the source: {error}. {advice}"))
}

/// Fails unless the source returned no error for `subject`.
pub(super) fn check(what: &str, subject: &str, code: ErrorCode) -> Result<(), Problem> {
    Rejection::check(subject, code, None).map_err(|error| failure(what, subject, &error.into()))
}
