//! The storage that a topic's configs allow it to use. No I/O.

use crate::tenant::Amounts;

/// Retention per partition in bytes. `None` is unlimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Retention {
    /// On a broker's volume.
    pub local: Option<i64>,
    /// In the bucket.
    pub remote: Option<i64>,
}

impl Retention {
    /// Derives the retention from `config`, which returns the value of a topic config.
    pub(super) fn new(config: impl Fn(&str) -> Option<String>) -> Self {
        let bytes = |name| config(name)?.trim().parse().ok().filter(|bytes: &i64| *bytes >= 0);
        let is_set = |name| config(name).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
        let total = bytes("retention.bytes");
        if !is_set("remote.storage.enable") {
            return Self { local: total, remote: Some(0) };
        }
        // Local retention only deletes uploaded segments.
        let local = bytes("local.retention.bytes").filter(|_| !is_set("remote.log.copy.disable"));
        Self { local: local.into_iter().chain(total).min(), remote: total }
    }

    /// The usage of a topic. Unlimited retention counts as zero: it is rejected under a limit, or
    /// predates the limit.
    pub(super) fn usage(self, partitions: i64) -> Amounts {
        Amounts {
            topics: 1,
            partitions,
            storage_bytes: partitions.saturating_mul(self.local.unwrap_or(0)),
            remote_storage_bytes: partitions.saturating_mul(self.remote.unwrap_or(0)),
            ..Amounts::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_retention_between_volume_and_bucket() {
        let (total, local) = (("retention.bytes", "100"), ("local.retention.bytes", "10"));
        let (tiered, frozen) =
            (("remote.storage.enable", "TRUE"), ("remote.log.copy.disable", "true"));
        for (configs, local, remote) in [
            (vec![], None, Some(0)),
            (vec![("retention.bytes", "-1")], None, Some(0)),
            (vec![total, local], Some(100), Some(0)),
            (vec![tiered], None, None),
            (vec![tiered, local], Some(10), None),
            (vec![tiered, total, local], Some(10), Some(100)),
            (vec![tiered, total, ("local.retention.bytes", "-2")], Some(100), Some(100)),
            (vec![tiered, total, local, frozen], Some(100), Some(100)),
            (vec![tiered, local, frozen], None, None),
        ] {
            let config =
                |name: &str| configs.iter().find(|it| it.0 == name).map(|it| it.1.to_owned());
            assert_eq!(Retention::new(config), Retention { local, remote }, "{configs:?}");
        }
    }

    #[test]
    fn usage_saturates_and_ignores_unlimited_retention() {
        let usage = Retention { local: None, remote: Some(i64::MAX) }.usage(3);
        assert_eq!((usage.storage_bytes, usage.remote_storage_bytes), (0, i64::MAX));
    }
}
