//! A log directory in use: one of `log.dirs`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_metadata::METADATA_TOPIC;
use barnabas_runtime::disk::DiskThreads;
use barnabas_runtime::writes::DiskWrites;
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_storage::directory::{
    CleanShutdown, DirectoryName, LockError, MetaPropertiesError, TopicPartition, lock_directory,
};
use barnabas_storage::disk::{Capacity, Entry, Lock};
use barnabas_storage::journal::JournalFiles;
use barnabas_storage::{Disk, DiskError, Severity};
use barnabas_wire::Uuid;
use tokio::sync::{Notify, watch};

use crate::checkpoints::Checkpoints;
use crate::deletion::{Delete, Deletions};
use crate::prefetch::Prefetches;
use crate::read_queue::ReadQueue;
use crate::reclaim_requests::Reclaims;
use crate::replayed::OldJournals;
use crate::space::{FreeSpace, Space, SpaceChange, WritePurpose, fits_in_reserve, has_headroom};
use crate::syncs::Syncs;
use crate::{PartitionError, PartitionKey};

const VOLUME_SYNC_MIN_LOGS: usize = 32;

/// Logs that are synced in place at the same time.
const SYNC_THREADS: usize = 8;

/// A log directory. It is locked against other brokers while this exists.
#[derive(Debug)]
pub struct LogDir {
    /// The directory's path.
    pub path: PathBuf,
    /// The directory id in `meta.properties`.
    pub id: Uuid,
    /// The underlying disk.
    pub disk: Arc<dyn Disk>,
    /// Threads for latency-sensitive I/O: opening, truncating and searching logs.
    pub threads: DiskThreads,
    /// Schedules the reads that miss the page cache.
    pub reads: Arc<ReadQueue>,
    pub(super) prefetches: Prefetches,
    /// Threads for slow I/O: flushes and maintenance.
    pub(super) background: DiskThreads,
    /// Threads for the syncs that acknowledgements wait for.
    pub(super) sync_threads: DiskThreads,
    pub(super) syncs: Arc<Syncs>,
    pub(super) journal: JournalFiles,
    pub(super) old_journals: OldJournals,
    /// The appends in progress.
    pub writes: DiskWrites,
    /// The clean shutdown marker found at startup.
    clean_shutdown: Option<CleanShutdown>,
    /// Whether the marker still exists, meaning that no log was modified.
    has_shutdown_marker: Mutex<bool>,
    /// Partition directories found at startup and not yet opened.
    discovered: Mutex<FoundPartitions>,
    pub(super) checkpoints: Arc<Checkpoints>,
    pub(super) deletions: Arc<Deletions>,
    /// The offsets below which logs wait for a flush, after they have rolled.
    flushes: Mutex<BTreeMap<PartitionKey, i64>>,
    pub(super) wake: Notify,
    is_cordoned: AtomicBool,
    health: watch::Sender<DirHealth>,
    is_offline: AtomicBool,
    space: Space,
    pub(super) reclaims: Reclaims,
    _lock: Lock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DirHealth {
    Online,
    Offline,
    /// Offline and reported to the controller.
    Reported,
}

/// A log directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenDirError {
    /// A disk operation failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Another process holds the lock.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The directory belongs to another node or cluster.
    #[error(transparent)]
    MetaProperties(#[from] MetaPropertiesError),
    /// No thread could be started.
    #[error("failed to start disk threads: {0}")]
    Threads(std::io::Error),
}

impl LogDir {
    /// Locks and scans the directory, and replays its journal. `id` is the validated id from
    /// `meta.properties`.
    ///
    /// # Errors
    ///
    /// See [`OpenDirError`].
    pub fn open(
        disk: Arc<dyn Disk>,
        path: &Path,
        id: Uuid,
        threads: usize,
    ) -> Result<Self, OpenDirError> {
        let lock = lock_directory(disk.as_ref(), path)?;
        let clean_shutdown = CleanShutdown::load(disk.as_ref(), path)?;
        let entries = disk.scan(path, |_| false)?;
        let discovered = list_partitions(disk.as_ref(), path, &entries)?;
        let checkpoints = Arc::new(Checkpoints::load(Arc::clone(&disk), path)?);
        let has_crashed = clean_shutdown.is_none() && !discovered.partitions.is_empty();
        let logs = discovered.partitions.keys().cloned();
        let old_journals =
            OldJournals::replay(&disk, path, &entries, logs, &checkpoints, has_crashed)?;
        let name = path.file_name().map_or_default(|name| name.to_string_lossy());
        Ok(Self {
            threads: DiskThreads::start(&name, threads).map_err(OpenDirError::Threads)?,
            reads: ReadQueue::start().map_err(OpenDirError::Threads)?,
            prefetches: Prefetches::default(),
            // Maintenance can occupy one thread for minutes.
            background: DiskThreads::start(&name, threads.max(2)).map_err(OpenDirError::Threads)?,
            sync_threads: DiskThreads::start(&name, SYNC_THREADS).map_err(OpenDirError::Threads)?,
            syncs: Arc::default(),
            journal: JournalFiles::new(Arc::clone(&disk), path, machine::random()),
            old_journals,
            path: path.to_path_buf(),
            id,
            disk,
            has_shutdown_marker: Mutex::new(clean_shutdown.is_some()),
            clean_shutdown,
            discovered: Mutex::new(discovered),
            checkpoints,
            writes: DiskWrites::default(),
            deletions: Arc::default(),
            flushes: Mutex::default(),
            wake: Notify::new(),
            is_cordoned: AtomicBool::new(false),
            health: watch::Sender::new(DirHealth::Online),
            is_offline: AtomicBool::new(false),
            space: Space::default(),
            reclaims: Reclaims::default(),
            _lock: lock,
        })
    }

    /// The marker of the last clean shutdown; `None` if the broker was killed.
    #[must_use]
    pub fn clean_shutdown(&self) -> Option<&CleanShutdown> {
        self.clean_shutdown.as_ref()
    }

    /// Whether one sync of the volume is possible, and faster than syncing that many `logs`.
    pub(crate) fn prefers_volume_sync(&self, logs: usize) -> bool {
        logs >= VOLUME_SYNC_MIN_LOGS && self.disk.volume(&self.path).syncs()
    }

    pub(crate) fn sync_volume(&self) -> Result<(), DiskError> {
        self.disk.volume(&self.path).sync(&self.path)
    }

    /// Whether the directory has recovered everything that the broker acknowledged for durable
    /// topics before it crashed.
    #[must_use]
    pub fn has_recovered_crash(&self) -> bool {
        // A clean shutdown needs no recovery, unless the volume is a copy from an earlier epoch.
        let stopped_in = self.clean_shutdown().and_then(|marker| marker.broker_epoch);
        self.old_journals.is_complete && stopped_in.is_none_or(|epoch| epoch < 0)
    }

    /// Durably removes the clean shutdown marker. Must succeed before any log is opened, created or
    /// renamed. Blocks on the disk.
    pub(super) fn remove_shutdown_marker(&self) -> Result<(), DiskError> {
        let mut has_shutdown_marker = self.has_shutdown_marker.lock().unpoisoned();
        if *has_shutdown_marker {
            CleanShutdown::remove(self.disk.as_ref(), &self.path)?;
            *has_shutdown_marker = false;
        }
        Ok(())
    }

    /// Whether the marker of the last clean shutdown is still there.
    pub(super) fn has_shutdown_marker(&self) -> bool {
        *self.has_shutdown_marker.lock().unpoisoned()
    }

    /// Whether all unopened logs were shut down cleanly. Logs that failed to open need recovery.
    pub(super) fn are_unopened_clean(&self) -> bool {
        let discovered = self.discovered();
        let are_untouched_clean = self.clean_shutdown.is_some() || discovered.partitions.is_empty();
        discovered.claimed.is_empty() && are_untouched_clean
    }

    /// Whether an unopened directory exists for the partition.
    pub(super) fn has_unopened(&self, partition: &TopicPartition) -> bool {
        let discovered = self.discovered();
        discovered.partitions.contains_key(partition) || discovered.claimed.contains_key(partition)
    }

    /// Claims a partition's directory for opening. The claim lasts until the log is open, so that
    /// after a failure the log is retried rather than recreated or treated as a stray.
    pub(super) fn claim(&self, partition: &TopicPartition) -> Option<Claim> {
        let mut discovered = self.discovered();
        if let Some(path) = discovered.partitions.remove(partition) {
            discovered.claimed.insert(partition.clone(), Claim { path, is_copy: false });
        }
        discovered.claimed.get(partition).cloned()
    }

    /// Claims a future replica to be opened as the partition's log.
    pub(super) fn claim_copy(&self, partition: &TopicPartition) -> Option<Claim> {
        let path = self.claim_future(partition)?;
        let claim = Claim { path, is_copy: true };
        self.discovered().claimed.insert(partition.clone(), claim.clone());
        Some(claim)
    }

    /// Updates the path of a claimed directory.
    pub(super) fn renamed(&self, partition: &TopicPartition, path: &Path) {
        if let Some(claim) = self.discovered().claimed.get_mut(partition) {
            claim.path = path.to_path_buf();
        }
    }

    /// Releases a claim after the log was opened or removed.
    pub(super) fn release(&self, partition: &TopicPartition) {
        self.discovered().claimed.remove(partition);
    }

    /// Removes the directory of a removed partition that failed to open.
    pub(super) fn remove_claimed(&self, partition: &TopicPartition) {
        let claimed = self.discovered().claimed.remove(partition);
        if let Some(claim) = claimed {
            self.discard(partition, &claim.path);
        }
    }

    /// Whether a copy of the partition was found at the start and not claimed.
    pub(super) fn has_future(&self, partition: &TopicPartition) -> bool {
        self.discovered().futures.contains_key(partition)
    }

    /// Removes the directory of a partition that is not open.
    pub(super) fn discard(&self, partition: &TopicPartition, path: &Path) {
        // Rename now, because the partition may be recreated before the deletion runs.
        let target = self.path.join(partition.deleted_directory(machine::random()));
        if let Err(error) = self.disk.rename(path, &target) {
            tracing::error!(%error, "failed to remove an obsolete directory");
            return self.handle_disk_error(&error);
        }
        let (disk, checkpoints) = (Arc::clone(&self.disk), Arc::clone(&self.checkpoints));
        let removed = self.threads.submit(move || {
            if let Err(error) = disk.remove_dir(&target) {
                tracing::error!(%error, "failed to remove an obsolete directory");
            }
            checkpoints.retry_purge();
        });
        if removed.is_err() {
            tracing::warn!(dir = %path.display(), "directory removal deferred until restart");
        }
    }

    /// Takes the unfinished copy of a partition that was being moved here.
    pub(super) fn claim_future(&self, partition: &TopicPartition) -> Option<PathBuf> {
        self.discovered().futures.remove(partition)
    }

    /// Takes the unclaimed partition directories found at startup.
    pub(super) fn unclaimed(&self) -> BTreeMap<TopicPartition, PathBuf> {
        std::mem::take(&mut self.discovered().partitions)
    }

    /// Takes the unclaimed future replicas found at startup, except those of `kept`.
    pub(super) fn unclaimed_futures(
        &self,
        kept: &BTreeSet<TopicPartition>,
    ) -> BTreeMap<TopicPartition, PathBuf> {
        self.discovered().futures.extract_if(.., |it, _| !kept.contains(it)).collect()
    }

    /// Whether the directory gets no new partitions (`cordoned.log.dirs`).
    #[must_use]
    pub fn is_cordoned(&self) -> bool {
        self.is_cordoned.load(Ordering::Relaxed)
    }

    /// Cordons or uncordons the directory.
    pub fn set_cordoned(&self, is_cordoned: bool) {
        self.is_cordoned.store(is_cordoned, Ordering::Relaxed);
    }

    /// The path of a partition's directory.
    pub(super) fn path_of(&self, partition: &TopicPartition) -> PathBuf {
        self.path.join(partition.directory())
    }

    /// Requests a flush of a partition's log below `upto`, which advances its recovery point.
    pub(super) fn flush_soon(&self, key: PartitionKey, upto: i64) {
        let mut flushes = self.flushes.lock().unpoisoned();
        flushes.entry(key).and_modify(|due| *due = upto.max(*due)).or_insert(upto);
        self.wake.notify_one();
    }

    pub(super) fn take_flushes(&self) -> BTreeMap<PartitionKey, i64> {
        std::mem::take(&mut self.flushes.lock().unpoisoned())
    }

    /// Whether the directory has failed. Its partitions are unavailable until restart.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.is_offline.load(Ordering::Acquire)
    }

    /// Whether records are rejected for lack of space.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.space.is_full()
    }

    /// The bytes that records may still take and the size of the volume, as of the last heartbeat
    /// or later. `None` before the first.
    #[must_use]
    pub fn free_and_total_bytes(&self) -> Option<(u64, u64)> {
        self.space.measured()
    }

    /// Waits until the directory fails.
    pub async fn offline(&self) {
        // `self` owns the sender, so this cannot fail.
        let _ = self.health.subscribe().wait_for(|health| *health != DirHealth::Online).await;
    }

    /// Records that the controller acknowledged the directory's failure.
    pub fn set_reported(&self) {
        self.health.send_replace(DirHealth::Reported);
    }

    /// Waits until the controller has acknowledged the directory's failure.
    pub async fn reported(&self) {
        let _ = self.health.subscribe().wait_for(|health| *health == DirHealth::Reported).await;
    }

    /// Marks the directory offline or full, depending on the error's severity.
    pub fn handle_disk_error(&self, error: &DiskError) {
        let is_broken = match error.severity() {
            Severity::Transient => false,
            Severity::Full => {
                if self.space.exhausted() {
                    self.log_full();
                }
                false
            }
            // A file may be missing because of a deletion; the directory itself is not deleted.
            Severity::Missing => !matches!(self.disk.metadata(&self.path), Ok(Some(_))),
            Severity::Broken => true,
        };
        if is_broken {
            self.take_offline(error);
        }
    }

    /// Takes the directory offline until restart.
    pub fn take_offline(&self, reason: &dyn std::error::Error) {
        if self.is_offline.swap(true, Ordering::AcqRel) {
            return;
        }
        let dir = self.path.display();
        tracing::error!(%dir, error = %reason, "the log directory failed and is offline");
        self.health.send_replace(DirHealth::Offline);
        self.syncs.stop();
        self.wake.notify_one();
    }

    /// Queues a log for deletion.
    pub(super) fn delete_later(&self, log: Arc<dyn Delete>) {
        self.deletions.logs().push_back(log);
        self.resume_deletions();
    }

    /// Drops the queued deletions to break their reference cycle with the directory. The next start
    /// recognizes the directories by name and deletes them.
    pub(super) fn abandon_deletions(&self) {
        self.deletions.logs().clear();
    }

    /// Starts draining the deletion queue if needed. Also called periodically, in case the thread
    /// pool rejected the job.
    pub(super) fn resume_deletions(&self) {
        if self.deletions.logs().is_empty() || self.deletions.is_busy.swap(true, Ordering::SeqCst) {
            return;
        }
        let (deletions, checkpoints) = (Arc::clone(&self.deletions), Arc::clone(&self.checkpoints));
        if self.background.submit(move || deletions.drain(&checkpoints)).is_err() {
            self.deletions.is_busy.store(false, Ordering::SeqCst);
        }
    }

    /// Checks that `bytes` may be written for `purpose`.
    ///
    /// # Errors
    ///
    /// Fails with `Offline` or `NoSpace`.
    pub fn admit(&self, bytes: u64, purpose: WritePurpose) -> Result<(), PartitionError> {
        if self.is_offline() {
            return Err(PartitionError::Offline);
        }
        if self.space.take(bytes) {
            return Ok(());
        }
        // If the disk has a fault, the write itself will fail.
        let Ok(volume) = self.writes.run(|| self.disk.capacity(&self.path)) else { return Ok(()) };
        self.watch_space(volume, false);
        if self.refresh(volume, bytes, purpose) { Ok(()) } else { Err(PartitionError::NoSpace) }
    }

    /// Refreshes the free space, which other processes and retention also change. Returns whether
    /// the directory can take over from a full one. Blocks on the disk.
    pub(super) fn check_space(&self) -> bool {
        let Ok(volume) = self.disk.capacity(&self.path) else { return false };
        self.watch_space(volume, true);
        let fits = self.refresh(volume, 1, WritePurpose::Records);
        self.space.reset_allowance();
        fits && has_headroom(volume)
    }

    fn watch_space(&self, volume: Capacity, is_heartbeat: bool) {
        if self.reclaims.observe(FreeSpace::of(volume), is_heartbeat) {
            self.wake.notify_one();
        }
    }

    fn refresh(&self, volume: Capacity, bytes: u64, purpose: WritePurpose) -> bool {
        let (fits, change) = self.space.refresh(volume, bytes, purpose);
        match change {
            SpaceChange::Filled => self.log_full(),
            SpaceChange::Freed => {
                tracing::info!(dir = %self.path.display(), "the log directory has space again");
            }
            SpaceChange::None => {}
        }
        fits
    }

    /// Whether a write of `bytes` fits. Unlike [`LogDir::admit`], does not update the full state.
    pub(super) fn has_reserve_for(&self, bytes: u64, purpose: WritePurpose) -> bool {
        // If the disk has a fault, the write itself will fail.
        let volume = self.disk.capacity(&self.path);
        volume.map_or(true, |volume| fits_in_reserve(volume, bytes, purpose))
    }

    fn log_full(&self) {
        let dir = self.path.display();
        tracing::error!(%dir, "the volume is full: records are rejected until there is space");
    }

    fn discovered(&self) -> std::sync::MutexGuard<'_, FoundPartitions> {
        self.discovered.lock().unpoisoned()
    }
}

impl Drop for LogDir {
    fn drop(&mut self) {
        self.syncs.stop();
    }
}

/// A partition's directory that is to be opened.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) path: PathBuf,
    /// Whether this is a future replica, which a clean shutdown does not close.
    pub(super) is_copy: bool,
}

/// Partition directories, classified by name.
#[derive(Debug, Default)]
struct FoundPartitions {
    partitions: BTreeMap<TopicPartition, PathBuf>,
    /// Partitions that are being opened, or could not be.
    claimed: BTreeMap<TopicPartition, Claim>,
    /// Future replicas left by interrupted moves.
    futures: BTreeMap<TopicPartition, PathBuf>,
}

/// Lists partition directories and completes interrupted deletions.
fn list_partitions(
    disk: &dyn Disk,
    path: &Path,
    entries: &[Entry],
) -> Result<FoundPartitions, DiskError> {
    let mut discovered = FoundPartitions::default();
    for entry in entries.iter().filter(|entry| entry.metadata.is_dir) {
        let inside = path.join(&entry.name);
        match DirectoryName::parse(&entry.name) {
            Some(DirectoryName::Deleted(_)) => disk.remove_dir(&inside)?,
            Some(DirectoryName::Partition(partition)) if &*partition.topic != METADATA_TOPIC => {
                discovered.partitions.insert(partition, inside);
            }
            Some(DirectoryName::Future(partition)) => {
                // A duplicate is left over from an earlier move.
                if let Some(earlier) = discovered.futures.insert(partition, inside) {
                    disk.remove_dir(&earlier)?;
                }
            }
            _ => {}
        }
    }
    Ok(discovered)
}
