//! A lane: one connection and fetch session at a source broker.

mod range;
mod request;
mod response;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_link_core::copy::{Cursor, Fault, LocalLog, Pace};
use barnabas_metadata::link::{Problem, Reason, TopicAccess};
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_replication::{Backoff, Fetcher, FetcherRequest, LeaderEpoch, SessionFailure};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::watch;

use super::connection::SourceConnection;
use super::plan::LedPartition;
use super::state::CopierState;

const BACKOFF: Backoff = Backoff { first_ms: 50, longest_ms: 1_000 };
const WAIT_MIN_MS: i64 = 2;
const WAIT_MAX_MS: i64 = 500;
/// How often the progress of partitions that incremental responses omit is refreshed.
const SWEEP_INTERVAL_MS: i64 = 250;

/// The work of a lane.
#[derive(Clone, Default)]
pub(super) struct Assignment {
    pub(super) routes: Vec<Route>,
    pub(super) max_bytes: i32,
}

/// A partition and its source leader's epoch.
#[derive(Clone)]
pub(super) struct Route {
    pub(super) led: Arc<LedPartition>,
    pub(super) source_epoch: i32,
    /// When the source's brokers agreed on this leader.
    pub(super) confirmed_ms: Option<i64>,
}

#[derive(Clone)]
struct LanePartition {
    route: Route,
    cursor: Cursor,
    /// The ends of the copy and of the source, if the last response verified the copy.
    ends: Option<(i64, i64)>,
}

pub(super) struct Lane {
    state: Arc<CopierState>,
    source: SourceConnection,
    fetcher: Fetcher<PartitionKey>,
    partitions: BTreeMap<PartitionKey, LanePartition>,
    /// Local topic ids by source topic id.
    by_id: BTreeMap<Uuid, Uuid>,
    by_name: BTreeMap<Arc<str>, Uuid>,
    /// Partitions that are not in the fetcher, because their replica cannot append yet.
    waiting: BTreeSet<PartitionKey>,
    last_wait_ms: i64,
    /// The first partition with records in the latest response that had any.
    first_served: Option<PartitionKey>,
    max_bytes: i32,
    pace: Pace,
    sent_ms: i64,
    next_sweep_ms: i64,
}

impl LanePartition {
    fn new(route: Route) -> Self {
        route.led.progress().on_unverified();
        let cursor = Cursor::new(route.source_epoch);
        Self { route, cursor, ends: None }
    }
}

impl Lane {
    pub(super) fn new(state: Arc<CopierState>, source: SourceConnection) -> Self {
        Self {
            state,
            source,
            fetcher: Fetcher::new(BACKOFF),
            partitions: BTreeMap::new(),
            by_id: BTreeMap::new(),
            by_name: BTreeMap::new(),
            waiting: BTreeSet::new(),
            last_wait_ms: 0,
            first_served: None,
            max_bytes: 0,
            pace: Pace::default(),
            sent_ms: 0,
            next_sweep_ms: i64::MIN,
        }
    }

    pub(super) async fn run(mut self, mut assignments: watch::Receiver<Assignment>) {
        while let Ok(has_changed) = assignments.has_changed() {
            if has_changed {
                let assignment = assignments.borrow_and_update().clone();
                self.assign(assignment);
            }
            self.resume_waiting();
            let now_ms = self.state.now_ms();
            let Some(planned) = self.fetcher.request(now_ms) else {
                let due_ms = self.fetcher.next_deadline().unwrap_or(i64::MAX);
                sleep_ms(due_ms.saturating_sub(now_ms).clamp(1, self.max_wait_ms())).await;
                continue;
            };
            if let Err(problem) = self.fetch(planned).await {
                self.restart(&Arc::new(problem));
            }
        }
    }

    fn assign(&mut self, assignment: Assignment) {
        let mut previous = std::mem::take(&mut self.partitions);
        self.max_bytes = assignment.max_bytes;
        self.by_id.clear();
        self.by_name.clear();
        for route in assignment.routes {
            let key = route.led.key;
            self.by_id.insert(route.led.topic.source_topic_id, key.topic);
            self.by_name.insert(Arc::clone(&route.led.name), key.topic);
            let epochs = |route: &Route| (route.source_epoch, route.led.leader_epoch);
            let kept = previous.remove(&key).filter(|it| epochs(&it.route) == epochs(&route));
            let partition = if let Some(kept) = kept {
                LanePartition { route, ..kept }
            } else {
                self.wait_for_replica(key);
                self.fetcher.supersede();
                LanePartition::new(route)
            };
            self.partitions.insert(key, partition);
        }
        for key in previous.keys() {
            self.waiting.remove(key);
            self.fetcher.unfollow(key);
            self.fetcher.supersede();
        }
    }

    async fn fetch(&mut self, planned: FetcherRequest<PartitionKey>) -> Result<(), Problem> {
        self.source.connect().await?;
        let (versions, request) = self.request(planned);
        self.sent_ms = self.state.now_ms();
        let response = self.source.call(versions, &request).await?;
        let quota_ms = i64::from(response.throttle_time_ms);
        if quota_ms > 0 {
            self.state.quota_end_ms.fetch_max(self.state.now_ms() + quota_ms, Ordering::Relaxed);
        }
        if response.error_code != ErrorCode::NONE {
            sleep_ms(quota_ms).await;
            return self.on_rejected(response.error_code, request.session_epoch > 0);
        }
        self.fetcher.on_session_response(response.session_id);
        let (bytes, is_behind) = self.handle_response(response).await?;
        // A response that exceeds a quota omits partitions even if they have records (KIP-219).
        if quota_ms <= 0 {
            self.sweep();
        }
        let pause_ms = if is_behind { 0 } else { self.pace.pause_ms(self.state.now_ms()) };
        sleep_ms(quota_ms.max(pause_ms)).await;
        if bytes > 0 {
            throttle(&self.state, bytes).await;
        }
        Ok(())
    }

    fn on_rejected(&mut self, code: ErrorCode, was_incremental: bool) -> Result<(), Problem> {
        if was_incremental {
            self.fetcher.session_failed(SessionFailure::Rejected, self.state.now_ms());
            return Ok(());
        }
        let message = format!("The source rejected a fetch with {code}. Check its brokers' logs.");
        Err(Problem { reason: Reason::SourceUnreachable, subject: String::new(), message })
    }

    /// Backs off, and verifies all partitions again: the broker may return with other logs.
    fn restart(&mut self, problem: &Arc<Problem>) {
        tracing::debug!(link = %self.state.link, error = %problem.message, "link fetch failed");
        let now_ms = self.state.now_ms();
        for (key, partition) in &mut self.partitions {
            *partition = LanePartition::new(partition.route.clone());
            partition.route.led.progress().on_problem(Arc::clone(problem), now_ms);
            self.fetcher.unfollow(key);
            self.waiting.insert(*key);
        }
        self.fetcher.session_failed(SessionFailure::Unreachable, now_ms);
        self.state.refresh.notify_one();
    }

    fn sweep(&mut self) {
        if self.sent_ms < self.next_sweep_ms {
            return;
        }
        self.next_sweep_ms = self.sent_ms + SWEEP_INTERVAL_MS;
        let mut waived = Vec::new();
        for key in self.fetcher.fetching() {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            if let Some((log_end, source_end)) = partition.ends {
                partition.route.led.progress().on_verified(log_end, source_end, self.sent_ms);
            } else if partition.cursor.waive_comparison(self.sent_ms) {
                waived.push(key);
            }
        }
        for key in waived {
            self.wait_for_replica(key);
            self.fetcher.supersede();
        }
    }

    fn wait_for_replica(&mut self, key: PartitionKey) {
        self.fetcher.unfollow(&key);
        self.waiting.insert(key);
        self.last_wait_ms = self.state.now_ms();
    }

    fn resume_waiting(&mut self) {
        self.waiting.retain(|key| {
            let Some(partition) = self.partitions.get(key) else { return false };
            let Some((_, log)) = appendable(&self.state, &partition.route.led) else { return true };
            self.fetcher.follow(*key, partition.cursor.position(&log));
            false
        });
    }

    /// Short after a partition began to wait, because followers usually catch up in milliseconds.
    fn max_wait_ms(&self) -> i64 {
        if self.waiting.is_empty() && !self.partitions.is_empty() {
            return WAIT_MAX_MS;
        }
        (self.state.now_ms() - self.last_wait_ms).clamp(WAIT_MIN_MS, WAIT_MAX_MS)
    }

    /// Stores a partition after a response, and schedules its next fetch.
    fn reschedule(&mut self, partition: LanePartition, result: Result<(), Problem>) {
        let (led, now_ms) = (&partition.route.led, self.state.now_ms());
        let key = led.key;
        match appendable(&self.state, led) {
            Some((_, log)) => {
                let position = partition.cursor.position(&log);
                let before = self.partitions.get(&key).map(|it| it.cursor.position(&log));
                // An update resets the backoff.
                if result.is_ok() || before != Some(position) {
                    self.fetcher.update_position(key, position);
                }
            }
            None => self.wait_for_replica(key),
        }
        match (result, partition.ends) {
            (Ok(()), Some((log_end, source_end))) => {
                led.progress().on_verified(log_end, source_end, self.sent_ms);
            }
            (Ok(()), None) => led.progress().on_unverified(),
            (Err(problem), _) => {
                led.progress().on_problem(Arc::new(problem), now_ms);
                self.fetcher.delay(key, LeaderEpoch(partition.route.source_epoch), now_ms);
                self.state.refresh.notify_one();
            }
        }
        self.partitions.insert(key, partition);
    }

    /// Whether `log` is outdated. After a source election, two lanes briefly share a partition.
    fn has_moved(&self, led: &LedPartition, log: &LocalLog) -> bool {
        self.state.replica(led).is_none_or(|(_, copy)| copy.log_end != log.end)
    }

    /// Stops the copy, unless its end has moved: the next fetch then finds a real fault again.
    fn fail(&self, led: &LedPartition, log: &LocalLog, fault: &Fault) {
        if self.has_moved(led, log) {
            return;
        }
        let problem = fault.problem(&led.name, led.key.partition, log.end);
        tracing::warn!(link = %self.state.link, error = %problem.message, "stopped copying");
        led.progress().fault = Some(problem);
    }
}

/// The replica and its log, if it accepts copied batches now.
fn appendable(state: &CopierState, led: &LedPartition) -> Option<(Arc<Replica>, LocalLog)> {
    let (replica, copy) = state.replica(led)?;
    let log = LocalLog {
        end: copy.log_end,
        last_epoch: copy.last_epoch,
        has_tail: copy.log_end > copy.log_start.max(replica.log.local_start_offset()),
        is_blank: copy.is_blank,
    };
    let progress = led.progress();
    let is_ready = copy.access == TopicAccess::Mirroring
        && copy.has_room
        && progress.fault.is_none()
        && progress.needed_epoch.is_none_or(|epoch| epoch < copy.epoch_floor);
    is_ready.then_some((replica, log))
}

/// Waits until `bytes` fit the link's throttle. Bytes that other lanes fetch meanwhile do not
/// extend the wait, so lanes take turns.
async fn throttle(state: &CopierState, bytes: u64) {
    state.throttle.lock().unpoisoned().record(bytes, state.now_ms());
    let mut left_ms = state.throttle_wait_ms();
    while left_ms > 0 {
        sleep_ms(left_ms.min(WAIT_MAX_MS)).await;
        left_ms = state.throttle_wait_ms().min(left_ms - WAIT_MAX_MS);
    }
}

async fn sleep_ms(ms: i64) {
    if ms > 0 {
        tokio::time::sleep(Duration::from_millis(ms.unsigned_abs())).await;
    }
}
