//! Registration and heartbeats.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use barnabas_client::Credentials;
use barnabas_metadata::image::BrokerImage;
use barnabas_runtime::machine;
use barnabas_wire::api::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout};

use super::{LifecycleError, Registration};
use crate::http::{BrokerState, Health};
use crate::node::Node;

/// Pause after an attempt that failed because no controller is active yet.
const RETRY: Duration = Duration::from_millis(5);
/// Pause after a refusal that another attempt may not meet.
const REFUSED_RETRY: Duration = Duration::from_millis(100);
/// Pause between heartbeats of a broker that waits to be unfenced, or to be let go.
const SOON: Duration = Duration::from_millis(10);
/// How long a broker that wants to leave tries to reach a controller. A fail-over of the controller
/// takes less. When a whole cluster is stopped at once, there may be no controller any more.
const UNHEARD: Duration = Duration::from_secs(5);

/// What came of a heartbeat.
enum Beat {
    Heard(BrokerHeartbeatResponse),
    /// Another process is registered under this id, or none.
    Replaced,
    /// Nobody answered, or with something else.
    Unanswered,
}

impl Beat {
    /// Whether the controller said so; no if it said nothing.
    fn is(&self, what: impl FnOnce(&BrokerHeartbeatResponse) -> bool) -> bool {
        matches!(self, Self::Heard(response) if what(response))
    }
}

/// What a heartbeat has tried to say.
#[derive(Clone, Copy, Debug)]
struct LastReported {
    /// Failed log directories.
    offline: usize,
    /// The end of what was applied.
    applied: i64,
}

#[derive(Debug)]
pub(super) struct Beats {
    pub(super) node: Arc<Node>,
    pub(super) applied: watch::Receiver<i64>,
    pub(super) interval: Duration,
    pub(super) epoch: Arc<AtomicI64>,
    pub(super) health: Arc<Health>,
}

impl Beats {
    /// Registers, catches up, and registers which placement of groups its logs show, if they do.
    pub(super) async fn join(
        &mut self,
        registration: &Registration,
        limit: Duration,
    ) -> Result<(), LifecycleError> {
        let incarnation = Uuid(machine::random());
        let epoch = self.register(registration.request(incarnation, 0), limit).await?;
        self.epoch.store(epoch, Ordering::Release);
        self.health.set(BrokerState::Recovery);
        self.wait_applied(epoch + 1).await;
        self.node.cluster.broker_epoch.send_replace(epoch);
        // Only now does the image have everything that the log had when this broker started.
        self.node.replicas.partitions.set_started();
        // First: the next step writes checkpoints, whose absence proves that a directory was wiped.
        super::assign::report_lost(&self.node, &self.epoch).await;
        self.node.replicas.partitions.remove_strays().await;
        let level = self
            .node
            .coordinators
            .groups
            .placement_level(&self.node.cluster.image.load_full())
            .await;
        if level > 0 {
            self.register(registration.request(incarnation, level), limit).await?;
        }
        Ok(())
    }

    /// Has the broker unfenced.
    pub(super) async fn enter(&mut self) {
        super::assign::report_lost(&self.node, &self.epoch).await;
        while !self.beat(false).await.is(|response| !response.is_fenced) {
            tokio::time::sleep(if self.health.is_stalled() { self.interval } else { SOON }).await;
        }
        self.wait_unfenced().await;
        self.health.set(BrokerState::Running);
    }

    /// Heartbeats until the broker leaves.
    pub(super) async fn run(self, mut leaving: oneshot::Receiver<oneshot::Sender<()>>) {
        let mut reported = LastReported { offline: 0, applied: *self.applied.borrow() };
        loop {
            tokio::select! {
                biased;
                () = self.due(reported) => {
                    reported = self.to_report();
                    let is_fenced = match self.beat(false).await {
                        Beat::Heard(response) => response.is_fenced,
                        // An unregistered broker leads nothing.
                        Beat::Replaced => true,
                        Beat::Unanswered => continue,
                    };
                    if self.health.set_fenced(is_fenced) {
                        tracing::warn!(is_fenced, "the controller changed this broker's fencing");
                    }
                }
                reply = &mut leaving => {
                    let Ok(reply) = reply else { return };
                    self.leave().await;
                    // The caller may have given up.
                    let _ = reply.send(());
                    return;
                }
            }
        }
    }

    /// Asks until the broker may stop, or there is nobody to ask.
    async fn leave(&self) {
        loop {
            match timeout(UNHEARD, self.beat(true)).await {
                Ok(Beat::Heard(response)) if response.should_shut_down => return,
                // Another process registered under this id: no leadership is left to hand over.
                Ok(Beat::Replaced) => return,
                Ok(Beat::Heard(_) | Beat::Unanswered) => tokio::time::sleep(SOON).await,
                Err(_) => return tracing::warn!("leaves without a controller that knows"),
            }
        }
    }

    /// Returns the broker epoch. A node that has no token yet gets more time: controllers do not
    /// let it in.
    async fn register(
        &self,
        request: BrokerRegistrationRequest,
        limit: Duration,
    ) -> Result<i64, LifecycleError> {
        let mut refusal = String::from("no controller is active");
        loop {
            let login = self.node.security.sasl.to_controllers.as_ref();
            let had_none = login.is_some_and(Credentials::are_awaited);
            let asked = self.ask_to_register(request.clone(), &mut refusal);
            let registered = timeout(limit, asked).await;
            if let Ok(epoch) = registered {
                return Ok(epoch);
            }
            if !had_none {
                return Err(LifecycleError::Registration(refusal));
            }
        }
    }

    async fn ask_to_register(
        &self,
        request: BrokerRegistrationRequest,
        refusal: &mut String,
    ) -> i64 {
        loop {
            match self.node.cluster.controller.ask(request.clone()).await {
                Ok(response) if response.error_code == ErrorCode::NONE => {
                    return response.broker_epoch;
                }
                Ok(response) => {
                    let reason = format!("the controller answered {:?}", response.error_code);
                    if *refusal != reason {
                        // Once: a restarted broker is refused until its earlier session ends.
                        tracing::warn!(code = ?response.error_code, "registration refused");
                        *refusal = reason;
                    }
                    tokio::time::sleep(REFUSED_RETRY).await;
                }
                Err(_) => tokio::time::sleep(RETRY).await,
            }
        }
    }

    /// Waits until the next heartbeat is due. One is due at once when a log directory has failed,
    /// or when another broker that wants to stop waits for the metadata that was applied here.
    async fn due(&self, reported: LastReported) {
        tokio::select! {
            biased;
            () = self.node.replicas.partitions.more_offline(reported.offline) => {}
            () = self.awaited(reported.applied) => {}
            () = tokio::time::sleep(self.interval) => {}
        }
    }

    fn to_report(&self) -> LastReported {
        let offline = self.node.replicas.partitions.offline_dirs().count();
        LastReported { offline, applied: *self.applied.borrow() }
    }

    async fn awaited(&self, reported: i64) {
        let mut applied = self.applied.clone();
        loop {
            let has_more = applied.wait_for(|applied| *applied > reported).await.is_ok();
            if has_more
                && self.node.cluster.image.load().cluster.brokers().any(|one| is_leaving(one))
            {
                // Leaders move in several steps: one heartbeat reports them all.
                return tokio::time::sleep(SOON).await;
            }
            if applied.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    async fn beat(&self, want_shut_down: bool) -> Beat {
        let space = self.node.replicas.partitions.space_report().await;
        let offline: Vec<_> =
            self.node.replicas.partitions.offline_dirs().map(Arc::clone).collect();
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
        };
        match self.node.cluster.controller.ask(request).await {
            Ok(response) if response.error_code == ErrorCode::NONE => {
                self.health.count_heartbeat();
                offline.iter().for_each(|dir| dir.set_reported());
                Beat::Heard(response)
            }
            Ok(response) => {
                tracing::warn!(code = ?response.error_code, "heartbeat refused");
                match response.error_code {
                    ErrorCode::STALE_BROKER_EPOCH => Beat::Replaced,
                    _ => Beat::Unanswered,
                }
            }
            Err(_) => Beat::Unanswered,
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
        // The publisher ends with the process only.
        let _ = self.applied.wait_for(|applied| *applied >= end_offset).await;
    }

    /// The unfencing is committed; now this broker has to apply it, and so to lead. With many
    /// partitions that may take longer than its session.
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
                    self.beat(false).await;
                    due = Instant::now() + self.interval;
                }
            }
        }
    }
}

/// Whether the broker is in a controlled shutdown: it stops when all others know the new leaders.
pub(super) fn is_leaving(broker: &BrokerImage) -> bool {
    broker.in_controlled_shutdown && !broker.fenced
}
