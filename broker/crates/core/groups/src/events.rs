//! What has happened to the groups of a coordinator, in numbers.

/// What has happened since the coordinator began. The numbers only grow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Events {
    /// A classic group got an assignment from its leader.
    pub classic_rebalances: u64,
    /// A consumer group got a new epoch.
    pub consumer_rebalances: u64,
    /// A share group got a new epoch.
    pub share_rebalances: u64,
    /// A streams group got a new epoch.
    pub streams_rebalances: u64,
    /// An offset was committed outside of transactions.
    pub offset_commits: u64,
}
