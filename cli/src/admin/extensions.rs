//! The feature level that tenants and links raise.

use barnabas_client::cluster::ClientError;
use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_wire::ErrorCode;

use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::changes::Changes;

/// Returns whether creating a `kind` of resource raises the extensions level, and notes that.
pub(crate) async fn note_extensions_level(
    cluster: &Cluster,
    kind: &str,
    changes: &mut Changes,
) -> Result<bool> {
    let is_raised = cluster.extensions_level().await? == Some(0);
    if is_raised {
        changes.note(format!(
            "the first {kind} raises {EXTENSIONS_FEATURE}: lower it before a return to Apache Kafka"
        ));
    }
    Ok(is_raised)
}

/// An active controller of Apache Kafka reports the extensions feature like a misspelled one.
pub(crate) fn explain_kafka_controller(mut error: ClientError) -> ClientError {
    if let ClientError::Rejected(rejection) = &mut error
        && rejection.resource == EXTENSIONS_FEATURE
        && rejection.code == ErrorCode::INVALID_UPDATE_VERSION
    {
        rejection.message =
            format!("{}; replace any Apache Kafka node", rejection.message.trim_end_matches('.'));
    }
    error
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::Rejection;

    use super::*;

    #[test]
    fn suggests_replacing_kafka_controller() {
        let message = Some("invalid level 1.".to_owned());
        let result =
            Rejection::check(EXTENSIONS_FEATURE, ErrorCode::INVALID_UPDATE_VERSION, message);
        let error = explain_kafka_controller(result.unwrap_err().into()).to_string();
        assert!(error.contains("level 1; replace any Apache Kafka node"), "{error}");
    }
}
