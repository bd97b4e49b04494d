//! `kafka.controller` metrics.

use barnabas_metadata::image::LeaderRecoveryState;
use barnabas_metadata::record::MetadataRecord;
use prometheus::{IntCounter, IntGauge, Opts, Registry};

use crate::quorum::QuorumMetrics;
use crate::register::register;

/// Metrics updated by the active controller.
#[derive(Clone, Debug)]
pub struct ControllerMetrics {
    /// `ActiveControllerCount`: 1 on the node that leads the quorum.
    pub active: IntGauge,
    /// `UncleanLeaderElectionsPerSec`: leaders elected that may lack acknowledged records.
    pub unclean_elections: IntCounter,
    /// `ElectionFromEligibleLeaderReplicasPerSec`: leaders elected that were not in sync, and have
    /// all acknowledged records nevertheless (KIP-966).
    pub eligible_elections: IntCounter,
    /// Quorum metrics, which nodes other than the active controller also report.
    pub quorum: QuorumMetrics,
}

impl ControllerMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let opts = |name: &str, help: &str| Opts::new(format!("kafka_controller_{name}"), help);
        let active = opts(
            "kafkacontroller_activecontrollercount",
            "1 if this node is the active controller.",
        );
        let unclean = opts(
            "controllerstats_uncleanleaderelections_total",
            "Unclean leader elections by this controller, which may lose acknowledged records.",
        );
        let eligible = opts(
            "controllerstats_electionfromeligibleleaderreplicas_total",
            "Leader elections by this controller from eligible leader replicas (no data loss).",
        );
        Self {
            active: register(registry, IntGauge::with_opts(active)),
            unclean_elections: register(registry, IntCounter::with_opts(unclean)),
            eligible_elections: register(registry, IntCounter::with_opts(eligible)),
            quorum: QuorumMetrics::new(registry),
        }
    }
}

/// Counts the unclean leader elections in `records`.
#[must_use]
pub fn unclean_elections(records: &[MetadataRecord]) -> u64 {
    let recovering = LeaderRecoveryState::Recovering.value();
    let unclean = records.iter().filter(|record| {
        matches!(record, MetadataRecord::PartitionChange(change)
            if change.leader_recovery_state == recovering)
    });
    unclean.count() as u64
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::record::PartitionChangeRecord;

    use super::*;

    #[test]
    fn counts_only_unclean_elections() {
        let elected = |leader_recovery_state| {
            let change = PartitionChangeRecord { leader: 2, ..PartitionChangeRecord::default() };
            MetadataRecord::from(PartitionChangeRecord { leader_recovery_state, ..change })
        };
        let clean = PartitionChangeRecord { leader: 2, ..PartitionChangeRecord::default() };
        assert_eq!(unclean_elections(&[clean.into(), elected(0), elected(1)]), 1);
    }
}
