//! Object storage for tiered storage and backups.
//!
//! Callers use a [`Bucket`], which checks keys and gives every request a deadline. Backends
//! implement [`ObjectStore`]: [`MemoryStore`] and [`DirectoryStore`] here, and S3, GCS and Azure in
//! `barnabas-cloud-stores`.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod bucket;
mod buffers;
mod directory;
mod error;
mod key;
mod memory;
mod probe;
mod requests;
mod settings;
mod store;
mod writer;

#[cfg(test)]
mod tests;

pub use bucket::Bucket;
pub use buffers::PartBuffers;
pub use directory::{DirectoryStore, LocalStores};
pub use error::StoreError;
pub use memory::MemoryStore;
pub use probe::probe;
pub use requests::{Operation, PART_BYTES, RequestCounts};
pub use settings::{BucketUrl, Credentials, Provider, SecretEntries, StoreSettings};
pub use store::{
    Condition, MAX_READ_BYTES, Object, ObjectInfo, ObjectStore, PAGE_OBJECTS, Page, Reply, Stores,
    Upload, Version, check_read_size,
};
pub use writer::Writer;
