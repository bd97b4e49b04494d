//! Event counters of a group coordinator.

/// Monotonic counters since the coordinator was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Events {
    /// Completed classic group rebalances.
    pub classic_rebalances: u64,
    /// Consumer group epoch bumps.
    pub consumer_rebalances: u64,
    /// Share group epoch bumps.
    pub share_rebalances: u64,
    /// Streams group epoch bumps.
    pub streams_rebalances: u64,
    /// Non-transactional offset commits.
    pub offset_commits: u64,
}
