//! Restores clusters and topics from backups. See `docs/internals/restore.md`.
//!
//! All progress is in the metadata log, the partition logs and the manifests, so every task resumes
//! after a crash.

mod batches;
mod context;
mod coordinator;
mod copier;
mod ends;
mod error;
mod gap;
mod gate;
mod loader;
mod partition;
mod progress;
mod service;
mod source;

pub use barnabas_backup_core::SelectionOptions;
pub use context::{ControllerAccess, RestoreContext, SourceOptions};
pub use error::RestoreError;
pub use gate::{GateState, ListenerGate};
pub use service::Restorer;
pub use source::{find_topic, rewind_until_ms};
