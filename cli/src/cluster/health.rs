//! Probes the brokers and the controller. Metadata alone does not show health, because it stops
//! changing when the quorum is lost.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::metadata_request;
use barnabas_wire::api::describe_quorum::{RequestPartitionData, RequestTopicData};
use barnabas_wire::api::{DescribeQuorumRequest, DescribeQuorumResponse};
use barnabas_wire::{ErrorCode, VersionRange};
use futures::future::join_all;
use tokio::time::timeout;

use super::{Cluster, Metadata};
use crate::error::{Error, Rejection, Result};
use crate::output::{Report, Table};

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const QUORUM_VERSIONS: VersionRange = VersionRange { min: 0, max: 1 };
/// The metadata log is partition 0 of this topic.
const METADATA_TOPIC: &str = "__cluster_metadata";
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The results of the probes.
#[derive(Debug)]
pub(crate) struct Health {
    /// The advertised brokers that did not respond, with the cause.
    pub unreachable: BTreeMap<i32, String>,
    pub quorum: Quorum,
}

#[derive(Debug)]
pub(crate) enum Quorum {
    Active(DescribeQuorumResponse),
    /// No active controller responded, for this cause.
    Missing(String),
    /// The probe is not possible, for this cause. Not a failure.
    Unchecked(&'static str),
}

impl Quorum {
    const DENIED: Self = Self::Unchecked(
        "the user lacks Describe on the cluster, and ACLs may also hide topics and groups",
    );
    const UNSUPPORTED: Self = Self::Unchecked("the brokers do not support DescribeQuorum");

    fn from_result(result: Result<DescribeQuorumResponse>) -> Self {
        match result {
            Ok(response) => Self::Active(response),
            Err(Error::Rejected(it)) if it.is_unauthorized() => Self::DENIED,
            Err(
                Error::Unsupported(_)
                | Error::Rejected(Rejection { code: ErrorCode::UNSUPPORTED_VERSION, .. }),
            ) => Self::UNSUPPORTED,
            Err(error) => Self::Missing(cause(&error)),
        }
    }
}

impl Health {
    /// Describes each failed probe.
    pub(crate) fn problems(&self) -> Vec<String> {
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

impl Cluster {
    /// Probes all brokers, and then the quorum unless that request `is_denied` already.
    pub(crate) async fn health(&self, metadata: &Metadata, is_denied: bool) -> Health {
        let probes = join_all(metadata.brokers.values().map(|it| self.probe_broker(it))).await;
        let unreachable: BTreeMap<i32, String> = probes.into_iter().flatten().collect();
        let reachable = metadata.brokers.values().find(|it| !unreachable.contains_key(&it.id));
        let quorum = match reachable {
            None if unreachable.is_empty() => Quorum::Missing("no broker is active".to_owned()),
            None => Quorum::Unchecked("no advertised broker is reachable"),
            Some(_) if is_denied => Quorum::DENIED,
            Some(broker) => Quorum::from_result(Box::pin(self.probe_quorum(broker)).await),
        };
        Health { unreachable, quorum }
    }

    /// Probes a cluster's only broker at its bootstrap address if the advertised one failed, as it
    /// does inside a container with a mapped port. Returns a note if the broker responds.
    pub(crate) async fn recheck_sole_broker(
        &self,
        metadata: &Metadata,
        health: &mut Health,
    ) -> Option<String> {
        if metadata.brokers.len() != 1 || health.unreachable.is_empty() {
            return None;
        }
        for address in self.bootstrap() {
            if self.probe_broker(address).await.is_none() {
                health.quorum = Quorum::from_result(Box::pin(self.probe_quorum(address)).await);
                let (id, cause) = health.unreachable.pop_first()?;
                return Some(format!(
                    "broker {id} responds, but not at its advertised address ({cause}): clients \
                     on this host need another listener"
                ));
            }
        }
        None
    }

    /// Reports a table of all groups, with the reasons why groups may be missing from it.
    pub(crate) async fn groups_report(&self, table: Table) -> Result<Report> {
        let note = table.is_empty().then(|| "no groups, or ACLs hide them".to_owned());
        let mut report = Report::from_table("groups", table);
        report.warnings.extend(note);
        report.failures.extend(ensure_coordinators(&self.metadata(None).await?).err());
        Ok(report)
    }

    /// Returns the broker's ID and the cause if it does not respond.
    async fn probe_broker(&self, broker: &PeerAddress) -> Option<(i32, String)> {
        let request = metadata_request(Some(&[]));
        let failure = match timeout(PROBE_TIMEOUT, self.send(broker, request)).await {
            Ok(result) => cause(&Error::from(result.err()?)),
            Err(_) => format!("no response within {} s", PROBE_TIMEOUT.as_secs()),
        };
        Some((broker.id, failure))
    }

    async fn probe_quorum(&self, broker: &PeerAddress) -> Result<DescribeQuorumResponse> {
        let partitions = vec![RequestPartitionData { partition_index: 0 }];
        let topics = vec![RequestTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions }];
        let request = DescribeQuorumRequest { topics };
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

/// Fails if some groups have no coordinator. ListGroups omits those without an error.
pub(crate) fn ensure_coordinators(metadata: &Metadata) -> Result<()> {
    let partitions = metadata.topics.get(OFFSETS_TOPIC).into_iter().flat_map(|it| &it.partitions);
    match partitions.filter(|it| !metadata.brokers.contains_key(&it.leader_id)).count() {
        0 => Ok(()),
        offline => Err(Error::Unhealthy(format!(
            "groups may be missing: {OFFSETS_TOPIC} has partitions without a leader ({offline}); \
             see `barnabas status`"
        ))),
    }
}

/// Omits the advice, which is about bootstrap addresses.
fn cause(error: &Error) -> String {
    error.to_string().lines().next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::super::tests::metadata_response;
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
            let quorum = Quorum::from_result(Err(rejection.into()));
            let health = Health { unreachable: BTreeMap::new(), quorum };
            assert_eq!(health.problems().len(), problems, "{code}");
        }
    }

    #[test]
    fn detects_missing_coordinators() {
        for (leader, is_complete) in [(2, true), (-1, false)] {
            let mut response = metadata_response(&[1, leader]);
            response.topics[0].name = Some(OFFSETS_TOPIC.to_owned());
            assert_eq!(ensure_coordinators(&Metadata::from(response)).is_ok(), is_complete);
        }
    }
}
