//! Coordinator statistics for metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::Coordinator;
use crate::assignment::Partitions;
use crate::events::Events;

/// Maximum subscribed topics reported per group.
const SUBSCRIBED_MAX: usize = 100;

/// Group and offset counts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupStats {
    /// Group counts by Kafka's type and state names, such as `classic` and `Stable`.
    pub groups: BTreeMap<(&'static str, &'static str), usize>,
    /// The number of committed offsets.
    pub offsets: usize,
    /// Cumulative event counters.
    pub events: Events,
}

/// The committed offsets of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupProgress {
    /// The group id.
    pub group: String,
    /// The number of members.
    pub members: usize,
    /// Whether this is a share group, whose offsets are stored by the share coordinators.
    pub is_share: bool,
    /// The next offset to read, by topic and partition.
    pub topics: Vec<(String, Vec<(i32, i64)>)>,
    /// Topics that the members subscribe to. Empty for a share group.
    pub subscribed: Vec<String>,
}

impl Coordinator {
    /// Counts groups and offsets.
    #[must_use]
    pub fn stats(&self) -> GroupStats {
        let mut groups: BTreeMap<_, usize> = BTreeMap::new();
        for group in self.groups.values() {
            *groups.entry((group.type_name(), group.state_name())).or_default() += 1;
        }
        GroupStats { groups, offsets: self.offsets.len(), events: self.events }
    }

    /// The number of group ids that start with `prefix`.
    #[must_use]
    pub fn count_prefixed(&self, prefix: &str) -> usize {
        let from = self.groups.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from.take_while(|(id, _)| id.starts_with(prefix)).count()
    }

    /// Returns the offsets of up to `groups_max` groups whose ids sort after `after`, in id order.
    #[must_use]
    pub fn progress(&self, after: Option<&str>, groups_max: usize) -> Vec<GroupProgress> {
        let after = after.map_or(Bound::Unbounded, Bound::Excluded);
        let groups = self.groups.range::<str, _>((after, Bound::Unbounded)).take(groups_max);
        let groups = groups.map(|(name, group)| {
            let topics = self.offsets.topics(name).map(|(topic, partitions)| {
                let offsets = partitions.iter().map(|(number, it)| (*number, it.offset));
                (topic.clone(), offsets.collect())
            });
            GroupProgress {
                group: name.clone(),
                members: group.members_len(),
                is_share: group.as_share().is_some(),
                topics: topics.collect(),
                subscribed: group.consumed_topics(SUBSCRIBED_MAX),
            }
        });
        groups.collect()
    }

    /// Lists share groups and their initialized partitions, in id order. Skips any group that would
    /// take the total above `partitions_max`.
    #[must_use]
    pub fn share_groups(
        &self,
        groups_max: usize,
        partitions_max: usize,
    ) -> Vec<(String, Partitions)> {
        let mut remaining = partitions_max;
        let groups = self.all_share_groups().filter_map(|(name, group)| {
            let partitions = &group.states().initialized;
            remaining = remaining.checked_sub(partitions.values().map(BTreeSet::len).sum())?;
            Some((name.clone(), partitions.clone()))
        });
        groups.take(groups_max).collect()
    }
}
