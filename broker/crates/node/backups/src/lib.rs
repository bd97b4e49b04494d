//! The backup and sweeper tasks of a broker. See `docs/internals/backup.md`.

mod completion;
mod coordinator;
mod deletions;
mod erasure;
mod error;
mod older;
mod packs;
mod partition;
mod retention;
mod round;
mod sample;
mod secrets;
mod service;
mod sweeper;
#[cfg(test)]
mod tests;
mod uploader;
mod verifier;

use std::sync::Arc;

use barnabas_runtime::machine::inherit;
use tokio::task::JoinSet;

pub use barnabas_backup_core::status::PATH as STATUS_PATH;
pub use service::{BackupSettings, Backups, Metadata};

/// Spawns the tasks. The sweeper also runs if backups are disabled.
pub fn start(tasks: &mut JoinSet<()>, backups: &Arc<Backups>, metadata: &Arc<dyn Metadata>) {
    tasks.spawn(inherit(sweeper::run(Arc::clone(backups), Arc::clone(metadata))));
    tasks.spawn(inherit(deletions::run(Arc::clone(backups))));
    if backups.settings.enabled {
        tasks.spawn(inherit(coordinator::run(Arc::clone(backups), Arc::clone(metadata))));
        tasks.spawn(inherit(uploader::run(Arc::clone(backups), Arc::clone(metadata))));
        tasks.spawn(inherit(verifier::run(Arc::clone(backups), Arc::clone(metadata))));
    }
}
