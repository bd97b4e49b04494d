//! Describes failed requests to the source.

use barnabas_client::SaslFailure;
use barnabas_client::cluster::ClientError;
use barnabas_link_core::coordinator::problem;
use barnabas_metadata::link::{Problem, Reason};

/// `what` completes "Cannot read".
pub(crate) fn failure(what: &str, subject: &str, error: &ClientError) -> Problem {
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
        _ => (
            Reason::SourceUnreachable,
            "Check the source's brokers, their advertised listeners and the network.",
        ),
    };
    problem(reason, subject, format!("Cannot read {what} from the source: {error}. {advice}"))
}
