//! `kafka.server:type=ReplicaManager` and `kafka.server:type=ReplicaFetcherManager`.

use prometheus::{IntCounter, IntGauge, Opts, Registry};

use crate::register::register;

/// Replication metrics.
#[derive(Debug)]
pub struct ReplicaMetrics {
    /// `IsrExpandsPerSec`: replicas joined an ISR led here.
    pub isr_expands: IntCounter,
    /// `IsrShrinksPerSec`: replicas left an ISR led here.
    pub isr_shrinks: IntCounter,
    /// `FailedIsrUpdatesPerSec`.
    pub failed_isr_updates: IntCounter,
    /// `MaxLag`: records that the slowest in-sync follower of a partition led here is behind.
    pub max_lag: IntGauge,
    /// `FailedPartitionsCount`: partitions that this follower stopped fetching after an error.
    pub failed_partitions: IntGauge,
    /// `ReplicationBytesInPerSec`.
    pub bytes_in: IntCounter,
    /// `ReplicationBytesOutPerSec`.
    pub bytes_out: IntCounter,
    /// `ReassignmentBytesInPerSec`: replication traffic to local replicas added by a reassignment.
    pub reassigned_in: IntCounter,
    /// `ReassignmentBytesOutPerSec`: replication traffic to remote replicas added by a
    /// reassignment.
    pub reassigned_out: IntCounter,
    /// `BuildRemoteLogAuxStateRequestsPerSec`.
    pub bootstraps: IntCounter,
    /// `BuildRemoteLogAuxStateErrorsPerSec`.
    pub bootstrap_errors: IntCounter,
}

impl ReplicaMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let counter = |name: &str, help: &str| {
            let name = format!("kafka_server_{name}_total");
            register(registry, IntCounter::with_opts(Opts::new(name, help)))
        };
        let gauge = |name: &str, help: &str| {
            let name = format!("kafka_server_{name}");
            register(registry, IntGauge::with_opts(Opts::new(name, help)))
        };
        Self {
            isr_expands: counter("replicamanager_isrexpands", "Replicas that joined an ISR."),
            isr_shrinks: counter("replicamanager_isrshrinks", "Replicas that left an ISR."),
            failed_isr_updates: counter("replicamanager_failedisrupdates", "Failed ISR updates."),
            max_lag: gauge(
                "replicafetchermanager_maxlag",
                "Maximum lag of any in-sync follower, in records.",
            ),
            failed_partitions: gauge(
                "replicafetchermanager_failedpartitionscount",
                "Partitions that this follower stopped fetching after an error.",
            ),
            bytes_in: counter(
                "brokertopicmetrics_replicationbytesin",
                "Bytes that this follower appended.",
            ),
            bytes_out: counter(
                "brokertopicmetrics_replicationbytesout",
                "Bytes that followers fetched.",
            ),
            reassigned_in: counter(
                "brokertopicmetrics_reassignmentbytesin",
                "Bytes appended to local replicas added by a reassignment.",
            ),
            reassigned_out: counter(
                "brokertopicmetrics_reassignmentbytesout",
                "Bytes fetched by remote replicas added by a reassignment.",
            ),
            bootstraps: counter(
                "brokertopicmetrics_buildremotelogauxstaterequests",
                "Attempts of this follower to start from tiered storage.",
            ),
            bootstrap_errors: counter(
                "brokertopicmetrics_buildremotelogauxstateerrors",
                "Failed attempts of this follower to start from tiered storage.",
            ),
        }
    }
}
