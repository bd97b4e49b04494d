//! The settings and topic configs of seeds that have a bucket.

use std::ops::Range;

use crate::client::TopicSpec;
use crate::random::Random;

/// The seeds with tiered storage. Most of them also have backups, and end with a restore.
pub const BUCKET_SEEDS: Range<u64> = 700_000..800_000;
/// The bucket of the simulated cluster.
pub const MAIN_BUCKET: &str = "file:///main";
/// The config that enables backups.
pub(super) const BACKUP: &str = "barnabas.backup.enable";

const RANGES: &[(&str, Range<u64>)] = &[
    ("barnabas.backup.deleted.topic.retention.ms", 0..20_000),
    ("barnabas.backup.generations", 1..4),
    ("barnabas.backup.interval.ms", 1_500..6_000),
    // Often shorter than an upload: the sweeper's safety must not depend on time.
    ("barnabas.bucket.orphan.grace.ms", 500..5_000),
    ("barnabas.bucket.request.timeout.ms", 1_000..5_000),
    ("log.retention.check.interval.ms", 300..3_000),
    ("remote.log.manager.task.interval.ms", 200..2_000),
];

/// Settings of all nodes.
pub(super) fn settings(seed: u64, has_tiering: bool, has_backups: bool) -> Vec<(String, String)> {
    let choice = |name: &str| Random::named(seed, name);
    let mut settings = vec![
        ("barnabas.bucket.url", MAIN_BUCKET.to_owned()),
        ("barnabas.bucket.cache.bytes", choice("cache").pick(&[1 << 20, 1 << 26]).to_string()),
        ("remote.log.storage.system.enable", has_tiering.to_string()),
        (BACKUP, has_backups.to_string()),
    ];
    for (name, range) in RANGES {
        settings.push((*name, choice(name).within(range.clone()).to_string()));
    }
    settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Enables tiering for the first topic, and sometimes for the others.
pub(super) fn tier(topics: &mut [TopicSpec], random: &Random, has_bursts: bool) {
    for topic in topics.iter_mut().take(random.pick(&[1, usize::MAX])) {
        topic.set("remote.storage.enable", &true);
        if !has_bursts {
            topic.set("internal.segment.bytes", &random.within(1_000..8_000));
        }
        // Retention by time also rolls segments, at different offsets on each replica.
        if has_bursts || random.chance(0.4) {
            topic.set("local.retention.ms", &random.within(1..5_000));
        } else {
            topic.set("local.retention.bytes", &random.within(1..6_000));
        }
    }
}
