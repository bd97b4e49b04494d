//! Delayed requests: produce with acks=all, and fetch with too few bytes.
//!
//! A request is checked only when one of its partitions changes or its deadline passes. `K` is the
//! partition key. `T` is the caller's completion token, returned exactly once.

mod fetch;
mod produce;
#[cfg(test)]
mod tests;
mod waits;

pub use fetch::{FetchBound, FetchPurgatory, FetchWait, WaitingFetch};
pub use produce::{AckOutcome, ProducePurgatory, ProduceWait, WaitingProduce};

/// Identifies a delayed request for cancellation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WaitId(u64);
