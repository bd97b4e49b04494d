//! Cross-validation of consumer, share and streams group configs.

use super::error::SettingsError;
use super::settings::Settings;

const HEARTBEAT: &str = "group.consumer.heartbeat.interval.ms";
const SESSION: &str = "group.consumer.session.timeout.ms";
const SHARE_HEARTBEAT: &str = "group.share.heartbeat.interval.ms";
const SHARE_SESSION: &str = "group.share.session.timeout.ms";
const STREAMS_HEARTBEAT: &str = "group.streams.heartbeat.interval.ms";
const STREAMS_SESSION: &str = "group.streams.session.timeout.ms";

const TAGS: &str = "group.streams.rack.aware.assignment.tags";
const OFFSET_INTERVAL: &str = "group.streams.task.offset.interval.ms";
const OFFSET_INTERVAL_MIN: &str = "group.streams.min.task.offset.interval.ms";
const STANDBYS: &str = "group.streams.num.standby.replicas";
const STANDBYS_MAX: &str = "group.streams.max.standby.replicas";

/// Configs with their minimum and maximum configs, which also bound per-group overrides.
const BOUNDED: [(&str, &str, &str); 12] = [
    (
        "group.consumer.assignment.interval.ms",
        "group.consumer.min.assignment.interval.ms",
        "group.consumer.max.assignment.interval.ms",
    ),
    (
        HEARTBEAT,
        "group.consumer.min.heartbeat.interval.ms",
        "group.consumer.max.heartbeat.interval.ms",
    ),
    (SESSION, "group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"),
    (
        "group.share.assignment.interval.ms",
        "group.share.min.assignment.interval.ms",
        "group.share.max.assignment.interval.ms",
    ),
    (
        "group.share.delivery.count.limit",
        "group.share.min.delivery.count.limit",
        "group.share.max.delivery.count.limit",
    ),
    (
        "group.share.partition.max.record.locks",
        "group.share.min.partition.max.record.locks",
        "group.share.max.partition.max.record.locks",
    ),
    (
        "group.share.record.lock.duration.ms",
        "group.share.min.record.lock.duration.ms",
        "group.share.max.record.lock.duration.ms",
    ),
    (
        SHARE_HEARTBEAT,
        "group.share.min.heartbeat.interval.ms",
        "group.share.max.heartbeat.interval.ms",
    ),
    (SHARE_SESSION, "group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"),
    (
        "group.streams.assignment.interval.ms",
        "group.streams.min.assignment.interval.ms",
        "group.streams.max.assignment.interval.ms",
    ),
    (
        STREAMS_HEARTBEAT,
        "group.streams.min.heartbeat.interval.ms",
        "group.streams.max.heartbeat.interval.ms",
    ),
    (
        STREAMS_SESSION,
        "group.streams.min.session.timeout.ms",
        "group.streams.max.session.timeout.ms",
    ),
];

/// Checks that configs are within bounds and heartbeat intervals are below session timeouts.
pub(super) fn check_groups(settings: &Settings) -> Result<(), SettingsError> {
    for (name, min, max) in BOUNDED {
        let value = settings.integer(name)?;
        let (low, high) = (settings.integer(min)?, settings.integer(max)?);
        if !(low..=high).contains(&value) {
            let reason = format!("{value} must be between {min} ({low}) and {max} ({high})");
            return Err(SettingsError::invalid(name, reason));
        }
    }
    let sessions = [
        (HEARTBEAT, SESSION),
        (SHARE_HEARTBEAT, SHARE_SESSION),
        (STREAMS_HEARTBEAT, STREAMS_SESSION),
    ];
    for (heartbeat, session) in sessions {
        let (heartbeat_ms, session_ms) = (settings.integer(heartbeat)?, settings.integer(session)?);
        if heartbeat_ms >= session_ms {
            let reason = format!("{session_ms} must be greater than {heartbeat} ({heartbeat_ms})");
            return Err(SettingsError::invalid(session, reason));
        }
    }
    if let Some((_, tags)) = settings.repeated().find(|(name, _)| *name == TAGS) {
        return Err(SettingsError::invalid(TAGS, format!("list {} only once", tags.join(", "))));
    }
    let interval_ms = settings.integer(OFFSET_INTERVAL)?;
    let min_ms = settings.integer(OFFSET_INTERVAL_MIN)?;
    if interval_ms < min_ms {
        let reason = format!("{interval_ms} must be at least {OFFSET_INTERVAL_MIN} ({min_ms})");
        return Err(SettingsError::invalid(OFFSET_INTERVAL, reason));
    }
    let (standbys, most) = (settings.integer(STANDBYS)?, settings.integer(STANDBYS_MAX)?);
    if standbys > most {
        let reason = format!("{standbys} must be at most {STANDBYS_MAX} ({most})");
        return Err(SettingsError::invalid(STANDBYS, reason));
    }
    Ok(())
}
