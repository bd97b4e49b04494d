//! Finds the source's leaders, and assigns the partitions to lanes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, Metadata, metadata_request};
use barnabas_link_core::copy::{Survey, check_cluster, lane_of, rejection, response_max_bytes};
use barnabas_metadata::link::{Link, Problem};
use barnabas_wire::ErrorCode;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::connection::{METADATA_VERSIONS, SourceConnection};
use super::lane::{Assignment, Lane, Route};
use super::plan::{LedPartition, Plan};
use super::state::CopierState;
use super::task::Task;
use crate::failure::failure;

/// How many of the advertised brokers a survey asks.
const SURVEYED_BROKERS: usize = 3;
/// A deposed leader that is cut off from its controller returns no error, so surveys also repeat.
const SURVEY_INTERVAL: Duration = Duration::from_secs(10);
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a survey waits for further responses after the first.
const STRAGGLER_TIMEOUT: Duration = Duration::from_secs(1);
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(1);

type LaneId = (PeerAddress, u32);

struct Router {
    state: Arc<CopierState>,
    client: Arc<Client>,
    cluster_id: String,
    brokers: BTreeMap<i32, PeerAddress>,
    survey: Survey,
    /// The start of `survey`, if all advertised brokers that it asked have responded.
    complete_ms: Option<i64>,
    /// Why the latest attempt could not replace `survey`.
    failure: Option<Problem>,
    round: usize,
    lanes: BTreeMap<LaneId, (watch::Sender<Assignment>, Task)>,
}

pub(super) async fn run(state: Arc<CopierState>, link: Arc<Link>) {
    let client = Arc::new(create_client(&state, &link).await);
    let mut plans = state.plans.subscribe();
    let mut router = Router {
        state: Arc::clone(&state),
        client,
        cluster_id: link.source_cluster_id.clone().unwrap_or_default(),
        brokers: BTreeMap::new(),
        survey: Survey::default(),
        complete_ms: None,
        failure: None,
        round: 0,
        lanes: BTreeMap::new(),
    };
    let mut backoff = BACKOFF_MIN;
    loop {
        router.refresh().await;
        router.assign(&state.plan());
        let surveyed = Instant::now();
        let mut due = surveyed + SURVEY_INTERVAL;
        loop {
            tokio::select! {
                biased;
                () = state.refresh.notified() => due = surveyed + backoff,
                () = sleep_until(due) => break,
                _ = plans.changed() => router.assign(&state.plan()),
            }
        }
        let was_quiet = surveyed.elapsed() > BACKOFF_MAX * 2;
        backoff = if was_quiet { BACKOFF_MIN } else { BACKOFF_MAX.min(backoff * 2) };
    }
}

async fn create_client(state: &CopierState, link: &Link) -> Client {
    loop {
        let problem = match state.context.sources.client(&link.definition).await {
            Ok(client) => return client,
            Err(problem) => Arc::new(problem),
        };
        for led in state.plan().fetched() {
            led.progress().on_problem(Arc::clone(&problem), state.now_ms());
        }
        sleep(BACKOFF_MAX).await;
    }
}

impl Router {
    async fn refresh(&mut self) {
        let started_ms = self.state.now_ms();
        let topics = topic_names(&self.state.plan());
        let mut calls = FuturesUnordered::new();
        for to in self.next_targets() {
            calls.push(describe(&self.client, to, &self.cluster_id, &topics));
        }
        let (mut survey, mut brokers) = (Survey::default(), BTreeMap::new());
        let mut responded = 0;
        let mut deadline = Instant::now() + METADATA_TIMEOUT * 3;
        while let Ok(Some(result)) = timeout_at(deadline, calls.next()).await {
            match result {
                Ok((broker, metadata)) => {
                    deadline = deadline.min(Instant::now() + STRAGGLER_TIMEOUT);
                    responded += usize::from(broker >= 0);
                    brokers.extend(metadata.brokers);
                    survey.add(metadata.topics);
                }
                Err(problem) => self.failure = Some(problem),
            }
        }
        if brokers.is_empty() {
            // The connections may lead to another cluster, which no longer has these addresses.
            self.client.rebootstrap().await;
            return;
        }
        self.complete_ms = (responded >= brokers.len().min(SURVEYED_BROKERS)).then_some(started_ms);
        (self.survey, self.brokers, self.failure) = (survey, brokers, None);
    }

    /// Rotates through the brokers. A bootstrap address is always included, in case all have moved.
    fn next_targets(&mut self) -> Vec<PeerAddress> {
        self.round += 1;
        let pick = |all: &[PeerAddress], count: usize| -> Vec<PeerAddress> {
            let rotated = all.iter().cycle().skip(self.round % all.len().max(1));
            rotated.take(count.min(all.len())).cloned().collect()
        };
        let advertised: Vec<PeerAddress> = self.brokers.values().cloned().collect();
        let count = if advertised.is_empty() { SURVEYED_BROKERS } else { 1 };
        [pick(&advertised, SURVEYED_BROKERS), pick(self.client.bootstrap(), count)].concat()
    }

    fn assign(&mut self, plan: &Plan) {
        let mut assignments: BTreeMap<LaneId, Assignment> = BTreeMap::new();
        for led in plan.fetched() {
            match self.route(led) {
                Ok((id, route)) => assignments.entry(id).or_default().routes.push(route),
                Err(problem) => {
                    let problem = self.failure.clone().unwrap_or(problem);
                    led.progress().on_problem(Arc::new(problem), self.state.now_ms());
                    self.state.refresh.notify_one();
                }
            }
        }
        self.lanes.retain(|id, _| assignments.contains_key(id));
        let max_bytes = response_max_bytes(assignments.len(), plan.throttle_bytes_per_second);
        for (id, assignment) in assignments {
            let (sender, _) = self.lanes.entry(id).or_insert_with_key(|(to, _)| {
                let (sender, receiver) = watch::channel(Assignment::default());
                let client = Arc::clone(&self.client);
                let source = SourceConnection::new(client, to.clone(), self.cluster_id.clone());
                let lane = Lane::new(Arc::clone(&self.state), source);
                (sender, Task::spawn(Box::pin(lane.run(receiver))))
            });
            sender.send_replace(Assignment { max_bytes, ..assignment });
        }
    }

    fn route(&self, led: &Arc<LedPartition>) -> Result<(LaneId, Route), Problem> {
        let leader = self.survey.leader(&led.name, led.topic.source_topic_id, led.key.partition)?;
        let Some(to) = self.brokers.get(&leader.broker) else {
            return Err(rejection(&led.name, ErrorCode::LEADER_NOT_AVAILABLE));
        };
        let confirmed_ms = self.complete_ms.filter(|_| leader.is_unanimous);
        let route = Route { led: Arc::clone(led), source_epoch: leader.epoch, confirmed_ms };
        Ok(((to.clone(), lane_of(led.key.topic, led.key.partition)), route))
    }
}

fn topic_names(plan: &Plan) -> Vec<String> {
    let mut names: Vec<&str> = plan.fetched().map(|led| &*led.name).collect();
    names.dedup();
    names.into_iter().map(str::to_owned).collect()
}

/// Returns the broker's id, which is negative for a bootstrap address, and its metadata.
async fn describe(
    client: &Client,
    to: PeerAddress,
    cluster_id: &str,
    topics: &[String],
) -> Result<(i32, Metadata), Problem> {
    let request = metadata_request(Some(topics));
    let sent = client.send_with_timeout(&to, METADATA_VERSIONS, request, METADATA_TIMEOUT).await;
    let response = sent.map_err(|error| failure("metadata", "", &error))?;
    check_cluster(cluster_id, &response)?;
    Ok((to.id, response.into()))
}
