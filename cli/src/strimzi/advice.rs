//! What people can do about fields of Strimzi that nothing is made of. Pure.

/// Ends of paths, each with what to say about such a field. The first one counts. A `*` stands for
/// all names in one place, and an empty text for what is said about the fields within.
const ADVICE: &[(&str, &str)] = &[
    ("metadata.labels", LABELS),
    ("metadata.annotations", LABELS),
    // Of a Kafka.
    ("kafka.version", "left out: releases of Barnabas have versions of their own"),
    ("kafka.metadataVersion", "left out: the brokers choose it"),
    ("kafka.image", "left out: it is an image of Strimzi"),
    ("kafka.replicas", "left out: the KafkaNodePools have it"),
    ("kafka.storage", "left out: the KafkaNodePools have it"),
    ("kafka.brokerRackInitImage", "left out: the operator reads the zones of nodes"),
    ("kafka.rack", "left out: set `rack` of each node pool"),
    ("kafka.authorization", "left out: only the `acls` of KafkaUsers count"),
    ("kafka.quotas", "left out: set `defaultUserQuotas`, or `quotas` of each KafkaUser"),
    ("kafka.tieredStorage", "left out: all records stay on the disks of the brokers"),
    ("kafka.metricsConfig", "left out: metrics are always there, at port 8080 of the pods"),
    ("jmxOptions", "left out: there is no JMX. Metrics are at port 8080 of the pods"),
    ("kafka.logging", "left out: `kafka-configs.sh` changes log levels while a broker runs"),
    ("livenessProbe", "left out: the operator sets the probes"),
    ("readinessProbe", "left out: the operator sets the probes"),
    ("jvmOptions", "left out: there is no JVM. Check whether `resources` can be smaller"),
    (
        "spec.entityOperator",
        "left out: the operator has no such part. Other namespaces need a KafkaTenant, and Secrets \
         have the names of their KafkaUsers",
    ),
    ("spec.cruiseControl", "left out: to move replicas, drain a broker or place topics"),
    ("spec.kafkaExporter", "left out: the metrics of the brokers have the lag of groups"),
    ("spec.clusterCa", AUTHORITIES),
    ("spec.clientsCa", AUTHORITIES),
    ("spec.maintenanceTimeWindows", "left out: no broker restarts for a certificate"),
    ("spec.zookeeper", "left out: there is no ZooKeeper. Controllers have its place"),
    ("spec.jmxTrans", "left out: there is no JMX. Metrics are at port 8080 of the pods"),
    // Of its listeners.
    ("listeners.authentication", "left out: clients log in as KafkaUsers"),
    (
        "configuration.brokerCertChainAndKey",
        "left out: set `certificate` to a Secret with tls.crt and tls.key",
    ),
    ("configuration.parentRefs", "left out: set `gateway` to NAMESPACE/NAME"),
    (
        "configuration.*",
        "left out: the operator chooses addresses. `kubectl annotate` sets options of the Services",
    ),
    // Of node pools.
    ("storage.volumes", ""),
    ("storage.*", "left out: the StorageClass decides about disks"),
    ("volumes.*", "left out: the StorageClass decides about disks"),
    ("template.pod", ""),
    ("template.pod.imagePullSecrets", "left out: set `imagePullSecrets` of the KafkaCluster"),
    ("template.pod.*", "left out: a `template` of Barnabas has no such field"),
    ("template.*", "left out: it is about an object that only Strimzi makes"),
    // Of KafkaUsers.
    ("authentication.validityDays", "left out: the operator renews certificates in time"),
    ("authentication.renewalDays", "left out: the operator renews certificates in time"),
];
const LABELS: &str = "left out, since some may be of tools such as Helm: add your own again";
const AUTHORITIES: &str = "left out: the operator makes authorities. `authority` names your own";

/// What to say about a field, such as `spec.kafka.listeners[0].tls`.
pub(super) fn advice(path: &str) -> Option<&'static str> {
    let plain: String = path.split(['[', ']']).step_by(2).collect();
    let parent = plain.rsplit_once('.').map(|(parent, _)| format!("{parent}.*"));
    let paths = [plain, parent.unwrap_or_default()];
    let found = ADVICE.iter().find(|(end, _)| paths.iter().any(|path| ends_with(path, end)));
    found.map(|(_, text)| *text).filter(|text| !text.is_empty())
}

/// Whether the last names of a path are these.
fn ends_with(path: &str, end: &str) -> bool {
    path.strip_suffix(end).is_some_and(|before| before.is_empty() || before.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_known_wherever_they_stand() {
        let known = |path: &str| advice(path).unwrap_or_default();
        assert!(known("spec.jvmOptions").contains("no JVM"));
        assert!(known("spec.kafka.jvmOptions").contains("no JVM"));
        assert!(known("spec.kafka.listeners[2].configuration.bootstrap").contains("addresses"));
        assert!(known("spec.storage.volumes[0].selector").contains("StorageClass"));
        assert!(known("spec.template.pod.hostAliases").contains("template"));
        assert!(known("spec.template.podSet").contains("only Strimzi"));
        for path in ["", "spec", "spec.kafka", "spec.template.pod", "spec.storage.volumes[0]"] {
            assert_eq!(advice(path), None, "{path}");
        }
    }
}
