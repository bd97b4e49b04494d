//! What a Kafka config's value looks like.

/// Greatest value of an INT config.
pub const I32_MAX: i64 = i32::MAX as i64;
/// Least value of an INT config.
pub const I32_MIN: i64 = i32::MIN as i64;

/// Values of `compression.type`.
pub const COMPRESSION_TYPES: &[&str] =
    &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];
/// Values of `cleanup.policy`; the empty one keeps records for ever (KIP-1161).
pub const CLEANUP_POLICIES: &[&str] = &[
    "delete",
    "compact",
    "compact,delete",
    "delete,compact",
    "compact, delete",
    "delete, compact",
    "",
];
/// Values of `group.consumer.assignors`: the first one is the default of groups.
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
pub enum Kind {
    /// A whole number between two bounds, both included.
    Whole(i64, i64),
    /// The same, or -1.
    WholeOrDefault(i64, i64),
    /// A decimal number.
    Decimal,
    /// A decimal number between 0 and 1.
    Fraction,
    /// `true` or `false`.
    Boolean,
    /// One of these words.
    OneOf(&'static [&'static str]),
    /// The default: a broker does not start with any other value.
    Only(&'static str),
    /// Anything else, checked by the broker.
    Text,
}

impl Kind {
    /// A value in the words in which Kafka gives it back, however it was written.
    #[must_use]
    pub fn canonical(self, text: &str) -> String {
        let canonical = match self {
            Self::Whole(..) | Self::WholeOrDefault(..) => {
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

/// The same for a config of a table. A name that is not there keeps its value as it is.
pub(super) fn canonical_in(configs: &[(&str, Kind)], name: &str, text: String) -> String {
    let known = configs.iter().find(|(known, _)| *known == name);
    match known {
        Some((_, kind)) => kind.canonical(&text),
        None => text,
    }
}
