//! The state that is reported to probes.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use barnabas_quorum::Stall;
use barnabas_runtime::Unpoisoned;
use tokio::time::Instant;

/// How late a heartbeat may be before the controller counts as lost. Longer than a failover.
const HEARTBEAT_GRACE: Duration = Duration::from_secs(5);

/// A broker's lifecycle state (Kafka: `BrokerState`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerState {
    /// Nothing is started.
    NotRunning,
    /// Loading logs and discovering the quorum.
    Starting,
    /// Registered, catching up with the metadata log.
    Recovery,
    /// Unfenced and serving.
    Running,
    /// Transferring partition leadership.
    PendingControlledShutdown,
    /// Draining connections and closing logs.
    ShuttingDown,
}

/// The node's state, for probes.
#[derive(Debug, Default)]
pub struct Health {
    state: AtomicU8,
    is_fenced: AtomicBool,
    is_fenced_in_image: AtomicBool,
    is_loading: AtomicBool,
    may_be_stale: AtomicBool,
    heartbeats: AtomicU64,
    heartbeat_due: Mutex<Option<Instant>>,
    /// The reason why the metadata is stalled, if it is.
    stall: Mutex<Option<&'static str>>,
}

impl BrokerState {
    /// The state's numeric value in Kafka.
    #[must_use]
    pub fn value(self) -> u8 {
        match self {
            Self::NotRunning => 0,
            Self::Starting => 1,
            Self::Recovery => 2,
            Self::Running => 3,
            Self::PendingControlledShutdown => 6,
            Self::ShuttingDown => 7,
        }
    }

    fn from_value(value: u8) -> Self {
        match value {
            1 => Self::Starting,
            2 => Self::Recovery,
            3 => Self::Running,
            6 => Self::PendingControlledShutdown,
            7 => Self::ShuttingDown,
            _ => Self::NotRunning,
        }
    }

    /// The readiness probe's text for this state.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::NotRunning => "not running",
            Self::Starting => "starting: loading logs and finding the quorum",
            Self::Recovery => "registered, catching up with the metadata log",
            Self::Running => "ready",
            Self::PendingControlledShutdown => "stopping: moving leaders away",
            Self::ShuttingDown => "stopping: draining connections and closing logs",
        }
    }
}

impl Health {
    /// Sets the state.
    pub fn set(&self, state: BrokerState) {
        self.state.store(state.value(), Ordering::Release);
    }

    /// The current state.
    #[must_use]
    pub fn state(&self) -> BrokerState {
        BrokerState::from_value(self.state.load(Ordering::Acquire))
    }

    /// Sets whether the controller has fenced the running broker. Returns whether that changed.
    pub fn set_fenced(&self, is_fenced: bool) -> bool {
        self.is_fenced.swap(is_fenced, Ordering::AcqRel) != is_fenced
    }

    /// Sets whether the metadata shows this broker as fenced or unregistered. This is the only
    /// signal when heartbeats do not reach the controller.
    pub fn set_fenced_in_image(&self, is_fenced: bool) {
        self.is_fenced_in_image.store(is_fenced, Ordering::Release);
    }

    /// Counts a heartbeat that the controller has accepted. The next is due after `interval`.
    pub fn count_heartbeat(&self, interval: Duration) {
        self.heartbeats.fetch_add(1, Ordering::Relaxed);
        *self.heartbeat_due.lock().unpoisoned() = Some(Instant::now() + interval);
    }

    /// Whether an active controller accepts this broker's heartbeats. The Raft state cannot tell,
    /// because it keeps the last leader until the next epoch.
    #[must_use]
    pub fn has_controller(&self) -> bool {
        let due = *self.heartbeat_due.lock().unpoisoned();
        due.is_some_and(|due| Instant::now() < due + HEARTBEAT_GRACE)
    }

    /// The number of heartbeats that the controller has accepted.
    #[must_use]
    pub fn heartbeats(&self) -> u64 {
        self.heartbeats.load(Ordering::Relaxed)
    }

    /// Sets whether the node is [`Stall::Loading`]: not ready, but not stalled either.
    pub fn set_loading(&self, is_loading: bool) {
        self.is_loading.store(is_loading, Ordering::Release);
    }

    /// Sets the reason why the node's metadata does not advance, or clears it.
    pub fn set_stall(&self, reason: Option<&'static str>) {
        *self.stall.lock().unpoisoned() = reason;
    }

    /// Whether the node's metadata does not advance.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        self.stall.lock().unpoisoned().is_some()
    }

    /// Sets whether the node may have missed leader changes.
    pub fn set_may_be_stale(&self, may_be_stale: bool) {
        self.may_be_stale.store(may_be_stale, Ordering::Release);
    }

    /// Whether another broker may have accepted records for the partitions that this one leads.
    pub(crate) fn may_be_deposed(&self) -> bool {
        self.may_be_stale.load(Ordering::Acquire) || self.is_fenced()
    }

    /// Whether clients are served.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.state() == BrokerState::Running
            && !self.is_fenced()
            && !self.is_stalled()
            && !self.is_loading()
    }

    /// The body of the readiness probe's response.
    #[must_use]
    pub fn description(&self) -> &'static str {
        if let Some(reason) = *self.stall.lock().unpoisoned() {
            return reason;
        }
        match self.state() {
            _ if self.is_loading() => Stall::Loading.description(),
            BrokerState::Running if self.is_fenced() => {
                "fenced by the controller: other brokers lead its partitions"
            }
            state => state.description(),
        }
    }

    fn is_loading(&self) -> bool {
        self.is_loading.load(Ordering::Acquire)
    }

    pub(crate) fn is_fenced(&self) -> bool {
        self.is_fenced.load(Ordering::Acquire) || self.is_fenced_in_image.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn loses_controller_while_heartbeat_is_overdue() {
        let (health, interval) = (Health::default(), Duration::from_secs(20));
        for _ in 0..2 {
            health.count_heartbeat(interval);
            tokio::time::advance(interval).await;
            assert!(health.has_controller());
            tokio::time::advance(HEARTBEAT_GRACE).await;
            assert!(!health.has_controller());
        }
    }
}
