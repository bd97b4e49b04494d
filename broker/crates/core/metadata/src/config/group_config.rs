//! Validates group configs against the brokers' limits.

use super::describe::Layers;
use super::error::ConfigError;
use super::{Value, repeated_items};
use crate::image::ResourceConfigs;

/// The kinds of groups with configs of their own.
const KINDS: [&str; 3] = ["consumer", "share", "streams"];
const HEARTBEAT: &str = "heartbeat.interval.ms";
const SESSION: &str = "session.timeout.ms";

/// Configs with bounds that the brokers set, by kind.
const BOUNDED: [(&str, &str); 12] = [
    ("consumer", "assignment.interval.ms"),
    ("consumer", HEARTBEAT),
    ("consumer", SESSION),
    ("share", "assignment.interval.ms"),
    ("share", "delivery.count.limit"),
    ("share", HEARTBEAT),
    ("share", "partition.max.record.locks"),
    ("share", "record.lock.duration.ms"),
    ("share", SESSION),
    ("streams", "assignment.interval.ms"),
    ("streams", HEARTBEAT),
    ("streams", SESSION),
];

const TAGS: &str = "streams.rack.aware.assignment.tags";
const STANDBYS: &str = "streams.num.standby.replicas";
const STANDBYS_MAX: &str = "group.streams.max.standby.replicas";
const OFFSET_INTERVAL: &str = "streams.task.offset.interval.ms";
const OFFSET_INTERVAL_MIN: &str = "group.streams.min.task.offset.interval.ms";

/// Validates a group's overrides.
///
/// # Errors
///
/// Fails if a value is outside the brokers' bounds, if the heartbeat interval is not below the
/// session timeout, if a tag is repeated, or if the dead-letter topic is invalid.
pub fn check_group(overrides: &ResourceConfigs, layers: Layers<'_>) -> Result<(), ConfigError> {
    super::dead_letters::check(overrides)?;
    let broker_value = |name: &str| match layers.value(name) {
        Some(Value::Integer(number)) => number,
        _ => 0,
    };
    let group_value = |name: &str| overrides.get(name)?.trim().parse::<i64>().ok();
    for (kind, config) in BOUNDED {
        let name = format!("{kind}.{config}");
        let Some(value) = group_value(&name) else { continue };
        let [min, max] = ["min", "max"].map(|which| format!("group.{kind}.{which}.{config}"));
        let (low, high) = (broker_value(&min), broker_value(&max));
        if !(low..=high).contains(&value) {
            let expected = format!("between {low} ({min}) and {high} ({max})");
            return Err(ConfigError::OutOfBounds { name, value: value.to_string(), expected });
        }
    }
    for kind in KINDS {
        let [heartbeat, session] = [HEARTBEAT, SESSION].map(|config| format!("{kind}.{config}"));
        let effective = |name: &str| {
            group_value(name).unwrap_or_else(|| broker_value(&format!("group.{name}")))
        };
        let (heartbeat_ms, session_ms) = (effective(&heartbeat), effective(&session));
        let is_changed = group_value(&heartbeat).or(group_value(&session)).is_some();
        if is_changed && heartbeat_ms >= session_ms {
            return Err(ConfigError::Conflict(format!(
                "{session} ({session_ms}) must be greater than {heartbeat} ({heartbeat_ms})"
            )));
        }
    }
    let min_interval_ms = broker_value(OFFSET_INTERVAL_MIN);
    if let Some(value) = group_value(OFFSET_INTERVAL).filter(|value| *value < min_interval_ms) {
        let (name, value) = (OFFSET_INTERVAL.to_owned(), value.to_string());
        let expected = format!("at least {min_interval_ms} ({OFFSET_INTERVAL_MIN})");
        return Err(ConfigError::OutOfBounds { name, value, expected });
    }
    if let Some(tags) = overrides.get(TAGS).filter(|tags| !repeated_items(tags).is_empty()) {
        let (name, value) = (TAGS.to_owned(), tags.to_owned());
        let expected = "a list without duplicates".to_owned();
        return Err(ConfigError::OutOfBounds { name, value, expected });
    }
    let max_standbys = broker_value(STANDBYS_MAX);
    if let Some(value) = group_value(STANDBYS).filter(|value| *value > max_standbys) {
        let (name, value) = (STANDBYS.to_owned(), value.to_string());
        let expected = format!("at most {max_standbys} ({STANDBYS_MAX})");
        return Err(ConfigError::OutOfBounds { name, value, expected });
    }
    Ok(())
}
