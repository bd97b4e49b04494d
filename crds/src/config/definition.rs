//! Types and allowed values of Kafka configs.

/// Maximum value of an INT config.
pub const I32_MAX: i64 = i32::MAX as i64;
/// Minimum value of an INT config.
pub const I32_MIN: i64 = i32::MIN as i64;

/// Values of `compression.type`.
pub const COMPRESSION_TYPES: &[&str] =
    &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];
/// Values of `cleanup.policy`. The empty list retains records indefinitely (KIP-1161).
pub const CLEANUP_POLICIES: &[&str] = &[
    "delete",
    "compact",
    "compact,delete",
    "delete,compact",
    "compact, delete",
    "delete, compact",
    "",
];
/// Values of `group.consumer.assignors`. The first assignor in a list is the default.
pub const ASSIGNORS: &[&str] = &["uniform,range", "range,uniform", "uniform", "range"];
/// Values of `group.consumer.migration.policy`.
pub const MIGRATION_POLICIES: &[&str] = &["bidirectional", "upgrade", "downgrade", "disabled"];
/// The usual values of `group.coordinator.rebalance.protocols`. Brokers offer all protocols anyway.
pub const REBALANCE_PROTOCOLS: &[&str] = &[
    "classic",
    "classic,consumer",
    "consumer,classic",
    "classic,consumer,share",
    "classic,consumer,streams",
    "classic,consumer,share,streams",
    "classic,consumer,streams,share",
];
/// Values of `share.isolation.level`.
pub const ISOLATION_LEVELS: &[&str] = &["read_committed", "read_uncommitted"];
/// Values of `message.timestamp.type`.
pub const TIMESTAMP_TYPES: &[&str] = &["CreateTime", "LogAppendTime"];

/// Values of `ssl.enabled.protocols`.
pub const TLS_PROTOCOLS: &[&str] = &[
    "TLSv1.3",
    "TLSv1.2",
    "TLSv1.2,TLSv1.3",
    "TLSv1.3,TLSv1.2",
    "TLSv1.2, TLSv1.3",
    "TLSv1.3, TLSv1.2",
];

/// Values of `replica.selector.class`.
pub const REPLICA_SELECTORS: &[&str] = &[
    "org.apache.kafka.common.replica.LeaderSelector",
    "org.apache.kafka.common.replica.RackAwareReplicaSelector",
];

/// Type and bounds of a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ValueType {
    /// An integer within inclusive bounds.
    Integer(i64, i64),
    /// An integer within inclusive bounds, or -1.
    IntegerOrDefault(i64, i64),
    /// A decimal number.
    Decimal,
    /// A decimal number between 0 and 1.
    Fraction,
    /// `true` or `false`.
    Boolean,
    /// One of these strings.
    OneOf(&'static [&'static str]),
    /// Only this value, the default, is supported.
    Only(&'static str),
    /// Anything else, checked by the broker.
    Text,
}

impl ValueType {
    /// Normalizes a value to the form that DescribeConfigs returns.
    #[must_use]
    pub fn canonical(self, text: &str) -> String {
        let canonical = match self {
            Self::Integer(..) | Self::IntegerOrDefault(..) => {
                text.parse::<i64>().ok().map(|number| number.to_string())
            }
            // Java writes 1.0 for 1 and an upper-case exponent.
            Self::Decimal | Self::Fraction => {
                text.parse::<f64>().ok().map(|number| format!("{number:?}").replace('e', "E"))
            }
            Self::OneOf(_) => Some(text.split(',').map(str::trim).collect::<Vec<_>>().join(",")),
            Self::Boolean | Self::Only(_) | Self::Text => None,
        };
        canonical.unwrap_or_else(|| text.to_owned())
    }
}

/// Normalizes the value of config `name`. Values of unknown configs are returned unchanged.
pub(super) fn canonical_in(configs: &[(&str, ValueType)], name: &str, text: String) -> String {
    let entry = configs.iter().find(|(key, _)| *key == name);
    match entry {
        Some((_, kind)) => kind.canonical(&text),
        None => text,
    }
}
