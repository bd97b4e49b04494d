//! Computes lag from committed offsets and high watermarks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::GroupLag;
use super::history::History;

/// Maximum number of partitions with a history. Record ages are unknown for the rest.
const HISTORIES_MAX: usize = 20_000;

/// Retention of a partition's history once no group reads it or its leader stops responding.
const HISTORY_TTL_MS: i64 = 10 * 60 * 1_000;

/// High watermarks by topic and partition.
pub type HighWatermarks = BTreeMap<Arc<str>, BTreeMap<i32, i64>>;

/// Measures lag and keeps a history of high watermarks.
#[derive(Debug, Default)]
pub struct LagMeter {
    histories: BTreeMap<Arc<str>, BTreeMap<i32, History>>,
}

impl LagMeter {
    /// Records the current high watermarks.
    pub fn record(&mut self, ends: &HighWatermarks, now_ms: i64) {
        self.histories.retain(|_, partitions| {
            partitions.retain(|_, history| now_ms - history.sampled_ms() <= HISTORY_TTL_MS);
            !partitions.is_empty()
        });
        let mut remaining =
            HISTORIES_MAX.saturating_sub(self.histories.values().map(BTreeMap::len).sum());
        for (topic, partitions) in ends {
            let histories = self.histories.entry(Arc::clone(topic)).or_default();
            for (partition, end) in partitions {
                if let Some(history) = histories.get_mut(partition) {
                    history.record(now_ms, *end);
                } else if remaining > 0 {
                    remaining -= 1;
                    histories.insert(*partition, History::new(now_ms, *end));
                }
            }
        }
    }

    /// The offsets, by topic and partition, at which `groups` may be waiting at transaction
    /// markers instead of records.
    #[must_use]
    pub fn probes(&self, groups: &[GroupLag]) -> BTreeMap<(Arc<str>, i32), i64> {
        let mut probes = BTreeMap::new();
        for topic in groups.iter().flat_map(|group| &group.topics) {
            let Some((name, histories)) = self.histories.get_key_value(topic.topic.as_str()) else {
                continue;
            };
            probes.extend(topic.partitions.iter().filter_map(|it| {
                let offset = histories.get(&it.partition)?.next_probe(it.offset)?;
                Some(((Arc::clone(name), it.partition), offset))
            }));
        }
        probes
    }

    /// Records the result of a probe: the number of offsets from `offset` that hold no record.
    pub fn record_probe(&mut self, topic: &str, partition: i32, offset: i64, markers: usize) {
        if let Some(history) = self.histories.get_mut(topic).and_then(|it| it.get_mut(&partition)) {
            history.record_probe(offset, markers);
        }
    }

    /// Fills in the lag of `groups`. Call [`Self::record`] first, with high watermarks read after
    /// the offsets so that a caught-up group does not appear ahead.
    pub fn measure(&self, groups: &mut [GroupLag], ends: &HighWatermarks, now_ms: i64) {
        for group in &mut *groups {
            count_uncommitted(group, ends);
        }
        for topic in groups.iter_mut().flat_map(|group| &mut group.topics) {
            let Some(ends) = ends.get(topic.topic.as_str()) else { continue };
            let histories = self.histories.get(topic.topic.as_str());
            let ages = topic.partitions.iter_mut().map(|partition| {
                let lag = (ends.get(&partition.partition)? - partition.offset).max(0);
                partition.lag = Some(lag);
                if lag == 0 {
                    return Some(0);
                }
                let history = histories?.get(&partition.partition)?;
                Some(history.age_ms(partition.offset, now_ms))
            });
            let ages: Vec<Option<i64>> = ages.collect();
            // Report an age of zero only if it is known for every partition.
            let oldest = ages.iter().copied().max().flatten();
            topic.age_ms = oldest.filter(|age_ms| *age_ms > 0 || !ages.contains(&None));
        }
    }
}

fn count_uncommitted(group: &mut GroupLag, ends: &HighWatermarks) {
    for (name, count) in &mut group.uncommitted {
        let topics = group.topics.iter().filter(|it| it.topic == *name);
        let committed: BTreeSet<i32> =
            topics.flat_map(|it| &it.partitions).map(|it| it.partition).collect();
        *count = ends.get(name.as_str()).map(|ends| {
            ends.iter().filter(|(index, end)| **end > 0 && !committed.contains(*index)).count()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::super::{PartitionLag, TopicLag};
    use super::*;

    /// A group that has committed these offsets of the partitions of `t`.
    fn group(offsets: &[i64]) -> GroupLag {
        let partitions = (0..).zip(offsets).map(|(partition, offset)| PartitionLag {
            partition,
            offset: *offset,
            lag: None,
        });
        let topic =
            TopicLag { topic: "t".to_owned(), partitions: partitions.collect(), age_ms: None };
        GroupLag { group: "g".to_owned(), topics: vec![topic], ..GroupLag::default() }
    }

    fn ends(ends: &[i64]) -> HighWatermarks {
        BTreeMap::from([(Arc::from("t"), (0..).zip(ends.iter().copied()).collect())])
    }

    fn measured(meter: &mut LagMeter, offsets: &[i64], at: &[i64], now_ms: i64) -> TopicLag {
        let mut groups = [group(offsets)];
        let ends = ends(at);
        meter.record(&ends, now_ms);
        meter.measure(&mut groups, &ends, now_ms);
        groups[0].topics.remove(0)
    }

    #[test]
    fn topic_age_is_maximum_over_partitions() {
        let mut meter = LagMeter::default();
        measured(&mut meter, &[0, 0], &[10, 10], 1_000);
        measured(&mut meter, &[10, 10], &[20, 20], 2_000);
        let topic = measured(&mut meter, &[20, 10], &[20, 30], 3_000);
        let lags: Vec<_> = topic.partitions.iter().map(|it| it.lag).collect();
        assert_eq!((lags, topic.age_ms), (vec![Some(0), Some(20)], Some(2_000)));
    }

    #[test]
    fn lag_is_never_negative_and_absent_if_unknown() {
        let topic = measured(&mut LagMeter::default(), &[12, 5], &[10], 0);
        let lags: Vec<_> = topic.partitions.iter().map(|it| it.lag).collect();
        assert_eq!((lags, topic.age_ms), (vec![Some(0), None], None));
    }

    #[test]
    fn evicts_idle_histories() {
        let mut meter = LagMeter::default();
        meter.record(&ends(&[1, 2]), 0);
        meter.record(&HighWatermarks::default(), HISTORY_TTL_MS);
        assert_eq!(meter.histories.len(), 1);
        meter.record(&HighWatermarks::default(), HISTORY_TTL_MS + 1);
        assert!(meter.histories.is_empty());
    }

    #[test]
    fn counts_written_partitions_without_commit() {
        let uncommitted = ["t", "unknown"].map(|name| (name.to_owned(), None)).into();
        let mut groups = [GroupLag { uncommitted, ..group(&[5]) }];
        LagMeter::default().measure(&mut groups, &ends(&[5, 5_000, 0]), 0);
        assert!(groups[0].uncommitted.values().eq(&[Some(1), None]));
    }
}
