//! Applies retention early while a volume or a tenant runs out of space.
//!
//! Retention deletes whole segments, every few minutes. That is too late if the segments are as
//! large as the volume, or as a tenant's limit.

use std::sync::Arc;

use barnabas_storage::LogError;

use crate::space::FreeSpace;
use crate::{LogDir, Partitions, Replica};

/// Bytes matter once they reach this fraction of the free space. Other files may share the volume.
const FREE_SHARE: u64 = 4;
/// The smallest segment that is closed early, in bytes and as a fraction of its log.
const ROLLED_BYTES_MIN: u64 = 1 << 20;
const ROLLED_SHARE: u64 = 8;
/// The smallest segment that is closed for an upload. Records with old timestamps would otherwise
/// cause one after each append.
const UPLOADED_BYTES_MIN: u64 = 64 << 10;

impl Replica {
    /// Schedules the deletion of every record that retention does not keep.
    pub fn reclaim(&self) {
        if has_retention(self) {
            let dir = self.dir();
            dir.reclaims.request(self.key);
            dir.wake.notify_one();
        }
    }
}

/// Serves the requests of `dir`. Blocks on the disk.
pub(super) fn run(partitions: &Partitions, dir: &Arc<LogDir>) {
    let (has_volume, of_tenants) = dir.reclaims.take();
    let now_ms = partitions.clock().wall_ms();
    for replica in of_tenants.iter().filter_map(|key| partitions.get(key)) {
        attempt(&replica, || {
            trim(&replica, now_ms)?;
            replica.apply_retention(now_ms)?;
            roll(&replica, now_ms)
        });
    }
    if has_volume && let Ok(volume) = dir.disk.capacity(&dir.path) {
        let mut replicas = partitions.all();
        replicas.retain(|replica| replica.is_in(dir));
        reclaim_volume(&replicas, FreeSpace::of(volume), now_ms);
    }
}

fn reclaim_volume(replicas: &[Arc<Replica>], space: FreeSpace, now_ms: i64) {
    let matters = |bytes: u64| bytes >= space.bytes / FREE_SHARE;
    if !matters(replicas.iter().map(|replica| replica.log.size()).sum()) {
        return;
    }
    // An active segment expires only once it is closed, and a retention period has passed.
    let rolls = matters(replicas.iter().map(|replica| rollable_bytes(replica)).sum());
    for replica in replicas {
        attempt(replica, || {
            replica.apply_retention(now_ms)?;
            if space.is_low {
                replica.log.remove_deleted(i64::MAX)?;
            }
            if rolls { roll(replica, now_ms) } else { Ok(()) }
        });
    }
}

fn attempt(replica: &Replica, work: impl FnOnce() -> Result<(), LogError>) {
    if replica.is_offline() || replica.log.is_deleted() {
        return;
    }
    if let Err(error) = work() {
        let (topic, partition) = (replica.topic(), replica.key.partition);
        tracing::warn!(topic, partition, %error, "failed to reclaim space");
        replica.handle_error(&error.into());
    }
}

fn has_retention(replica: &Replica) -> bool {
    let config = &replica.settings().log;
    let is_limited = config.retention_ms >= 0 || config.retention_bytes >= 0;
    config.delete && (is_limited || config.local_retention.is_some())
}

/// The size of the active segment if closing it can free space, or else 0.
fn rollable_bytes(replica: &Replica) -> u64 {
    let active = replica.log.segments().last().map_or(0, |segment| segment.size);
    let is_large = active >= ROLLED_BYTES_MIN.max(replica.log.size() / ROLLED_SHARE);
    if is_large && has_retention(replica) { active } else { 0 }
}

fn roll(replica: &Replica, now_ms: i64) -> Result<(), LogError> {
    if rollable_bytes(replica) > 0 { replica.roll(now_ms) } else { Ok(()) }
}

/// Advances a leader's log start offset inside a segment. Followers adopt it with their next fetch.
pub(super) fn trim(replica: &Replica, now_ms: i64) -> Result<(), LogError> {
    let (Some(epoch), log) = (replica.leading_epoch(), &replica.log) else { return Ok(()) };
    // A corrupt batch is for fetches to report. Retention of whole segments still applies.
    let retained = |from| log.retained_from(from, now_ms).ok().filter(|start| *start > from);
    if log.config().local_retention.is_some() || log.has_remote() {
        // Tiered storage advances the start of such a log, and uploads only closed segments.
        let active = log.segments().pop().filter(|segment| segment.size >= UPLOADED_BYTES_MIN);
        if active.and_then(|it| retained(it.base_offset.max(log.start_offset()))).is_some() {
            return replica.roll(now_ms);
        }
    } else if let Some(start) = retained(log.start_offset())
        && let Err(error) = replica.advance_log_start(epoch.0, start)
    {
        tracing::debug!(partition = %replica.key, %error, "cannot advance the log start offset");
    }
    Ok(())
}
