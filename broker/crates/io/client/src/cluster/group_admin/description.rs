//! A group's members and progress, as `barnabas group describe` and the UI show them.

use std::collections::{BTreeMap, BTreeSet};

use super::progress::lower_bound;
use super::{GroupDescription, GroupLag, SHARE_GROUP};
use crate::cluster::error::Result;
use crate::cluster::{Client, EARLIEST, Partition};

/// A group and its progress. `None` means unknown.
#[derive(Clone, Debug)]
pub struct GroupProgress {
    /// The type, state and members.
    pub group: GroupDescription,
    /// Every partition of the group's topics, sorted.
    partitions: Vec<PartitionProgress>,
}

/// A group's progress in one partition.
#[derive(Clone, Debug, Default)]
pub struct PartitionProgress {
    /// The topic and the index.
    pub partition: Partition,
    /// The committed offset, or a share group's start offset.
    pub committed: Option<i64>,
    /// The log start offset.
    pub start: Option<i64>,
    /// The high watermark.
    pub end: Option<i64>,
    /// The lag in records.
    pub lag: Option<i64>,
    /// The age of the first unread record.
    pub lag_seconds: Option<i64>,
    is_assigned: bool,
}

impl PartitionProgress {
    /// How many offsets were deleted before the group read them.
    #[must_use]
    pub fn deleted_unread(&self) -> Option<i64> {
        Some(self.start?.saturating_sub(self.committed?)).filter(|it| *it > 0)
    }

    /// Whether the commit is beyond the end of the log, which was truncated or recreated.
    #[must_use]
    pub fn is_beyond_end(&self) -> bool {
        self.end.is_some() && self.committed > self.end
    }

    /// The offset of the first unread record, if there is one.
    #[must_use]
    pub fn next_unread(&self) -> Option<i64> {
        let has_lag = self.lag != Some(0);
        self.committed.max(self.start).filter(|next| has_lag && Some(*next) < self.end)
    }
}

impl GroupProgress {
    /// The partitions that are assigned or have an offset. The others only count in the totals.
    pub fn partitions(&self) -> impl Iterator<Item = &PartitionProgress> {
        self.partitions.iter().filter(|it| it.is_assigned || it.committed.is_some())
    }

    /// The sum of the known lags, which is a lower bound. Zero only if all are known.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        lower_bound(self.partitions.iter().map(|it| it.lag), i64::saturating_add)
    }

    /// The largest known lag in seconds. Zero only if all are known.
    #[must_use]
    pub fn lag_seconds(&self) -> Option<i64> {
        lower_bound(self.partitions.iter().map(|it| it.lag_seconds), i64::max)
    }

    /// Whether all partitions have what `known` asks for.
    pub fn is_complete(&self, known: impl Fn(&PartitionProgress) -> Option<i64>) -> bool {
        self.partitions.iter().all(|it| known(it).is_some())
    }

    /// Says where the lag misleads.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let all = self.partitions.len();
        let warn = |holds: fn(&PartitionProgress) -> bool, what: &str, why: &str| {
            let count = self.partitions.iter().filter(|it| holds(it)).count();
            (count > 0).then(|| format!("{what} in {count} of {all} partitions{why}"))
        };
        let unknown = ", which have no committed offset or no leader";
        let deleted = "records were deleted before the group read them";
        let beyond = ", so the group will skip or repeat records: reset its offsets";
        let warnings = [
            warn(|it| it.lag.is_none(), "the lag is unknown", unknown),
            warn(|it| it.deleted_unread().is_some(), deleted, "; the lag includes them"),
            warn(
                PartitionProgress::is_beyond_end,
                "the commit is beyond the end of the log",
                beyond,
            ),
        ];
        warnings.into_iter().flatten().collect()
    }

    /// The offsets for [`Client::ages`].
    #[must_use]
    pub fn unread(&self) -> BTreeMap<Partition, i64> {
        let lagging = self.partitions.iter().filter(|it| it.lag > Some(0));
        lagging.filter_map(|it| Some((it.partition.clone(), it.committed?))).collect()
    }

    /// Adds the result of [`Client::ages`].
    pub fn set_ages(&mut self, ages: &BTreeMap<Partition, i64>) {
        for it in &mut self.partitions {
            it.lag_seconds = it.lag_seconds.or(ages.get(&it.partition).copied());
        }
    }
}

impl Client {
    /// Describes a group of any type. The lag in seconds is known only where it is zero.
    pub async fn group_progress(&self, name: &str) -> Result<GroupProgress> {
        let coordinator = self.coordinator(name).await?;
        let group = Box::pin(self.group(&coordinator, name)).await?;
        let (consumed, committed) = if group.kind == SHARE_GROUP {
            Box::pin(self.share_progress(&coordinator, name)).await?
        } else {
            let committed = self.committed(&coordinator, name).await?;
            (committed.clone(), committed)
        };
        let assigned = group.assigned();
        let topics: BTreeSet<&String> =
            committed.keys().chain(assigned.iter().copied()).map(|it| &it.0).collect();
        // After the commits, so that none of them seems to be beyond the end.
        let ends = Box::pin(self.topic_ends(topics.clone())).await?;
        let starts = Box::pin(self.topic_offsets(topics.clone(), EARLIEST)).await?;
        let mut lag = GroupLag::with_ends(&consumed, topics, &ends);
        lag.include(&assigned);
        let partitions = lag.partitions().map(|(topic, index, it)| {
            let partition = (topic.to_owned(), index);
            PartitionProgress {
                committed: committed.get(&partition).copied(),
                start: starts.get(&partition).copied().flatten(),
                end: it.end,
                lag: it.records(),
                lag_seconds: it.records().filter(|records| *records == 0),
                is_assigned: assigned.contains(&partition),
                partition,
            }
        });
        let partitions = partitions.collect();
        Ok(GroupProgress { group, partitions })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_commits_outside_the_log() {
        for (committed, lag, next, warning) in [
            (Some(15), Some(5), Some(15), ""),
            (Some(20), Some(0), None, ""),
            (None, None, Some(10), "the lag is unknown in 1 of 1"),
            (Some(3), Some(17), Some(10), "records were deleted"),
            (Some(21), Some(0), None, "the commit is beyond the end"),
        ] {
            let log = PartitionProgress { start: Some(10), end: Some(20), ..Default::default() };
            let partition = PartitionProgress { committed, lag, ..log };
            assert_eq!(partition.next_unread(), next);
            let progress =
                GroupProgress { group: GroupDescription::default(), partitions: vec![partition] };
            let warnings = progress.warnings().concat();
            assert!(warnings.starts_with(warning) && warnings.is_empty() == warning.is_empty());
        }
    }
}
