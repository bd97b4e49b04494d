//! Probes the brokers and the controller. Metadata alone does not show health, because it stops
//! changing when the quorum is lost.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::api::DescribeQuorumResponse;
use barnabas_wire::{ErrorCode, VersionRange};
use futures::future::join_all;
use tokio::time::timeout;

use super::admin::quorum_request;
use super::error::{ClientError, Rejection, Result};
use super::{Client, Metadata, metadata_request};
use crate::PeerAddress;

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const QUORUM_VERSIONS: VersionRange = VersionRange { min: 0, max: 1 };

/// Describes the failure of a probe to the user.
type Cause = fn(ClientError) -> String;

/// The results of the probes.
#[derive(Debug)]
pub struct Health {
    /// The advertised brokers that did not respond, with the cause.
    pub unreachable: BTreeMap<i32, String>,
    /// The state of the controllers.
    pub quorum: Quorum,
}

/// The result of probing the KRaft quorum.
#[derive(Debug)]
pub enum Quorum {
    /// The active controller responded.
    Active(DescribeQuorumResponse),
    /// No active controller responded, for this cause.
    Missing(String),
    /// The probe is not possible, for this cause. Not a failure.
    Unchecked(&'static str),
}

impl Quorum {
    /// ACLs deny the probe.
    pub const DENIED: Self = Self::Unchecked(
        "the user lacks Describe on the cluster, and ACLs may also hide topics and groups",
    );
    const UNSUPPORTED: Self = Self::Unchecked("the brokers do not support DescribeQuorum");

    fn from_result(result: Result<DescribeQuorumResponse>, cause: Cause) -> Self {
        match result {
            Ok(response) => Self::Active(response),
            Err(ClientError::Rejected(it)) if it.is_unauthorized() => Self::DENIED,
            Err(
                ClientError::Unsupported { .. }
                | ClientError::Rejected(Rejection { code: ErrorCode::UNSUPPORTED_VERSION, .. }),
            ) => Self::UNSUPPORTED,
            Err(error) => Self::Missing(cause(error)),
        }
    }
}

impl Health {
    /// Describes each failed probe.
    pub fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if let Quorum::Missing(cause) = &self.quorum {
            problems.push(format!(
                "no active controller ({cause}): leaders and replicas may be out of date; check \
                 that a majority of the controllers is running"
            ));
        }
        for (id, cause) in &self.unreachable {
            problems.push(format!(
                "broker {id} is unreachable ({cause}): check the broker and its advertised address"
            ));
        }
        problems
    }
}

impl Client {
    /// Probes all brokers, and then the quorum unless its state is `known`.
    pub async fn health(&self, metadata: &Metadata, known: Option<Quorum>, cause: Cause) -> Health {
        let probes =
            join_all(metadata.brokers.values().map(|it| self.probe_broker(it, cause))).await;
        let unreachable: BTreeMap<i32, String> = probes.into_iter().flatten().collect();
        let reachable = metadata.brokers.values().find(|it| !unreachable.contains_key(&it.id));
        let quorum = match (reachable, known) {
            (_, Some(missing @ Quorum::Missing(_))) => missing,
            (None, _) if unreachable.is_empty() => {
                Quorum::Missing("no broker is active".to_owned())
            }
            (None, _) => Quorum::Unchecked("no advertised broker is reachable"),
            (Some(_), Some(known)) => known,
            (Some(broker), None) => {
                Quorum::from_result(Box::pin(self.probe_quorum(broker)).await, cause)
            }
        };
        Health { unreachable, quorum }
    }

    /// Probes a cluster's only broker at its bootstrap address if the advertised one failed, as it
    /// does inside a container with a mapped port. Returns a note if the broker responds.
    pub async fn recheck_sole_broker(
        &self,
        metadata: &Metadata,
        health: &mut Health,
        cause: Cause,
    ) -> Option<String> {
        if metadata.brokers.len() != 1 || health.unreachable.is_empty() {
            return None;
        }
        for address in self.bootstrap() {
            if self.probe_broker(address, cause).await.is_none() {
                health.quorum =
                    Quorum::from_result(Box::pin(self.probe_quorum(address)).await, cause);
                let (id, cause) = health.unreachable.pop_first()?;
                return Some(format!(
                    "broker {id} responds, but not at its advertised address ({cause}): clients \
                     on this host need another listener"
                ));
            }
        }
        None
    }

    /// Returns the broker's ID and the cause if it does not respond.
    async fn probe_broker(&self, broker: &PeerAddress, cause: Cause) -> Option<(i32, String)> {
        let result = timeout(PROBE_TIMEOUT, self.send(broker, metadata_request(Some(&[])))).await;
        let error = result.unwrap_or(Err(ClientError::TimedOut(PROBE_TIMEOUT))).err()?;
        Some((broker.id, cause(error)))
    }

    async fn probe_quorum(&self, broker: &PeerAddress) -> Result<DescribeQuorumResponse> {
        let request = quorum_request();
        // Without a request timeout, later requests would queue behind this one.
        let response =
            self.send_with_timeout(broker, QUORUM_VERSIONS, request, PROBE_TIMEOUT).await?;
        Rejection::check("quorum", response.error_code, None)?;
        for partition in response.topics.iter().flat_map(|topic| &topic.partitions) {
            Rejection::check("quorum", partition.error_code, None)?;
        }
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denied_and_unsupported_probes_are_not_problems() {
        for (code, problems) in [
            (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, 0),
            (ErrorCode::UNSUPPORTED_VERSION, 0),
            (ErrorCode::REQUEST_TIMED_OUT, 1),
            (ErrorCode::NOT_LEADER_OR_FOLLOWER, 1),
        ] {
            let rejection = Rejection::check("quorum", code, None).unwrap_err();
            let quorum = Quorum::from_result(Err(rejection.into()), |it| it.to_string());
            let health = Health { unreachable: BTreeMap::new(), quorum };
            assert_eq!(health.problems().len(), problems, "{code}");
        }
    }
}
