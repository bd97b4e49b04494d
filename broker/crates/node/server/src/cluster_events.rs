//! Logs cluster changes for operators: the active controller, broker fencing, partition leaders,
//! ISRs and reassignments.
//!
//! The first change after a quiet period is logged immediately. Later changes accumulate and are
//! logged when the interval ends.

mod summary;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::ImageChanges;
use barnabas_quorum::Leadership;
use barnabas_runtime::{Unpoisoned, machine};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use self::summary::ChangeSummary;

/// Minimum time between two summaries of broker and partition changes.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum time between two lines about the active controller.
const CONTROLLER_INTERVAL: Duration = Duration::from_secs(1);

/// A rate-limited log of metadata changes.
#[derive(Debug, Default)]
pub(crate) struct ClusterEventLog {
    pending: Mutex<ChangeSummary>,
    changed: Notify,
}

impl ClusterEventLog {
    /// Spawns the logging task, which runs until the metadata thread stops.
    pub(crate) fn start(leadership: watch::Receiver<Leadership>) -> Arc<Self> {
        let events = Arc::new(Self::default());
        let shared = Arc::clone(&events);
        machine::spawn(async move {
            tokio::select! {
                biased;
                () = watch_controller(leadership, log_controller) => {}
                () = shared.report(log_summary) => {}
            }
        });
        events
    }

    /// Queues the differences between two consecutive images for logging.
    pub(crate) fn record(&self, before: &Image, after: &Image, changes: &ImageChanges) {
        let (format, extensions) = (after.format_level(), after.extensions_level());
        if (before.format_level(), before.extensions_level()) != (format, extensions) {
            tracing::info!(format, extensions, "feature levels changed");
        }
        if let (Some(from), Some(to)) = (before.default_min_isr(), after.default_min_isr())
            && from != to
        {
            tracing::info!(from, to, "the cluster-wide min.insync.replicas changed");
        }
        let summary = ChangeSummary::between(before, after, changes);
        if !summary.is_empty() {
            self.pending.lock().unpoisoned().merge(summary);
            self.changed.notify_one();
        }
    }

    /// Logs pending changes immediately, so that a shutdown does not lose them.
    pub(crate) fn flush(&self) {
        log_summary(&self.take());
    }

    fn take(&self) -> ChangeSummary {
        std::mem::take(&mut self.pending.lock().unpoisoned())
    }

    async fn report(&self, mut log: impl FnMut(&ChangeSummary)) {
        loop {
            self.changed.notified().await;
            log(&self.take());
            sleep(SUMMARY_INTERVAL).await;
        }
    }
}

/// Calls `log` when the quorum leader changes. Consecutive leaderless epochs are reported once.
async fn watch_controller(
    mut leadership: watch::Receiver<Leadership>,
    mut log: impl FnMut(&Leadership),
) {
    let mut logged = None;
    loop {
        let current = leadership.borrow_and_update().clone();
        let leader = current.leader.map(|leader| (leader, current.epoch));
        if leader != logged {
            logged = leader;
            log(&current);
            sleep(CONTROLLER_INTERVAL).await;
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

fn log_controller(leadership: &Leadership) {
    let epoch = leadership.epoch.0;
    match leadership.leader {
        Some(leader) => tracing::info!(controller = leader.0, epoch, "active controller changed"),
        None => tracing::info!(epoch, "no active controller"),
    }
}

fn log_summary(summary: &ChangeSummary) {
    for (broker, change) in &summary.brokers {
        let (state, times_fenced) = (change.status.name(), change.times_fenced);
        tracing::info!(broker, state, times_fenced, "broker state changed");
    }
    for (event, partitions) in &summary.partitions {
        let examples = partitions.examples.join("; ");
        tracing::info!(count = partitions.count, examples, "{}", event.message());
    }
}

/// Explains the disconnects that these clients report.
pub(crate) fn clients_disconnected(silent_broker: i32, connections: usize) {
    tracing::info!(
        silent_broker,
        connections,
        "closed connections of librdkafka clients, so that they find the new leaders"
    );
}
