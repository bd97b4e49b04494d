//! The seam to quotas (KIP-124, KIP-219).

use std::fmt::Debug;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metrics::QuotaUses;
use barnabas_security::Requester;

/// What one request used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Bytes of a Produce request.
    pub produced_bytes: usize,
    /// Bytes of records for a consumer. They are sent, and count, only if it is not throttled.
    pub fetched_bytes: usize,
    /// How long threads worked for the connection since its last request was charged.
    pub busy: Duration,
}

/// Measures use against quotas.
pub trait Quotas: Debug + Send + Sync {
    /// Charges a request that has been processed, before it is answered. The answer goes out at
    /// once and contains the returned time. The connection is not read for that long (KIP-219).
    fn charge(&self, requester: Requester<'_>, usage: Usage) -> Duration;

    /// The most bytes of records that a consumer can get without being throttled for certain.
    fn fetch_bytes_max(&self, _: Requester<'_>) -> usize {
        usize::MAX
    }

    /// Charges partitions that are created or deleted; a negative number gives them back.
    fn mutate(&self, _: Requester<'_>, _: f64) {}

    /// How long a client has to wait until it may create and delete partitions again.
    fn mutation_wait(&self, _: Requester<'_>) -> Duration {
        Duration::ZERO
    }

    /// What clients with quotas have used lately, for the metrics.
    fn uses(&self) -> QuotaUses {
        QuotaUses::default()
    }

    /// Takes over the limits of an image.
    fn apply(&self, _: &Image) {}
}
