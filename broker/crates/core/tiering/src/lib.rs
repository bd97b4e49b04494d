//! Tiered storage without I/O: the formats in the bucket, and what to upload and to expire.
//!
//! See `docs/internals/tiered-storage.md`.

pub mod bootstrap;
mod claim;
pub mod format;
pub mod layout;
mod lineage;
mod manifest;
pub mod plan;
pub mod restore_status;
mod segment;
pub mod status;
#[cfg(test)]
mod tests;

pub use claim::{Claim, ClaimError};
pub use format::FormatError;
pub use layout::{Committer, ObjectId, ObjectKind, PartitionId};
pub use lineage::Lineage;
pub use manifest::{Manifest, ManifestError, ManifestRoot, Page, PageRef};
pub use segment::{BatchId, EpochStart, PackSlot, RemoteSegment};
