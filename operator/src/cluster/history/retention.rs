//! Keeps a rollback from deleting data that the current spec retains. No I/O.

use std::collections::BTreeMap;

type Configs = BTreeMap<String, String>;

/// Retention limits, each as its synonyms in order of precedence with their units, and its default.
const LIMITS: [(&[(&str, i64)], i64); 3] = [
    (
        &[
            ("log.retention.ms", 1),
            ("log.retention.minutes", 60_000),
            ("log.retention.hours", 3_600_000),
        ],
        604_800_000,
    ),
    (&[("log.retention.bytes", 1)], -1),
    (&[("offsets.retention.minutes", 1)], 10_080),
];
/// Configs with the value that discards data, and their default.
const POLICIES: [(&str, &str, &str); 2] = [
    ("log.cleanup.policy", "delete", "delete"),
    ("unclean.leader.election.enable", "true", "false"),
];

/// Returns the configs whose `current` setting retains more data than the `previous` one.
pub(super) fn safer_configs(current: &Configs, previous: &Configs) -> Vec<&'static str> {
    let mut names = Vec::new();
    for (synonyms, default) in LIMITS {
        if limit(current, synonyms, default) > limit(previous, synonyms, default) {
            names.extend(synonyms.iter().map(|(name, _)| *name));
        }
    }
    for (name, lossy, default) in POLICIES {
        let is_lossy = |configs: &Configs| {
            configs.get(name).map_or(default, String::as_str).to_lowercase().contains(lossy)
        };
        if is_lossy(previous) && !is_lossy(current) {
            names.push(name);
        }
    }
    names
}

/// Returns the effective limit, or `None` if it is not a number. A negative limit is unlimited.
fn limit(configs: &Configs, synonyms: &[(&str, i64)], default: i64) -> Option<i64> {
    let value = match synonyms.iter().find(|(name, _)| configs.contains_key(*name)) {
        Some((name, unit)) => configs[*name].trim().parse::<i64>().ok()?.saturating_mul(*unit),
        None => default,
    };
    Some(if value < 0 { i64::MAX } else { value })
}
