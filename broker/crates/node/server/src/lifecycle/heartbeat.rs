//! Registration and heartbeats.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use barnabas_client::Credentials;
use barnabas_metadata::image::BrokerImage;
use barnabas_runtime::machine;
use barnabas_wire::api::broker_heartbeat::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, DamagedPartition,
};
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::{Mutex, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::{LifecycleError, Registration, UsageMeter};
use crate::http::{BrokerState, Health};
use crate::node::Node;

/// Retry backoff while no controller is active.
const RETRY_BACKOFF: Duration = Duration::from_millis(5);
/// Retry backoff after a rejected registration.
const REJECTED_BACKOFF: Duration = Duration::from_millis(100);
/// Heartbeat interval while waiting for unfencing or shutdown approval.
const FAST_INTERVAL: Duration = Duration::from_millis(10);
/// How long a stopping broker tries to reach a controller. Longer than a controller failover, but
/// bounded because the whole cluster may be stopping.
const SHUTDOWN_CONTACT_TIMEOUT: Duration = Duration::from_secs(5);

/// The outcome of a heartbeat.
enum HeartbeatOutcome {
    Accepted(BrokerHeartbeatResponse),
    /// The registration was replaced or removed.
    Replaced,
    /// No response, or another error.
    Failed,
}

impl HeartbeatOutcome {
    /// Whether the heartbeat was accepted and its response satisfies the predicate.
    fn is(&self, predicate: impl FnOnce(&BrokerHeartbeatResponse) -> bool) -> bool {
        matches!(self, Self::Accepted(response) if predicate(response))
    }
}

/// The state sent with the last heartbeat attempt.
#[derive(Clone, Copy, Debug)]
struct LastReported {
    /// Failed log directories.
    offline: usize,
    /// The end offset of the applied metadata.
    applied: i64,
}

#[derive(Debug)]
pub(super) struct HeartbeatSender {
    pub(super) node: Arc<Node>,
    pub(super) applied: watch::Receiver<i64>,
    pub(super) interval: Duration,
    pub(super) epoch: Arc<AtomicI64>,
    pub(super) health: Arc<Health>,
}

impl HeartbeatSender {
    /// Registers and catches up, then registers the group placement found in the logs, if any.
    pub(super) async fn join(
        &mut self,
        registration: &Registration,
        limit: Duration,
    ) -> Result<(), LifecycleError> {
        let incarnation = Uuid(machine::random());
        let min_isr = super::min_isr::feature(&self.node);
        let request = |placement| registration.request(incarnation, placement, min_isr);
        let epoch = self.register(request(0), limit).await?;
        self.epoch.store(epoch, Ordering::Release);
        self.health.set(BrokerState::Recovery);
        self.wait_applied(epoch + 1).await;
        self.await_outdated_brokers(limit).await?;
        let (replicas, image) = (&self.node.replicas, self.node.cluster.image.load_full());
        let restarted = replicas.partitions.restart_added_copies(&image).await;
        replicas.fetchers.refollow(&replicas.partitions, restarted);
        self.node.cluster.broker_epoch.send_replace(epoch);
        // The image now contains all metadata committed before this broker started.
        self.node.replicas.partitions.set_started();
        // Report lost replicas before checkpoints are written: missing checkpoints indicate a wiped
        // directory.
        super::assign::report_lost(&self.node, &self.epoch).await;
        self.node.replicas.partitions.remove_strays().await;
        let level = self
            .node
            .coordinators
            .groups
            .placement_level(&self.node.cluster.image.load_full())
            .await;
        if level > 0 {
            self.register(request(level), limit).await?;
        }
        Ok(())
    }

    /// Waits while a broker serves that could not read what this one writes. After a stop of all
    /// nodes, such brokers register again or are fenced.
    async fn await_outdated_brokers(&self, limit: Duration) -> Result<(), LifecycleError> {
        let started = Instant::now();
        let outdated_broker = || self.node.cluster.image.load().outdated_broker();
        if let Some(broker) = outdated_broker() {
            tracing::warn!(broker, "waiting for a broker of a release before 0.5.0 to stop");
        }
        while let Some(id) = outdated_broker() {
            if started.elapsed() >= limit {
                return Err(LifecycleError::OutdatedBroker(id));
            }
            tokio::time::sleep(REJECTED_BACKOFF).await;
        }
        Ok(())
    }

    /// Sends heartbeats until the broker is unfenced.
    pub(super) async fn enter(&mut self) {
        super::assign::report_lost(&self.node, &self.epoch).await;
        while !self.heartbeat(false).await.is(|response| !response.is_fenced) {
            tokio::time::sleep(if self.health.is_stalled() {
                self.interval
            } else {
                FAST_INTERVAL
            })
            .await;
        }
        self.wait_unfenced().await;
        self.health.set(BrokerState::Running);
    }

    /// Heartbeats until the broker leaves.
    pub(super) async fn run(self, mut leaving: oneshot::Receiver<oneshot::Sender<()>>) {
        let mut reported = LastReported { offline: 0, applied: *self.applied.borrow() };
        let meter = Arc::default();
        loop {
            self.measure_usage(&meter);
            tokio::select! {
                biased;
                () = self.due(reported) => {
                    reported = self.to_report();
                    let is_fenced = match self.heartbeat(false).await {
                        HeartbeatOutcome::Accepted(response) => response.is_fenced,
                        // An unregistered broker leads nothing.
                        HeartbeatOutcome::Replaced => true,
                        HeartbeatOutcome::Failed => continue,
                    };
                    if self.health.set_fenced(is_fenced) {
                        tracing::warn!(is_fenced, "this broker's fencing state changed");
                    }
                }
                reply = &mut leaving => {
                    let Ok(reply) = reply else { return };
                    self.leave().await;
                    // The caller may have timed out.
                    let _ = reply.send(());
                    return;
                }
            }
        }
    }

    /// Starts a measurement for the next heartbeat, which never waits for it.
    fn measure_usage(&self, meter: &Arc<Mutex<UsageMeter>>) {
        if !self.node.cluster.image.load().tenants.is_empty()
            && let Ok(mut meter) = Arc::clone(meter).try_lock_owned()
        {
            let node = Arc::clone(&self.node);
            machine::spawn(async move { meter.measure(&node).await });
        }
    }

    /// Requests shutdown until it is approved or no controller is reachable.
    async fn leave(&self) {
        loop {
            match timeout(SHUTDOWN_CONTACT_TIMEOUT, self.heartbeat(true)).await {
                Ok(HeartbeatOutcome::Accepted(response)) if response.should_shut_down => return,
                // Another process registered under this id: no leadership is left to hand over.
                Ok(HeartbeatOutcome::Replaced) => return,
                Ok(HeartbeatOutcome::Accepted(_) | HeartbeatOutcome::Failed) => {
                    tokio::time::sleep(FAST_INTERVAL).await;
                }
                Err(_) => {
                    return tracing::warn!(
                        "no controller reachable; stopping without controller confirmation"
                    );
                }
            }
        }
    }

    /// Returns the broker epoch. The timeout restarts while the node has no OAuth token, since it
    /// cannot authenticate yet.
    async fn register(
        &self,
        request: BrokerRegistrationRequest,
        limit: Duration,
    ) -> Result<i64, LifecycleError> {
        let mut last_error = String::from("no controller is active");
        loop {
            let login = self.node.security.sasl.to_controllers.as_ref();
            let awaits_token = login.is_some_and(Credentials::is_pending);
            let attempt = self.register_with_retries(request.clone(), &mut last_error);
            let registered = timeout(limit, attempt).await;
            if let Ok(epoch) = registered {
                return Ok(epoch);
            }
            if !awaits_token {
                return Err(LifecycleError::Registration(last_error));
            }
        }
    }

    async fn register_with_retries(
        &self,
        request: BrokerRegistrationRequest,
        last_error: &mut String,
    ) -> i64 {
        loop {
            match self.node.cluster.controller.call(request.clone()).await {
                Ok(response) if response.error_code == ErrorCode::NONE => {
                    return response.broker_epoch;
                }
                Ok(response) => {
                    let reason = format!("the controller responded with {:?}", response.error_code);
                    if *last_error != reason {
                        // Log once: a restarted broker is rejected until its old session expires.
                        tracing::warn!(code = ?response.error_code, "registration rejected");
                        *last_error = reason;
                    }
                    tokio::time::sleep(REJECTED_BACKOFF).await;
                }
                Err(_) => tokio::time::sleep(RETRY_BACKOFF).await,
            }
        }
    }

    /// Waits until the next heartbeat is due. That is immediately if a log directory has failed, or
    /// if a stopping broker is waiting for this broker's metadata offset.
    async fn due(&self, reported: LastReported) {
        tokio::select! {
            biased;
            () = self.node.replicas.partitions.wait_for_dir_failure(reported.offline) => {}
            () = self.wait_for_stopping_broker(reported.applied) => {}
            () = tokio::time::sleep(self.interval) => {}
        }
    }

    fn to_report(&self) -> LastReported {
        let offline = self.node.replicas.partitions.offline_dirs().count();
        LastReported { offline, applied: *self.applied.borrow() }
    }

    async fn wait_for_stopping_broker(&self, reported: i64) {
        let mut applied = self.applied.clone();
        loop {
            let has_more = applied.wait_for(|applied| *applied > reported).await.is_ok();
            if has_more && self.node.cluster.image.load().cluster.brokers().any(|it| is_leaving(it))
            {
                // Leaders move in several steps: one heartbeat reports them all.
                return tokio::time::sleep(FAST_INTERVAL).await;
            }
            if applied.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// The damaged replicas, leaders first.
    fn damaged(&self) -> Vec<DamagedPartition> {
        let mut replicas = self.node.replicas.partitions.damaged();
        replicas.sort_by_cached_key(|replica| replica.leading_epoch().is_none());
        let keys = replicas.iter().take(DamagedPartition::LIMIT).map(|replica| replica.key);
        keys.map(|key| DamagedPartition { topic_id: key.topic, partition: key.partition }).collect()
    }

    async fn heartbeat(&self, want_shut_down: bool) -> HeartbeatOutcome {
        let space = self.node.replicas.partitions.space_report().await;
        let offline: Vec<_> =
            self.node.replicas.partitions.offline_dirs().map(Arc::clone).collect();
        let usage = &self.node.replicas.partitions.usage;
        let (round, tenant_usage) = usage.ledger().report();
        let request = BrokerHeartbeatRequest {
            broker_id: self.node.cluster.identity.node_id,
            broker_epoch: self.epoch.load(Ordering::Acquire),
            current_metadata_offset: *self.applied.borrow() - 1,
            want_fence: self.health.is_stalled(),
            want_shut_down,
            offline_log_dirs: offline.iter().map(|dir| dir.id).collect(),
            cordoned_log_dirs: self.cordoned(),
            full_log_dirs: space.full,
            spacious_log_dirs: space.spacious,
            tenant_usage,
            damaged_partitions: self.damaged(),
        };
        match self.node.cluster.controller.call(request).await {
            Ok(response) if response.error_code == ErrorCode::NONE => {
                self.health.count_heartbeat(self.interval);
                offline.iter().for_each(|dir| dir.set_reported());
                let (image, now_ms) =
                    (self.node.cluster.image.load(), self.node.clock.monotonic_ms());
                usage.update(&image.tenants, round, &response.tenant_usage, now_ms);
                HeartbeatOutcome::Accepted(response)
            }
            Ok(response) => {
                tracing::warn!(code = ?response.error_code, "heartbeat rejected");
                match response.error_code {
                    ErrorCode::STALE_BROKER_EPOCH => HeartbeatOutcome::Replaced,
                    _ => HeartbeatOutcome::Failed,
                }
            }
            Err(_) => HeartbeatOutcome::Failed,
        }
    }

    /// Log directories that get no new partitions, if the `metadata.version` has them (KIP-1066).
    fn cordoned(&self) -> Option<Vec<Uuid>> {
        let version = self.node.cluster.image.load().features.metadata_version_or_oldest();
        let dirs = self.node.replicas.partitions.dirs().iter();
        let cordoned = dirs.filter(|dir| dir.is_cordoned()).map(|dir| dir.id);
        version.supports_cordoned_log_dirs().then(|| cordoned.collect())
    }

    async fn wait_applied(&mut self, end_offset: i64) {
        // The publisher stops only with the process.
        let _ = self.applied.wait_for(|applied| *applied >= end_offset).await;
    }

    /// Waits until this broker has applied its unfencing. Keeps sending heartbeats, since with many
    /// partitions that may outlast the session.
    async fn wait_unfenced(&mut self) {
        let id = self.node.cluster.identity.node_id;
        let mut due = Instant::now() + self.interval;
        loop {
            let image = self.node.cluster.image.load_full();
            if image.cluster.broker(id).is_some_and(|broker| !broker.fenced) {
                return;
            }
            tokio::select! {
                biased;
                applied = self.applied.changed() => if applied.is_err() { return },
                () = sleep_until(due) => {
                    self.heartbeat(false).await;
                    due = Instant::now() + self.interval;
                }
            }
        }
    }
}

/// Whether the broker is in controlled shutdown, waiting for all others to apply the new leaders.
pub(super) fn is_leaving(broker: &BrokerImage) -> bool {
    broker.in_controlled_shutdown && !broker.fenced
}
