//! Read replica selection (KIP-392, `RackAwareReplicaSelector`), low watermark and follower lag.

use super::Partition;
use super::leader::Leader;
use crate::ids::NodeId;

impl Partition {
    /// The most caught-up in-sync follower in `rack` that has `offset`. `None` if the leader is in
    /// that rack or no follower qualifies.
    ///
    /// `rack_of` returns `None` for brokers that the consumer cannot reach.
    pub fn preferred_read_replica<'a>(
        &self,
        offset: i64,
        rack: &str,
        rack_of: impl Fn(NodeId) -> Option<&'a str>,
    ) -> Option<NodeId> {
        let leading = self.leading.as_ref()?;
        let is_in_rack = |node: NodeId| rack_of(node) == Some(rack);
        if is_in_rack(self.config.node) {
            return None;
        }
        let candidates = leading.readable_at(offset).filter(|(node, _)| is_in_rack(*node));
        candidates.max_by_key(|(node, caught_up)| (*caught_up, *node)).map(|(node, _)| node)
    }

    /// The lowest log start offset of the leader and the followers selected by `include`.
    /// DeleteRecords waits for it. `None` if unknown or on a follower.
    pub fn low_watermark(&self, log_start: i64, include: impl Fn(NodeId) -> bool) -> Option<i64> {
        self.leading.as_ref()?.low_watermark(log_start, include)
    }

    /// The offset that a clean election cannot lose. That is the high watermark, unless only the
    /// leader's `log_start` may have raised it: the ISR must then confirm it.
    #[must_use]
    pub fn committed_offset(&self, log_start: i64) -> i64 {
        let high_watermark = self.high_watermark();
        if high_watermark > log_start {
            return high_watermark;
        }
        let leading = self.leading.as_ref().filter(|_| self.check_min_isr().is_ok());
        let confirmed = leading.map_or(Some(0), Leader::min_member_end_offset);
        confirmed.map_or(high_watermark, |end| end.clamp(0, high_watermark))
    }

    /// Whether an in-sync follower has yet to fetch in this leader's epoch.
    #[must_use]
    pub fn awaits_isr(&self) -> bool {
        self.leading.as_ref().and_then(Leader::min_member_end_offset).is_some_and(|end| end < 0)
    }

    /// The start offset of this leader's epoch, if follower `node` has yet to fetch in it.
    #[must_use]
    pub fn unfetched_epoch_start(&self, node: NodeId) -> Option<i64> {
        self.leading.as_ref().filter(|it| it.awaits_first_fetch(node)).map(Leader::epoch_start)
    }

    /// Whether this replica leads and knows that the log of every assigned replica ends at 0.
    #[must_use]
    pub fn is_unused(&self) -> bool {
        self.end_offset() == 0 && self.leading.as_ref().is_some_and(|it| it.are_all_at(0))
    }

    /// Lag of the slowest in-sync follower, in records; 0 on a follower.
    #[must_use]
    pub fn max_lag(&self) -> i64 {
        self.leading.as_ref().map_or(0, |leading: &Leader| leading.max_lag(self.end_offset()))
    }
}
