//! Backups without I/O: the formats in the bucket, what to upload, and what to delete.
//!
//! See `docs/internals/backup.md`.

mod catalog;
mod error;
mod generation;
mod key;
mod object;
mod part;
mod plan;
mod selection;
pub mod snapshot;
pub mod status;
mod sweep;
#[cfg(test)]
mod tests;

pub use catalog::{Catalog, DeletedTopic, GenerationSummary, Retention, Running, Secrets};
pub use error::ContentError;
pub use generation::{Generation, PartitionBackup, TopicBackup};
pub use key::{BackupKey, KeyError, KeyFileError};
pub use object::{ObjectRef, catalog_key, generation_of, generation_prefix};
pub use part::{Coverage, Part, PartEntry, Phase, Positions};
pub use plan::{BackupPlan, BackupStep, Cut};
pub use selection::{Selection, SelectionOptions};
pub use snapshot::{Files, seal_files, unseal_files};
pub use status::BackupStatus;
pub use sweep::{Orphans, Scan, Sweep};
