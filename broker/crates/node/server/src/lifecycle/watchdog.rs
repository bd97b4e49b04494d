//! Detects stalled metadata and hung appends with a [`StallDetector`]. A stalled node logs the
//! cause, fails its readiness probe, and requests fencing in its heartbeats.

use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata_log::{MetadataLink, MetadataThread};
use barnabas_quorum::{FetchProgress, Observation, Stall, StallDetector};
use barnabas_runtime::machine;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::LifecycleOptions;
use crate::http::Health;
use crate::node::Node;

/// Ticks between repeated logs of a persistent condition: a minute by default.
const REMINDER_TICKS: u64 = 53;

struct Watchdog {
    /// Weak, so that a stopped node releases its log directories before the next tick.
    node: Weak<Node>,
    health: Arc<Health>,
    detector: StallDetector,
    progress: watch::Receiver<FetchProgress>,
    last_failure: watch::Receiver<Option<String>>,
    applied: watch::Receiver<i64>,
    /// The stall, and whether the node is out of contact with the quorum, as last logged.
    logged: (Option<Stall>, bool),
    ticks_since_logged: u64,
}

/// Watches until the metadata thread ends.
pub(super) fn start(
    node: &Arc<Node>,
    thread: &MetadataThread,
    applied: watch::Receiver<i64>,
    options: &LifecycleOptions,
) {
    let interval_ms = u64::try_from(options.heartbeat_interval.as_millis()).unwrap_or(u64::MAX);
    let watchdog = Watchdog {
        node: Arc::downgrade(node),
        health: Arc::clone(&options.health),
        detector: StallDetector::new(thread.stall_timeout_ms, interval_ms),
        progress: thread.progress.clone(),
        last_failure: thread.last_failure.clone(),
        applied,
        logged: (None, false),
        ticks_since_logged: 0,
    };
    // Fencing a stalled broker would hide both bugs.
    if !is_seeded(Bug::IgnoreMetadataWriteErrors) && !is_seeded(Bug::AbortOnEmptyList) {
        machine::spawn(watchdog.run(MetadataLink::new(thread)));
    }
}

impl Watchdog {
    async fn run(mut self, link: MetadataLink) {
        let tick = Duration::from_millis(self.detector.tick_ms());
        loop {
            // Any response, even `NotController`, shows that the thread is alive.
            let mut probe = pin!(link.describe_quorum());
            while timeout(tick, &mut probe).await.is_err() {
                self.observe(false);
            }
            if self.progress.has_changed().is_err() {
                return;
            }
            self.observe(true);
            sleep(tick).await;
        }
    }

    fn observe(&mut self, is_responsive: bool) {
        let applied = *self.applied.borrow();
        let fetch = *self.progress.borrow();
        let append_stall = self.node.upgrade().and_then(|it| it.replicas.partitions.write_stall());
        let append_stall = append_stall.filter(|_| !is_seeded(Bug::KeepHungLeader));
        let stall = self.detector.observe(Observation {
            fetch,
            is_responsive,
            heartbeats: self.health.heartbeats(),
            applied,
            append_stall_ms: append_stall.map_or(0, |stall| stall.as_millis() as u64),
            replicas: self.node.upgrade().map_or(0, |node| node.replicas.partitions.count()),
        });
        self.health.set_may_be_stale(self.detector.may_be_stale());
        if stall.is_some()
            && append_stall.is_some()
            && self.health.is_fenced()
            && let Some(node) = self.node.upgrade()
        {
            // Connections that wait for the disk would not notice the fencing.
            node.connections.disconnect_clients();
        }
        let is_loading = stall == Some(Stall::Loading);
        self.health.set_loading(is_loading);
        self.health.set_stall(stall.filter(|_| !is_loading).map(Stall::description));
        let now = (stall, stall.is_none() && self.detector.is_out_of_contact());
        self.ticks_since_logged += 1;
        if now == self.logged && (now == (None, false) || self.ticks_since_logged < REMINDER_TICKS)
        {
            return;
        }
        (self.logged, self.ticks_since_logged) = (now, 0);
        let last_failure = self.last_failure.borrow().clone();
        match now {
            (Some(Stall::Loading), _) => tracing::info!("{}", Stall::Loading.description()),
            (Some(stall), _) => tracing::error!(applied, last_failure, "{}", stall.description()),
            (None, true) => tracing::warn!(
                applied,
                last_failure,
                "no metadata from an active controller; check that a majority of the controllers \
                 runs and is reachable"
            ),
            (None, false) => tracing::info!(applied, "metadata is advancing again"),
        }
    }
}
