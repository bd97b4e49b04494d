//! Cache files in the log directories. All functions block on the disk.
//!
//! A file is unlinked before it is written, so its space is freed by the last close or by a crash.

use std::io::IoSlice;
use std::sync::{Arc, Mutex, Weak};

use barnabas_partitions::LogDir;
use barnabas_runtime::Unpoisoned;
use barnabas_storage::disk::{Capacity, OpenMode};
use barnabas_storage::{DiskError, FileRange};

const FILE: &str = ".barnabas-cache";
/// The cache takes at most this fraction of a volume.
const CACHE_SHARE: u64 = 10;
/// The cache leaves this fraction of a volume free, and at least [`FREE_BYTES_MIN`].
const FREE_SHARE: u64 = 20;
const FREE_BYTES_MIN: u64 = 64 << 20;

#[derive(Debug)]
pub(crate) struct Volumes {
    /// Weak, so that a download does not keep a stopped broker's directories locked.
    dirs: Vec<Weak<LogDir>>,
    /// Held while [`FILE`] exists.
    naming: Mutex<()>,
}

impl Volumes {
    pub(crate) fn new(dirs: &[Arc<LogDir>]) -> Self {
        Self { dirs: dirs.iter().map(Arc::downgrade).collect(), naming: Mutex::default() }
    }

    /// The size that a cache of currently `used` bytes may have.
    pub(crate) fn allowance(&self, used: u64) -> u64 {
        self.emptiest().map_or(0, |(_, volume)| allowance(volume, used))
    }

    /// Stores `bytes` in a new file; `None` if no volume has space, or the write fails.
    pub(crate) fn store(&self, bytes: &[u8]) -> Option<FileRange> {
        let (dir, _) = self.emptiest().filter(|(_, it)| allowance(*it, 0) >= bytes.len() as u64)?;
        let stored = self.write(&dir, bytes);
        stored.inspect_err(|error| tracing::debug!(%error, "failed to cache remote records")).ok()
    }

    fn write(&self, dir: &LogDir, bytes: &[u8]) -> Result<FileRange, DiskError> {
        let (path, naming) = (dir.path.join(FILE), self.naming.lock().unpoisoned());
        // A file that a crash left behind is empty.
        let file = dir.disk.open(&path, OpenMode::Create)?;
        dir.disk.remove_file(&path)?;
        drop(naming);
        file.write_at(&[IoSlice::new(bytes)], 0)?;
        Ok(FileRange::of_file(file, bytes.len()))
    }

    fn emptiest(&self) -> Option<(Arc<LogDir>, Capacity)> {
        let online = self.dirs.iter().filter_map(Weak::upgrade).filter(|dir| !dir.is_offline());
        let measured = online.filter_map(|dir| {
            let volume = dir.disk.capacity(&dir.path).ok()?;
            Some((dir, volume))
        });
        measured.max_by_key(|(_, volume)| volume.usable)
    }
}

fn allowance(volume: Capacity, used: u64) -> u64 {
    let kept_free = (volume.total / FREE_SHARE).max(FREE_BYTES_MIN);
    used.saturating_add(volume.usable).saturating_sub(kept_free).min(volume.total / CACHE_SHARE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cache_shrinks_before_volume_fills() {
        let mib = |free: u64| {
            allowance(Capacity { total: 2_000 << 20, usable: free << 20 }, 50 << 20) >> 20
        };
        assert_eq!([1_000, 150, 80, 10].map(mib), [200, 100, 30, 0]);
    }
}
