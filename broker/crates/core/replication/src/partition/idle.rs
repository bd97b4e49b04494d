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
        let end = if follower.is_some() { self.end_offset() } else { self.high_watermark() };
        self.leader.is_some() && offset == end && follower.is_none_or(is_in_sync_at)
    }

    /// Records a follower's last fetch of a partition that was idle at `end_offset`. Without this,
    /// the follower would appear silent after the next append.
    pub fn follower_fetched_idle(
        &mut self,
        follower: (NodeId, BrokerEpoch),
        end_offset: i64,
        at_ms: i64,
    ) {
        if let Some(leading) = &mut self.leading {
            leading.record_idle_fetch(follower, end_offset, at_ms);
        }
    }
}
