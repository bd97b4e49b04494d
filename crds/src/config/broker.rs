//! The broker configs that a `KafkaCluster` may set, derived from the broker's config table.

use std::sync::LazyLock;

use barnabas_metadata::config::{
    ConfigDef, ConfigType, Scope, Support, Validator, check, definition, definitions,
};

use super::definition::{
    ASSIGNORS, CLEANUP_POLICIES, I32_MAX, I32_MIN, MIGRATION_POLICIES, REBALANCE_PROTOCOLS,
    REPLICA_SELECTORS, TLS_PROTOCOLS, ValueType,
};

/// Name prefixes of the configs that the operator derives from other fields of the resource.
pub const MANAGED: &[&str] = &[
    "advertised.",
    "broker.id",
    "broker.rack",
    "controller.listener.names",
    "controller.quorum.auto.join",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "cordoned.log.dirs",
    "early.start.listeners",
    "inter.broker.listener.",
    "listener",
    "log.dir",
    "metadata.log.dir",
    "node.id",
    "process.roles",
    "security.inter.broker.protocol",
    "zookeeper.",
];

/// Name prefixes of other configs that a `KafkaCluster` cannot set, with the reason. Each reason
/// continues a sentence that starts with the config's name.
pub const REJECTED: &[(&[&str], &str)] = &[
    (
        &["allow.everyone.if.no.acl.found", "authorizer.", "super.users"],
        "is managed by the operator: grant access with the acls of a KafkaUser",
    ),
    (
        &["principal.", "ssl.principal."],
        "would change which KafkaUser a certificate belongs to: set userName of a KafkaUser with \
         type tls-external to the subject",
    ),
    (
        &["sasl.", "ssl.client.auth"],
        "is set by the operator for each listener: use authentication of the listener",
    ),
    (
        &["barnabas.ssl.", "ssl.allow.", "ssl.endpoint.", "ssl.key", "ssl.trust"],
        "is managed by the operator: use certificate or authentication.clientCaSecretName of the \
         listener",
    ),
    (
        &[
            "console.",
            "rest.proxy.listener",
            "schema.registry.listener",
            "schema.registry.takeover",
        ],
        "is set by the operator: use console, schemaRegistry or restProxy",
    ),
    (
        &["remote.log.metadata.", "remote.log.storage.", "rlmm.config.", "rsm.config."],
        "is not needed: name the bucket in tieredStorage",
    ),
    (
        &["inter.broker.protocol.", "log.message.format."],
        "no longer exists: remove it, and see metadataVersion",
    ),
    (
        &["cleanup.policy", "max.message.bytes", "retention.", "segment."],
        "is a topic config: set it in a KafkaTopic, or see the config reference for its default",
    ),
    (&["ssl.protocol"], "has no effect: use ssl.enabled.protocols"),
    (
        &["follower.replication.throttled.rate", "leader.replication.throttled.rate"],
        "is set by the operator: use replicationThrottle",
    ),
    (
        &[
            "alter.config.policy.",
            "client.quota.callback.",
            "config.providers",
            "create.topic.policy.",
            "delegation.token.",
            "kafka.metrics.reporters",
            "metric.reporters",
            "password.",
            "replica.alter.log.dirs.",
            "security.providers",
            "ssl.engine.",
            "ssl.provider",
            "ssl.secure.",
        ],
        "belongs to a feature that KafkaCluster does not support: remove it",
    ),
];

/// Configs for which the CRD accepts fewer values or spellings than the broker, because the CEL
/// rules compare exact strings.
const RESTRICTED: &[(&str, ValueType)] = &[
    ("group.consumer.assignors", ValueType::OneOf(ASSIGNORS)),
    ("group.consumer.migration.policy", ValueType::OneOf(MIGRATION_POLICIES)),
    ("group.coordinator.rebalance.protocols", ValueType::OneOf(REBALANCE_PROTOCOLS)),
    ("group.share.assignors", ValueType::Only("simple")),
    ("log.cleanup.policy", ValueType::OneOf(CLEANUP_POLICIES)),
    ("max.connections.per.ip.overrides", ValueType::Only("")),
    ("replica.selector.class", ValueType::OneOf(REPLICA_SELECTORS)),
    ("ssl.enabled.protocols", ValueType::OneOf(TLS_PROTOCOLS)),
];

/// Name prefixes of the Barnabas extensions that users may set, although the broker's table marks
/// them as internal.
const EXTENSIONS: &[&str] = &[
    "barnabas.backup.position.topics",
    "barnabas.bucket.checksum.enable",
    "barnabas.bucket.kms.key.id",
    "barnabas.bucket.orphan.grace.ms",
    "barnabas.bucket.request.timeout.ms",
    "barnabas.client.failover.enable",
    "barnabas.log.durable.acks",
    "barnabas.replica.fetch.interval.ms",
    "barnabas.restore.deleted.topics",
    "barnabas.restore.lost.objects",
    "barnabas.restore.min.retention.ms",
    "barnabas.telemetry.otlp.endpoint",
    "http.api.",
    "rest.proxy.",
    "schema.registry.",
];

/// All public broker configs that are neither [`MANAGED`] nor [`REJECTED`], sorted by name.
pub static CONFIGS: LazyLock<Vec<(&str, ValueType)>> = LazyLock::new(|| {
    let settable = definitions(Scope::Broker).filter(|config| is_settable(config));
    let mut configs: Vec<_> = settable.map(|config| (config.name, value_type(config))).collect();
    configs.sort_unstable();
    configs
});

/// Whether a broker accepts `text` as the value of the config `name`.
#[must_use]
pub fn accepts(name: &str, text: &str) -> bool {
    definition(Scope::Broker, name).is_some_and(|config| check(config, name, text).is_ok())
}

fn is_settable(config: &ConfigDef) -> bool {
    let mut excluded = MANAGED.iter().chain(REJECTED.iter().flat_map(|(prefixes, _)| *prefixes));
    let is_public = !config.internal || EXTENSIONS.iter().any(|it| config.name.starts_with(it));
    is_public && !excluded.any(|prefix| config.name.starts_with(prefix))
}

fn value_type(config: &ConfigDef) -> ValueType {
    if let Some((_, restricted)) = RESTRICTED.iter().find(|(name, _)| *name == config.name) {
        return *restricted;
    }
    if matches!(config.support, Support::DefaultOnly(_)) {
        return ValueType::Only(config.default.unwrap_or_default());
    }
    let integer = |lowest: i64, highest: i64| match config.validator {
        Validator::Range { min, max } => ValueType::Integer(min.max(lowest), max.min(highest)),
        Validator::RangeOrDefault { min, max } => ValueType::IntegerOrDefault(min, max),
        _ => ValueType::Integer(lowest, highest),
    };
    match (config.config_type, config.validator) {
        (ConfigType::Boolean, _) => ValueType::Boolean,
        (ConfigType::Short, _) => integer(i16::MIN.into(), i16::MAX.into()),
        (ConfigType::Int, _) => integer(I32_MIN, I32_MAX),
        (ConfigType::Long, _) => integer(i64::MIN, i64::MAX),
        (ConfigType::Double, Validator::Fraction { .. }) => ValueType::Fraction,
        (ConfigType::Double, _) => ValueType::Decimal,
        (_, Validator::OneOf(values)) => ValueType::OneOf(values),
        _ => ValueType::Text,
    }
}
