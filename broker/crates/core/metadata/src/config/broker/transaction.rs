//! Transactions.

use crate::config::define::{def, reason};
use crate::config::{ConfigDef, ConfigType};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "add.partitions.to.txn.retry.backoff.max.ms",
        ConfigType::Int,
        "100",
        "Maximum time that the broker retries to verify a transaction, in ms.",
    )
    .at_least(0)
    .high(),
    def(
        "add.partitions.to.txn.retry.backoff.ms",
        ConfigType::Int,
        "20",
        "Backoff between tries to verify a transaction, in ms.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        ConfigType::Int,
        "10000",
        "Interval between checks for transactions that timed out, in ms.",
    )
    .at_least(1)
    .low()
    .inert(reason::TIMERS),
    def(
        "transaction.max.timeout.ms",
        ConfigType::Int,
        "900000",
        "Maximum timeout that a transaction may request, in ms.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.partition.verification.enable",
        ConfigType::Boolean,
        "true",
        "Whether a partition leader verifies a transaction with the coordinator before appending.",
    )
    .low()
    .cluster_wide(),
    def(
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        ConfigType::Int,
        "3600000",
        "Interval between checks for expired transactional ids, in ms.",
    )
    .at_least(1)
    .low()
    .inert(reason::TIMERS),
    def(
        "transaction.state.log.load.buffer.size",
        ConfigType::Int,
        "5242880",
        "Bytes read at once when transactions are loaded.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.state.log.min.isr",
        ConfigType::Int,
        "2",
        "`min.insync.replicas` of `__transaction_state`.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.state.log.num.partitions",
        ConfigType::Int,
        "50",
        "Partitions of `__transaction_state`.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.state.log.replication.factor",
        ConfigType::Short,
        "3",
        "Replication factor of `__transaction_state`; `offsets.topic.replication.factor` if it \
         is not set.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.state.log.segment.bytes",
        ConfigType::Int,
        "104857600",
        "Segment size of `__transaction_state`, in bytes.",
    )
    .at_least(1)
    .high(),
    def(
        "transaction.two.phase.commit.enable",
        ConfigType::Boolean,
        "false",
        "Whether transactions may be prepared and completed later.",
    )
    .low()
    .inert(reason::UNSTABLE),
    def(
        "transactional.id.expiration.ms",
        ConfigType::Int,
        "604800000",
        "Idle time after which a transactional id expires, in ms.",
    )
    .at_least(1)
    .high(),
];
