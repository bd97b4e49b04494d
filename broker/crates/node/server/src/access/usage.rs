//! What quotas measure.

use std::time::Duration;

/// Resources used by one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Bytes of a Produce request.
    pub produced_bytes: usize,
    /// Whether the Produce request has acks=0, so that its records cannot be rejected.
    pub is_unacknowledged: bool,
    /// Record bytes for a consumer. Sent and charged only if the consumer is not throttled.
    pub fetched_bytes: usize,
    /// Whether the fetched bytes are sent even to a throttled consumer, as in a share group.
    pub is_acquired: bool,
    /// The number of requested producer ids.
    pub producer_ids: u32,
    /// Thread time spent on the connection since its last request was charged.
    pub busy: Duration,
}
