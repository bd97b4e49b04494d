//! Behavior profiles of transactional producers.

/// The shape of a producer's transactions.
#[derive(Clone, Copy, Debug)]
pub struct TxnProfile {
    /// Whether a client from before KIP-890 uses one epoch for many transactions, as librdkafka and
    /// Java before 4.0 do. Otherwise it calls InitProducerId before each.
    pub keeps_epoch: bool,
    /// Whether InitProducerId names the producer's id and epoch (KIP-360). Such a client also
    /// aborts some transactions that way.
    pub bumps_epoch: bool,
    /// Whether each transaction commits an offset.
    pub commits_offsets: bool,
    /// Whether it writes keys and tombstones.
    pub has_keys: bool,
    /// Probability that a transaction writes to a given partition. It writes to at least one.
    pub partition_probability: f64,
    /// Probability that it commits a transaction whose writes all succeeded.
    pub commit_probability: f64,
    /// The longest time between the last write and EndTxn, in milliseconds.
    pub open_max_ms: u64,
    /// `transaction.timeout.ms`.
    pub timeout_ms: i32,
}

impl Default for TxnProfile {
    fn default() -> Self {
        Self {
            keeps_epoch: false,
            bumps_epoch: false,
            commits_offsets: true,
            has_keys: false,
            partition_probability: 0.7,
            commit_probability: 0.8,
            open_max_ms: 0,
            timeout_ms: 10_000,
        }
    }
}
