//! A log directory in use: one of `log.dirs`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_metadata::METADATA_TOPIC;
use barnabas_runtime::disk::DiskThreads;
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_storage::directory::{
    CleanShutdown, DirectoryName, LockError, MetaPropertiesError, TopicPartition, lock_directory,
};
use barnabas_storage::disk::{Capacity, Lock};
use barnabas_storage::{Disk, DiskError, Severity};
use barnabas_wire::Uuid;
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::Instant;

use crate::checkpoints::Checkpoints;
use crate::deletion::{Delete, Deletions};
use crate::flushes::{Flush, Flushes};
use crate::space::{Change, Purpose, Space, fits_in_reserve, is_spacious};
use crate::{Fault, PartitionKey};

/// A log directory. It is locked against other brokers while this exists.
#[derive(Debug)]
pub struct LogDir {
    /// Where it is.
    pub path: PathBuf,
    /// Its id in `meta.properties`.
    pub id: Uuid,
    /// The disk that it lies on.
    pub disk: Arc<dyn Disk>,
    /// The threads that block on it for what somebody waits for: logs are opened, cut and searched.
    pub threads: DiskThreads,
    /// Those for what takes long: syncs and maintenance.
    pub(super) chores: DiskThreads,
    /// What the broker that stopped left, if it stopped cleanly.
    clean_shutdown: Option<CleanShutdown>,
    /// Whether that is still there: no log was touched.
    is_marked: Mutex<bool>,
    /// Found when the directory was opened; taken out as partitions claim them.
    found: Mutex<FoundPartitions>,
    pub(super) checkpoints: Checkpoints,
    pub(super) deletions: Arc<Deletions>,
    flushes: Mutex<Flushes>,
    pub(super) wake: Notify,
    is_cordoned: AtomicBool,
    health: watch::Sender<DirHealth>,
    is_offline: AtomicBool,
    space: Space,
    _lock: Lock,
}

/// What became of a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DirHealth {
    Online,
    Offline,
    /// Offline, and the controller knows.
    Reported,
}

/// A log directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenDirError {
    /// The disk fails.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Somebody else uses it.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// It belongs to another node or cluster.
    #[error(transparent)]
    MetaProperties(#[from] MetaPropertiesError),
    /// No thread could be started.
    #[error("cannot start disk threads: {0}")]
    Threads(std::io::Error),
}

impl LogDir {
    /// Locks the directory and looks at what is in it.
    ///
    /// `id` is the one in `meta.properties`, which the caller has checked.
    ///
    /// # Errors
    /// [`OpenDirError`].
    pub fn open(
        disk: Arc<dyn Disk>,
        path: &Path,
        id: Uuid,
        threads: usize,
    ) -> Result<Self, OpenDirError> {
        let lock = lock_directory(disk.as_ref(), path)?;
        let clean_shutdown = CleanShutdown::load(disk.as_ref(), path)?;
        let found = list_partitions(disk.as_ref(), path)?;
        let checkpoints = Checkpoints::load(Arc::clone(&disk), path)?;
        let name = path.file_name().map(|name| name.to_string_lossy()).unwrap_or_default();
        Ok(Self {
            threads: DiskThreads::start(&name, threads).map_err(OpenDirError::Threads)?,
            // One for the maintenance, which may take minutes.
            chores: DiskThreads::start(&name, threads.max(2)).map_err(OpenDirError::Threads)?,
            path: path.to_path_buf(),
            id,
            disk,
            is_marked: Mutex::new(clean_shutdown.is_some()),
            clean_shutdown,
            found: Mutex::new(found),
            checkpoints,
            deletions: Arc::default(),
            flushes: Mutex::default(),
            wake: Notify::new(),
            is_cordoned: AtomicBool::new(false),
            health: watch::Sender::new(DirHealth::Online),
            is_offline: AtomicBool::new(false),
            space: Space::default(),
            _lock: lock,
        })
    }

    /// The marker of the last clean shutdown; `None` if the broker was killed.
    #[must_use]
    pub fn clean_shutdown(&self) -> Option<&CleanShutdown> {
        self.clean_shutdown.as_ref()
    }

    /// Removes the marker of the last clean shutdown, durably: from now on logs may be other than
    /// it says. To be called before any of them is opened, made or renamed. Blocks on the disk.
    ///
    /// # Errors
    /// If the disk fails: no log may be touched.
    pub(super) fn unmark(&self) -> Result<(), DiskError> {
        let mut is_marked = self.is_marked.lock().unpoisoned();
        if *is_marked {
            CleanShutdown::remove(self.disk.as_ref(), &self.path)?;
            *is_marked = false;
        }
        Ok(())
    }

    /// Whether the marker of the last clean shutdown is still there.
    pub(super) fn is_marked(&self) -> bool {
        *self.is_marked.lock().unpoisoned()
    }

    /// Whether each log that is not open is as a clean shutdown left it. Those that were claimed
    /// and could not be opened have to be recovered.
    pub(super) fn are_unopened_clean(&self) -> bool {
        let found = self.found();
        let are_untouched_clean = self.clean_shutdown.is_some() || found.partitions.is_empty();
        found.claimed.is_empty() && are_untouched_clean
    }

    /// Whether there is a directory of a partition that is not open.
    pub(super) fn has(&self, partition: &TopicPartition) -> bool {
        let found = self.found();
        found.partitions.contains_key(partition) || found.claimed.contains_key(partition)
    }

    /// What there is of a partition that is to be opened. It stays claimed until it is, so that
    /// one that cannot be opened is neither made anew nor set aside, but tried again.
    pub(super) fn claim(&self, partition: &TopicPartition) -> Option<Claim> {
        let mut found = self.found();
        if let Some(path) = found.partitions.remove(partition) {
            found.claimed.insert(partition.clone(), Claim { path, is_copy: false });
        }
        found.claimed.get(partition).cloned()
    }

    /// Takes a copy for the partition itself, to be opened.
    pub(super) fn claim_copy(&self, partition: &TopicPartition) -> Option<Claim> {
        let path = self.claim_future(partition)?;
        let claim = Claim { path, is_copy: true };
        self.found().claimed.insert(partition.clone(), claim.clone());
        Some(claim)
    }

    /// What was claimed has another name.
    pub(super) fn renamed(&self, partition: &TopicPartition, path: &Path) {
        if let Some(claim) = self.found().claimed.get_mut(partition) {
            claim.path = path.to_path_buf();
        }
    }

    /// What was claimed is open, or not there any more.
    pub(super) fn release(&self, partition: &TopicPartition) {
        self.found().claimed.remove(partition);
    }

    /// Removes what could not be opened of a partition that is gone.
    pub(super) fn remove_claimed(&self, partition: &TopicPartition) {
        let claimed = self.found().claimed.remove(partition);
        if let Some(claim) = claimed {
            self.discard(partition, &claim.path);
        }
    }

    /// Whether a copy of the partition was found at the start and not claimed.
    pub(super) fn has_future(&self, partition: &TopicPartition) -> bool {
        self.found().futures.contains_key(partition)
    }

    /// Removes the directory of a partition that is not open.
    pub(super) fn discard(&self, partition: &TopicPartition, path: &Path) {
        // Renamed at once: the partition may be made anew before the threads come to it.
        let target = self.path.join(partition.deleted_directory(machine::random()));
        if let Err(error) = self.disk.rename(path, &target) {
            tracing::error!(%error, "cannot remove a directory that is not needed any more");
            return self.judge(&error);
        }
        let disk = Arc::clone(&self.disk);
        let removed = self.threads.submit(move || {
            if let Err(error) = disk.remove_dir(&target) {
                tracing::error!(%error, "cannot remove a directory that is not needed any more");
            }
        });
        if removed.is_err() {
            tracing::warn!(dir = %path.display(), "the next start removes what is left of it");
        }
    }

    /// Takes the unfinished copy of a partition that was being moved here.
    pub(super) fn claim_future(&self, partition: &TopicPartition) -> Option<PathBuf> {
        self.found().futures.remove(partition)
    }

    /// Partition directories that were found at the start and that nobody claimed.
    pub(super) fn unclaimed(&self) -> BTreeMap<TopicPartition, PathBuf> {
        std::mem::take(&mut self.found().partitions)
    }

    /// Unfinished copies that were found at the start and that nobody claimed.
    pub(super) fn unclaimed_futures(&self) -> BTreeMap<TopicPartition, PathBuf> {
        std::mem::take(&mut self.found().futures)
    }

    /// Whether the directory gets no new partitions (`cordoned.log.dirs`).
    #[must_use]
    pub fn is_cordoned(&self) -> bool {
        self.is_cordoned.load(Ordering::Relaxed)
    }

    /// Says whether the directory gets new partitions.
    pub fn set_cordoned(&self, is_cordoned: bool) {
        self.is_cordoned.store(is_cordoned, Ordering::Relaxed);
    }

    /// Where a new partition goes.
    pub(super) fn path_of(&self, partition: &TopicPartition) -> PathBuf {
        self.path.join(partition.directory())
    }

    /// Asks for a sync of a partition's log below `upto`.
    pub fn flush_soon(&self, key: PartitionKey, upto: i64) {
        self.flushes().soon(key, upto);
        self.wake.notify_one();
    }

    /// Asks for a sync of a partition's log within the time, `flush.ms`.
    pub(super) fn flush_within(&self, key: PartitionKey, delay: Duration) {
        // A deadline that overflows `Instant` means never.
        let at = Instant::now().checked_add(delay);
        if at.is_some_and(|at| self.flushes().within(key, at)) {
            self.wake.notify_one();
        }
    }

    /// Syncs a partition's log below `upto`, together with others that wait. Returns whether that
    /// succeeded.
    pub async fn flush(&self, key: PartitionKey, upto: i64) -> bool {
        let (sender, done) = oneshot::channel();
        self.flushes().wait(key, upto, sender);
        self.wake.notify_one();
        tokio::select! {
            biased;
            is_synced = done => is_synced.unwrap_or(false),
            // An offline directory starts no more syncs.
            () = self.offline() => false,
        }
    }

    pub(super) fn take_flushes(&self) -> BTreeMap<PartitionKey, Flush> {
        self.flushes().take(Instant::now())
    }

    pub(super) fn next_flush(&self) -> Option<Instant> {
        self.flushes().next()
    }

    /// Whether the directory has failed: its partitions are refused until the next start.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.is_offline.load(Ordering::Acquire)
    }

    /// Whether records are refused for want of space.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.space.is_full()
    }

    /// Waits until the directory fails.
    pub async fn offline(&self) {
        // The sender lives as long as this.
        let _ = self.health.subscribe().wait_for(|health| *health != DirHealth::Online).await;
    }

    /// The controller has heard that the directory failed.
    pub fn set_reported(&self) {
        self.health.send_replace(DirHealth::Reported);
    }

    /// Waits until the controller has heard that the directory failed.
    pub async fn reported(&self) {
        let _ = self.health.subscribe().wait_for(|health| *health == DirHealth::Reported).await;
    }

    /// Takes note of a failed operation in the directory: what it says about the disk decides
    /// whether the directory goes offline, or is full for a while.
    pub fn judge(&self, error: &DiskError) {
        let is_broken = match error.severity() {
            Severity::Passing => false,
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

    /// Gives the directory up until the next start.
    pub fn take_offline(&self, reason: &dyn std::error::Error) {
        if self.is_offline.swap(true, Ordering::AcqRel) {
            return;
        }
        let dir = self.path.display();
        tracing::error!(%dir, error = %reason, "the log directory failed and is offline");
        self.health.send_replace(DirHealth::Offline);
        self.wake.notify_one();
    }

    /// Deletes a log, sooner or later.
    pub(super) fn delete_later(&self, log: Arc<dyn Delete>) {
        self.deletions.logs().push_back(log);
        self.resume_deletions();
    }

    /// Leaves the logs that wait for it to the next start, which knows them by their names: they
    /// keep the directory, and it them.
    pub(super) fn leave_deletions(&self) {
        self.deletions.logs().clear();
    }

    /// Has the logs deleted that wait for it, unless that goes on already. Called from time to
    /// time, in case the threads took no more work.
    pub(super) fn resume_deletions(&self) {
        if self.deletions.logs().is_empty() || self.deletions.is_busy.swap(true, Ordering::SeqCst) {
            return;
        }
        let deletions = Arc::clone(&self.deletions);
        if self.chores.submit(move || deletions.work_off()).is_err() {
            self.deletions.is_busy.store(false, Ordering::SeqCst);
        }
    }

    /// Whether there is space for so many bytes more.
    ///
    /// # Errors
    /// `Offline` or `NoSpace`.
    pub fn admit(&self, bytes: u64, purpose: Purpose) -> Result<(), Fault> {
        if self.is_offline() {
            return Err(Fault::Offline);
        }
        if self.space.take(bytes) {
            return Ok(());
        }
        // If the disk has a fault, the write itself will fail.
        let Ok(volume) = self.disk.capacity(&self.path) else { return Ok(()) };
        if self.look(volume, bytes, purpose) { Ok(()) } else { Err(Fault::NoSpace) }
    }

    /// Checks the free space, which other programs and retention change without an append. Returns
    /// whether the directory can take over from a full one. Blocks on the disk.
    pub(super) fn check_space(&self) -> bool {
        let Ok(volume) = self.disk.capacity(&self.path) else { return false };
        let fits = self.look(volume, 1, Purpose::Records);
        self.space.forget_allowance();
        fits && is_spacious(volume)
    }

    fn look(&self, volume: Capacity, bytes: u64, purpose: Purpose) -> bool {
        let (fits, change) = self.space.look(volume, bytes, purpose);
        match change {
            Change::Filled => self.log_full(),
            Change::Freed => {
                tracing::info!(dir = %self.path.display(), "the log directory has space again");
            }
            Change::None => {}
        }
        fits
    }

    /// Whether the broker itself may write so many bytes more. Unlike [`LogDir::admit`], this says
    /// nothing about records.
    pub(super) fn has_room(&self, bytes: u64) -> bool {
        // If the disk has a fault, the write itself will fail.
        let volume = self.disk.capacity(&self.path);
        volume.map_or(true, |volume| fits_in_reserve(volume, bytes, Purpose::Own))
    }

    fn log_full(&self) {
        let dir = self.path.display();
        tracing::error!(%dir, "the volume is full: records are refused until there is space");
    }

    fn found(&self) -> std::sync::MutexGuard<'_, FoundPartitions> {
        self.found.lock().unpoisoned()
    }

    fn flushes(&self) -> std::sync::MutexGuard<'_, Flushes> {
        self.flushes.lock().unpoisoned()
    }
}

/// A partition's directory that is to be opened.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) path: PathBuf,
    /// It was a copy, which is not closed when the log directory is.
    pub(super) is_copy: bool,
}

/// Directories of partitions, by what their names say.
#[derive(Debug, Default)]
struct FoundPartitions {
    partitions: BTreeMap<TopicPartition, PathBuf>,
    /// Partitions that are being opened, or could not be.
    claimed: BTreeMap<TopicPartition, Claim>,
    /// Copies that were to take the place of a partition in another log directory.
    futures: BTreeMap<TopicPartition, PathBuf>,
}

/// Looks for directories of partitions; what an interrupted deletion left is removed.
fn list_partitions(disk: &dyn Disk, path: &Path) -> Result<FoundPartitions, DiskError> {
    let mut found = FoundPartitions::default();
    for entry in disk.list(path)? {
        if !entry.metadata.is_dir {
            continue;
        }
        let inside = path.join(&entry.name);
        match DirectoryName::parse(&entry.name) {
            Some(DirectoryName::Deleted(_)) => disk.remove_dir(&inside)?,
            Some(DirectoryName::Partition(partition)) if &*partition.topic != METADATA_TOPIC => {
                found.partitions.insert(partition, inside);
            }
            Some(DirectoryName::Future(partition)) => {
                // A second one was left by an earlier move.
                if let Some(earlier) = found.futures.insert(partition, inside) {
                    disk.remove_dir(&earlier)?;
                }
            }
            _ => {}
        }
    }
    Ok(found)
}
