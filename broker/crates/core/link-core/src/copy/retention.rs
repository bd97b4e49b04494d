//! Whether a first copy may skip the records that the source has deleted.

use barnabas_metadata::image::ResourceConfigs;

/// The configs that [`keeps_no_longer`] compares.
pub const RETENTION_KEYS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];

/// Whether the copy's retention is known to be no longer than the source's, by size and by time.
/// Otherwise the copy is meant to keep records that the source deletes.
#[must_use]
pub fn keeps_no_longer(copy: &ResourceConfigs, source: &ResourceConfigs) -> bool {
    let [policy, limits @ ..] = RETENTION_KEYS;
    let limit = |configs: &ResourceConfigs, key: &str| {
        let value: i64 = configs.get(key)?.trim().parse().ok()?;
        Some(if value >= 0 && configs.get(policy)?.contains("delete") { value } else { i64::MAX })
    };
    limits.into_iter().all(|key| {
        limit(copy, key).zip(limit(source, key)).is_some_and(|(copy, source)| copy <= source)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs(values: &str) -> ResourceConfigs {
        RETENTION_KEYS
            .map(String::from)
            .into_iter()
            .zip(values.split(' ').map(Into::into))
            .collect()
    }

    #[test]
    fn compares_both_limits_and_policy() {
        for (copy, source, expected) in [
            ("delete 5 7", "delete 5 7", true),
            ("delete 4 6", "compact,delete -1 7", true),
            ("compact 5 7", "compact 1 1", true),
            ("delete 5 8", "delete 5 7", false),
            ("delete -1 6", "delete 5 7", false),
            ("compact 5 7", "delete 5 7", false),
            ("delete 5 7", "delete 5", false),
        ] {
            assert_eq!(keeps_no_longer(&configs(copy), &configs(source)), expected, "{copy}");
        }
    }
}
