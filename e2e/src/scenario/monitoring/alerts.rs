//! Maps each alert of the chart to the fault that triggers it.

use self::Cause::{
    Broker, Bucket, Certificate, Connect, Consumer, Damage, Link, Operator, Placement, Producer,
    Quorum, Standalone,
};

/// A fault that triggers alerts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// An unresponsive broker that partitions depend on, and an unsatisfiable resource.
    Broker,
    /// A producer blocked by the unresponsive broker. These alerts have a 10-minute window and
    /// outlast the fault.
    Producer,
    /// A quorum that has lost its majority.
    Quorum,
    /// A consumer that never commits offsets.
    Consumer,
    /// A user-provided certificate that expires in ten days.
    Certificate,
    /// Missing Connect workers, and connectors that fail or fall behind. These faults belong to
    /// `connector-errors`, because no workers run here.
    Connect,
    /// An operator that is down or lacks a permission. Tested in `chart-lifecycle`, because other
    /// scenarios share the operator here.
    Operator,
    /// Standalone broker faults, tested in the `alerts` and `cli` CI stages.
    Standalone,
    /// Lost objects and records. Only promtool tests these, on synthetic series.
    Bucket,
    /// Damaged replicas. Only promtool tests these, on synthetic series.
    Damage,
    /// Faults of a cluster link. Only promtool tests these, on synthetic series.
    Link,
    /// A majority in one rack. Only promtool tests this, on synthetic series.
    Placement,
}

/// In the same order as `alerts.yaml`.
const ALERTS: &[(&str, Cause)] = &[
    ("KafkaOfflinePartitions", Broker),
    ("KafkaUnderMinIsr", Broker),
    ("KafkaUnderReplicated", Broker),
    ("KafkaUncleanElection", Standalone),
    ("KafkaRecordsLost", Damage),
    ("KafkaRepairStalled", Damage),
    ("KafkaDamageFound", Damage),
    ("KafkaLogDirOffline", Standalone),
    ("KafkaDiskFull", Standalone),
    ("KafkaDiskNearlyFull", Standalone),
    ("KafkaDiskFillsUp", Standalone),
    ("KafkaBucketUnusable", Standalone),
    ("KafkaUploadsStalled", Standalone),
    ("KafkaBackupOverdue", Standalone),
    ("KafkaBackupUnverified", Standalone),
    ("KafkaBucketDamaged", Bucket),
    ("KafkaSweepFailing", Bucket),
    ("KafkaLogsRewound", Bucket),
    ("KafkaNoActiveController", Quorum),
    ("KafkaNodeDown", Broker),
    ("KafkaNodeRestarts", Standalone),
    ("KafkaMetadataBehind", Standalone),
    ("KafkaProduceErrors", Producer),
    ("KafkaProduceSlow", Producer),
    ("KafkaHandlersBusy", Standalone),
    ("KafkaConsumerLagGrows", Standalone),
    ("KafkaConsumerStuck", Consumer),
    ("KafkaConsumerLagUnknown", Standalone),
    ("KafkaDeadLettersBlocked", Standalone),
    ("KafkaTransactionsTimeOut", Standalone),
    ("KafkaClientsThrottled", Standalone),
    ("KafkaTenantNearLimit", Standalone),
    ("KafkaConnectWorkersDown", Connect),
    ("KafkaConnectorFailed", Connect),
    ("KafkaConnectorLagGrows", Connect),
    ("KafkaMirrorAtRisk", Connect),
    ("KafkaLinkAtRisk", Link),
    ("KafkaLinkLagging", Link),
    ("KafkaLinkLateWrites", Link),
    ("KafkaResourceStalled", Broker),
    ("KafkaResourceNotReady", Broker),
    ("KafkaRackLossNotTolerated", Placement),
    ("KafkaCertificateExpires", Certificate),
    ("KafkaOperatorFails", Operator),
    ("KafkaOperatorDown", Operator),
];

/// Returns the alerts that any of `causes` triggers.
pub(super) fn triggered_by(causes: &[Cause]) -> Vec<&'static str> {
    let rows = ALERTS.iter().filter(|(_, cause)| causes.contains(cause));
    rows.map(|(alert, _)| *alert).collect()
}

#[cfg(test)]
mod tests {
    use super::super::CHART;
    use super::*;

    #[test]
    fn covers_every_chart_alert() {
        let file = barnabas_testkit::repository().join(CHART).join("alerts.yaml");
        let rules = std::fs::read_to_string(file).unwrap();
        let alerts = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: "));
        let rows: Vec<&str> = ALERTS.iter().map(|(alert, _)| *alert).collect();
        assert_eq!(
            rows,
            alerts.collect::<Vec<_>>(),
            "ALERTS (left) differs from alerts.yaml (right)"
        );
    }
}
