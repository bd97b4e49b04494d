//! Logs that nobody uses: once their records are durable, they need neither files nor memory, and
//! there is nothing to check in them after a crash.

use std::sync::Arc;

use barnabas_storage::{Log, LogError};

use crate::{LogDir, Partitions, Replica};

/// From so many logs on, one sync of the whole volume takes less than one of each.
const MANY: usize = 32;

/// Makes idle logs durable.
pub(super) fn sync(partitions: &Partitions, dir: &Arc<LogDir>, logs: &[Arc<Replica>]) {
    if let Err(error) = sync_as_one(dir, logs, Log::write_out) {
        tracing::error!(dir = %dir.path.display(), %error, "cannot sync idle logs");
        if let Some(error) = error.disk() {
            dir.judge(error);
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
                tracing::error!(partition = %replica.key, %error, "cannot sync an idle log");
                replica.judge(&error.into());
            }
        }
    }
}

/// Makes many logs durable with one sync, if that is possible: what is left to do for each of them
/// is nearly nothing then. `write_out` leaves nothing of a log in memory only.
pub(crate) fn sync_as_one(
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
    let is_worth_it = || logs.iter().filter(|replica| replica.log.is_unsynced()).count() >= MANY;
    if volume.syncs() && is_worth_it() { Ok(volume.sync(&dir.path)?) } else { Ok(()) }
}
