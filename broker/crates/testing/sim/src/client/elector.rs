//! An administrator who takes voters out of the metadata quorum and puts them back.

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

use super::{Lost, Router};
use crate::history::{History, Kind};
use crate::trace::Trace;

const ADD_VERSION: i16 = 0;
const REMOVE_VERSION: i16 = 0;
const DESCRIBE_VERSION: i16 = 2;
const PATIENCE: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// A change that times out sooner was never begun: another one is, or the node is behind.
const REFUSAL: Duration = Duration::from_millis(500);
/// Voters that stay at least.
pub const LEAST_VOTERS: usize = 2;

/// Changes the voters until it is stopped, and makes all of them voters again then.
#[derive(Debug)]
pub struct Elector {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down what it did.
    pub trace: Trace,
    /// All controllers.
    pub voters: Vec<Voter>,
    /// Where it writes down what is wrong.
    pub history: Arc<History>,
    /// Says when to stop.
    pub stop: watch::Receiver<bool>,
    /// Who votes and who does not, as far as that was acknowledged.
    pub known: BTreeMap<i32, bool>,
    /// Of whom a request was lost, or may still be done: nothing is known of them any more.
    pub lost: BTreeSet<i32>,
}

impl Elector {
    /// Runs until stopped.
    pub async fn run(mut self) -> Self {
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(500..8_000);
            tokio::time::sleep(pause).await;
            let Ok(now) = self.now().await else { continue };
            let index = self.router.random().index(self.voters.len());
            let voter = self.voters[index].clone();
            if !now.contains(&voter.key.id.0) {
                self.add(&voter).await;
            } else if now.len() > LEAST_VOTERS {
                self.remove(&voter).await;
            }
        }
        self
    }

    /// Looks whether what was acknowledged lasts, then makes every controller a voter.
    ///
    /// # Errors
    /// What is still to be done.
    pub async fn settle(&mut self, patience: Duration) -> Result<(), String> {
        self.look(patience).await;
        let deadline = Instant::now() + patience;
        loop {
            let now = self.now().await;
            let known = now.clone().unwrap_or_default();
            let missing = self.voters.iter().find(|voter| !known.contains(&voter.key.id.0));
            let Some(missing) = missing.cloned() else { return Ok(()) };
            if Instant::now() > deadline {
                return Err(format!("{:?} does not vote: {now:?}", missing.key.id));
            }
            if now.is_ok() {
                self.add(&missing).await;
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// A former leader of the quorum answers with stale voters for a while.
    async fn look(&mut self, patience: Duration) {
        let deadline = Instant::now() + patience;
        loop {
            let now = self.now().await;
            let differs = |now: &BTreeSet<i32>| {
                self.known.iter().any(|(id, votes)| now.contains(id) != *votes)
            };
            match now {
                Ok(now) if !differs(&now) => return,
                Ok(now) if Instant::now() > deadline => {
                    let text = format!("{:?} was acknowledged, {now:?} vote", self.known);
                    return self.history.violation(Kind::VoterLost, text);
                }
                // Whether they can be asked at all is looked at elsewhere.
                Err(Lost) if Instant::now() > deadline => return,
                _ => tokio::time::sleep(BACKOFF).await,
            }
        }
    }

    async fn now(&mut self) -> Result<BTreeSet<i32>, Lost> {
        let request = DescribeQuorumRequest {
            topics: vec![RequestTopicData {
                topic_name: "__cluster_metadata".to_owned(),
                partitions: vec![RequestPartitionData { partition_index: 0 }],
            }],
        };
        let answer = self.router.any(DESCRIBE_VERSION, &request, PATIENCE).await?;
        let partition = answer.topics.first().and_then(|topic| topic.partitions.first());
        let partition =
            partition.filter(|found| found.error_code == ErrorCode::NONE).ok_or(Lost)?;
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
        let begin = Instant::now();
        let answer = self.router.any(ADD_VERSION, &request, PATIENCE).await;
        self.note_answer(voter, true, begin, answer.map(|answer| answer.error_code));
    }

    async fn remove(&mut self, voter: &Voter) {
        self.history.removing_voter(voter.key.id.0);
        let request = RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: voter.key.id.0,
            voter_directory_id: voter.key.directory.unwrap_or_default(),
        };
        let begin = Instant::now();
        let answer = self.router.any(REMOVE_VERSION, &request, PATIENCE).await;
        self.note_answer(voter, false, begin, answer.map(|answer| answer.error_code));
    }

    fn note_answer(
        &mut self,
        voter: &Voter,
        votes: bool,
        begin: Instant,
        code: Result<ErrorCode, Lost>,
    ) {
        let id = voter.key.id.0;
        self.trace.event(|| format!("voter {id} is to vote: {votes}: {code:?}"));
        // A broker may have asked twice, and return the result of the second try.
        let refused = match code {
            Ok(ErrorCode::DUPLICATE_VOTER | ErrorCode::VOTER_NOT_FOUND) => true,
            Ok(ErrorCode::REQUEST_TIMED_OUT) => begin.elapsed() < REFUSAL,
            _ => false,
        };
        self.known.remove(&id);
        if code == Ok(ErrorCode::NONE) && !self.lost.contains(&id) {
            self.known.insert(id, votes);
        } else if !refused {
            self.lost.insert(id);
        }
    }
}
