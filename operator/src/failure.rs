//! Why a pass over the topics or users of a cluster came to nothing.

use std::time::Duration;

use crate::k8s::api_server::asked_to_wait;
use crate::kafka;

/// Why a pass has to be repeated.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Failure {
    /// The API server.
    #[error("kubernetes: {0}")]
    Kube(#[from] kube::Error),
    /// The controller of KafkaClusters has not looked at the cluster yet.
    #[error("it is not known yet whom the cluster trusts")]
    Early,
    /// The Kafka cluster.
    #[error("kafka: {0}")]
    Kafka(#[from] kafka::Error),
}

impl Failure {
    /// How long the API server wants to be left alone.
    #[must_use]
    pub(crate) fn asked_to_wait(&self) -> Option<Duration> {
        let Self::Kube(kube::Error::Api(answer)) = self else { return None };
        asked_to_wait(answer)
    }
}

/// Passes that fail in a row. They are logged once, not every second while a cluster is down.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    is_logged: bool,
}

impl Outage {
    /// Takes note of a failure; returns whether to log it.
    pub(crate) fn note(&mut self, failure: &Failure) -> bool {
        !matches!(failure, Failure::Early) && !std::mem::replace(&mut self.is_logged, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_is_logged_once_also_if_it_began_before_the_operator() {
        let down = || Failure::Kafka(kafka::Error::Correlation);
        let mut outage = Outage::default();
        let logged = [Failure::Early, down(), down()].map(|failure| outage.note(&failure));
        assert_eq!(logged, [false, true, false]);
    }
}
