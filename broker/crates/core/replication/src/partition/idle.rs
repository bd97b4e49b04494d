//! Idle partitions: fetches at the log end skip the partition until it changes.

use super::Partition;
use crate::ids::{BrokerEpoch, NodeId};

impl Partition {
    /// Whether a fetch at `offset` returns no records and has no side effects. `follower` is `None`
    /// for a consumer.
    #[must_use]
    pub fn is_idle_for(&self, follower: Option<(NodeId, BrokerEpoch)>, offset: i64) -> bool {
        let is_in_sync_at =
            |follower| self.leading.as_ref().is_some_and(|it| it.is_in_sync_at(follower, offset));
        self.leader.is_some()
            && (self.high_watermark(), self.end_offset()) == (offset, offset)
            && follower.is_none_or(is_in_sync_at)
    }

    /// Records a follower's last fetch of an idle partition. Call before appending, or the follower
    /// appears silent since the partition became idle.
    pub fn follower_fetched_idle(&mut self, follower: (NodeId, BrokerEpoch), at_ms: i64) {
        let end_offset = self.end_offset();
        if let Some(leading) = &mut self.leading {
            leading.record_idle_fetch(follower, end_offset, at_ms);
        }
    }
}
