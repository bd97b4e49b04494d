//! The I/O of tiered storage. See `docs/internals/tiered-storage.md`.
//!
//! [`ClusterBucket`] gives access to manifests and segments, also for remote reads, backups and
//! restores. [`TieredStorage`] claims the bucket and runs the tasks of leaders and followers.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "unit tests are not simulated"))]

mod bucket;
mod claim;
mod content;
mod error;
mod follower;
mod leader;
mod local_log;
mod manifests;
mod quota;
mod repair;
mod schedule;
mod segments;
mod service;
#[cfg(test)]
mod tests;

pub use bucket::ClusterBucket;
pub use content::{has_rewritten, replaced_from};
pub use error::BucketError;
pub use leader::leads;
pub use local_log::{lineage, partition_id};
pub use manifests::ManifestWriter;
pub use repair::repair;
pub use service::TieredStorage;
