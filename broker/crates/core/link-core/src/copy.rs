//! How a partition leader copies from the source.
//!
//! A [`Survey`] of the source's metadata assigns each partition to a lane: a connection to the
//! source leader with its own fetch session. There a [`Cursor`] checks that the copy is a prefix of
//! the source before anything is appended. [`Progress`] outlives lanes and feeds the reports.
//! Times are milliseconds on a monotonic clock.

mod batches;
mod cursor;
mod fault;
mod lanes;
mod progress;
mod retention;
mod survey;

pub use batches::BatchSummary;
pub use cursor::{CopyStep, Cursor, LocalLog, RangeStep, SourceRange};
pub use fault::Fault;
pub use lanes::{Pace, lane_of, partition_max_bytes, response_max_bytes};
pub use progress::Progress;
pub use retention::{RETENTION_KEYS, keeps_no_longer};
pub use survey::{SourceLeader, Survey, check_cluster, check_topic, rejection};
