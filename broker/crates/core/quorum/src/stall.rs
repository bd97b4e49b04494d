//! Detects that a node's metadata has stopped advancing.
//!
//! Heartbeats show only that a broker's process runs. A broker with stale metadata would still be
//! elected leader of partitions that it does not know, and would honor revoked ACLs.

/// Observations in one stall timeout.
const TICKS: u64 = 8;
/// The time after which the controller fences a silent broker by default.
const SILENCE_MS: u64 = 2_000;

/// Why a node's metadata does not advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stall {
    /// The node has no voter or bootstrap server to fetch from.
    NoPeers,
    /// The node is still loading its first image and recovering logs. This is not a failure and
    /// does not fence the node.
    Loading,
    /// The metadata thread does not respond.
    Blocked,
    /// The controller responds to heartbeats, but no metadata arrives.
    Fetch,
    /// Metadata arrives, but the broker does not apply it.
    Apply,
    /// An append hangs. Its partition can neither accept records nor apply a leader change.
    Append,
}

impl Stall {
    /// The cause and the next step, for logs and the readiness probe.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::NoPeers => {
                "no controller to fetch metadata from: this node is not a voter and knows no \
                 other; set controller.quorum.bootstrap.servers or controller.quorum.voters"
            }
            Self::Loading => {
                "starting: still loading metadata and recovering logs; if this does not end, check \
                 the volumes of metadata.log.dir and log.dirs"
            }
            Self::Blocked => {
                "metadata is stalled: the metadata thread is blocked; check the volume of \
                 metadata.log.dir"
            }
            Self::Fetch => {
                "metadata is stalled: the controller responds to heartbeats, but fetches make no \
                 progress; check the network and the controller's log, or raise \
                 controller.quorum.request.timeout.ms"
            }
            Self::Append => "an append to a log is stalled; check the volumes of log.dirs",
            Self::Apply => {
                "metadata is stalled: it is fetched but not applied; check the volumes of log.dirs"
            }
        }
    }
}

/// The progress of the metadata thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FetchProgress {
    /// Incremented whenever the node stores new data or confirms that there is none.
    pub steps: u64,
    /// See [`crate::Raft::is_current`].
    pub is_current: bool,
    /// See [`crate::Raft::has_no_peers`].
    pub has_no_peers: bool,
    /// The end offset of the newest image that was handed to the broker.
    pub published: i64,
}

/// The state of a node at one tick.
#[derive(Clone, Copy, Debug, Default)]
pub struct Observation {
    /// The metadata thread's latest report.
    pub fetch: FetchProgress,
    /// Whether the metadata thread responded during this tick.
    pub is_responsive: bool,
    /// The number of heartbeats that the controller has accepted.
    pub heartbeats: u64,
    /// The end offset of the image that the broker has applied; -1 before the first one.
    pub applied: i64,
    /// The number of open replicas. It changes while a large image is applied.
    pub replicas: usize,
    /// How long the oldest stalled append has been running; 0 if there is none.
    pub append_stall_ms: u64,
}

/// Evaluates one [`Observation`] per tick. Counting ticks instead of time avoids false stalls after
/// the process was suspended.
#[derive(Debug)]
pub struct StallDetector {
    tick_ms: u64,
    /// Number of ticks after a heartbeat during which the controller is considered reachable.
    heartbeat_ticks: u64,
    last: Observation,
    since_heartbeat: u64,
    since_step: u64,
    /// Ticks since the last step in which the controller was reachable.
    unfetched: u64,
    unapplied: u64,
    blocked: u64,
    /// Consecutive ticks at which one append was running.
    appending: u64,
    stall: Option<Stall>,
    /// The offset that a stalled node must apply to have caught up.
    target: Option<i64>,
}

impl StallDetector {
    /// A detector that reports a stall after `timeout_ms` without progress, or after four heartbeat
    /// intervals if that is longer.
    #[must_use]
    pub fn new(timeout_ms: u64, heartbeat_interval_ms: u64) -> Self {
        let tick_ms =
            timeout_ms.max(heartbeat_interval_ms.saturating_mul(4)).div_ceil(TICKS).max(1);
        Self {
            tick_ms,
            heartbeat_ticks: heartbeat_interval_ms.div_ceil(tick_ms),
            last: Observation::default(),
            since_heartbeat: u64::MAX,
            since_step: 0,
            unfetched: 0,
            unapplied: 0,
            blocked: 0,
            appending: 0,
            stall: None,
            target: None,
        }
    }

    /// The time between two observations.
    #[must_use]
    pub fn tick_ms(&self) -> u64 {
        self.tick_ms
    }

    /// Whether the quorum has been unreachable for the timeout. This alone is not a stall: during a
    /// controller outage nothing is committed, and brokers keep serving.
    #[must_use]
    pub fn is_out_of_contact(&self) -> bool {
        self.since_step >= TICKS
    }

    /// Whether the node may have lost its leaderships without learning of it.
    #[must_use]
    pub fn may_be_stale(&self) -> bool {
        self.stall.is_some() || self.since_step.saturating_mul(self.tick_ms) >= SILENCE_MS
    }

    /// Returns the stall, if there is one. It lasts until the node has caught up;
    /// [`Stall::Loading`] ends with its cause.
    pub fn observe(&mut self, now: Observation) -> Option<Stall> {
        let last = std::mem::replace(&mut self.last, now);
        let count =
            |ticks: u64, continues: bool| if continues { ticks.saturating_add(1) } else { 0 };
        let has_stepped = now.fetch.steps != last.fetch.steps;
        self.since_heartbeat = count(self.since_heartbeat, now.heartbeats == last.heartbeats);
        self.since_step = count(self.since_step, !has_stepped);
        if has_stepped || self.since_heartbeat <= self.heartbeat_ticks {
            self.unfetched = count(self.unfetched, !has_stepped);
        }
        let is_unchanged = (now.applied, now.replicas) == (last.applied, last.replicas);
        let is_behind = now.applied.max(0) < last.fetch.published;
        self.unapplied = count(self.unapplied, is_unchanged && is_behind);
        let has_loaded = last.applied < 0 && now.applied >= 0;
        self.blocked = count(self.blocked, !now.is_responsive && !has_loaded);
        let ticks_running = now.append_stall_ms / self.tick_ms;
        self.appending = self.appending.saturating_add(1).min(ticks_running);
        if let Some(cause) = self.cause() {
            (self.stall, self.target) = (Some(cause), None);
        } else if self.stall == Some(Stall::Loading) {
            self.stall = None;
        } else if self.stall.is_some() {
            if has_stepped && now.fetch.is_current {
                self.target.get_or_insert(now.fetch.published);
            }
            if self.target.take_if(|target| now.applied >= *target).is_some() {
                self.stall = None;
            }
        }
        self.stall
    }

    fn cause(&self) -> Option<Stall> {
        let is_busy = self.blocked >= TICKS || self.unapplied >= TICKS;
        let causes = [
            (self.last.fetch.has_no_peers, Stall::NoPeers),
            (is_busy && self.last.applied < 0, Stall::Loading),
            (self.blocked >= TICKS, Stall::Blocked),
            (self.appending >= TICKS, Stall::Append),
            (self.unapplied >= TICKS, Stall::Apply),
            (self.unfetched >= TICKS, Stall::Fetch),
        ];
        causes.into_iter().find_map(|(holds, cause)| holds.then_some(cause))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Broker {
        detector: StallDetector,
        now: Observation,
    }

    impl Broker {
        fn healthy() -> Self {
            let now = Observation { is_responsive: true, ..Observation::default() };
            let mut broker = Self { detector: StallDetector::new(9_000, 2_000), now };
            assert_eq!(broker.run(20, follow), None);
            broker
        }

        /// Returns the first stall within `ticks` ticks.
        fn run(&mut self, ticks: u64, change: impl Fn(&mut Observation)) -> Option<Stall> {
            (0..ticks).find_map(|_| {
                change(&mut self.now);
                self.detector.observe(self.now)
            })
        }
    }

    fn heartbeat(now: &mut Observation) {
        now.heartbeats += 1;
    }

    fn transfer(now: &mut Observation) {
        heartbeat(now);
        now.fetch.steps += 1;
        now.fetch.is_current = false;
    }

    fn fetch(now: &mut Observation) {
        transfer(now);
        now.fetch.is_current = true;
        now.fetch.published += 1;
    }

    fn follow(now: &mut Observation) {
        fetch(now);
        now.applied = now.fetch.published;
    }

    #[test]
    fn reports_fetch_stall_until_caught_up() {
        let mut broker = Broker::healthy();
        assert_eq!(broker.run(TICKS - 1, heartbeat), None);
        assert_eq!(broker.run(1, heartbeat), Some(Stall::Fetch));
        assert_eq!(broker.run(1, transfer), Some(Stall::Fetch));
        assert_eq!(broker.run(1, fetch), Some(Stall::Fetch));
        assert_eq!(broker.run(20, follow), None);
    }

    #[test]
    fn reports_hung_append_but_not_slow_ones_or_suspension() {
        let mut broker = Broker::healthy();
        broker.now.append_stall_ms = 60_000;
        assert_eq!(broker.run(1, follow), None, "the process may have been suspended");
        broker.now.append_stall_ms = 8_999;
        assert_eq!(broker.run(100, follow), None);
        broker.now.append_stall_ms = 9_000;
        assert_eq!(broker.run(1, follow), Some(Stall::Append));
        broker.now.append_stall_ms = 0;
        assert_eq!(broker.run(1, follow), None);
    }

    #[test]
    fn suspects_stale_metadata_before_the_timeout() {
        let mut broker = Broker::healthy();
        for expected in [false, true] {
            broker.run(1, |_| {});
            assert_eq!(broker.detector.may_be_stale(), expected);
        }
        broker.run(1, follow);
        assert!(!broker.detector.may_be_stale());
    }

    #[test]
    fn ignores_controller_outage() {
        let mut broker = Broker::healthy();
        assert_eq!(broker.run(100, |_| {}), None);
        assert!(broker.detector.is_out_of_contact());
        assert_eq!(broker.run(2, heartbeat), None, "a heartbeat may succeed before a Fetch");
        assert_eq!(broker.run(1, follow), None);
        assert!(!broker.detector.is_out_of_contact());
    }

    #[test]
    fn waiting_for_the_first_image_is_not_a_stall() {
        let now = Observation { is_responsive: true, applied: -1, ..Observation::default() };
        let mut broker = Broker { detector: StallDetector::new(9_000, 2_000), now };
        assert_eq!(broker.run(100, |_| {}), None);
        assert!(broker.detector.is_out_of_contact());
        assert_eq!(broker.run(100, transfer), None);
    }

    #[test]
    fn reports_loading_until_first_image() {
        for is_responsive in [false, true] {
            let fetch = FetchProgress { published: 5, ..FetchProgress::default() };
            let now = Observation { fetch, is_responsive, applied: -1, ..Observation::default() };
            let mut broker = Broker { detector: StallDetector::new(9_000, 2_000), now };
            assert_eq!(broker.run(TICKS + 1, |_| {}), Some(Stall::Loading));
            for _ in 0..100 {
                assert_eq!(broker.run(1, |_| {}), Some(Stall::Loading));
            }
            assert_eq!(broker.run(1, |now| now.applied = 5), None);
        }
    }

    #[test]
    fn tolerates_slow_progress() {
        let mut broker = Broker::healthy();
        assert_eq!(broker.run(100, transfer), None);
        let open = |now: &mut Observation| {
            fetch(now);
            now.replicas += 1;
        };
        assert_eq!(broker.run(100, open), None);
        assert_eq!(broker.run(TICKS, fetch), Some(Stall::Apply));
        assert_eq!(broker.run(1, follow), None);
    }

    #[test]
    fn detects_blocked_thread_without_heartbeats() {
        assert_eq!(
            Broker::healthy().run(TICKS, |now| now.is_responsive = false),
            Some(Stall::Blocked)
        );
    }

    #[test]
    fn node_without_peers_stalls_immediately() {
        let stall = Broker::healthy().run(1, |now| now.fetch.has_no_peers = true);
        assert_eq!(stall, Some(Stall::NoPeers));
    }
}
