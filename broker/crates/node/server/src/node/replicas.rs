//! A node's data plane.

use std::sync::{Arc, Mutex};

use barnabas_metadata::Image;
use barnabas_partitions::Partitions;
use barnabas_partitions::follower::{Fetchers, ReplicaSettings, Throttles};
use barnabas_replication::{BrokerEpoch, BrokerRestarts, NodeId};
use barnabas_runtime::{Clock, Unpoisoned, machine};
use tokio::sync::Semaphore;

use crate::fetch_sessions::FetchSessions;

/// Local partition replicas and their replication state.
#[derive(Debug)]
pub struct ReplicaManager {
    /// The partitions that this broker holds.
    pub partitions: Arc<Partitions>,
    /// Incremental fetch sessions. Locked to open, find or close one, but not to use it.
    pub sessions: Mutex<FetchSessions>,
    /// One permit for each connection that may have an implicit fetch session.
    pub implicit_sessions: Arc<Semaphore>,
    /// Replica fetchers and their partitions.
    pub fetchers: Fetchers,
    /// Replication throttles.
    pub throttles: Throttles,
    /// Replication settings.
    pub replication: ReplicaSettings,
    restarts: Mutex<BrokerRestarts>,
}

impl ReplicaManager {
    pub(super) fn new(
        partitions: Arc<Partitions>,
        replication: ReplicaSettings,
        fetch_session_slots: usize,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            partitions,
            sessions: Mutex::new(FetchSessions::new(fetch_session_slots, machine::random())),
            implicit_sessions: Arc::new(Semaphore::new(
                fetch_session_slots.min(Semaphore::MAX_PERMITS),
            )),
            fetchers: Fetchers::new(&replication),
            throttles: Throttles::new(clock),
            replication,
            restarts: Mutex::default(),
        }
    }

    /// Records the broker epochs of an image.
    pub(super) fn observe_restarts(&self, image: &Image, now_ms: i64) {
        let mut restarts = self.restarts.lock().unpoisoned();
        for broker in image.cluster.brokers() {
            restarts.observe(NodeId(broker.id), BrokerEpoch(broker.epoch), now_ms);
        }
    }

    /// See [`BrokerRestarts::is_recent`].
    pub(crate) fn has_just_restarted(&self, node: NodeId, now_ms: i64) -> bool {
        self.restarts.lock().unpoisoned().is_recent(node, now_ms)
    }
}
