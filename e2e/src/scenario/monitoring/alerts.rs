//! What raises each alert of the chart in a live cluster.

use self::Cause::{Alone, Broker, Certificate, Consumer, Operator, Producer, Quorum};

/// What raises an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// A broker that does not answer, with partitions that cannot do without it, and a resource
    /// that asks for what there is not.
    Broker,
    /// A producer that waits for this broker in vain. Its alerts look back for ten minutes, and so
    /// outlast the fault.
    Producer,
    /// A quorum that has lost its majority.
    Quorum,
    /// A member of a group that commits nothing.
    Consumer,
    /// A certificate that somebody else made, ten days before its end.
    Certificate,
    /// An operator that lacks a right, or is not there. Others need it here:
    /// `chart-lifecycle` has it for itself.
    Operator,
    /// Faults of brokers without Kubernetes, in the stage `alerts`.
    Alone,
}

/// The alerts in the order of their file.
const ALERTS: &[(&str, Cause)] = &[
    ("KafkaOfflinePartitions", Broker),
    ("KafkaUnderMinIsr", Broker),
    ("KafkaUnderReplicated", Broker),
    ("KafkaUncleanElection", Alone),
    ("KafkaLogDirOffline", Alone),
    ("KafkaDiskFull", Alone),
    ("KafkaDiskFillsUp", Alone),
    ("KafkaNoActiveController", Quorum),
    ("KafkaNodeDown", Broker),
    ("KafkaNodeRestarts", Alone),
    ("KafkaMetadataBehind", Alone),
    ("KafkaProduceErrors", Producer),
    ("KafkaProduceSlow", Producer),
    ("KafkaHandlersBusy", Alone),
    ("KafkaConsumerLagGrows", Alone),
    ("KafkaConsumerStuck", Consumer),
    ("KafkaTransactionsTimeOut", Alone),
    ("KafkaClientsThrottled", Alone),
    ("KafkaResourceStalled", Broker),
    ("KafkaResourceNotReady", Broker),
    ("KafkaCertificateExpires", Certificate),
    ("KafkaOperatorFails", Operator),
    ("KafkaOperatorDown", Operator),
];

/// The alerts that one of these causes raises.
pub(super) fn of(causes: &[Cause]) -> Vec<&'static str> {
    let rows = ALERTS.iter().filter(|(_, cause)| causes.contains(cause));
    rows.map(|(alert, _)| *alert).collect()
}

#[cfg(test)]
mod tests {
    use super::super::CHART;
    use super::*;

    #[test]
    fn each_alert_of_the_chart_has_a_row() {
        let file = barnabas_testkit::repository().join(CHART).join("alerts.yaml");
        let rules = std::fs::read_to_string(file).unwrap();
        let alerts = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: "));
        let rows: Vec<&str> = ALERTS.iter().map(|(alert, _)| *alert).collect();
        assert_eq!(rows, alerts.collect::<Vec<_>>(), "left are the rows, right is the file");
    }
}
