//! Errors that abort a reconciliation of topics or users.

use std::time::Duration;

use crate::k8s::api_server::retry_after_delay;
use crate::kafka;

/// An error that requires retrying the reconciliation.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ReconcileError {
    /// A Kubernetes API request failed.
    #[error("kubernetes: {0}")]
    Kube(#[from] kube::Error),
    /// The KafkaCluster has not been reconciled yet.
    #[error("the cluster's CAs are not loaded yet")]
    TrustNotLoaded,
    /// A Kafka request failed.
    #[error("kafka: {0}")]
    Kafka(#[from] kafka::Error),
}

impl ReconcileError {
    /// The retry delay requested by the API server.
    #[must_use]
    pub(crate) fn retry_after(&self) -> Option<Duration> {
        let Self::Kube(kube::Error::Api(status)) = self else { return None };
        retry_after_delay(status)
    }
}

/// Tracks consecutive failures, so that an outage is logged once rather than on every retry.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    /// Whether the last reconciliation failed.
    pub is_ongoing: bool,
    is_logged: bool,
}

impl Outage {
    /// Records a failure and returns whether to log it.
    pub(crate) fn record(&mut self, failure: &ReconcileError) -> bool {
        self.is_ongoing = true;
        !matches!(failure, ReconcileError::TrustNotLoaded)
            && !std::mem::replace(&mut self.is_logged, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_outage_once_even_if_it_predates_startup() {
        let down = || ReconcileError::Kafka(kafka::Error::Correlation);
        let mut outage = Outage::default();
        let logged =
            [ReconcileError::TrustNotLoaded, down(), down()].map(|failure| outage.record(&failure));
        assert_eq!(logged, [false, true, false]);
    }

    #[test]
    fn failure_that_is_not_logged_starts_outage() {
        let mut outage = Outage::default();
        assert!(!outage.is_ongoing);
        assert!(!outage.record(&ReconcileError::TrustNotLoaded));
        assert!(outage.is_ongoing);
    }
}
