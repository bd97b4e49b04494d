//! The work loop for the resources of one kind in one Kafka cluster.
//!
//! Changed resources are reconciled in batches. A periodic resync reconciles all resources to
//! revert drift. Each kind supplies a [`Reconciler`].

mod pacing;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBuilder};
use kube::Resource;
use prometheus::{Histogram, IntGauge};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use self::pacing::{Pacing, RESYNC_INTERVAL};
use crate::condition::Health;
use crate::failure::{Outage, ReconcileError};
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, Name, WorkerContext};
use crate::metrics::Metrics;
use crate::reason::Reason;

/// How long a continuous stream of changes may postpone a resync.
const RESYNC_DELAY_MAX: Duration = Duration::from_secs(10);
/// How long a backlog of several batches may postpone a resync, which would take all of it at once.
const BACKLOG_DELAY_MAX: Duration = Duration::from_mins(15);
/// Minimum delay after a failed reconciliation.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Maximum size of a batch of changed resources, so that the first become ready early.
const BATCH_MAX: usize = 500;
/// Requeue delays for changes that Kafka has not completed, such as a leader election. Changes
/// that take longer are left to the resync.
const REQUEUE_BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(30))
    .with_factor(1.5)
    .with_max_times(9);
/// Maximum number of ready resources that one reconciliation marks as affected by an outage.
pub(crate) const REPORTED_MAX: usize = 100;

/// Controls how the resyncs of a kind are paced and retried.
pub(crate) struct ResyncPolicy {
    /// Whether the pause between resyncs grows with their duration.
    pub is_paced: bool,
    /// Whether a failed resync requeues its resources as changed, instead of being repeated.
    pub retry_in_batches: bool,
}

/// Reconciles the resources of one kind that belong to one Kafka cluster.
pub(crate) trait Reconciler: Send + 'static {
    type Resource: ManagedResource;

    const RESYNC: ResyncPolicy;

    fn new(key: ClusterKey, context: Arc<WorkerContext<Self::Resource>>) -> Self;

    /// Selects this kind's resource count and reconciliation duration.
    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram);

    /// The cluster and context that were passed to [`Self::new`].
    fn scope(&self) -> (&ClusterKey, &WorkerContext<Self::Resource>);

    /// Reconciles a batch, which holds all resources if `full` is set. Returns the resources to
    /// requeue. Also called for empty batches, so that deleted resources can be cleaned up.
    fn reconcile(
        &mut self,
        resources: &[Arc<Self::Resource>],
        full: bool,
    ) -> impl Future<Output = Result<Vec<Name>, ReconcileError>> + Send;

    /// Called when the resources in one of the watched `scopes` have been listed.
    fn listed(_: &WorkerContext<Self::Resource>, _scope: Option<&str>, _scopes: &[Option<String>]) {
    }

    /// Drops the cached state of a changed resource that is about to be reconciled by a resync.
    fn invalidate(&mut self, _resource: &Self::Resource) {}

    /// Whether something waits for a resync, so that [`ResyncPolicy::is_paced`] must not apply.
    fn is_resync_urgent(&self) -> bool {
        false
    }

    /// Removes the next batch from `dirty`. Returns all resources if `full` is set.
    fn next_batch(&mut self, dirty: &mut BTreeSet<Name>, full: bool) -> Vec<Arc<Self::Resource>> {
        let (key, context) = self.scope();
        let changed =
            std::iter::from_fn(|| dirty.pop_first()).filter_map(|name| context.member(key, &name));
        if !full {
            return changed.take(BATCH_MAX).collect();
        }
        let changed: Vec<_> = changed.collect();
        let all = context.members_of(key);
        for resource in changed {
            self.invalidate(&resource);
        }
        all
    }

    /// The health of a resource whose cluster has no available broker.
    fn waiting(&self) -> Health {
        let (key, context) = self.scope();
        if let Some(stopped) = context.cluster(key).and_then(|it| it.stopped()) {
            return stopped;
        }
        let message = format!("waiting for the brokers of KafkaCluster {}", key.cluster);
        Health::reconciling(Reason::WaitingForCluster, message)
    }
}

/// Runs `reconciler` until `changed` is closed.
pub(crate) async fn run<R: Reconciler>(
    mut reconciler: R,
    mut changed: mpsc::UnboundedReceiver<Name>,
) {
    let duration = R::metrics(&reconciler.scope().1.metrics).1.clone();
    let mut dirty = BTreeSet::new();
    let mut resync_at = Instant::now();
    let mut pacing = Pacing::default();
    let mut outage = Outage::default();
    let mut backoff = REQUEUE_BACKOFF.build();
    while !changed.is_closed() {
        let poll_at = resync_at.min(Instant::now() + RESYNC_INTERVAL);
        let is_urgent = reconciler.is_resync_urgent();
        if is_urgent {
            resync_at = poll_at;
        }
        if dirty.is_empty() {
            tokio::select! {
                name = changed.recv() => match name {
                    Some(name) => { dirty.insert(name); }
                    None => return,
                },
                () = sleep_until(poll_at) => if poll_at < resync_at { continue; },
            }
            backoff = REQUEUE_BACKOFF.build();
        }
        while let Ok(name) = changed.try_recv() {
            dirty.insert(name);
            backoff = REQUEUE_BACKOFF.build();
        }
        let started = Instant::now();
        // A failing batch is retried first, so only a resync reaches the rest of the backlog.
        let full = started >= resync_at + resync_delay(dirty.len(), is_urgent || outage.is_ongoing);
        let batch = reconciler.next_batch(&mut dirty, full);
        let timer = duration.start_timer();
        let result = reconciler.reconcile(&batch, full).await;
        timer.observe_duration();
        if full && (result.is_ok() || R::RESYNC.retry_in_batches) {
            let is_paced = R::RESYNC.is_paced && result.is_ok();
            let pause = is_paced.then(|| pacing.pause_after(started.elapsed()));
            resync_at = Instant::now() + pause.unwrap_or(RESYNC_INTERVAL);
        }
        match result {
            Ok(requeued) => {
                outage = Outage::default();
                let delay = if requeued.is_empty() { None } else { backoff.next() };
                let Some(delay) = delay else { continue };
                dirty.extend(requeued);
                // A new change ends the delay.
                if let Ok(received) = timeout(delay, changed.recv()).await {
                    let Some(name) = received else { return };
                    dirty.insert(name);
                    backoff = REQUEUE_BACKOFF.build();
                }
            }
            Err(error) => {
                record_failure(&reconciler, &error, &mut outage);
                if !full || R::RESYNC.retry_in_batches {
                    dirty.extend(batch.iter().map(|resource| resource.full_name()));
                }
                let delay = error.retry_after().unwrap_or_default().max(RETRY_DELAY);
                let until = Instant::now() + delay;
                while let Ok(Some(name)) = timeout_at(until, changed.recv()).await {
                    dirty.insert(name);
                }
            }
        }
    }
}

/// How long `changed` resources take priority over a resync that is due.
fn resync_delay(changed: usize, is_urgent: bool) -> Duration {
    match changed {
        0 => Duration::ZERO,
        _ if changed > BATCH_MAX && !is_urgent => BACKLOG_DELAY_MAX,
        _ => RESYNC_DELAY_MAX,
    }
}

fn record_failure<R: Reconciler>(reconciler: &R, error: &ReconcileError, outage: &mut Outage) {
    let (ClusterKey { cluster, namespace }, context) = reconciler.scope();
    let kind = R::Resource::kind(&());
    context.metrics.failures.with_label_values(&[&*kind]).inc();
    if outage.record(error) {
        tracing::warn!(cluster, namespace, %error, "failed to reconcile {kind}s");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backlog_stays_in_batches_unless_something_waits_for_the_resync() {
        let delays = [(0, false), (BATCH_MAX, false), (10_000, false), (10_000, true)]
            .map(|(changed, is_urgent)| resync_delay(changed, is_urgent).as_secs());
        assert_eq!(delays, [0, 10, 900, 10]);
    }

    #[test]
    fn requeue_delays_grow_and_end_before_the_next_resync() {
        let delays: Vec<Duration> = REQUEUE_BACKOFF.build().take(100).collect();
        let expected_micros =
            [30_000, 45_000, 67_500, 101_250, 151_875, 227_812, 341_718, 512_578, 768_867];
        assert_eq!(delays.len(), expected_micros.len());
        for (delay, expected) in delays.iter().zip(expected_micros) {
            assert!(delay.as_micros().abs_diff(expected) <= 1, "{delays:?}");
        }
        assert!(delays.iter().sum::<Duration>() < RESYNC_INTERVAL);
    }
}
