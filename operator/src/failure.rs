//! Errors that abort a reconciliation of topics or users.

use std::time::Duration;

use crate::k8s::api_server::asked_to_wait;
use crate::kafka;

/// An error that requires retrying the reconciliation.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Failure {
    /// A Kubernetes API request failed.
    #[error("kubernetes: {0}")]
    Kube(#[from] kube::Error),
    /// The KafkaCluster has not been reconciled yet.
    #[error("the cluster's CAs are not loaded yet")]
    Early,
    /// A Kafka request failed.
    #[error("kafka: {0}")]
    Kafka(#[from] kafka::Error),
}

impl Failure {
    /// The retry delay requested by the API server.
    #[must_use]
    pub(crate) fn asked_to_wait(&self) -> Option<Duration> {
        let Self::Kube(kube::Error::Api(status)) = self else { return None };
        asked_to_wait(status)
    }
}

/// Tracks consecutive failures, so that an outage is logged once rather than on every retry.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    is_logged: bool,
}

impl Outage {
    /// Records a failure and returns whether to log it.
    pub(crate) fn note(&mut self, failure: &Failure) -> bool {
        !matches!(failure, Failure::Early) && !std::mem::replace(&mut self.is_logged, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_outage_once_even_if_it_predates_startup() {
        let down = || Failure::Kafka(kafka::Error::Correlation);
        let mut outage = Outage::default();
        let logged = [Failure::Early, down(), down()].map(|failure| outage.note(&failure));
        assert_eq!(logged, [false, true, false]);
    }
}
