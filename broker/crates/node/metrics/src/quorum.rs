//! `kafka.server:type=raft-metrics`: this node's view of the metadata quorum.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use barnabas_bugs::Unpoisoned;
use prometheus::{Gauge, IntCounter, IntGauge, IntGaugeVec, Opts, Registry};

use crate::register::register;

/// Minimum window for rates and averages.
const WINDOW_MIN: Duration = Duration::from_secs(1);

/// A snapshot of the node's quorum state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuorumState {
    /// Kafka's name for the node's role, such as `leader` or `observer`.
    pub role: &'static str,
    /// Whether the node is running a vote or pre-vote.
    pub is_electing: bool,
    /// The leader's id, or -1.
    pub leader: i32,
    /// The id of the candidate voted for, or -1.
    pub vote: i32,
    /// The latest known leader epoch.
    pub epoch: i32,
    /// The high watermark, or -1 if unknown.
    pub high_watermark: i64,
    /// The end of the node's metadata log.
    pub end_offset: i64,
}

/// `kafka.server:type=raft-channel-metrics`: this node's requests to other quorum members.
#[derive(Clone, Debug)]
pub struct ChannelMetrics {
    /// Bytes read.
    pub incoming_bytes: IntCounter,
    /// Bytes written.
    pub outgoing_bytes: IntCounter,
    /// Requests sent.
    pub requests: IntCounter,
    /// Responses received.
    pub responses: IntCounter,
}

impl ChannelMetrics {
    fn new(registry: &Registry) -> Self {
        let counter = |name: &str, help: &str| {
            let name = format!("kafka_server_raftchannelmetrics_{name}_total");
            register(registry, IntCounter::with_opts(Opts::new(name, help)))
        };
        Self {
            incoming_bytes: counter("incoming_byte", "Bytes read from members of the quorum."),
            outgoing_bytes: counter("outgoing_byte", "Bytes written to members of the quorum."),
            requests: counter("request", "Requests to members of the quorum."),
            responses: counter("response", "Responses from members of the quorum."),
        }
    }
}

/// Metrics of the quorum, which the metadata thread writes. Clones share them.
#[derive(Clone, Debug)]
pub struct QuorumMetrics {
    /// The connections to other members.
    pub channels: ChannelMetrics,
    role: IntGaugeVec,
    leader: IntGauge,
    vote: IntGauge,
    epoch: IntGauge,
    high_watermark: IntGauge,
    end_offset: IntGauge,
    append_rate: Gauge,
    fetch_rate: Gauge,
    commit_latency: Gauge,
    election_latency: Gauge,
    tracker: Arc<Mutex<Tracker>>,
}

impl QuorumMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let opts =
            |name: &str, help: &str| Opts::new(format!("kafka_server_raftmetrics_{name}"), help);
        let number =
            |name: &str, help: &str| register(registry, IntGauge::with_opts(opts(name, help)));
        let measure =
            |name: &str, help: &str| register(registry, Gauge::with_opts(opts(name, help)));
        let role = opts("current_state", "1 for this node's role in the metadata quorum.");
        Self {
            channels: ChannelMetrics::new(registry),
            role: register(registry, IntGaugeVec::new(role, &["current_state"])),
            leader: number("current_leader", "Id of the quorum's leader, or -1."),
            vote: number("current_vote", "Id of the node that this one has voted for, or -1."),
            epoch: number("current_epoch", "Epoch of the quorum."),
            high_watermark: number("high_watermark", "High watermark of the metadata log."),
            end_offset: number("log_end_offset", "End of this node's metadata log."),
            append_rate: measure("append_records_rate", "Records appended as leader, 1/s."),
            fetch_rate: measure("fetch_records_rate", "Records fetched from the leader, 1/s."),
            commit_latency: measure(
                "commit_latency_avg",
                "Average commit latency on the leader, ms; 0 on other nodes.",
            ),
            election_latency: measure(
                "election_latency_avg",
                "Average recent election time in milliseconds.",
            ),
            tracker: Arc::default(),
        }
    }

    /// Records the current quorum state. `now_ms` must be monotonic.
    pub fn observe(&self, now_ms: u64, state: QuorumState) {
        let mut tracker = self.tracker.lock().unpoisoned();
        let before = tracker.state.replace(state);
        if before == Some(state) {
            return;
        }
        tracker.count(now_ms, before.unwrap_or(state), state);
        if before.map(|before| before.role) != Some(state.role) {
            self.role.reset();
            self.role.with_label_values(&[state.role]).set(1);
        }
        self.leader.set(state.leader.into());
        self.vote.set(state.vote.into());
        self.epoch.set(state.epoch.into());
        self.high_watermark.set(state.high_watermark);
        self.end_offset.set(state.end_offset);
    }

    /// Computes rates and averages since the last scrape.
    pub(super) fn update(&self) {
        let mut tracker = self.tracker.lock().unpoisoned();
        let now = Instant::now();
        let time = tracker.read_at.map(|last| now.duration_since(last));
        if time.is_some_and(|time| time < WINDOW_MIN) {
            return;
        }
        tracker.read_at = Some(now);
        let totals = std::mem::take(&mut tracker.totals);
        let seconds = time.map_or(f64::INFINITY, |time| time.as_secs_f64());
        self.append_rate.set(totals.appended as f64 / seconds);
        self.fetch_rate.set(totals.fetched as f64 / seconds);
        self.commit_latency.set(totals.commits.average().unwrap_or(0.0));
        if let Some(latency) = totals.elections.average() {
            self.election_latency.set(latency);
        }
    }
}

/// State carried between observations.
#[derive(Debug, Default)]
struct Tracker {
    state: Option<QuorumState>,
    /// The end offset and time of the append whose commit is being timed.
    uncommitted: Option<(i64, u64)>,
    electing_since_ms: Option<u64>,
    totals: Totals,
    read_at: Option<Instant>,
}

/// Totals since the last scrape.
#[derive(Debug, Default)]
struct Totals {
    appended: u64,
    fetched: u64,
    commits: Times,
    elections: Times,
}

#[derive(Debug, Default)]
struct Times {
    count: u32,
    sum_ms: u64,
}

impl Tracker {
    fn count(&mut self, now_ms: u64, before: QuorumState, now: QuorumState) {
        // The difference is negative after a follower truncates its log.
        let records = u64::try_from(now.end_offset - before.end_offset).unwrap_or(0);
        if now.role == "leader" {
            self.totals.appended += records;
            if records > 0 && self.uncommitted.is_none() {
                self.uncommitted = Some((now.end_offset, now_ms));
            }
            if let Some((_, since_ms)) =
                self.uncommitted.take_if(|(end_offset, _)| now.high_watermark >= *end_offset)
            {
                self.totals.commits.add(now_ms - since_ms);
            }
        } else {
            self.totals.fetched += records;
            self.uncommitted = None;
        }
        if now.is_electing {
            self.electing_since_ms.get_or_insert(now_ms);
        } else if now.leader >= 0
            && let Some(since_ms) = self.electing_since_ms.take()
        {
            self.totals.elections.add(now_ms - since_ms);
        }
    }
}

impl Times {
    fn add(&mut self, ms: u64) {
        self.count += 1;
        self.sum_ms += ms;
    }

    fn average(&self) -> Option<f64> {
        (self.count > 0).then(|| self.sum_ms as f64 / f64::from(self.count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOLLOWER: QuorumState = QuorumState {
        role: "follower",
        is_electing: false,
        leader: 2,
        vote: -1,
        epoch: 4,
        high_watermark: 10,
        end_offset: 10,
    };

    #[test]
    fn measures_election_latency() {
        let metrics = QuorumMetrics::new(&Registry::new());
        let candidate =
            QuorumState { role: "candidate", is_electing: true, leader: -1, ..FOLLOWER };
        metrics.observe(100, FOLLOWER);
        metrics.observe(200, candidate);
        metrics.observe(250, QuorumState { epoch: 5, vote: 1, ..candidate });
        metrics.observe(300, QuorumState { role: "leader", leader: 1, vote: 1, ..FOLLOWER });
        metrics.update();
        assert!((metrics.election_latency.get() - 100.0).abs() < 1e-9);
        assert_eq!((metrics.leader.get(), metrics.vote.get()), (1, 1));
        assert_eq!(metrics.role.with_label_values(&["leader"]).get(), 1);
        assert_eq!(metrics.role.with_label_values(&["follower"]).get(), 0);
    }

    #[test]
    fn measures_commit_latency() {
        let mut tracker = Tracker::default();
        let leader = QuorumState { role: "leader", leader: 1, ..FOLLOWER };
        let at = |end_offset, high_watermark| QuorumState { high_watermark, end_offset, ..leader };
        tracker.count(0, leader, at(12, 10));
        tracker.count(5, at(12, 10), at(13, 11));
        tracker.count(8, at(13, 11), at(13, 13));
        assert_eq!((tracker.totals.appended, tracker.totals.fetched), (3, 0));
        assert_eq!((tracker.totals.commits.count, tracker.totals.commits.sum_ms), (1, 8));
        tracker.count(9, FOLLOWER, QuorumState { end_offset: 14, ..FOLLOWER });
        tracker.count(9, QuorumState { end_offset: 14, ..FOLLOWER }, FOLLOWER);
        assert_eq!(tracker.totals.fetched, 4);
    }
}
