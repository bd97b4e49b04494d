//! One sync for all files of a file system.

use std::fmt::{self, Debug, Formatter};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use barnabas_bugs::Unpoisoned;

use super::DiskError;

type SyncAll = dyn Fn() -> Result<(), DiskError> + Send + Sync;

/// A file system that holds logs. Where it can be synced as a whole, that also reports what went
/// wrong with files that were closed since they were written: a file that is opened again may
/// know nothing of it.
pub struct Volume {
    /// Grows when a sync begins, which covers what was written at an earlier time.
    now: AtomicU64,
    /// What was written until then is durable.
    covered: AtomicU64,
    /// After a failure the kernel takes what it could not write for written.
    has_failed: AtomicBool,
    syncing: Mutex<()>,
    sync: Option<Box<SyncAll>>,
}

impl Volume {
    /// A file system that `sync` makes durable as a whole, failures included.
    pub(super) fn new(sync: impl Fn() -> Result<(), DiskError> + Send + Sync + 'static) -> Self {
        Self { sync: Some(Box::new(sync)), ..Self::default() }
    }

    /// Whether it can be synced as a whole.
    #[must_use]
    pub fn syncs(&self) -> bool {
        self.sync.is_some()
    }

    /// The time as [`Volume::covers`] counts it. To be read after a write.
    pub fn now(&self) -> u64 {
        self.now.load(Ordering::SeqCst)
    }

    /// Whether what was written until then is durable.
    pub fn covers(&self, time: u64) -> bool {
        time <= self.covered.load(Ordering::SeqCst)
    }

    /// Makes everything durable that was written until now, once for all who ask meanwhile. The
    /// path is for the error.
    ///
    /// # Errors
    /// If anything was not written. From then on it always fails.
    pub fn sync(&self, path: &Path) -> Result<(), DiskError> {
        self.sync_until(self.now(), path)
    }

    /// The same for what was written until then.
    pub fn sync_until(&self, until: u64, path: &Path) -> Result<(), DiskError> {
        let _syncing = self.syncing.lock().unpoisoned();
        if self.covers(until) {
            return Ok(());
        }
        let lost = || DiskError::new("sync", path, std::io::Error::other("writes were lost"));
        if self.has_failed.load(Ordering::SeqCst) {
            return Err(lost());
        }
        let begun = self.now.fetch_add(1, Ordering::SeqCst);
        let sync = self.sync.as_ref().ok_or_else(lost)?;
        sync().inspect_err(|_| self.has_failed.store(true, Ordering::SeqCst))?;
        self.covered.store(begun, Ordering::SeqCst);
        Ok(())
    }
}

impl Default for Volume {
    /// One of which each file has to be synced by itself.
    fn default() -> Self {
        Self {
            now: AtomicU64::new(1),
            covered: AtomicU64::new(0),
            has_failed: AtomicBool::new(false),
            syncing: Mutex::new(()),
            sync: None,
        }
    }
}

impl Debug for Volume {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Volume").field("syncs", &self.syncs()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn a_sync_covers_what_was_written_before_it_began() {
        let count = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&count);
        let volume = Volume::new(move || {
            counted.fetch_add(1, Ordering::SeqCst);
            Ok(())
        });
        let written = volume.now();
        assert!(!volume.covers(written));
        volume.sync(Path::new("/")).unwrap();
        assert!(volume.covers(written));
        assert!(!volume.covers(volume.now()), "what is written from here on is not");
        assert_eq!(count.load(Ordering::SeqCst), 1);
    }

    #[test]
    fn what_was_lost_once_is_never_called_durable() {
        let calls = AtomicU64::new(0);
        let volume = Volume::new(move || match calls.fetch_add(1, Ordering::SeqCst) {
            0 => Err(DiskError::new("sync", Path::new("/"), std::io::Error::other("lost"))),
            _ => Ok(()),
        });
        let written = volume.now();
        volume.sync(Path::new("/")).unwrap_err();
        volume.sync(Path::new("/")).unwrap_err();
        assert!(!volume.covers(written));
    }
}
