//! Cluster-wide queries and operations.

use std::collections::BTreeMap;

use barnabas_client::cluster::{ConfigQuery, metadata_request};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::Uuid;
use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, Listener};
use barnabas_wire::api::describe_cluster::DescribeClusterRequest;
use barnabas_wire::api::describe_quorum::ReplicaState;
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;
use barnabas_wire::api::unregister_broker::UnregisterBrokerRequest;

use super::admin::{only_requested, operation_timeout_ms};
use super::partition::partitions_of;
use super::{Admin, ApiError, Error, Partition};

/// The maximum number of topics per DescribeConfigs request, which bounds the response size.
const CONFIGS_MAX: usize = 500;
/// A node lags if it last caught up more than this many milliseconds ago. Healthy nodes fetch
/// several times a second.
const LAG_MAX: i64 = 4_000;

/// A registered broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Broker {
    pub rack: Option<String>,
    /// Whether the broker is fenced, because it is down or has not caught up with the metadata log.
    pub fenced: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Quorum {
    /// The active controller, if any.
    pub leader: Option<i32>,
    /// Whether each voter is caught up.
    pub voters: BTreeMap<i32, bool>,
    /// The directory ID of each voter, and of each other node that observes.
    pub directories: BTreeMap<i32, Uuid>,
    /// Whether each observer is caught up.
    pub observers: BTreeMap<i32, bool>,
}

impl Quorum {
    /// Whether a node is a caught-up voter.
    #[must_use]
    pub(crate) fn is_caught_up_voter(&self, id: i32) -> bool {
        self.voters.get(&id) == Some(&true)
    }

    /// Whether a node is caught up with the metadata log.
    #[must_use]
    pub(crate) fn is_current(&self, id: i32) -> bool {
        self.voters.get(&id).or_else(|| self.observers.get(&id)).copied().unwrap_or(false)
    }
}

impl Admin {
    /// Returns all registered brokers, by ID.
    pub(crate) async fn registered(&self) -> Result<BTreeMap<i32, Broker>, Error> {
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            ..DescribeClusterRequest::default()
        };
        let response = self.send(request).await?;
        response.error_code.ok().map_err(Error::Rejected)?;
        let brokers = response.brokers.into_iter();
        Ok(brokers.map(|b| (b.broker_id, Broker { rack: b.rack, fenced: b.is_fenced })).collect())
    }

    /// Returns all partitions of all topics.
    pub(crate) async fn partitions(&self) -> Result<Vec<Partition>, Error> {
        let request = metadata_request(None);
        let response = self.send(request).await?;
        response.error_code.ok().map_err(Error::Rejected)?;
        let topics = response.topics.into_iter().filter_map(|t| Some((t.name?, t.partitions)));
        Ok(topics.flat_map(|(name, partitions)| partitions_of(&name, partitions)).collect())
    }

    /// Returns the effective `min.insync.replicas` of each topic.
    pub(crate) async fn min_isr(
        &self,
        topics: &[String],
    ) -> Result<BTreeMap<String, usize>, Error> {
        self.topic_config(topics, "min.insync.replicas").await
    }

    /// Returns the effective value of one config by topic.
    pub(crate) async fn topic_config<T: std::str::FromStr>(
        &self,
        topics: &[String],
        config: &str,
    ) -> Result<BTreeMap<String, T>, Error> {
        let (keys, mut found) = ([config.to_owned()], BTreeMap::new());
        for names in topics.chunks(CONFIGS_MAX) {
            let query = ConfigQuery {
                keys: Some(&keys),
                ..ConfigQuery::new(ConfigResourceType::Topic, names)
            };
            let results = self.client.describe_configs(query).await?.into_iter();
            let values = results.filter_map(|(name, result)| {
                let value = result.ok()?.into_iter().next()?.value?;
                Some((name, value.parse().ok()?))
            });
            found.extend(only_requested(names, values));
        }
        Ok(found)
    }

    /// Describes the controller quorum. Fails if no controller is active.
    pub(crate) async fn quorum(&self) -> Result<Quorum, Error> {
        let quorum = self.client.describe_quorum().await.map_err(Error::of_request)?;
        Ok(quorum.map_or_else(Quorum::default, |it| {
            quorum_of(it.leader_id, &it.current_voters, &it.observers)
        }))
    }

    /// Triggers preferred leader elections. Ignores per-partition errors, such as a preferred
    /// replica that is out of sync or already the leader.
    pub(crate) async fn elect_preferred(&self, partitions: &[(String, i32)]) -> Result<(), Error> {
        self.client.elect_leaders(partitions, false).await.map(drop).map_err(Error::of_request)
    }

    /// Makes a caught-up observer a voter.
    pub(crate) async fn add_voter(
        &self,
        voter_id: i32,
        voter_directory_id: Uuid,
        listener: Listener,
    ) -> Result<Result<(), ApiError>, Error> {
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: operation_timeout_ms(),
            voter_id,
            voter_directory_id,
            listeners: vec![listener],
            ack_when_committed: true,
        };
        // The broker forwards the request to the active controller.
        let response = self.send_direct(request).await?;
        Ok(ApiError::check(response.error_code, response.error_message))
    }

    /// Removes a voter, identified by node ID and directory ID, from the quorum.
    pub(crate) async fn remove_voter(
        &self,
        voter_id: i32,
        voter_directory_id: Uuid,
    ) -> Result<Result<(), ApiError>, Error> {
        let request = RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id };
        let response = self.send(request).await?;
        Ok(ApiError::check(response.error_code, response.error_message))
    }

    /// Unregisters a permanently removed broker.
    pub(crate) async fn unregister(&self, broker_id: i32) -> Result<Result<(), ApiError>, Error> {
        // Uncordon first: the config cannot be removed later and would affect a broker that reuses
        // the ID.
        if let Err(rejection) = self.cordon(&[broker_id], false).await? {
            return Ok(Err(rejection));
        }
        let response = self.send(UnregisterBrokerRequest { broker_id }).await?;
        Ok(ApiError::check(response.error_code, response.error_message))
    }
}

fn quorum_of(leader: i32, voters: &[ReplicaState], observers: &[ReplicaState]) -> Quorum {
    let all = || voters.iter().chain(observers);
    let now = all().map(|node| node.last_caught_up_timestamp).max().unwrap_or(-1);
    let state = |node: &ReplicaState| {
        let caught_up = node.last_caught_up_timestamp;
        let behind = caught_up < 0 || now.saturating_sub(caught_up) > LAG_MAX;
        (node.replica_id, node.replica_id == leader || !behind)
    };
    // A node is listed once for each volume that it recently had. The latest entry wins.
    let key = |node: &ReplicaState| (node.replica_id, node.replica_directory_id);
    let mut observers: Vec<&ReplicaState> = observers.iter().collect();
    observers.retain(|observer| voters.iter().all(|voter| key(voter) != key(observer)));
    observers.sort_by_key(|observer| observer.last_fetch_timestamp);
    Quorum {
        leader: (leader >= 0).then_some(leader),
        voters: voters.iter().map(state).collect(),
        directories: observers.iter().copied().chain(voters).map(key).collect(),
        observers: observers.into_iter().map(state).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voter(replica_id: i32, last_caught_up_timestamp: i64) -> ReplicaState {
        ReplicaState { replica_id, last_caught_up_timestamp, ..ReplicaState::default() }
    }

    #[test]
    fn detects_lagging_voters() {
        let voters = [voter(0, 99_000), voter(1, 100_000), voter(2, 90_000), voter(3, -1)];
        let quorum = quorum_of(1, &voters, &[voter(4, 99_500)]);
        assert!(quorum.is_current(0) && quorum.is_current(4));
        assert!(!quorum.is_current(2) && !quorum.is_current(5));
        assert_eq!(quorum.leader, Some(1));
        let caught_up: Vec<bool> = quorum.voters.into_values().collect();
        assert_eq!(caught_up, [true, true, false, false]);
    }

    #[test]
    fn uses_latest_directory_of_observer() {
        let observer = |directory: u8, at: i64| ReplicaState {
            replica_directory_id: Uuid([directory; 16]),
            last_fetch_timestamp: at,
            ..voter(1, at)
        };
        let quorum = quorum_of(0, &[voter(0, 9_000)], &[observer(2, 9_000), observer(3, 1_000)]);
        assert_eq!((quorum.directories[&1], quorum.is_current(1)), (Uuid([2; 16]), true));
    }

    #[test]
    fn single_voter_leader_is_caught_up() {
        assert_eq!(quorum_of(5, &[voter(5, -1)], &[]).voters, BTreeMap::from([(5, true)]));
        assert_eq!(quorum_of(-1, &[], &[]).leader, None);
    }
}
