//! The removal bound: the offset below which compaction may remove tombstones and transaction
//! markers.
//!
//! A tombstone or marker is needed as long as any replica holds records that it deletes or aborts,
//! because a new replica can copy those records from one leader and continue at the next. The bound
//! is therefore the lowest offset up to which the assigned replicas have compacted their logs. A
//! replica compacts only committed records and syncs them first, so neither a divergent tail nor a
//! power failure invalidates its report.

use super::leader::Leader;
use super::{Partition, UNKNOWN_OFFSET};
use crate::ids::NodeId;

impl Partition {
    /// The offset below which this replica has compacted its log, or [`UNKNOWN_OFFSET`].
    #[must_use]
    pub fn cleaned_offset(&self) -> i64 {
        self.cleaned_offset
    }

    /// Records how far this replica has compacted its log. The offset may decrease.
    pub fn set_cleaned_offset(&mut self, offset: i64) {
        self.cleaned_offset = offset.min(self.end_offset());
    }

    /// Records the bound that the leader of the current epoch sent to this follower.
    pub fn set_leader_removal_bound(&mut self, offset: i64) {
        self.leader_removal_bound = offset;
    }

    /// Tombstones and markers below this offset may be removed. [`UNKNOWN_OFFSET`] until every
    /// assigned replica has reported in the current leader epoch.
    #[must_use]
    pub fn removal_bound(&self) -> i64 {
        if self.cleaned_offset == UNKNOWN_OFFSET {
            return UNKNOWN_OFFSET;
        }
        let Some(leading) = &self.leading else {
            return self.cleaned_offset.min(self.leader_removal_bound);
        };
        leading.cleaned_offsets().map(|(_, offset)| offset).fold(self.cleaned_offset, i64::min)
    }

    /// Whether this replica reports no cleaned offset, and the leader knows no bound either.
    #[must_use]
    pub fn is_removal_suspended(&self) -> bool {
        let is_known_to_leader =
            self.leading.is_some() || self.leader_removal_bound == UNKNOWN_OFFSET;
        self.cleaned_offset == UNKNOWN_OFFSET && is_known_to_leader
    }

    /// The followers that keep the bound from passing `offset`. Empty unless this replica leads.
    #[must_use]
    pub fn followers_not_cleaned_past(&self, offset: i64) -> Vec<NodeId> {
        let followers = self.leading.iter().flat_map(Leader::cleaned_offsets);
        followers.filter(|(_, cleaned)| *cleaned <= offset).map(|(node, _)| node).collect()
    }
}
