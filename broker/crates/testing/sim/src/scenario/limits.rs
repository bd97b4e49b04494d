//! Randomized timeouts and limits.

use std::ops::Range;

use crate::random::Random;

/// Number of bytes of metadata records between two snapshots.
pub(super) const SNAPSHOT_BYTES: &str = "metadata.log.max.record.bytes.between.snapshots";

/// Settings and their ranges. A healthy cluster must work with any combination of them.
const RANGES: &[(&str, Range<u64>)] = &[
    ("controller.quorum.fetch.timeout.ms", 1_200..6_000),
    ("controller.quorum.election.timeout.ms", 300..2_500),
    ("controller.quorum.election.backoff.max.ms", 200..2_000),
    ("controller.quorum.request.timeout.ms", 1_000..8_000),
    ("controller.quorum.retry.backoff.ms", 5..200),
    ("controller.quorum.fetch.max.bytes", 200..4_000),
    ("controller.quorum.fetch.snapshot.max.bytes", 300..4_000),
    ("broker.heartbeat.interval.ms", 300..2_000),
    ("broker.session.timeout.ms", 4_500..30_000),
    ("barnabas.broker.silence.timeout.ms", 1_000..30_000),
    ("leader.imbalance.check.interval.seconds", 1..10),
    ("log.dir.failure.timeout.ms", 2_000..30_000),
    ("replica.lag.time.max.ms", 2_000..15_000),
    ("replica.socket.timeout.ms", 2_000..30_000),
    ("replica.fetch.wait.max.ms", 100..500),
    ("replica.fetch.backoff.ms", 50..2_000),
    ("replica.fetch.max.bytes", 500..50_000),
    ("replica.fetch.response.max.bytes", 2_000..100_000),
    ("replica.high.watermark.checkpoint.interval.ms", 500..20_000),
    ("num.replica.fetchers", 2..4),
    ("max.incremental.fetch.session.cache.slots", 0..3),
    ("fetch.max.bytes", 4_000..100_000),
    // `log.segment.bytes` is at least 1 MiB, but a full index rolls a segment, too.
    ("log.index.interval.bytes", 200..2_000),
    ("log.index.size.max.bytes", 100..1_000),
    ("log.segment.delete.delay.ms", 0..5_000),
    ("log.flush.offset.checkpoint.interval.ms", 500..10_000),
    ("log.flush.start.offset.checkpoint.interval.ms", 500..10_000),
    ("offsets.commit.timeout.ms", 1_000..10_000),
    ("offsets.load.buffer.size", 100..10_000),
    ("transaction.state.log.load.buffer.size", 100..10_000),
    ("transaction.max.timeout.ms", 10_000..30_000),
];

/// The settings of a seed: none, a few, or most of them.
pub(super) fn settings(seed: u64) -> Vec<(&'static str, String)> {
    let share = Random::named(seed, "share of limits").pick(&[0.0, 0.2, 0.4, 0.8]);
    let draw = |(name, range): &(&'static str, Range<u64>)| {
        let random = Random::named(seed, name);
        random.chance(share).then(|| (*name, random.within(range.clone()).to_string()))
    };
    let mut settings: Vec<_> = RANGES.iter().filter_map(draw).collect();
    if Random::named(seed, "controlled shutdown").chance(share / 4.0) {
        settings.push(("controlled.shutdown.enable", false.to_string()));
    }
    settings
}

/// Keeps the metadata log so short that a node needs a snapshot after a brief absence.
pub(super) fn short_metadata_log(random: &Random) -> Vec<(&'static str, String)> {
    let ranges = [
        (SNAPSHOT_BYTES, 100..1_000),
        ("metadata.max.retention.bytes", 0..2_000),
        ("metadata.log.segment.ms", 200..3_000),
        ("metadata.max.idle.interval.ms", 100..500),
    ];
    ranges.map(|(name, range)| (name, random.within(range).to_string())).into()
}
