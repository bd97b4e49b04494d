//! Files that logs keep open between two uses: at most so many, whatever the number of logs.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, TryLockError};

use barnabas_bugs::Unpoisoned;
use rustix::process::{Resource, getrlimit};

use super::{DiskError, DiskFile, Volume};

/// The share of the files that the process may open: an eighth. Connections have three quarters
/// of them; the rest is for what is opened and closed at once, and for what is being sent.
const SHARE: u64 = 8;
const LIMIT_MIN: usize = 32;
/// Files that have been closed since leave the queue when they are more than this, and than half
/// of it.
const STALE: usize = 64;

/// Closes the file that was not used for the longest time, about, when another one is opened and
/// there are too many. Only opening and closing go through here, not reads and writes.
#[derive(Debug)]
pub struct OpenFiles {
    limit: usize,
    count: AtomicUsize,
    /// In the order in which they are looked at. One that was used since the last time goes back
    /// to the end.
    queue: Mutex<VecDeque<Arc<Held>>>,
}

impl OpenFiles {
    /// Room for so many.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self { limit, count: AtomicUsize::new(0), queue: Mutex::default() }
    }

    /// Those of this process.
    #[must_use]
    pub fn of_process() -> Arc<Self> {
        static FILES: LazyLock<Arc<OpenFiles>> = LazyLock::new(|| {
            let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
            let share = usize::try_from(files / SHARE).unwrap_or(usize::MAX);
            Arc::new(OpenFiles::new(share.max(LIMIT_MIN)))
        });
        Arc::clone(&FILES)
    }

    /// How many are open.
    #[must_use]
    pub fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// How many there may be.
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit
    }

    fn add(&self, held: &Arc<Held>, kept: &mut Kept) {
        if !kept.is_queued {
            kept.is_queued = true;
            let mut queue = self.queue.lock().unpoisoned();
            if queue.len() > STALE + 2 * self.count() {
                queue.retain(|held| !held.leave_if_closed());
            }
            queue.push_back(Arc::clone(held));
        }
        self.make_room(self.limit);
    }

    /// The process may open no more: closes half of the files.
    pub(super) fn shrink(&self) {
        self.make_room(self.count() / 2);
    }

    /// Closes files until there are no more than `most`, or all others are in use.
    fn make_room(&self, most: usize) {
        // The first round may find all of them used.
        let mut looks = 2 * self.queue.lock().unpoisoned().len();
        while self.count() > most && looks > 0 {
            looks -= 1;
            let Some(held) = self.queue.lock().unpoisoned().pop_front() else { return };
            if !held.close_if_unused() {
                self.queue.lock().unpoisoned().push_back(held);
            }
        }
    }
}

/// A file that may be closed by [`OpenFiles`].
#[derive(Debug, Default)]
pub struct Held {
    was_used: AtomicBool,
    kept: Mutex<Kept>,
}

/// A file for one use.
#[derive(Clone, Debug)]
pub struct Opened {
    /// The open file.
    pub file: Arc<dyn DiskFile>,
    /// Another one when it was closed and opened again.
    pub handle: u32,
}

#[derive(Debug, Default)]
struct Kept {
    open: Option<Open>,
    /// Counts how often it was opened.
    handle: u32,
    is_queued: bool,
    /// A sync failed before it was closed: what is on the medium is unknown.
    is_lost: bool,
}

#[derive(Debug)]
struct Open {
    file: Arc<dyn DiskFile>,
    volume: Arc<Volume>,
    files: Arc<OpenFiles>,
}

impl Open {
    /// Somebody reads, writes or sends it: it would stay open.
    fn is_in_use(&self) -> bool {
        let is_sent = self.file.os_file().is_some_and(|file| Arc::strong_count(file) > 1);
        is_sent || Arc::strong_count(&self.file) > 1
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.files.count.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Held {
    /// The file, opened by `open` if it is closed.
    pub fn open(
        self: &Arc<Self>,
        files: &Arc<OpenFiles>,
        volume: &Arc<Volume>,
        path: impl FnOnce() -> PathBuf,
        open: impl FnOnce(&Path) -> Result<Arc<dyn DiskFile>, DiskError>,
    ) -> Result<Opened, DiskError> {
        let mut kept = self.kept.lock().unpoisoned();
        if let Some(open) = &kept.open {
            // Not when it is opened: what is used once goes before what is used again and again.
            if !self.was_used.load(Ordering::Relaxed) {
                self.was_used.store(true, Ordering::Relaxed);
            }
            return Ok(Opened { file: Arc::clone(&open.file), handle: kept.handle });
        }
        let path = path();
        if kept.is_lost {
            return Err(lost(&path));
        }
        let file = open(&path)?;
        files.count.fetch_add(1, Ordering::Relaxed);
        let (volume, files_of) = (Arc::clone(volume), Arc::clone(files));
        kept.open = Some(Open { file: Arc::clone(&file), volume, files: files_of });
        kept.handle = kept.handle.wrapping_add(1);
        files.add(self, &mut kept);
        Ok(Opened { file, handle: kept.handle })
    }

    /// Drops the handle; readers that hold a clone keep the file open until they are done.
    pub fn close(&self) {
        self.kept.lock().unpoisoned().open = None;
    }

    /// Whether it is closed now and has left the queue. What another thread works with stays:
    /// its file would stay open anyway.
    fn close_if_unused(&self) -> bool {
        let Some(mut kept) = self.try_kept() else { return false };
        if let Some(open) = &kept.open {
            if self.was_used.swap(false, Ordering::Relaxed) || open.is_in_use() {
                return false;
            }
            // Whoever syncs it next has to know if that fails.
            let is_lost = !open.volume.syncs() && open.file.sync().is_err();
            kept.is_lost = is_lost;
        }
        kept.open = None;
        kept.is_queued = false;
        true
    }

    fn leave_if_closed(&self) -> bool {
        let Some(mut kept) = self.try_kept() else { return false };
        let is_closed = kept.open.is_none();
        kept.is_queued &= !is_closed;
        is_closed
    }

    /// Who has it may wait for the queue: nobody who has the queue waits for it.
    fn try_kept(&self) -> Option<MutexGuard<'_, Kept>> {
        match self.kept.try_lock() {
            Ok(kept) => Some(kept),
            Err(TryLockError::Poisoned(poisoned)) => Some(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        }
    }
}

fn lost(path: &Path) -> DiskError {
    DiskError::new("sync", path, std::io::Error::other("writes were lost"))
}
