//! What a coordinator has, for people who watch it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::Coordinator;
use crate::assignment::Partitions;
use crate::events::Events;

/// Groups and offsets in numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Census {
    /// How many groups there are, by type and state. Both have Kafka's names: `classic`, `Stable`.
    pub groups: BTreeMap<(&'static str, &'static str), usize>,
    /// How many committed offsets there are.
    pub offsets: usize,
    /// What has happened so far.
    pub events: Events,
}

/// How far a group has read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The id of the group that has read this far.
    pub group: String,
    /// How many members it has.
    pub members: usize,
    /// Whether it is a share group: share coordinators have its offsets.
    pub is_share: bool,
    /// The next offset to read, by topic and partition.
    pub topics: Vec<(String, Vec<(i32, i64)>)>,
}

impl Coordinator {
    /// Counts groups and offsets.
    #[must_use]
    pub fn census(&self) -> Census {
        let mut groups: BTreeMap<_, usize> = BTreeMap::new();
        for group in self.groups.values() {
            *groups.entry((group.type_name(), group.state_name())).or_default() += 1;
        }
        Census { groups, offsets: self.offsets.len(), events: self.events }
    }

    /// How far the next groups behind a name have read, in order of their names.
    #[must_use]
    pub fn progress(&self, behind: Option<&str>, groups_max: usize) -> Vec<Progress> {
        let behind = behind.map_or(Bound::Unbounded, Bound::Excluded);
        let groups = self.groups.range::<str, _>((behind, Bound::Unbounded)).take(groups_max);
        let groups = groups.map(|(name, group)| {
            let topics = self.offsets.topics(name).map(|(topic, partitions)| {
                let offsets = partitions.iter().map(|(number, it)| (*number, it.offset));
                (topic.clone(), offsets.collect())
            });
            Progress {
                group: name.clone(),
                members: group.members_len(),
                is_share: group.as_share().is_some(),
                topics: topics.collect(),
            }
        });
        groups.collect()
    }

    /// Share groups with the partitions in which they have offsets, in order of their names. One
    /// that has more partitions than are left of `partitions_max` is left out.
    #[must_use]
    pub fn share_groups(
        &self,
        groups_max: usize,
        partitions_max: usize,
    ) -> Vec<(String, Partitions)> {
        let mut room = partitions_max;
        let groups = self.groups.iter().filter_map(|(name, group)| {
            let partitions = &group.as_share()?.states().initialized;
            room = room.checked_sub(partitions.values().map(BTreeSet::len).sum())?;
            Some((name.clone(), partitions.clone()))
        });
        groups.take(groups_max).collect()
    }
}
