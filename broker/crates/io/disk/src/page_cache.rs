//! System calls that query the kernel's caches and control readahead. Linux only; elsewhere
//! nothing counts as cached.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{Mutex, OnceLock};

use barnabas_bugs::Unpoisoned;

/// Bytes that the calling thread has requested from block devices; `None` without I/O accounting.
#[must_use]
pub fn thread_read_bytes() -> Option<u64> {
    thread_local! {
        static COUNTERS: Option<File> = File::open("/proc/thread-self/io").ok();
    }
    let mut text = [0; 256];
    let len = COUNTERS.with(|file| file.as_ref()?.read_at(&mut text, 0).ok())?;
    let mut lines = str::from_utf8(&text[..len]).ok()?.lines();
    lines.find_map(|line| line.strip_prefix("read_bytes: "))?.parse().ok()
}

/// The readahead setting of an open file, which follows its most recent reader.
#[derive(Debug, Default)]
pub(super) struct Readahead {
    is_disabled: Mutex<bool>,
}

impl Readahead {
    pub(super) fn set_disabled(&self, file: &File, disable: bool) {
        let mut is_disabled = self.is_disabled.lock().unpoisoned();
        if std::mem::replace(&mut *is_disabled, disable) != disable {
            advise(file, disable);
        }
    }
}

/// Reads an open file from the page cache.
#[derive(Debug, Default)]
pub(super) struct CacheReader {
    /// Set once the file system has rejected `RWF_NOWAIT`.
    is_tmpfs: OnceLock<bool>,
}

impl CacheReader {
    /// Fails with `Unsupported` if the file system cannot tell whether the read would wait.
    pub(super) fn read(&self, file: &File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        if self.is_tmpfs.get().is_none() {
            match read(file, buffer, position) {
                Err(error) if error.kind() == io::ErrorKind::Unsupported => {}
                result => return result,
            }
        }
        if *self.is_tmpfs.get_or_init(|| is_tmpfs(file)) {
            file.read_at(buffer, position)
        } else {
            Err(io::ErrorKind::Unsupported.into())
        }
    }
}

/// Only memory-backed files have seals. `fstatfs` could wait for a file server.
#[cfg(target_os = "linux")]
fn is_tmpfs(file: &File) -> bool {
    rustix::fs::fcntl_get_seals(file).is_ok()
}

#[cfg(target_os = "linux")]
fn advise(file: &File, is_random: bool) {
    use rustix::fs::{Advice, fadvise};
    // Only a hint: reads are correct without it.
    let _ = fadvise(file, 0, None, if is_random { Advice::Random } else { Advice::Normal });
}

/// Evicts the clean pages from `position` on.
#[cfg(target_os = "linux")]
pub(super) fn evict(file: &File, position: u64) -> io::Result<()> {
    // The kernel keeps a folio that the range covers only in part.
    const FOLIO_BYTES_MAX: u64 = 2 << 20;
    let start = position - position % FOLIO_BYTES_MAX;
    Ok(rustix::fs::fadvise(file, start, None, rustix::fs::Advice::DontNeed)?)
}

/// Reads from the page cache. Fails with `Unsupported` if the file system lacks `RWF_NOWAIT`.
#[cfg(target_os = "linux")]
fn read(file: &File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    use rustix::io::{Errno, ReadWriteFlags, preadv2};
    match preadv2(file, &mut [io::IoSliceMut::new(buffer)], position, ReadWriteFlags::NOWAIT) {
        // Linux 5.9 and 5.10 may report a miss as the end of the file.
        Ok(0) => Err(io::ErrorKind::WouldBlock.into()),
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => Err(io::ErrorKind::Unsupported.into()),
        result => Ok(result?),
    }
}

/// Whether the dentry cache resolves the path. Always false before Linux 5.12.
#[cfg(target_os = "linux")]
pub(super) fn has_path(path: &Path) -> bool {
    use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    let opened = openat2(CWD, path, flags, Mode::empty(), ResolveFlags::CACHED);
    matches!(opened, Ok(_) | Err(rustix::io::Errno::NOENT))
}

#[cfg(not(target_os = "linux"))]
fn advise(_: &File, _: bool) {}

#[cfg(not(target_os = "linux"))]
pub(super) fn evict(_: &File, _: u64) -> io::Result<()> {
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn is_tmpfs(_: &File) -> bool {
    false
}

#[cfg(not(target_os = "linux"))]
fn read(_: &File, _: &mut [u8], _: u64) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(target_os = "linux"))]
pub(super) fn has_path(_: &Path) -> bool {
    false
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn tmpfs_counts_as_cached() {
        let file = tempfile::tempfile_in("/dev/shm").unwrap();
        file.write_all_at(b"records", 0).unwrap();
        let mut buffer = [0; 5];
        assert_eq!(CacheReader::default().read(&file, &mut buffer, 2).unwrap(), 5);
        assert_eq!(&buffer, b"cords");
        assert!(!is_tmpfs(&File::open("/proc/self/stat").unwrap()));
    }
}
