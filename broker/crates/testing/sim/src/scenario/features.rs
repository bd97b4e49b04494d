//! The seed ranges, and the optional features that they select.

use std::ops::Range;

use serde::Serialize;

use super::{BUCKET_SEEDS, DISRUPTION_SEEDS, LINK_SEEDS, Scenario, TENANT_SEEDS, bucket};
use crate::random::Random;

/// Seeds whose ACLs have CIDR ranges, and in which controllers are unregistered.
pub const KAFKA_4_4_SEEDS: Range<u64> = 250..350;
/// Seeds in which appends stall.
pub const STALL_SEEDS: Range<u64> = 500_000..600_000;
/// The seeds whose share group has a dead-letter queue.
pub const DEAD_LETTER_SEEDS: Range<u64> = 600_000..700_000;
/// Seeds that combine the [`Features`].
pub const COMBINED_SEEDS: Range<u64> = 800_000..FIRST_REGISTRY_SEED;
/// Seeds from this one on run the Schema Registry. Its traffic would change the runs of the lower
/// seeds, which are known to find particular bugs.
pub const FIRST_REGISTRY_SEED: u64 = 1_000_000;

/// Every seed is in exactly one range.
static RANGES: [Range<u64>; 11] = [
    COMBINED_SEEDS,
    0..KAFKA_4_4_SEEDS.start,
    BUCKET_SEEDS.start..DISRUPTION_SEEDS.start,
    DISRUPTION_SEEDS,
    FIRST_REGISTRY_SEED..u64::MAX,
    DEAD_LETTER_SEEDS,
    STALL_SEEDS,
    KAFKA_4_4_SEEDS,
    KAFKA_4_4_SEEDS.end..LINK_SEEDS.start,
    TENANT_SEEDS,
    LINK_SEEDS,
];

/// The seeds at `positions` within each range, taking the ranges in turn.
pub fn cycle(positions: Range<u64>) -> impl Iterator<Item = u64> + Send {
    positions.flat_map(|position| {
        let long_enough = RANGES.iter().filter(move |range| position < range.end - range.start);
        long_enough.map(move |range| range.start + position)
    })
}

/// The features that run only in some seed ranges.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Features {
    /// Topics are tiered.
    pub tiering: bool,
    /// The cluster makes backups.
    pub backups: bool,
    /// A backup is restored into a new cluster at the end.
    pub restore: bool,
    /// The brokers serve the Schema Registry, and clients register schemas.
    pub registry: bool,
    /// The share group has a dead-letter queue.
    pub dead_letters: bool,
    /// Appends stall.
    pub stalls: bool,
    /// Reassignments get a new target before they complete.
    pub retargeting: bool,
    /// Offsets, sequence numbers and producer epochs start high, and compacted logs have gaps.
    pub aged: bool,
    /// A broker loses power after a topic's first records, and misses the topic's recreation.
    pub missed_recreation: bool,
    /// The bucket has a tiered topic that the metadata lacks, as after a metadata recovery.
    pub unknown_topic: bool,
    /// Tenants reach their limits. With a link, they are in the target.
    pub tenants: bool,
    /// A second cluster copies the first through a cluster link.
    pub link: bool,
}

impl Features {
    pub(super) fn of(seed: u64) -> Self {
        let chance = |name: &str, probability| Random::named(seed, name).chance(probability);
        if TENANT_SEEDS.contains(&seed) {
            let tiering = chance("with tiering", 0.5);
            return Self {
                tiering,
                backups: true,
                restore: true,
                tenants: true,
                ..Self::default()
            };
        }
        if !COMBINED_SEEDS.contains(&seed) {
            let tiering = BUCKET_SEEDS.contains(&seed);
            let backups =
                tiering && !DISRUPTION_SEEDS.contains(&seed) && chance(bucket::BACKUP, 0.7);
            return Self {
                tiering,
                backups,
                restore: backups,
                registry: seed >= FIRST_REGISTRY_SEED,
                dead_letters: DEAD_LETTER_SEEDS.contains(&seed),
                stalls: STALL_SEEDS.contains(&seed),
                link: LINK_SEEDS.contains(&seed),
                ..Self::default()
            };
        }
        let (tiering, backups) = (chance("with tiering", 0.5), chance("with backups", 0.6));
        // These remainders spare the saved seeds. The modulus is coprime to those that vary links.
        let (tenants, link) = (matches!(seed % 11, 0 | 6 | 7), matches!(seed % 11, 7 | 8));
        Self {
            tiering,
            backups,
            restore: backups && chance("with a restore", 0.6),
            registry: chance("with the registry", 0.3),
            // The share group's checks need the observer, which a link's source lacks.
            dead_letters: !link && chance("with dead letters", 0.3),
            stalls: chance("with stalls", 0.3),
            retargeting: chance("with retargeting", 0.35),
            // A link's checks compare every offset from 0 on.
            aged: !link && chance("with aged state", 0.5),
            missed_recreation: chance("with a missed recreation", 0.2),
            unknown_topic: tiering && chance("with an unknown topic", 0.4),
            tenants,
            link,
        }
    }

    /// The names of the enabled features.
    #[must_use]
    pub fn names(self) -> Vec<String> {
        let Ok(serde_json::Value::Object(all)) = serde_json::to_value(self) else {
            return Vec::new();
        };
        all.into_iter().filter(|(_, value)| value.as_bool() == Some(true)).map(|it| it.0).collect()
    }

    pub(super) fn has_bucket(self) -> bool {
        self.tiering || self.backups
    }
}

impl Scenario {
    /// Adds the settings of the features, and drops those that need more brokers.
    pub(super) fn with_features(mut self) -> Self {
        self = self.with_tenants().with_link();
        if self.brokers().len() < 3 {
            (self.features.retargeting, self.features.missed_recreation) = (false, false);
        }
        if self.features.tiering {
            let random = self.choice("tiered topics");
            bucket::tier(&mut self.topics, &random, self.workload.burst_bytes > 0);
        }
        if self.features.has_bucket() {
            let Features { tiering, backups, .. } = self.features;
            self.settings.extend(bucket::settings(self.seed, tiering, backups));
        }
        if self.features.has_bucket() || self.is_combined() {
            // Segments are tiny and clients are many, so a few records per second are enough.
            self.pause_ms = self.pause_ms.max(300);
        }
        self.with_disruption()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn cycle_takes_every_range_in_turn() {
        let mut ranges = RANGES.to_vec();
        ranges.sort_by_key(|range| range.start);
        assert!(ranges.windows(2).all(|pair| pair[0].end == pair[1].start));
        assert!(cycle(0..u64::MAX).take(RANGES.len()).eq(RANGES.iter().map(|it| it.start)));
        assert_eq!(cycle(0..300).collect::<BTreeSet<_>>().len(), cycle(0..300).count());
    }

    #[test]
    fn every_feature_meets_every_other() {
        let mut pairs = BTreeSet::new();
        for names in COMBINED_SEEDS.take(300).map(|seed| Features::of(seed).names()) {
            for first in &names {
                pairs.extend(names.iter().map(|second| format!("{first} {second}")));
            }
        }
        for excluded in ["aged link", "link aged", "dead_letters link", "link dead_letters"] {
            assert!(pairs.insert(excluded.to_owned()), "{excluded}");
        }
        let count = serde_json::to_value(Features::default()).unwrap().as_object().unwrap().len();
        assert_eq!(pairs.len(), count * count, "{pairs:?}");
    }
}
