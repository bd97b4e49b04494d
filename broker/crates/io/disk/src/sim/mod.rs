//! An in-memory disk that loses unsynced data, tears writes and injects faults.
//!
//! Mutating operations are numbered from 1. [`SimDisk::crash_at`] crashes during a given operation,
//! and [`SimDisk::restart`] returns the disk state after the crash.

mod crash;
mod fault;
mod inode;
mod random;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;

pub use self::crash::CrashKind;
use self::crash::survivors;
pub use self::fault::{Fault, FaultKind};
use self::inode::{FileChange, Inode};
use self::random::Random;
use self::tree::Tree;
use super::error::MEDIUM_ERRORS;
use super::{
    Capacity, Disk, DiskError, DiskFile, Entry, Lock, LockGuard, Metadata, OpenFiles, OpenMode,
    ReadMode, Volume,
};

/// Open file limits, selected by seed. The high limit exercises per-file syncs, and the low limit
/// constant eviction.
const OPEN_FILES: [usize; 4] = [1000, 1000, 1000, 5];

/// The simulated disk; clones share it.
#[derive(Clone, Debug)]
pub struct SimDisk {
    state: Arc<Mutex<SimState>>,
    /// Volumes by path. Each top-level directory is a volume.
    volumes: Arc<Mutex<BTreeMap<PathBuf, Arc<Volume>>>>,
    files: Arc<OpenFiles>,
    /// How many files logs may keep open.
    open_files: usize,
}

#[derive(Debug)]
struct SimState {
    tree: Tree,
    random: Random,
    operations: u64,
    trace: Option<Vec<String>>,
    crash_at: Option<u64>,
    crashed: bool,
    faults: Vec<Fault>,
    /// Operations that failed because of a fault or a limit.
    failures: u64,
    capacity: u64,
    /// Limits by volume path.
    limits: BTreeMap<PathBuf, VolumeLimit>,
    locks: BTreeSet<PathBuf>,
    /// One in this many cache lookups misses; 0 for none.
    miss_interval: u64,
    cache_lookups: u64,
}

#[derive(Clone, Copy, Debug)]
struct VolumeLimit {
    /// The size that the volume reports.
    total: u64,
    /// The maximum total size of the volume's files, in bytes.
    capacity: u64,
}

impl SimDisk {
    /// An empty disk without limit; the seed decides what a crash loses.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self::with_tree(Tree::default(), seed, Random::new(seed))
    }

    fn with_tree(tree: Tree, seed: u64, random: Random) -> Self {
        let state = SimState {
            tree,
            random,
            operations: 0,
            trace: Some(Vec::new()),
            crash_at: None,
            crashed: false,
            faults: Vec::new(),
            failures: 0,
            capacity: u64::MAX,
            limits: BTreeMap::new(),
            locks: BTreeSet::new(),
            miss_interval: 0,
            cache_lookups: 0,
        };
        let open_files = OPEN_FILES[(seed % OPEN_FILES.len() as u64) as usize];
        Self::from_state(Arc::new(Mutex::new(state)), open_files)
    }

    /// Wraps `state` with new per-process caches.
    fn from_state(state: Arc<Mutex<SimState>>, open_files: usize) -> Self {
        let files = Arc::new(OpenFiles::new(open_files));
        Self { state, volumes: Arc::default(), files, open_files }
    }

    /// Returns the same disk with fresh per-process caches.
    #[must_use]
    pub fn for_next_process(&self) -> Self {
        Self::from_state(Arc::clone(&self.state), self.open_files)
    }

    /// Makes one in `interval` cache lookups miss. With 0, the default, everything is cached.
    pub fn set_cache_misses(&self, interval: u64) {
        self.state.lock().unpoisoned().miss_interval = interval;
    }

    fn misses_cache(&self) -> bool {
        let mut state = self.state.lock().unpoisoned();
        state.cache_lookups += 1;
        state.cache_lookups.is_multiple_of(state.miss_interval)
    }

    /// Mutating operations so far.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.state.lock().unpoisoned().operations
    }

    /// The mutating operations so far, one line each.
    #[must_use]
    pub fn trace(&self) -> Vec<String> {
        self.state.lock().unpoisoned().trace.clone().unwrap_or_default()
    }

    /// Disables the trace, to save memory in a long simulation.
    pub fn disable_trace(&self) {
        self.state.lock().unpoisoned().trace = None;
    }

    /// Schedules a crash during the given operation, which takes partial or no effect. That
    /// operation and all later ones fail.
    pub fn crash_at(&self, operation: u64) {
        self.state.lock().unpoisoned().crash_at = Some(operation);
    }

    /// Cancels [`SimDisk::crash_at`].
    pub fn cancel_crash(&self) {
        self.state.lock().unpoisoned().crash_at = None;
    }

    /// Whether the crash has happened.
    #[must_use]
    pub fn crashed(&self) -> bool {
        self.state.lock().unpoisoned().crashed
    }

    /// Crashes now and returns the disk state after the restart.
    #[must_use]
    pub fn restart(&self, kind: CrashKind, seed: u64) -> Self {
        let mut state = self.state.lock().unpoisoned();
        state.crashed = true;
        let mut random = Random::new(seed);
        let tree = survivors(&state.tree, kind, &mut random);
        let next = Self::with_tree(tree, seed, random);
        next.state.lock().unpoisoned().limits.clone_from(&state.limits);
        next
    }

    /// Makes operations fail from now on.
    pub fn inject(&self, fault: Fault) {
        self.state.lock().unpoisoned().faults.push(fault);
    }

    /// Removes all injected faults.
    pub fn heal(&self) {
        self.state.lock().unpoisoned().faults.clear();
    }

    /// Limits the bytes of all files together; beyond it writes fail as on a full volume.
    pub fn limit_capacity(&self, bytes: u64) {
        self.state.lock().unpoisoned().capacity = bytes;
    }

    /// Leaves `usable` bytes free on one volume of `total` bytes, as if other data filled the rest.
    /// The limit outlasts a restart.
    pub fn limit_volume(&self, volume: &Path, total: u64, usable: u64) {
        let mut state = self.state.lock().unpoisoned();
        let capacity = state.tree.bytes_below(volume).saturating_add(usable);
        state.limits.insert(volume.to_path_buf(), VolumeLimit { total, capacity });
    }

    /// Removes all limits set by [`SimDisk::limit_volume`].
    pub fn unlimit_volumes(&self) {
        self.state.lock().unpoisoned().limits.clear();
    }

    /// Bytes of all files on a volume.
    #[must_use]
    pub fn volume_bytes(&self, volume: &Path) -> u64 {
        self.state.lock().unpoisoned().tree.bytes_below(volume)
    }

    /// The number of operations that have failed because of an injected fault or a limit.
    #[must_use]
    pub fn failures(&self) -> u64 {
        self.state.lock().unpoisoned().failures
    }

    /// Flips one bit of a file to simulate corruption.
    ///
    /// # Panics
    ///
    /// Panics if the file does not exist or is too short.
    pub fn flip_bit(&self, path: &Path, position: u64, bit: u8) {
        self.edit(path, |inode| inode.flip(position, bit));
    }

    /// Makes the sector with this position unreadable.
    ///
    /// # Panics
    ///
    /// Panics if the file does not exist.
    pub fn fail_sector(&self, path: &Path, position: u64) {
        self.edit(path, |inode| inode.fail_sector(position));
    }

    /// Whether the file has a flipped bit or an unreadable sector from `position` on.
    #[must_use]
    pub fn is_damaged(&self, path: &Path, position: u64) -> bool {
        let state = self.state.lock().unpoisoned();
        state
            .tree
            .file(path)
            .is_some_and(|inode| state.tree.inode(inode).is_damaged(position..u64::MAX))
    }

    /// Keeps a file's unsynced changes readable, but never writes them, as Linux does after a
    /// failed sync.
    ///
    /// # Panics
    ///
    /// Panics if the file does not exist.
    pub fn fail_writeback(&self, path: &Path) {
        self.edit(path, Inode::fail_writeback);
    }

    fn edit(&self, path: &Path, edit: impl FnOnce(&mut Inode)) {
        let mut state = self.state.lock().unpoisoned();
        let inode = state.tree.file(path).unwrap_or_else(|| panic!("no file {}", path.display()));
        edit(state.tree.inode_mut(inode));
    }

    /// Makes all directory entries and files durable.
    pub fn sync_all(&self) {
        self.state.lock().unpoisoned().tree.sync(Path::new("/"));
    }

    /// Whether the file exists and everything in it is durable.
    #[must_use]
    pub fn is_synced(&self, path: &Path) -> bool {
        let state = self.state.lock().unpoisoned();
        state.tree.file(path).is_some_and(|inode| state.tree.inode(inode).is_synced())
    }

    fn mutate<T>(
        &self,
        operation: &'static str,
        path: &Path,
        apply: impl FnOnce(&mut SimState) -> io::Result<T>,
        tear: impl FnOnce(&mut SimState),
    ) -> Result<T, DiskError> {
        self.state.lock().unpoisoned().mutate(operation, path, apply, tear)
    }

    fn observe<T>(
        &self,
        operation: &'static str,
        path: &Path,
        inspect: impl FnOnce(&SimState) -> io::Result<T>,
    ) -> Result<T, DiskError> {
        let mut state = self.state.lock().unpoisoned();
        let failed = |error| DiskError::new(operation, path, error);
        state.check_alive().map_err(failed)?;
        state.check_faults(operation, path).map_err(failed)?;
        inspect(&state).map_err(failed)
    }
}

impl SimState {
    fn mutate<T>(
        &mut self,
        operation: &'static str,
        path: &Path,
        apply: impl FnOnce(&mut Self) -> io::Result<T>,
        tear: impl FnOnce(&mut Self),
    ) -> Result<T, DiskError> {
        let failed = |error| DiskError::new(operation, path, error);
        self.check_alive().map_err(failed)?;
        self.operations += 1;
        let number = self.operations;
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{number} {operation} {}", path.display()));
        }
        if self.crash_at == Some(number) {
            tear(self);
            self.crashed = true;
            return Err(failed(crash_error()));
        }
        self.check_faults(operation, path).map_err(failed)?;
        apply(self).map_err(failed)
    }

    fn check_alive(&self) -> io::Result<()> {
        if self.crashed { Err(crash_error()) } else { Ok(()) }
    }

    fn check_faults(&mut self, operation: &str, path: &Path) -> io::Result<()> {
        for fault in &mut self.faults {
            if let Some(error) = fault.trigger(operation, path) {
                self.failures += 1;
                return Err(error);
            }
        }
        Ok(())
    }

    fn check_capacity(&mut self, path: &Path, growth: u64) -> io::Result<()> {
        let limited = self.capacity < u64::MAX;
        let disk_is_full = limited && self.tree.bytes().saturating_add(growth) > self.capacity;
        if disk_is_full || self.limited_volume(path).is_some_and(|volume| growth > volume.usable) {
            self.failures += 1;
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    /// The space on the volume of a path, if that volume has a limit.
    fn limited_volume(&self, path: &Path) -> Option<Capacity> {
        let (volume, limit) = self.limits.iter().find(|(volume, _)| path.starts_with(volume))?;
        let usable = limit.capacity.saturating_sub(self.tree.bytes_below(volume));
        Some(Capacity { total: limit.total, usable })
    }
}

fn sync_volume(state: &Mutex<SimState>, top: &Path) -> Result<(), DiskError> {
    let sync = |state: &mut SimState| {
        for path in state.tree.unsynced(top) {
            state.check_faults("sync", &path)?;
        }
        state.tree.sync(top);
        Ok(())
    };
    state.lock().unpoisoned().mutate("sync", top, sync, |_| {})
}

fn crash_error() -> io::Error {
    io::Error::other("the simulated machine has crashed")
}

impl Disk for SimDisk {
    fn is_path_cached(&self, _: &Path) -> bool {
        !self.misses_cache()
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        if self.state.lock().unpoisoned().tree.is_dir(path) {
            return Ok(());
        }
        self.mutate("create", path, |state| state.tree.create_dir(path), |_| {})
    }

    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        self.observe("list", dir, |state| state.tree.list(dir))
    }

    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError> {
        self.observe("stat", path, |state| Ok(state.tree.metadata(path)))
    }

    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let existing = self.observe("open", path, |state| Ok(state.tree.file(path)))?;
        let creates = matches!(mode, OpenMode::Create | OpenMode::Truncate | OpenMode::Direct);
        let inode = match existing {
            Some(inode) if mode != OpenMode::Truncate => inode,
            Some(inode) => {
                self.change(inode, path, "truncate", FileChange::Resize(0))?;
                inode
            }
            None if creates => {
                self.mutate("create", path, |state| state.tree.create_file(path), |_| {})?
            }
            None => return Err(DiskError::new("open", path, io::ErrorKind::NotFound.into())),
        };
        Ok(Arc::new(SimFile { disk: self.clone(), path: path.to_path_buf(), inode }))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.mutate("rename", from, |state| state.tree.rename(from, to), |_| {})
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.mutate("remove", path, |state| state.tree.remove_file(path), |_| {})
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.mutate(
            "remove",
            path,
            |state| {
                state.tree.remove_dir(path);
                Ok(())
            },
            |_| {},
        )
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.mutate("sync", path, |state| state.tree.sync_dir(path), |_| {})
    }

    fn lock(&self, path: &Path) -> Result<Lock, DiskError> {
        self.open(path, OpenMode::Create)?;
        let mut state = self.state.lock().unpoisoned();
        if !state.locks.insert(path.to_path_buf()) {
            return Err(DiskError::new("lock", path, io::ErrorKind::WouldBlock.into()));
        }
        drop(state);
        Ok(Lock::new(SimLock { disk: self.clone(), path: path.to_path_buf() }))
    }

    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError> {
        self.observe("measure", path, |state| {
            if let Some(volume) = state.limited_volume(path) {
                return Ok(volume);
            }
            let usable = state.capacity.saturating_sub(state.tree.bytes());
            Ok(Capacity { total: state.capacity, usable })
        })
    }

    fn volume(&self, path: &Path) -> Arc<Volume> {
        let top: PathBuf = path.components().take(2).collect();
        let open = || {
            let (state, top) = (Arc::clone(&self.state), top.clone());
            Arc::new(Volume::new(move || sync_volume(&state, &top)))
        };
        Arc::clone(self.volumes.lock().unpoisoned().entry(top.clone()).or_insert_with(open))
    }

    fn open_files(&self) -> Arc<OpenFiles> {
        Arc::clone(&self.files)
    }
}

impl SimDisk {
    fn change(
        &self,
        inode: u64,
        path: &Path,
        operation: &'static str,
        change: FileChange,
    ) -> Result<(), DiskError> {
        let torn = change.clone();
        self.mutate(
            operation,
            path,
            |state| {
                state.check_capacity(path, state.tree.inode(inode).growth(&change))?;
                state.tree.inode_mut(inode).apply(change);
                Ok(())
            },
            |state| {
                let torn = torn.tear(&mut state.random);
                state.tree.inode_mut(inode).apply(torn);
            },
        )
    }
}

#[derive(Debug)]
struct SimFile {
    disk: SimDisk,
    path: PathBuf,
    inode: u64,
}

impl SimFile {
    fn inspect<T>(
        &self,
        operation: &'static str,
        inspect: impl FnOnce(&Inode) -> T,
    ) -> Result<T, DiskError> {
        self.disk.observe(operation, &self.path, |state| Ok(inspect(state.tree.inode(self.inode))))
    }
}

impl DiskFile for SimFile {
    fn path(&self) -> &Path {
        &self.path
    }

    fn read_at(&self, buffer: &mut [u8], position: u64) -> Result<usize, DiskError> {
        self.read_with(ReadMode::Sequential, buffer, position)
    }

    fn read_with(
        &self,
        mode: ReadMode,
        buffer: &mut [u8],
        position: u64,
    ) -> Result<usize, DiskError> {
        if mode == ReadMode::Cached && self.disk.misses_cache() {
            return Err(DiskError::cache_miss());
        }
        let positions = position..position + buffer.len() as u64;
        self.inspect("read", |inode| {
            if mode == ReadMode::Cached && inode.is_damaged(positions.clone()) {
                Err(DiskError::cache_miss())
            } else if inode.is_unreadable(positions) {
                let source = io::Error::from_raw_os_error(MEDIUM_ERRORS[0]);
                Err(DiskError::new("read", &self.path, source))
            } else {
                Ok(inode.read(buffer, position))
            }
        })?
    }

    fn write_at(&self, slices: &[IoSlice<'_>], position: u64) -> Result<(), DiskError> {
        let bytes: Vec<u8> = slices.iter().flat_map(|slice| slice.iter().copied()).collect();
        self.disk.change(self.inode, &self.path, "write", FileChange::Write { position, bytes })
    }

    fn size(&self) -> Result<u64, DiskError> {
        self.inspect("stat", Inode::size)
    }

    fn truncate(&self, size: u64) -> Result<(), DiskError> {
        self.disk.change(self.inode, &self.path, "truncate", FileChange::Resize(size))
    }

    fn sync(&self) -> Result<(), DiskError> {
        self.disk.mutate(
            "sync",
            &self.path,
            |state| {
                state.tree.inode_mut(self.inode).sync();
                Ok(())
            },
            |_| {},
        )
    }

    fn drop_cache(&self, _position: u64) -> Result<(), DiskError> {
        self.disk.state.lock().unpoisoned().tree.inode_mut(self.inode).drop_cache();
        Ok(())
    }

    fn allocate(&self, _position: u64, _len: u64) -> Result<(), DiskError> {
        Ok(())
    }

    fn os_file(&self) -> Option<&Arc<File>> {
        None
    }
}

#[derive(Debug)]
struct SimLock {
    disk: SimDisk,
    path: PathBuf,
}

impl Drop for SimLock {
    fn drop(&mut self) {
        self.disk.state.lock().unpoisoned().locks.remove(&self.path);
    }
}

impl LockGuard for SimLock {}
