//! Configs of the transaction coordinator and its topic.

use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_records::Codec;
use barnabas_transactions::Config;

use crate::LogSettings;
use crate::replication_factor::replication_factor;

/// Static broker configs for transactions and `__transaction_state`.
#[derive(Clone, Copy, Debug)]
pub struct TransactionSettings {
    /// The state machine's configs.
    pub core: Config,
    /// `transaction.state.log.load.buffer.size`, and the group coordinator's commit timeout.
    pub log: LogSettings,
    /// `transaction.state.log.num.partitions`.
    pub topic_partitions: i32,
    /// `transaction.state.log.replication.factor`; that of `__consumer_offsets` if it is not set.
    pub topic_replication_factor: i16,
    /// `transaction.state.log.min.isr`.
    pub topic_min_isr: i32,
    /// `transaction.state.log.segment.bytes`.
    pub topic_segment_bytes: i32,
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub retry_backoff: Duration,
    /// `add.partitions.to.txn.retry.backoff.max.ms`.
    pub retry_max: Duration,
}

impl TransactionSettings {
    /// Reads the settings from the static configs.
    #[must_use]
    pub fn new(config: &LiveConfig, groups: LogSettings) -> Self {
        let factor = "transaction.state.log.replication.factor";
        let duration = |name| Duration::from_millis(config.number(name).unsigned_abs());
        Self {
            core: Config {
                id_expiration_ms: config.number("transactional.id.expiration.ms"),
                max_timeout_ms: config.int("transaction.max.timeout.ms"),
            },
            log: LogSettings {
                load_buffer_bytes: config.size("transaction.state.log.load.buffer.size"),
                // Apache Kafka never compresses these records.
                codec: Codec::None,
                ..groups
            },
            topic_partitions: config.int("transaction.state.log.num.partitions"),
            topic_replication_factor: replication_factor(config, factor),
            topic_min_isr: config.int("transaction.state.log.min.isr"),
            topic_segment_bytes: config.int("transaction.state.log.segment.bytes"),
            retry_backoff: duration("add.partitions.to.txn.retry.backoff.ms"),
            retry_max: duration("add.partitions.to.txn.retry.backoff.max.ms"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::GroupSettings;

    #[test]
    fn properties_override_kafka_defaults() {
        let settings = |file: &[(&str, &str)]| {
            let file = LiveConfig::from_iter(file);
            TransactionSettings::new(&file, GroupSettings::new(&file).log)
        };
        let default = settings(&[]);
        assert_eq!(default.core, Config::default());
        assert_eq!((default.topic_partitions, default.topic_replication_factor), (50, 3));
        assert_eq!((default.topic_min_isr, default.topic_segment_bytes), (2, 100 << 20));
        assert_eq!(default.log.load_buffer_bytes, 5 << 20);
        assert_eq!((default.retry_backoff.as_millis(), default.retry_max.as_millis()), (20, 100));
        let set = settings(&[
            ("transaction.max.timeout.ms", "5000"),
            ("transaction.state.log.replication.factor", "1"),
            ("offsets.topic.replication.factor", "2"),
        ]);
        assert_eq!((set.core.max_timeout_ms, set.topic_replication_factor), (5_000, 1));
        let inherited = settings(&[("offsets.topic.replication.factor", "1")]);
        assert_eq!(inherited.topic_replication_factor, 1, "inherited from the offsets topic");
    }
}
