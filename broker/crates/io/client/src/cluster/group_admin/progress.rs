//! The lag of a group, as the CLI and the UI show it. `None` means unknown.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::Partition;

/// End offsets, which are `None` without a leader.
pub type TopicEnds = BTreeMap<Partition, Option<i64>>;

/// A group's progress in one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionLag {
    /// The committed offset.
    pub committed: Option<i64>,
    /// The high watermark.
    pub end: Option<i64>,
}

impl PartitionLag {
    /// The lag in records. Without a commit, it is known only if nothing was ever written. It is
    /// never negative, although a commit may be newer than the end offset.
    #[must_use]
    pub fn records(&self) -> Option<i64> {
        match self.end? {
            0 => Some(0),
            end => Some(end.saturating_sub(self.committed?).max(0)),
        }
    }
}

/// A group's progress in every partition of the topics that it has committed to or is assigned.
#[derive(Clone, Debug, Default)]
pub struct GroupLag<'a> {
    topics: BTreeMap<&'a str, BTreeMap<i32, PartitionLag>>,
}

impl<'a> GroupLag<'a> {
    /// `ends` lists the partitions of a topic, each with its end offset.
    pub fn new(
        committed: impl IntoIterator<Item = (&'a Partition, &'a i64)>,
        assigned: impl IntoIterator<Item = &'a String>,
        ends: impl Fn(&str) -> Vec<(i32, Option<i64>)>,
    ) -> Self {
        let unread = |topic: &str| -> BTreeMap<i32, PartitionLag> {
            let lag = |end| PartitionLag { committed: None, end };
            ends(topic).into_iter().map(|(index, end)| (index, lag(end))).collect()
        };
        let mut topics = BTreeMap::new();
        for topic in assigned {
            topics.entry(topic.as_str()).or_insert_with(|| unread(topic));
        }
        for ((topic, index), offset) in committed {
            let partitions = topics.entry(topic.as_str()).or_insert_with(|| unread(topic));
            partitions.entry(*index).or_default().committed = Some(*offset);
        }
        Self { topics }
    }

    /// Like [`GroupLag::new`], with the result of `Client::topic_ends`.
    pub fn with_ends(
        committed: &'a BTreeMap<Partition, i64>,
        assigned: impl IntoIterator<Item = &'a String>,
        ends: &TopicEnds,
    ) -> Self {
        Self::new(committed, assigned, |topic| {
            let of_topic = ends.range((topic.to_owned(), 0)..=(topic.to_owned(), i32::MAX));
            of_topic.map(|((_, index), end)| (*index, *end)).collect()
        })
    }

    /// Adds assigned partitions that the metadata may lack, such as those of a deleted topic.
    pub(super) fn include(&mut self, partitions: &BTreeSet<&'a Partition>) {
        for (topic, index) in partitions.iter().copied() {
            self.topics.entry(topic).or_default().entry(*index).or_default();
        }
    }

    /// All partitions, sorted by topic and index.
    pub fn partitions(&self) -> impl Iterator<Item = (&'a str, i32, PartitionLag)> {
        self.topics.iter().flat_map(|(&topic, partitions)| {
            partitions.iter().map(move |(index, lag)| (topic, *index, *lag))
        })
    }

    /// The sum of the known lags, which is a lower bound. Zero only if all are known.
    #[must_use]
    pub fn records(&self) -> Option<i64> {
        lower_bound(self.partitions().map(|(_, _, it)| it.records()), i64::saturating_add)
    }

    /// Like [`GroupLag::records`], for each topic.
    #[must_use]
    pub fn records_by_topic(&self) -> Vec<(&'a str, Option<i64>)> {
        let sums = self.topics.iter().map(|(&topic, partitions)| {
            (
                topic,
                lower_bound(partitions.values().map(PartitionLag::records), i64::saturating_add),
            )
        });
        sums.collect()
    }

    /// The number of partitions whose lag in records is unknown.
    #[must_use]
    pub fn unknown_partitions(&self) -> usize {
        self.partitions().filter(|(_, _, it)| it.records().is_none()).count()
    }

    /// Whether the group has no partitions.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.topics.values().all(BTreeMap::is_empty)
    }
}

pub(super) fn lower_bound(
    values: impl Iterator<Item = Option<i64>>,
    combine: fn(i64, i64) -> i64,
) -> Option<i64> {
    let mut is_complete = true;
    let known = values.inspect(|it| is_complete &= it.is_some()).flatten().reduce(combine);
    known.filter(|it| *it > 0 || is_complete)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn covers_partitions_without_commit_or_leader() {
        let ends = [("t", 0, Some(4)), ("t", 1, Some(9)), ("t", 2, None), ("u", 0, Some(1))];
        let ends =
            TopicEnds::from(ends.map(|(topic, index, end)| ((topic.to_owned(), index), end)));
        let committed = BTreeMap::from([0, 2].map(|index| (("t".to_owned(), index), 5)));
        let lag = GroupLag::with_ends(&committed, [], &ends);
        let lags: Vec<_> = lag.partitions().map(|(_, _, it)| it.records()).collect();
        assert_eq!(lags, [Some(0), None, None]);
        let assigned = ["u".to_owned()];
        assert_eq!(GroupLag::with_ends(&committed, &assigned, &ends).partitions().count(), 4);
    }

    #[test]
    fn unknown_lag_is_not_zero() {
        let lag = |committed, end| PartitionLag { committed, end }.records();
        assert_eq!(lag(None, Some(5_000)), None);
        assert_eq!(lag(None, Some(0)), Some(0));
        assert_eq!(lag(Some(3), None), None);
        let total = |lags: &[Option<i64>]| lower_bound(lags.iter().copied(), i64::saturating_add);
        assert_eq!(total(&[]), None);
        assert_eq!(total(&[Some(0), None]), None);
        assert_eq!(total(&[Some(0), Some(0)]), Some(0));
        assert_eq!(total(&[Some(2), None, Some(3)]), Some(5));
    }

    #[test]
    fn age_is_zero_only_if_known_for_all_partitions() {
        let oldest = |ages: &[Option<i64>]| lower_bound(ages.iter().copied(), i64::max);
        assert_eq!(oldest(&[Some(0), Some(7), None]), Some(7));
        assert_eq!(oldest(&[Some(0), Some(0)]), Some(0));
        assert_eq!(oldest(&[Some(0), None]), None);
        assert_eq!(oldest(&[]), None);
    }
}
