//! Syncs idle logs. Once durable, they need no open files, memory or crash recovery.

use std::sync::Arc;

use barnabas_storage::LogError;

use crate::{LogDir, Partitions, Replica};

/// Makes idle logs durable.
pub(super) fn sync(partitions: &Partitions, dir: &Arc<LogDir>, logs: &[Arc<Replica>]) {
    if let Err(error) = finish_writes(logs).and_then(|()| sync_volume(dir, logs)) {
        tracing::error!(dir = %dir.path.display(), %error, "failed to sync idle logs");
        if let Some(error) = error.disk() {
            dir.handle_disk_error(error);
        }
        return;
    }
    for replica in logs.iter().filter(|replica| !replica.log.is_deleted()) {
        let log = &replica.log;
        let synced = log.flush_all().and_then(|()| log.store_list_unless_full());
        match synced.and_then(|()| log.release()) {
            Ok(()) => replica.synced(partitions.clock().monotonic_ms()),
            // Deleted meanwhile.
            Err(_) if replica.log.is_deleted() => {}
            Err(error) => {
                tracing::error!(partition = %replica.key, %error, "failed to sync an idle log");
                replica.handle_error(&error.into());
            }
        }
    }
}

/// Writes all buffered data of the logs, without syncing.
pub(crate) fn finish_writes(logs: &[Arc<Replica>]) -> Result<(), LogError> {
    logs.iter().try_for_each(|replica| match replica.log.finish_writes() {
        Err(_) if replica.log.is_deleted() => Ok(()),
        finished => finished,
    })
}

/// Syncs many finished logs with one volume-wide sync if possible, making their own flushes cheap.
pub(crate) fn sync_volume(dir: &LogDir, logs: &[Arc<Replica>]) -> Result<(), LogError> {
    let unsynced = logs.iter().filter(|replica| replica.log.is_unsynced());
    if dir.prefers_volume_sync(unsynced.count()) { Ok(dir.sync_volume()?) } else { Ok(()) }
}
