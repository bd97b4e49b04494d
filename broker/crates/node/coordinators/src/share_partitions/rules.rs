//! Effective share group configs: per-group overrides on top of broker defaults.

use barnabas_metadata::config::{DeadLetterConfig, OffsetReset};
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::{Image, LiveConfig};
use barnabas_partitions::ReadKind;
use barnabas_shares::Limits;

/// The effective configs of one share group.
#[derive(Clone, Copy, Debug)]
pub struct GroupRules {
    /// Lock and delivery limits.
    pub limits: Limits,
    /// `share.isolation.level`.
    pub(super) kind: ReadKind,
    /// `share.auto.offset.reset`.
    pub(super) reset: OffsetReset,
}

/// Broker defaults, and the bounds on per-group overrides.
#[derive(Clone, Copy, Debug)]
pub(super) struct Defaults {
    limits: Limits,
    lock_ms: (i32, i32),
    delivery_count: (i32, i32),
    locks: (i32, i32),
}

impl Defaults {
    pub(super) fn new(config: &LiveConfig) -> Self {
        let bounds = |name: &str| {
            let bound = |which: &str| config.int(&format!("group.share.{which}.{name}"));
            (bound("min"), bound("max"))
        };
        Self {
            limits: Limits {
                lock_ms: config.int("group.share.record.lock.duration.ms"),
                delivery_count: config.short("group.share.delivery.count.limit"),
                max_locks: config.int("group.share.partition.max.record.locks"),
                allows_renewal: true,
                has_dead_letter_queue: false,
            },
            lock_ms: bounds("record.lock.duration.ms"),
            delivery_count: bounds("delivery.count.limit"),
            locks: bounds("partition.max.record.locks"),
        }
    }

    pub(super) fn for_group(&self, image: &Image, group_id: &str) -> GroupRules {
        let group = ConfigResource::group(group_id);
        let text = |name: &str| image.configs.value(&group, name);
        let number = |name: &str, (min, max): (i32, i32)| {
            let value: Option<i32> = text(name)?.parse().ok();
            value.map(|value| value.clamp(min, max.max(min)))
        };
        let Self { limits, .. } = *self;
        let delivery_count = number("share.delivery.count.limit", self.delivery_count);
        let locks = number("share.partition.max.record.locks", self.locks);
        let is_committed = text("share.isolation.level") == Some("read_committed");
        GroupRules {
            limits: Limits {
                lock_ms: number("share.record.lock.duration.ms", self.lock_ms)
                    .unwrap_or(limits.lock_ms),
                delivery_count: delivery_count
                    .and_then(|count| i16::try_from(count).ok())
                    .unwrap_or(limits.delivery_count),
                max_locks: locks.unwrap_or(limits.max_locks),
                allows_renewal: text("share.renew.acknowledge.enable")
                    .is_none_or(|text| !text.eq_ignore_ascii_case("false")),
                has_dead_letter_queue: DeadLetterConfig::of(image, &group)
                    .is_some_and(|config| config.is_active),
            },
            kind: if is_committed { ReadKind::Committed } else { ReadKind::Uncommitted },
            reset: text("share.auto.offset.reset")
                .and_then(OffsetReset::parse)
                .unwrap_or(OffsetReset::Latest),
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::ConfigRecord;

    use super::*;

    #[test]
    fn clamps_group_overrides() {
        let defaults = Defaults::new(&LiveConfig::default());
        let mut image = Image::default();
        let rules = defaults.for_group(&image, "g");
        assert_eq!(rules.limits, Limits::default());
        assert_eq!((rules.kind, rules.reset), (ReadKind::Uncommitted, OffsetReset::Latest));
        for (name, value) in [
            ("share.record.lock.duration.ms", "1000"),
            ("share.delivery.count.limit", " 3"),
            ("share.partition.max.record.locks", "100000"),
            ("share.renew.acknowledge.enable", "False"),
            ("share.isolation.level", "read_committed "),
            ("share.auto.offset.reset", "earliest"),
        ] {
            let mut delta = Delta::new(&image);
            let record = ConfigRecord {
                resource_type: 32,
                resource_name: "g".to_owned(),
                name: name.to_owned(),
                value: Some(value.to_owned()),
            };
            delta.replay(&record.into()).unwrap();
            image = delta.finish(Provenance::default()).0;
        }
        let rules = defaults.for_group(&image, "g");
        let expected = Limits {
            lock_ms: 15_000,
            delivery_count: 3,
            max_locks: 4_000,
            allows_renewal: false,
            has_dead_letter_queue: false,
        };
        assert_eq!(rules.limits, expected);
        assert_eq!((rules.kind, rules.reset), (ReadKind::Committed, OffsetReset::Earliest));
        assert_eq!(defaults.for_group(&image, "other").limits, Limits::default());
    }
}
