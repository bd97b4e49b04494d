//! Validation of a topic's tiered storage configs (KIP-405, KIP-950, KIP-1241).

use crate::image::{ResourceConfigs, is_internal};

use super::{ConfigError, Layers, TopicConfig};

/// Validates a change of a topic's overrides. `before` is empty for a new topic.
///
/// # Errors
///
/// Fails if the topic cannot be tiered, if its limits contradict each other, or if tiering is
/// disabled without permission to delete the remote records.
pub fn check_tiering(
    topic: &str,
    before: &ResourceConfigs,
    after: &ResourceConfigs,
    layers: Layers<'_>,
) -> Result<(), ConfigError> {
    if [before, after].iter().all(|configs| !configs.contains_key("remote.storage.enable")) {
        return Ok(());
    }
    let was_tiered = TopicConfig::resolve(before, layers).is_tiered;
    let config = TopicConfig::resolve(after, layers);
    let tiering = config.tiering;
    let reject = |message: &str| Err(ConfigError::Conflict(message.to_owned()));
    match (was_tiered, config.is_tiered) {
        (false, true) if !tiering.is_available => reject(
            "remote.storage.enable needs tiered storage on the cluster: set barnabas.bucket.url \
             and remote.log.storage.system.enable=true on all nodes",
        ),
        // A topic that Apache Kafka tiered stays configurable.
        _ if !tiering.is_available => Ok(()),
        (true, false) if !tiering.deletes_on_disable => reject(
            "disabling remote.storage.enable deletes the topic's remote records: also set \
             remote.log.delete.on.disable=true, or keep them with remote.log.copy.disable=true",
        ),
        (_, false) => Ok(()),
        (_, true) if is_internal(topic) => reject("internal topics cannot use tiered storage"),
        (_, true) if config.cleanup_policy.compact => reject(
            "compacted topics cannot use tiered storage: remove compact from cleanup.policy, or \
             do not set remote.storage.enable",
        ),
        (_, true) => check_limits(&config).map_err(ConfigError::Conflict),
    }
}

fn check_limits(config: &TopicConfig) -> Result<(), String> {
    let tiering = config.tiering;
    let exceeds = |value: i64, limit: i64| limit >= 0 && !(0..=limit).contains(&value);
    for (unit, total, local, lag) in [
        ("bytes", config.retention_bytes, tiering.local_retention_bytes, tiering.copy_lag_bytes),
        ("ms", config.retention_ms, tiering.local_retention_ms, tiering.copy_lag_ms),
    ] {
        if exceeds(local, total) {
            return Err(format!(
                "local.retention.{unit} ({local}) must be -2, or between 0 and retention.{unit} \
                 ({total})"
            ));
        }
        if exceeds(lag, local) {
            return Err(format!(
                "remote.copy.lag.{unit} ({lag}) must not exceed local.retention.{unit} ({local})"
            ));
        }
        if tiering.is_copy_disabled && local != total {
            return Err(format!(
                "with remote.log.copy.disable=true, local.retention.{unit} ({local}) must be -2 or \
                 equal to retention.{unit} ({total})"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const AVAILABLE: &str = "remote.log.storage.system.enable=true";
    const TIERED: &str = "remote.storage.enable=true";

    fn check(file: &str, topic: &str, before: &str, after: &str) -> Result<(), String> {
        let parse = |text: &str| -> ResourceConfigs {
            let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
            pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
        };
        let (file, none) = (parse(file), parse(""));
        let layers = Layers { broker: &none, default_broker: &none, file: &file };
        check_tiering(topic, &parse(before), &parse(after), layers).map_err(|it| it.to_string())
    }

    #[test]
    fn rejects_conflicting_configs_of_tiered_topics_only() {
        for (configs, cause) in [
            ("cleanup.policy=compact,delete", "compacted"),
            ("retention.bytes=10 local.retention.bytes=11", "local.retention.bytes (11)"),
            ("local.retention.ms=-1", "local.retention.ms (-1)"),
            ("local.retention.ms=5 remote.copy.lag.ms=6", "remote.copy.lag.ms (6)"),
            ("retention.bytes=5 remote.copy.lag.bytes=6", "remote.copy.lag.bytes (6)"),
            ("local.retention.ms=5 remote.log.copy.disable=true", "remote.log.copy.disable"),
        ] {
            let message = check(AVAILABLE, "t", "", &format!("{TIERED} {configs}")).unwrap_err();
            assert!(message.contains(cause), "{message}");
            assert_eq!(check(AVAILABLE, "t", "", configs), Ok(()));
        }
        assert!(check(AVAILABLE, "__consumer_offsets", "", TIERED).is_err());
    }

    #[test]
    fn accepts_limits_within_retention() {
        for configs in [
            "cleanup.policy=",
            "retention.ms=-1 local.retention.ms=-1 remote.copy.lag.ms=9",
            "retention.bytes=10 local.retention.bytes=10 remote.log.copy.disable=true",
            "local.retention.ms=5 remote.copy.lag.ms=-1",
        ] {
            assert_eq!(check(AVAILABLE, "t", "", &format!("{TIERED} {configs}")), Ok(()));
        }
    }

    #[test]
    fn disabling_needs_permission_to_delete() {
        assert!(check(AVAILABLE, "t", TIERED, "").is_err());
        assert_eq!(check(AVAILABLE, "t", TIERED, "remote.log.delete.on.disable=true"), Ok(()));
    }

    #[test]
    fn cluster_without_tiering_rejects_only_enabling() {
        assert!(check("", "t", "", TIERED).unwrap_err().contains("barnabas.bucket.url"));
        assert_eq!(check("", "t", TIERED, &format!("{TIERED} retention.ms=1")), Ok(()));
        assert_eq!(check("", "t", TIERED, ""), Ok(()));
    }
}
