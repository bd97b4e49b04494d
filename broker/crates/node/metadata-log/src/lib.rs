//! The I/O layer of the metadata quorum: the `__cluster_metadata-0` log, its snapshots and state
//! files, and the thread that drives [`barnabas_quorum::Raft`] and the controller.
//!
//! One thread owns all state. It blocks only on disk I/O, so that votes and records are durable
//! before they are acknowledged.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are not simulated"))]

mod batch;
mod bootstrap;
mod command;
mod driver;
mod error;
mod failure_detector;
mod inspection;
mod integrity;
mod link;
mod log;
mod options;
mod rpc;
mod snapshot;
pub mod state;
mod thread;
mod traffic;
mod transport;
mod version;
mod watermark;

#[cfg(test)]
mod tests;

pub use bootstrap::{read_bootstrap, write_bootstrap, write_voters};
pub use command::{Command, ControllerReply};
pub use error::{MetadataError, MetadataLoss};
pub use inspection::{StoredMetadata, inspect};
pub use link::{MetadataLink, NotController};
pub use log::METADATA_DIR;
pub use options::MetadataOptions;
pub use rpc::only;
pub use thread::{MetadataThread, start};
pub use version::check_metadata_version;
pub use watermark::WATERMARK_FILE;
