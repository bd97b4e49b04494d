//! Syncs idle logs. Once durable, they need no open files, memory or crash recovery.

use std::sync::Arc;

use barnabas_storage::{Log, LogError};

use crate::{LogDir, Partitions, Replica};

/// Number of logs from which one volume-wide sync is faster than syncing each.
const VOLUME_SYNC_MIN_LOGS: usize = 32;

/// Makes idle logs durable.
pub(super) fn sync(partitions: &Partitions, dir: &Arc<LogDir>, logs: &[Arc<Replica>]) {
    if let Err(error) = sync_volume(dir, logs, Log::write_out) {
        tracing::error!(dir = %dir.path.display(), %error, "failed to sync idle logs");
        if let Some(error) = error.disk() {
            dir.handle_disk_error(error);
        }
        return;
    }
    for replica in logs.iter().filter(|replica| !replica.log.is_deleted()) {
        let synced = replica.log.flush_all().and_then(|()| replica.log.release());
        match synced {
            Ok(()) => {
                if let Some(progress) = replica.synced(partitions.clock().monotonic_ms()) {
                    partitions.waiters.progressed(replica, progress, true);
                }
            }
            // Deleted meanwhile.
            Err(_) if replica.log.is_deleted() => {}
            Err(error) => {
                tracing::error!(partition = %replica.key, %error, "failed to sync an idle log");
                replica.handle_error(&error.into());
            }
        }
    }
}

/// Syncs many logs with one volume-wide sync if possible, making their own flushes cheap.
/// `write_out` must write all of a log's buffered data.
pub(crate) fn sync_volume(
    dir: &LogDir,
    logs: &[Arc<Replica>],
    write_out: impl Fn(&Log) -> Result<(), LogError>,
) -> Result<(), LogError> {
    for replica in logs {
        match write_out(&replica.log) {
            Err(_) if replica.log.is_deleted() => {}
            written => written?,
        }
    }
    let volume = dir.disk.volume(&dir.path);
    let is_worth_it =
        || logs.iter().filter(|replica| replica.log.is_unsynced()).count() >= VOLUME_SYNC_MIN_LOGS;
    if volume.syncs() && is_worth_it() { Ok(volume.sync(&dir.path)?) } else { Ok(()) }
}
