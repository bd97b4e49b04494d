//! Free space and damage in the log directories of brokers, as their heartbeats report it.
//!
//! The reports are not metadata: a new active controller gets them with the next heartbeats. A
//! broker that reports nothing, such as an older one, is neither full nor known to have space.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::image::{ClusterImage, PartitionImage};
use barnabas_wire::Uuid;
use barnabas_wire::api::broker_heartbeat::{BrokerHeartbeatRequest, DamagedPartition};

/// Maximum number of directories kept from each list in a heartbeat.
const DIRS_MAX: usize = 1_024;

/// The latest report of each broker.
#[derive(Debug, Default)]
pub(crate) struct SpaceReports {
    brokers: BTreeMap<i32, Report>,
}

#[derive(Debug)]
struct Report {
    broker_epoch: i64,
    received_ms: u64,
    /// Each full directory, with the time since which it has been continuously reported as full.
    full_since_ms: BTreeMap<Uuid, u64>,
    spacious: BTreeSet<Uuid>,
    damaged: BTreeSet<(Uuid, i32)>,
}

impl SpaceReports {
    /// Stores the report from a registered broker's heartbeat.
    pub(crate) fn record(&mut self, now_ms: u64, request: &BrokerHeartbeatRequest) {
        let earlier = self.brokers.remove(&request.broker_id);
        let earlier = earlier.filter(|report| report.broker_epoch == request.broker_epoch);
        let since = |dir: &Uuid| {
            let since_ms = earlier.as_ref().and_then(|report| report.full_since_ms.get(dir));
            (*dir, since_ms.copied().unwrap_or(now_ms))
        };
        let damaged = request.damaged_partitions.iter().take(DamagedPartition::LIMIT);
        let report = Report {
            damaged: damaged.map(|it| (it.topic_id, it.partition)).collect(),
            broker_epoch: request.broker_epoch,
            received_ms: now_ms,
            full_since_ms: request.full_log_dirs.iter().take(DIRS_MAX).map(since).collect(),
            spacious: request.spacious_log_dirs.iter().take(DIRS_MAX).copied().collect(),
        };
        self.brokers.insert(request.broker_id, report);
    }

    /// Drops the reports of processes that are no longer registered.
    pub(crate) fn retain_registered(&mut self, cluster: &ClusterImage) {
        self.brokers.retain(|id, report| {
            cluster.broker(*id).is_some_and(|broker| broker.epoch == report.broker_epoch)
        });
    }

    /// Whether the broker's replica has known damage; `None` before its first report.
    pub(crate) fn is_damaged(&self, partition: (Uuid, i32), broker: i32) -> Option<bool> {
        Some(self.brokers.get(&broker)?.damaged.contains(&partition))
    }

    /// When the directory of the broker's replica became full, if it is full.
    pub(crate) fn full_since_ms(&self, partition: &PartitionImage, broker: i32) -> Option<u64> {
        let report = self.brokers.get(&broker)?;
        match assigned_directory(partition, broker) {
            Some(dir) => report.full_since_ms.get(&dir).copied(),
            None if report.spacious.is_empty() => report.full_since_ms.values().max().copied(),
            None => None,
        }
    }

    /// When the directory of the broker's replica was last reported, if it had ample space then.
    pub(crate) fn spacious_at_ms(&self, partition: &PartitionImage, broker: i32) -> Option<u64> {
        let report = self.brokers.get(&broker)?;
        let is_spacious = match assigned_directory(partition, broker) {
            Some(dir) => report.spacious.contains(&dir),
            None => report.full_since_ms.is_empty() && !report.spacious.is_empty(),
        };
        is_spacious.then_some(report.received_ms)
    }
}

/// The replica's directory, which is unknown before `metadata.version` 3.7-IV2. A broker is then
/// treated as full, or as having space, only if its reports do not conflict.
fn assigned_directory(partition: &PartitionImage, broker: i32) -> Option<Uuid> {
    partition.directory(broker).filter(|dir| !dir.is_reserved_dir())
}
