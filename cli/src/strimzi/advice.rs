//! Hints for Strimzi fields that are not converted. No I/O.

/// Path suffixes and their hints. The first match wins. `*` matches any one field name, and an
/// empty hint defers to the nested fields.
const ADVICE: &[(&str, &str)] = &[
    ("metadata.labels", LABELS),
    ("metadata.annotations", LABELS),
    // Kafka fields.
    ("kafka.version", "left out: Barnabas has its own release versions"),
    ("kafka.metadataVersion", "left out: set `metadataVersion` to raise it after an upgrade"),
    ("kafka.image", "left out: Strimzi images cannot run Barnabas"),
    ("kafka.replicas", "left out: taken from the KafkaNodePools"),
    ("kafka.storage", "left out: taken from the KafkaNodePools"),
    ("kafka.brokerRackInitImage", "left out: the operator reads the zones of nodes"),
    ("kafka.rack", "left out: set `rack` of each node pool"),
    ("kafka.authorization", "left out: only the `acls` of KafkaUsers apply"),
    ("kafka.quotas", "left out: set `defaultUserQuotas`, or `quotas` of each KafkaUser"),
    ("kafka.tieredStorage", "left out: no bucket was recognized. Set `tieredStorage`"),
    ("kafka.metricsConfig", "left out: pods always serve metrics on port 8080"),
    ("jmxOptions", "left out: there is no JMX. Metrics are at port 8080 of the pods"),
    ("kafka.logging", "left out: `kafka-configs.sh` changes log levels while a broker runs"),
    ("livenessProbe", "left out: the operator sets the probes"),
    ("readinessProbe", "left out: the operator sets the probes"),
    ("jvmOptions", "left out: there is no JVM. Check whether `resources` can be smaller"),
    (
        "spec.entityOperator",
        "left out: there is no separate entity operator. Other namespaces need a KafkaTenant, \
         and Secrets are named after their KafkaUsers",
    ),
    ("spec.cruiseControl", BALANCING),
    ("spec.kafkaExporter", "left out: broker metrics include consumer group lag"),
    ("spec.clusterCa", CA),
    ("spec.clientsCa", CA),
    (
        "spec.maintenanceTimeWindows",
        "left out: certificate renewal does not restart brokers. To schedule restarts and replica \
         moves, set `maintenance.windows`",
    ),
    ("spec.zookeeper", "left out: controllers replace ZooKeeper"),
    ("spec.jmxTrans", "left out: there is no JMX. Metrics are at port 8080 of the pods"),
    // Listener fields.
    ("listeners.authentication", "left out: clients authenticate as KafkaUsers"),
    (
        "configuration.brokerCertChainAndKey",
        "left out: set `certificate` to a Secret with tls.crt and tls.key",
    ),
    ("configuration.parentRefs", "left out: set `gateway` to NAMESPACE/NAME"),
    (
        "configuration.*",
        "left out: for addresses and Services, see `advertisedHost` and `annotations`",
    ),
    // Node pool fields.
    ("storage.volumes", ""),
    ("storage.*", "left out: configure volumes in the StorageClass"),
    ("volumes.*", "left out: configure volumes in the StorageClass"),
    ("template.pod", ""),
    ("template.pod.imagePullSecrets", "left out: set `imagePullSecrets` of the KafkaCluster"),
    ("template.pod.*", "left out: the Barnabas pod `template` has no such field"),
    ("template.*", "left out: applies to an object that only Strimzi creates"),
    // KafkaUser fields.
    ("authentication.validityDays", "left out: the operator renews certificates automatically"),
    ("authentication.renewalDays", "left out: the operator renews certificates automatically"),
];
/// Hints for KafkaConnect, KafkaConnector and KafkaMirrorMaker2, which precede [`ADVICE`].
const CONNECT_ADVICE: &[(&str, &str)] = &[
    ("spec.version", "left out: the operator chooses the image. `image` needs Kafka 4.2 or later"),
    ("spec.image", "left out: workers run Apache Kafka's image. List additions in `plugins`"),
    ("jvmOptions", "left out: the heap is 70 % of the memory. List other options in `jvmOptions`"),
    ("jmxOptions", WORKER_METRICS),
    ("metricsConfig", WORKER_METRICS),
    ("spec.logging", "left out: set `logLevel`, which applies to all loggers"),
    ("spec.tracing", "left out: add tracing interceptors as a plugin, and set them in `config`"),
    ("spec.rack", WORKER_RACK),
    ("spec.clientRackInitImage", WORKER_RACK),
    ("externalConfiguration.env", WORKER_ENV),
    ("connectContainer.env", WORKER_ENV),
    ("externalConfiguration.volumes", WORKER_VOLUMES),
    ("connectContainer.volumeMounts", WORKER_VOLUMES),
    ("template.pod.volumes", WORKER_VOLUMES),
    ("template.connectContainer", ""),
    ("connectContainer.*", "left out: the operator configures the container"),
    ("template.serviceAccount", "left out: set `serviceAccountAnnotations` if needed"),
    ("artifacts.pullPolicy", "left out: set `imagePullPolicy`, which applies to all images"),
    ("autoRestart.maxRestarts", "left out: restarts are unlimited, unless `autoRestart` is false"),
    ("sourceConnector.autoRestart", MIRROR_RESTARTS),
    ("checkpointConnector.autoRestart", MIRROR_RESTARTS),
    ("sourceConnector.version", MIRROR_VERSION),
    ("checkpointConnector.version", MIRROR_VERSION),
    ("checkpointConnector.tasksMax", "left out: the operator sets it"),
    ("heartbeatConnector", "left out: monitor `status.lag` of the KafkaMirror instead"),
    ("listOffsets", OFFSETS),
    ("alterOffsets", OFFSETS),
];
const WORKER_METRICS: &str =
    "left out: the operator exports the state and lag of connectors. For JMX, set `metrics`";
const WORKER_RACK: &str = "left out: workers read from partition leaders. To spread the pods, set \
    `template.topologySpreadConstraints`";
const WORKER_ENV: &str = "left out, but references in connector configs are converted. If a plugin \
    reads a variable itself, add it to `template.env`";
const WORKER_VOLUMES: &str = "left out, but references in connector configs are converted. If a \
    plugin finds a file itself, set its config with `${secretFile:NAME:KEY}` instead";
const MIRROR_RESTARTS: &str = "left out: a KafkaMirror always restarts failed tasks";
const MIRROR_VERSION: &str = "left out: MirrorMaker has the version of the worker image";
const OFFSETS: &str = "left out: use `barnabas connector offsets` and `reset-offsets`";
pub(super) const BALANCING: &str = "left out: the operator proposes rebalances. To run them, set \
    `balancing.mode: Auto` in the KafkaCluster";
const LABELS: &str = "left out, since some may belong to tools such as Helm: add your own again";
const CA: &str = "left out: the operator generates the CAs. Set `caSecretName` to use your own";

/// Returns the hint for a field path such as `spec.kafka.listeners[0].tls`.
pub(super) fn advice(path: &str, is_connect: bool) -> Option<&'static str> {
    let plain: String = path.split(['[', ']']).step_by(2).collect();
    let parent = plain.rsplit_once('.').map(|(parent, _)| format!("{parent}.*"));
    let paths = [plain, parent.unwrap_or_default()];
    let mut hints = CONNECT_ADVICE.iter().filter(|_| is_connect).chain(ADVICE);
    let found = hints.find(|(end, _)| paths.iter().any(|path| ends_with(path, end)));
    found.map(|(_, text)| *text).filter(|text| !text.is_empty())
}

/// Whether `path` ends with the complete segments of `end`.
fn ends_with(path: &str, end: &str) -> bool {
    path.strip_suffix(end).is_some_and(|before| before.is_empty() || before.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_fields_at_any_depth() {
        let hint = |path: &str| advice(path, false).unwrap_or_default();
        assert!(hint("spec.jvmOptions").contains("no JVM"));
        assert!(hint("spec.kafka.jvmOptions").contains("no JVM"));
        assert!(hint("spec.kafka.listeners[2].configuration.bootstrap").contains("addresses"));
        assert!(hint("spec.storage.volumes[0].selector").contains("StorageClass"));
        assert!(hint("spec.template.pod.hostAliases").contains("template"));
        assert!(hint("spec.template.podSet").contains("only Strimzi"));
        for path in ["", "spec", "spec.kafka", "spec.template.pod", "spec.storage.volumes[0]"] {
            assert_eq!(advice(path, false), None, "{path}");
        }
    }
}
