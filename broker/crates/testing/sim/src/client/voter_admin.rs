//! Admin client that removes and re-adds voters of the metadata quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_quorum::Voter;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, Listener};
use barnabas_wire::api::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;
use tokio::sync::watch;
use tokio::time::Instant;

use super::{NoResponse, Router};
use crate::history::{History, ViolationKind};
use crate::trace::Trace;

const ADD_VERSION: i16 = 0;
const REMOVE_VERSION: i16 = 0;
const DESCRIBE_VERSION: i16 = 2;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// A change that times out faster than this was never started, because another change is in
/// progress or the node is lagging.
const FAST_REJECTION: Duration = Duration::from_millis(500);
/// Minimum number of voters.
pub const MIN_VOTERS: usize = 2;

/// Changes the voter set until stopped, then restores all voters.
#[derive(Debug)]
pub struct VoterAdmin {
    /// The client's connections.
    pub router: Router,
    /// The event trace.
    pub trace: Trace,
    /// All controllers.
    pub voters: Vec<Voter>,
    /// The history that records the results.
    pub history: Arc<History>,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
    /// Acknowledged membership by node id: `true` for a voter.
    pub acknowledged: BTreeMap<i32, bool>,
    /// Nodes whose membership is unknown because a request may still take effect.
    pub uncertain: BTreeSet<i32>,
}

impl VoterAdmin {
    /// Runs until stopped.
    pub async fn run(mut self) -> Self {
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(500..8_000);
            tokio::time::sleep(pause).await;
            let Ok(now) = self.current_voters().await else { continue };
            let index = self.router.random().index(self.voters.len());
            let voter = self.voters[index].clone();
            if !now.contains(&voter.key.id.0) {
                self.add(&voter).await;
            } else if now.len() > MIN_VOTERS {
                self.remove(&voter).await;
            }
        }
        self
    }

    /// Checks that acknowledged changes persisted, then makes every controller a voter.
    ///
    /// # Errors
    ///
    /// Names the missing voter on timeout.
    pub async fn restore_voters(&mut self, max_wait: Duration) -> Result<(), String> {
        self.check_acknowledged(max_wait).await;
        let deadline = Instant::now() + max_wait;
        loop {
            let now = self.current_voters().await;
            let current = now.clone().unwrap_or_default();
            let missing = self.voters.iter().find(|voter| !current.contains(&voter.key.id.0));
            let Some(missing) = missing.cloned() else { return Ok(()) };
            if Instant::now() > deadline {
                return Err(format!("{:?} is not a voter: {now:?}", missing.key.id));
            }
            if now.is_ok() {
                self.add(&missing).await;
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Retries, because a former quorum leader briefly reports a stale voter set.
    async fn check_acknowledged(&mut self, max_wait: Duration) {
        let deadline = Instant::now() + max_wait;
        loop {
            let now = self.current_voters().await;
            let differs = |now: &BTreeSet<i32>| {
                self.acknowledged.iter().any(|(id, is_voter)| now.contains(id) != *is_voter)
            };
            match now {
                Ok(now) if !differs(&now) => return,
                Ok(now) if Instant::now() > deadline => {
                    let text = format!(
                        "{:?} was acknowledged, but the voters are {now:?}",
                        self.acknowledged
                    );
                    return self.history.violation(ViolationKind::VoterLost, text);
                }
                // Availability is checked elsewhere.
                Err(NoResponse) if Instant::now() > deadline => return,
                _ => tokio::time::sleep(BACKOFF).await,
            }
        }
    }

    async fn current_voters(&mut self) -> Result<BTreeSet<i32>, NoResponse> {
        let request = DescribeQuorumRequest {
            topics: vec![RequestTopicData {
                topic_name: "__cluster_metadata".to_owned(),
                partitions: vec![RequestPartitionData { partition_index: 0 }],
            }],
        };
        let response = self.router.send_to_any(DESCRIBE_VERSION, &request, REQUEST_TIMEOUT).await?;
        let partition = response.topics.first().and_then(|topic| topic.partitions.first());
        let partition =
            partition.filter(|found| found.error_code == ErrorCode::NONE).ok_or(NoResponse)?;
        Ok(partition.current_voters.iter().map(|voter| voter.replica_id).collect())
    }

    async fn add(&mut self, voter: &Voter) {
        let listener = |endpoint: &barnabas_quorum::Endpoint| Listener {
            name: endpoint.listener.clone(),
            host: endpoint.host.clone(),
            port: endpoint.port,
        };
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: 5_000,
            voter_id: voter.key.id.0,
            voter_directory_id: voter.key.directory.unwrap_or_default(),
            listeners: voter.endpoints.iter().map(listener).collect(),
            ..AddRaftVoterRequest::default()
        };
        let start = Instant::now();
        let response = self.router.send_to_any(ADD_VERSION, &request, REQUEST_TIMEOUT).await;
        self.record_result(voter, true, start, response.map(|response| response.error_code));
    }

    async fn remove(&mut self, voter: &Voter) {
        self.history.removing_voter(voter.key.id.0);
        let request = RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: voter.key.id.0,
            voter_directory_id: voter.key.directory.unwrap_or_default(),
        };
        let start = Instant::now();
        let response = self.router.send_to_any(REMOVE_VERSION, &request, REQUEST_TIMEOUT).await;
        self.record_result(voter, false, start, response.map(|response| response.error_code));
    }

    fn record_result(
        &mut self,
        voter: &Voter,
        is_voter: bool,
        start: Instant,
        code: Result<ErrorCode, NoResponse>,
    ) {
        let id = voter.key.id.0;
        self.trace.event(|| format!("set voter {id} to {is_voter}: {code:?}"));
        // The broker may have retried and returned the result of the second attempt.
        let rejected = match code {
            Ok(ErrorCode::DUPLICATE_VOTER | ErrorCode::VOTER_NOT_FOUND) => true,
            Ok(ErrorCode::REQUEST_TIMED_OUT) => start.elapsed() < FAST_REJECTION,
            _ => false,
        };
        self.acknowledged.remove(&id);
        if code == Ok(ErrorCode::NONE) && !self.uncertain.contains(&id) {
            self.acknowledged.insert(id, is_voter);
        } else if !rejected {
            self.uncertain.insert(id);
        }
    }
}
