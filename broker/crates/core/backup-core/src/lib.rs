//! Backups without I/O: the formats in the bucket, what to upload, and what to delete.
//!
//! See `docs/internals/backup.md`.

mod catalog;
mod error;
mod generation;
mod key;
mod layer;
mod links;
mod object;
mod omission;
mod pack;
mod part;
mod plan;
mod read_back;
mod retention;
mod rewind;
mod selection;
pub mod snapshot;
pub mod status;
mod sweep;
#[cfg(test)]
mod tests;

pub use barnabas_tiering::layout::generation_prefix;
pub use catalog::{Catalog, DeletedTopic, GenerationSummary, Running, Secrets};
pub use error::ContentError;
pub use generation::{Generation, PartitionBackup, TopicBackup};
pub use key::{BackupKey, KeyError, KeyFileError};
pub use layer::{Layer, TopicList};
pub use links::rewind_links;
pub use object::{ObjectRef, V2, catalog_key, generation_of};
pub use omission::Omission;
pub use pack::{PACK_BYTES, PACKED_SEGMENT_BYTES, Pack};
pub use part::{Coverage, Part, PartEntry, Phase, Positions};
pub use plan::{BackupPlan, BackupStep, Cut};
pub use read_back::ReadBack;
pub use retention::Retention;
pub use selection::{Selection, SelectionOptions, partial_warning};
pub use snapshot::{Files, seal_files, unseal_files};
pub use status::BackupStatus;
pub use sweep::{Orphans, Scan, Sweep};
