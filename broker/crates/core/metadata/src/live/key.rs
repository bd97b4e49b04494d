//! Broker configs with the types of their values.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::config::{Value, address_limits};

/// A broker config, by name and type.
#[derive(Debug)]
pub struct Key<T> {
    pub(super) name: &'static str,
    pub(super) read: fn(&Value) -> Option<T>,
}

macro_rules! keys {
    ($($type:ty as $read:ident { $($constant:ident = $name:literal,)* })*) => {
        $($(
            #[doc = concat!("`", $name, "`")]
            pub const $constant: Key<$type> = Key { name: $name, read: $read };
        )*)*

        #[cfg(test)]
        #[test]
        fn key_types_match_definitions() {
            let defaults = super::LiveConfig::new(std::sync::Arc::default());
            $($(
                let value = defaults.layers().value($name);
                assert!(value.as_ref().and_then($read).is_some(), $name);
            )*)*
        }
    };
}

keys! {
    bool as boolean {
        AUTO_CREATE_TOPICS_ENABLE = "auto.create.topics.enable",
        DEAD_LETTER_AUTO_CREATE = "errors.deadletterqueue.auto.create.topics.enable",
        FOLLOWER_SKIPS_UPLOADED = "follower.fetch.last.tiered.offset.enable",
        CLIENT_FAILOVER_ENABLE = "barnabas.client.failover.enable",
        LOG_CLEANER_ENABLE = "log.cleaner.enable",
        TRANSACTION_PARTITION_VERIFICATION_ENABLE = "transaction.partition.verification.enable",
    }
    f64 as double {
        LOG_CLEANER_IO_BUFFER_LOAD_FACTOR = "log.cleaner.io.buffer.load.factor",
        LOG_CLEANER_IO_MAX_BYTES_PER_SECOND = "log.cleaner.io.max.bytes.per.second",
    }
    i64 as integer {
        FOLLOWER_REPLICATION_THROTTLED_RATE = "follower.replication.throttled.rate",
        LEADER_REPLICATION_THROTTLED_RATE = "leader.replication.throttled.rate",
        LOG_CLEANER_BACKOFF_MS = "log.cleaner.backoff.ms",
        LOG_CLEANER_DEDUPE_BUFFER_SIZE = "log.cleaner.dedupe.buffer.size",
        LOG_CLEANER_IO_BUFFER_SIZE = "log.cleaner.io.buffer.size",
        LOG_CLEANER_THREADS = "log.cleaner.threads",
        MAX_CONNECTIONS = "max.connections",
        MAX_CONNECTIONS_PER_IP = "max.connections.per.ip",
        NUM_REPLICA_FETCHERS = "num.replica.fetchers",
        REMOTE_COPIERS = "remote.log.manager.copier.thread.pool.size",
        REMOTE_COPY_MAX_BYTES_PER_SECOND = "remote.log.manager.copy.max.bytes.per.second",
        REMOTE_COPY_QUOTA_WINDOW_NUM = "remote.log.manager.copy.quota.window.num",
        REMOTE_COPY_QUOTA_WINDOW_SECONDS = "remote.log.manager.copy.quota.window.size.seconds",
        REMOTE_FETCH_MAX_BYTES_PER_SECOND = "remote.log.manager.fetch.max.bytes.per.second",
        REMOTE_FETCH_MAX_WAIT_MS = "remote.fetch.max.wait.ms",
        REMOTE_LIST_OFFSETS_TIMEOUT_MS = "remote.list.offsets.request.timeout.ms",
        REMOTE_READER_MAX_PENDING_TASKS = "remote.log.reader.max.pending.tasks",
        REMOTE_TASK_INTERVAL_MS = "remote.log.manager.task.interval.ms",
        REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND =
            "replica.alter.log.dirs.io.max.bytes.per.second",
    }
    String as text {
        DEAD_LETTER_TOPIC_PREFIX = "errors.deadletterqueue.topic.name.prefix",
    }
    Vec<String> as list {
        CORDONED_LOG_DIRS = "cordoned.log.dirs",
    }
    BTreeMap<IpAddr, usize> as limits {
        MAX_CONNECTIONS_PER_IP_OVERRIDES = "max.connections.per.ip.overrides",
    }
}

fn boolean(value: &Value) -> Option<bool> {
    if let Value::Boolean(value) = value { Some(*value) } else { None }
}

fn double(value: &Value) -> Option<f64> {
    if let Value::Double(value) = value { Some(*value) } else { None }
}

fn integer(value: &Value) -> Option<i64> {
    if let Value::Integer(value) = value { Some(*value) } else { None }
}

fn text(value: &Value) -> Option<String> {
    if let Value::Text(value) = value { Some(value.clone()) } else { None }
}

fn list(value: &Value) -> Option<Vec<String>> {
    if let Value::List(value) = value { Some(value.clone()) } else { None }
}

fn limits(value: &Value) -> Option<BTreeMap<IpAddr, usize>> {
    if let Value::Text(value) = value { address_limits(value) } else { None }
}
