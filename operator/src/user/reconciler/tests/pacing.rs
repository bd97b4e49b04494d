//! The pause between resyncs.

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::KafkaUser;
use prometheus::{Histogram, IntGauge};
use tokio::sync::mpsc;
use tokio::time::{pause, sleep};

use super::super::UserReconciler;
use super::world::World;
use crate::failure::ReconcileError;
use crate::key::ClusterKey;
use crate::managed::{Name, WorkerContext};
use crate::metrics::Metrics;
use crate::worker::{Reconciler, ResyncPolicy, run};

const DURATION: Duration = Duration::from_secs(25);

/// A user worker whose reconciliations take [`DURATION`].
struct Slow(UserReconciler);

impl Reconciler for Slow {
    type Resource = KafkaUser;

    const RESYNC: ResyncPolicy = UserReconciler::RESYNC;

    fn new(key: ClusterKey, context: Arc<WorkerContext<KafkaUser>>) -> Self {
        Self(UserReconciler::new(key, context))
    }

    fn metrics(metrics: &Metrics) -> (&IntGauge, &Histogram) {
        UserReconciler::metrics(metrics)
    }

    fn scope(&self) -> (&ClusterKey, &WorkerContext<KafkaUser>) {
        self.0.scope()
    }

    fn is_resync_urgent(&self) -> bool {
        self.0.is_resync_urgent()
    }

    async fn reconcile(
        &mut self,
        _: &[Arc<KafkaUser>],
        _: bool,
    ) -> Result<Vec<Name>, ReconcileError> {
        sleep(DURATION).await;
        Ok(Vec::new())
    }
}

#[tokio::test]
async fn client_hold_ends_pause_after_slow_resyncs() {
    let world = World::new().await;
    let UserReconciler { key, context, .. } = &world.worker;
    pause();
    let (_sender, changed) = mpsc::unbounded_channel();
    tokio::spawn(run(Slow::new(key.clone(), Arc::clone(context)), changed));
    sleep(DURATION * 5).await;
    assert_eq!(context.metrics.user_duration.get_sample_count(), 2);
    assert!(!world.accepts_clients());
    sleep(DURATION * 2).await;
    assert_eq!(context.metrics.user_duration.get_sample_count(), 3);
}
