//! One partition's replica on this broker: its log and its replication state.

use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use arc_swap::{ArcSwap, Guard};
use barnabas_bugs::{Bug, invariant, is_seeded};
use barnabas_metadata::image::is_internal;
use barnabas_metrics::TopicCounters;
use barnabas_replication::{LeaderEpoch, LogEnds, Metadata, Partition, RecoveryState, RoleChange};
use barnabas_runtime::{DiskMutex, Unpoisoned, machine};
use barnabas_storage::{AppendInfo, DiskError, Log, LogError};

use crate::deletion::Delete;
use crate::first_batches::FirstBatches;
use crate::syncs::RoundStart;
use crate::verification::Verifications;
use crate::wait_lists::WaitLists;
use crate::watchers::Watched;
use crate::{LogDir, PartitionError, PartitionKey, Settings, WritePurpose};

const RETIRED: u8 = 1;
const HAS_SEAL: u8 = 2;
/// The replica is queued for the next round of syncs.
pub(super) const SYNC_DUE: u8 = 4;
/// The replica is queued for a sync within a second.
pub(super) const SYNC_RELAXED: u8 = 8;

/// A replica. Locks are taken in the order of the fields; none is held while waiting for another
/// task.
#[derive(Debug)]
pub struct Replica {
    /// The partition's key.
    pub key: PartitionKey,
    /// The current log directory.
    pub(super) dir: ArcSwap<LogDir>,
    /// The log. Leaders append through [`Replica::produce`] and [`Replica::append`] only.
    pub log: Log,
    pub(super) settings: ArcSwap<Settings>,
    /// Held from the role check until the append is recorded in `core`, so that only a leader
    /// assigns offsets and `core` sees them in order.
    pub(super) appending: DiskMutex<()>,
    pub(super) core: DiskMutex<Watched>,
    pub(super) waits: WaitLists,
    /// Transactions that clients are about to write to. Allocated on first use.
    verifications: OnceLock<Box<Mutex<Verifications>>>,
    /// Idempotent producers whose first batch was rejected.
    pub(super) first_batches: Mutex<Option<Box<FirstBatches>>>,
    /// The topic's metrics.
    pub counters: Arc<TopicCounters>,
    /// This replica's part of the directory's unsynced bytes that no round has taken yet.
    pub(super) unsynced_bytes: AtomicU64,
    /// Whether consumers have fetched from this follower under the current leader (KIP-392).
    pub(super) has_readers: AtomicBool,
    /// Whether the partition is queued for a follower lag check.
    pub(super) is_lagging: AtomicBool,
    /// Whether the bucket is known to have no records beyond this log.
    pub(super) is_confirmed: AtomicBool,
    /// [`RETIRED`] and the other flags. Another byte would exceed the allocator's size class.
    pub(super) flags: AtomicU8,
}

/// A snapshot of the offsets that limit reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bounds {
    pub(super) ends: LogEnds,
    pub(super) last_stable: i64,
    pub(super) removal_bound: i64,
    pub(super) leader_epoch: LeaderEpoch,
}

impl Replica {
    pub(super) fn new(
        key: PartitionKey,
        dir: Arc<LogDir>,
        log: Log,
        core: Partition,
        settings: Arc<Settings>,
        counters: Arc<TopicCounters>,
    ) -> Self {
        let mut core = core;
        core.set_require_flush(settings.is_durable, 0);
        Self {
            key,
            dir: ArcSwap::new(dir),
            log,
            settings: ArcSwap::new(settings),
            appending: DiskMutex::new(()),
            core: DiskMutex::new(Watched::new(core)),
            waits: WaitLists::default(),
            verifications: OnceLock::new(),
            first_batches: Mutex::default(),
            counters,
            unsynced_bytes: AtomicU64::new(0),
            has_readers: AtomicBool::new(false),
            is_lagging: AtomicBool::new(false),
            is_confirmed: AtomicBool::new(false),
            flags: AtomicU8::new(0),
        }
    }

    /// The replica's current log directory.
    #[must_use]
    pub fn dir(&self) -> Arc<LogDir> {
        self.dir.load_full()
    }

    /// Updates the log directory after a move.
    pub(super) fn set_dir(&self, dir: Arc<LogDir>) {
        self.dir.store(dir);
    }

    /// Whether the replica is in `dir`.
    #[must_use]
    pub fn is_in(&self, dir: &Arc<LogDir>) -> bool {
        Arc::ptr_eq(&self.dir.load(), dir)
    }

    /// Whether the replica's log directory has failed. It stays offline until restart.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.dir.load().is_offline()
    }

    /// Whether the replica was removed from this broker. Its key may now name another replica.
    #[must_use]
    pub fn is_retired(&self) -> bool {
        self.flags.load(Ordering::Acquire) & RETIRED != 0
    }

    /// Call before [`Self::step_down`], so that a request sees the flag or is interrupted.
    pub(super) fn set_retired(&self) {
        self.flags.fetch_or(RETIRED, Ordering::Release);
    }

    /// Whether this leader has already found the seal of a released copy.
    pub(super) fn has_seal(&self) -> bool {
        self.flags.load(Ordering::Acquire) & HAS_SEAL != 0
    }

    /// The caller holds `appending`.
    pub(super) fn set_has_seal(&self, has_seal: bool) {
        if has_seal {
            self.flags.fetch_or(HAS_SEAL, Ordering::Release);
        } else {
            self.flags.fetch_and(!HAS_SEAL, Ordering::Release);
        }
    }

    /// Queues the replica for the next round of syncs.
    pub(super) fn request_sync(&self) -> RoundStart {
        if self.flags.fetch_or(SYNC_DUE, Ordering::AcqRel) & SYNC_DUE != 0 {
            return RoundStart::default();
        }
        self.dir.load().syncs.push_due(self.key)
    }

    /// Reports the underlying disk error, if any, to the log directory.
    pub(super) fn handle_error(&self, cause: &PartitionError) {
        if let Some(error) = cause.disk() {
            self.handle_disk_error(error);
        }
    }

    /// Reports a disk error to the log directory, unless the log was deleted.
    pub(super) fn handle_disk_error(&self, error: &DiskError) {
        if self.log.is_deleted() {
            return;
        }
        let dir = self.dir.load();
        dir.handle_disk_error(error);
        if self.log.has_failed() {
            // The end of the log is unknown until a restart recovers it.
            dir.take_offline(error);
        }
    }

    /// Checks that its log directory has not failed.
    ///
    /// # Errors
    ///
    /// Fails with [`PartitionError::Offline`].
    pub fn check_online(&self) -> Result<(), PartitionError> {
        if self.is_offline() { Err(PartitionError::Offline) } else { Ok(()) }
    }

    /// Topic name.
    #[must_use]
    pub fn topic(&self) -> &str {
        &self.log.partition().topic
    }

    /// The space priority of this replica's records.
    pub(super) fn purpose(&self) -> WritePurpose {
        if is_internal(self.topic()) { WritePurpose::Internal } else { WritePurpose::Records }
    }

    /// The current settings. Borrowed, since most partitions share their reference count.
    #[must_use]
    pub fn settings(&self) -> Guard<Arc<Settings>> {
        self.settings.load()
    }

    /// The leader epoch, if this broker leads.
    #[must_use]
    pub fn leading_epoch(&self) -> Option<LeaderEpoch> {
        let core = self.core();
        core.is_leader().then(|| core.leader_epoch())
    }

    /// The high watermark.
    #[must_use]
    pub fn high_watermark(&self) -> i64 {
        self.core().high_watermark()
    }

    /// First offset that a read_committed consumer must not see.
    #[must_use]
    pub fn last_stable_offset(&self) -> i64 {
        self.bounds(&self.core()).last_stable
    }

    /// Calls `read` with the replication state locked.
    pub fn inspect<T>(&self, read: impl FnOnce(&Partition) -> T) -> T {
        read(&self.core())
    }

    /// Records an append in the replication state.
    ///
    /// # Errors
    ///
    /// Fails with `Offline` if the log ends below the replication state's end offset.
    pub(super) fn appended(
        &self,
        core: &mut Partition,
        info: &AppendInfo,
        now_ms: i64,
    ) -> Result<(), PartitionError> {
        let (end, previous_end) = (info.log_end_offset, core.end_offset());
        if !invariant!(
            end >= previous_end,
            "{}: the log ends at {end}, not above {previous_end}",
            self.key
        ) {
            self.log.stop_for_bug(&format!("the log ends at {end}, not above {previous_end}"));
            return Err(PartitionError::Offline);
        }
        if info.is_transactional {
            core.require_sync_below(end);
        }
        core.appended(end, info.bytes, now_ms);
        Ok(())
    }

    /// Runs an append. The first one syncs the topic id, so it hands off the thread's other tasks:
    /// a request for many new partitions would block them without any single append stalling.
    pub(super) fn run_append<T>(&self, dir: &LogDir, append: impl FnOnce() -> T) -> T {
        if self.log.end_offset() == 0 {
            return machine::wait_for_disk(|| dir.writes.run(append));
        }
        dir.writes.run(append)
    }

    pub(super) fn bounds(&self, core: &Partition) -> Bounds {
        let high_watermark = core.high_watermark();
        let unstable = self.log.first_unstable_offset().filter(|_| !is_seeded(Bug::ReadUnstable));
        Bounds {
            ends: core.ends(),
            last_stable: unstable.map_or(high_watermark, |offset| offset.min(high_watermark)),
            removal_bound: core.removal_bound(),
            leader_epoch: core.leader_epoch(),
        }
    }

    pub(super) fn verifications(&self) -> MutexGuard<'_, Verifications> {
        self.verifications.get_or_init(Box::default).lock().unpoisoned()
    }

    pub(super) fn step_down(&self) {
        let _appending = self.appending.lock().unpoisoned();
        self.lock_and_notify().step_down();
    }

    /// Applies the partition's metadata.
    pub(super) fn apply_metadata(&self, metadata: &Metadata, now_ms: i64) -> RoleChange {
        let _appending = self.appending.lock().unpoisoned();
        let mut core = self.lock_and_notify();
        let change = core.apply_metadata(metadata, now_ms);
        if matches!(change, RoleChange::Leader | RoleChange::Follower)
            && let Some(verifications) = self.verifications.get()
        {
            // Another leader may have ended the transactions meanwhile.
            verifications.lock().unpoisoned().clear();
        }
        let starts_epoch = matches!(change, RoleChange::Leader | RoleChange::StillLeader);
        if starts_epoch || change == RoleChange::Follower {
            self.has_readers.store(false, Ordering::Relaxed);
            // A new leader drops the remote segments that are outside its lineage.
            self.log.forget_uploaded();
        }
        // A replica that was out of sync may have missed uploads.
        if !core.is_in_isr() || metadata.recovery_state == RecoveryState::Recovering {
            self.is_confirmed.store(false, Ordering::Relaxed);
        }
        self.update_epoch_cache(starts_epoch.then_some(core.leader_epoch()));
        self.log.set_high_watermark(core.high_watermark());
        if change == RoleChange::Follower && is_seeded(Bug::CutToHighWatermark) {
            // Best effort.
            let _ = self.log.truncate_to(core.high_watermark(), now_ms);
            core.truncated(self.log.end_offset());
        }
        change
    }

    /// Starts the epoch in which this replica leads, if given. An unsealed copy gets none, because
    /// batches with lower epochs may follow. The caller holds `appending`.
    pub(super) fn update_epoch_cache(&self, leading: Option<LeaderEpoch>) {
        // The role, the link or the log has changed.
        self.set_has_seal(false);
        if self.is_unsealed_copy() {
            // This replica may have led before a link claimed the topic.
            self.log.drop_empty_epoch();
            return;
        }
        // A starting broker replays old metadata in which it may be leader. Keep the log's later
        // epochs.
        if let Some(LeaderEpoch(epoch)) = leading
            && self.log.latest_epoch().is_none_or(|latest| latest.epoch < epoch)
        {
            self.log.assign_epoch(epoch, self.log.end_offset());
        }
    }

    /// Applies changed configs.
    pub(super) fn apply_settings(&self, settings: Arc<Settings>, now_ms: i64) {
        self.log.set_config(settings.log.clone());
        let (min, synced_only) = (settings.min_insync_replicas, settings.is_durable);
        if settings.link == self.link() {
            self.settings.store(settings);
        } else {
            // An append that the old access allowed must end first.
            let _appending = self.appending.lock().unpoisoned();
            self.settings.store(settings);
            self.update_epoch_cache(self.leading_epoch());
        }
        let mut core = self.core_mut();
        core.min_insync_replicas_changed(min, now_ms);
        core.set_require_flush(synced_only, now_ms);
        if core.acknowledgeable_end() < core.end_offset() {
            self.request_sync();
        }
    }

    /// Records a completed sync.
    pub(super) fn synced(&self, now_ms: i64) {
        // Read under the lock, because the log may be truncated concurrently.
        self.core_mut().synced(self.log.durable_end(), now_ms);
    }

    /// Advances the log start offset for DeleteRecords and returns it. -1 means the high watermark.
    ///
    /// # Errors
    ///
    /// Fails with `NotLeader`, `AwaitsManifest`, or `OutOfRange` above the high watermark, and
    /// while a cluster link makes the topic read-only.
    pub fn delete_records(&self, before: i64) -> Result<i64, PartitionError> {
        self.check_online()?;
        // A move between log directories must not miss the new start.
        let _appending = self.appending.lock().unpoisoned();
        let high_watermark = {
            let core = self.core();
            if !core.is_leader() {
                return Err(PartitionError::NotLeader);
            }
            self.link().map_or(Ok(()), |link| link.check_writable(core.leader_epoch()))?;
            self.check_history(&core)?;
            core.high_watermark()
        };
        let offset = if before == -1 { high_watermark } else { before };
        if !(0..=high_watermark).contains(&offset) {
            return Err(PartitionError::OutOfRange);
        }
        self.move_start(|log| log.increment_start_offset(offset))?;
        Ok(self.log.start_offset())
    }

    /// Deletes the segments that exceed retention and returns their number. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn apply_retention(&self, now_ms: i64) -> Result<usize, LogError> {
        let deleted = self.move_start(|log| log.apply_retention(now_ms))?.deleted();
        self.log.remove_deleted(now_ms)?;
        Ok(deleted)
    }

    /// Closes the active segment unless it is empty, and has it synced. Blocks on the disk.
    pub(super) fn roll(&self, now_ms: i64) -> Result<(), LogError> {
        let end_offset = self.log.end_offset();
        if self.log.roll(now_ms)? {
            self.dir().flush_soon(self.key, end_offset);
        }
        Ok(())
    }

    /// Runs `change` and propagates a new log start offset, even on failure. `core` is not locked
    /// meanwhile, so that Produce and Fetch do not wait for the disk.
    pub(super) fn move_start<T>(&self, change: impl FnOnce(&Log) -> T) -> T {
        let before = self.log.start_offset();
        let outcome = change(&self.log);
        if self.log.start_offset() != before {
            // Read under the lock, because the log may be truncated concurrently.
            self.lock_and_notify().log_start_moved(self.log.start_offset());
            self.request_sync();
        }
        outcome
    }
}

impl Delete for Replica {
    fn delete(&self) {
        if let Err(error) = self.log.delete() {
            tracing::error!(partition = %self.key, %error, "failed to remove a partition");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The allocator's next size class costs 12 MiB more at 100,000 partitions.
    #[test]
    fn shared_replica_fits_in_896_bytes() {
        let bytes = size_of::<Replica>() + 2 * size_of::<usize>();
        assert!(bytes <= 896, "{bytes} bytes");
    }
}
