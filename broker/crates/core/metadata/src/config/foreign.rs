//! Configs of older Kafka releases and other distributions that may appear in a properties file.

/// Broker configs that Apache Kafka had before 4.0, except those covered by [`PREFIXES`].
const BEFORE_4: &[&str] = &[
    "advertised.host.name",
    "advertised.port",
    "auto.include.jmx.reporter",
    "broker.id.generation.enable",
    "control.plane.listener.name",
    "controlled.shutdown.max.retries",
    "controlled.shutdown.retry.backoff.ms",
    "delegation.token.master.key",
    "eligible.leader.replicas.enable",
    "group.coordinator.new.enable",
    "group.share.enable",
    "group.share.max.groups",
    "host.name",
    "inter.broker.protocol.version",
    "leader.imbalance.per.broker.percentage",
    "log.message.downconversion.enable",
    "log.message.format.version",
    "log.message.timestamp.difference.max.ms",
    "offsets.commit.required.acks",
    "port",
    "quota.consumer.default",
    "quota.producer.default",
    "reserved.broker.max.id",
    "unstable.metadata.versions.enable",
];

const DROPPED: &str = "Apache Kafka dropped it before 4.0";

/// Ignored name prefixes, each with its reason.
const PREFIXES: &[(&str, &str)] = &[
    ("confluent.", "it belongs to Confluent Platform"),
    ("password.encoder.", DROPPED),
    ("zookeeper.", DROPPED),
];

/// Returns the reason that an undefined broker config can be safely ignored, or `None` if the name
/// is not recognized, for example a typo.
#[must_use]
pub fn foreign_config_reason(name: &str) -> Option<&'static str> {
    if name == "cluster.id" {
        return Some("the cluster id is taken from the log directories or from --cluster-id");
    }
    if BEFORE_4.contains(&name) {
        return Some(DROPPED);
    }
    let family = PREFIXES.iter().find(|(prefix, _)| name.starts_with(prefix));
    family.map(|(_, reason)| *reason)
}
