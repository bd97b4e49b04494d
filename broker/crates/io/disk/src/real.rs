//! The operating system's files.

use std::fs::{self, File, OpenOptions};
use std::io::{self, IoSlice};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{AtFlags, Dir, FileType, FlockOperation, Mode, OFlags, Stat};
use rustix::io::{Errno, retry_on_intr};

use super::error::{READ_CACHED, is_fd_exhaustion};
use super::page_cache::{self, CacheReader, Readahead};
use super::{
    Capacity, DIRECT_ALIGNMENT, Disk, DiskError, DiskFile, Entry, Lock, LockGuard, Metadata,
    OpenFiles, OpenMode, ReadMode,
};

/// Linux's limit on the slices of one vectored write.
const SLICES_MAX: usize = 1024;

/// The local file system.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

impl Disk for RealDisk {
    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        fs::create_dir_all(path).map_err(|error| DiskError::new("create", path, error))
    }

    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        self.scan(dir, |_| true)
    }

    fn scan(&self, dir: &Path, needs_stat: fn(&str) -> bool) -> Result<Vec<Entry>, DiskError> {
        let failed = |error: Errno| DiskError::new("list", dir, error.into());
        let opened = open_with_retry(|| open_file(dir, OFlags::RDONLY | OFlags::DIRECTORY));
        let opened = opened.map_err(|error| DiskError::new("list", dir, error))?;
        let mut listing = Dir::new(opened).map_err(failed)?;
        let mut entries = Vec::new();
        while let Some(entry) = listing.read() {
            let entry = entry.map_err(failed)?;
            let name = entry.file_name().to_str().ok().filter(|name| !matches!(*name, "." | ".."));
            let Some(name) = name else { continue };
            // Symbolic links and entries of unknown type need a `stat` for their type.
            let kind = entry.file_type();
            if matches!(kind, FileType::Directory | FileType::RegularFile) && !needs_stat(name) {
                let metadata = Metadata { is_dir: kind.is_dir(), size: 0, modified_ms: 0 };
                entries.push(Entry { name: name.into(), metadata });
                continue;
            }
            // Relative to the directory, so that the kernel resolves its path only once.
            match listing.fd().and_then(|fd| rustix::fs::statat(fd, name, AtFlags::empty())) {
                Ok(stat) => entries.push(Entry { name: name.into(), metadata: describe(&stat) }),
                // Removed since it was listed.
                Err(Errno::NOENT) => {}
                Err(error) => return Err(failed(error)),
            }
        }
        entries.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError> {
        match rustix::fs::stat(path) {
            Ok(stat) => Ok(Some(describe(&stat))),
            Err(Errno::NOENT) => Ok(None),
            Err(error) => Err(DiskError::new("stat", path, error.into())),
        }
    }

    fn is_path_cached(&self, path: &Path) -> bool {
        page_cache::has_path(path)
    }

    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let flags = match mode {
            OpenMode::Read | OpenMode::Uncached => OFlags::RDONLY,
            OpenMode::Write => OFlags::RDWR,
            OpenMode::Create | OpenMode::Direct => OFlags::RDWR | OFlags::CREATE,
            OpenMode::Truncate => OFlags::RDWR | OFlags::CREATE | OFlags::TRUNC,
        };
        let file = open_with_retry(|| open_file(path, flags));
        let file = file.map_err(|error| DiskError::new("open", path, error))?;
        #[cfg(target_os = "linux")]
        if matches!(mode, OpenMode::Direct | OpenMode::Uncached) {
            // The file stays buffered where the flag is not supported.
            let _ = rustix::fs::fcntl_setfl(&file, OFlags::DIRECT);
        }
        Ok(Arc::new(RealFile {
            path: path.to_path_buf(),
            file: Arc::new(file),
            readahead: Readahead::default(),
            cache: CacheReader::default(),
            is_uncached: mode == OpenMode::Uncached,
        }))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        fs::rename(from, to).map_err(|error| DiskError::new("rename", from, error))
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        fs::remove_file(path).map_err(|error| DiskError::new("remove", path, error))
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        match fs::remove_dir_all(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result.map_err(|error| DiskError::new("remove", path, error)),
        }
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        // Reported as "open", because no sync was attempted and a retry is safe.
        let dir = open_with_retry(|| File::open(path));
        let dir = dir.map_err(|error| DiskError::new("open", path, error))?;
        dir.sync_all().map_err(|error| DiskError::new("sync", path, error))
    }

    fn lock(&self, path: &Path) -> Result<Lock, DiskError> {
        let failed = |error| DiskError::new("lock", path, error);
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(path)
            .map_err(failed)?;
        // The JVM uses `fcntl` locks. `flock` also excludes other lockers in this process.
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive)
            .and_then(|()| rustix::fs::fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive))
            .map_err(|error| failed(error.into()))?;
        Ok(Lock::new(Flock { _file: file }))
    }

    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError> {
        let stat = rustix::fs::statvfs(path)
            .map_err(|error| DiskError::new("measure", path, error.into()))?;
        Ok(Capacity {
            total: stat.f_blocks.saturating_mul(stat.f_frsize),
            usable: stat.f_bavail.saturating_mul(stat.f_frsize),
        })
    }

    #[cfg(target_os = "linux")]
    fn volume(&self, path: &Path) -> Arc<super::Volume> {
        super::mounts::volume(path)
    }
}

/// Calls `open`. If file descriptors are exhausted, evicts cached files and retries once.
fn open_with_retry<T>(open: impl Fn() -> io::Result<T>) -> io::Result<T> {
    match open() {
        Err(error) if is_fd_exhaustion(&error) => {
            OpenFiles::global().shrink();
            open()
        }
        result => result,
    }
}

/// Opens a file with one system call, where musl needs two.
fn open_file(path: &Path, flags: OFlags) -> io::Result<File> {
    let mode = Mode::from_raw_mode(0o666);
    let open = |flags: OFlags| {
        retry_on_intr(|| rustix::fs::open(path, flags | OFlags::CLOEXEC, mode)).map(File::from)
    };
    // Updating access times would make a start write the inode of every file that it reads.
    #[cfg(target_os = "linux")]
    match open(flags | OFlags::NOATIME) {
        // The flag is for the file's owner only.
        Err(Errno::PERM) => {}
        opened => return Ok(opened?),
    }
    Ok(open(flags)?)
}

fn describe(stat: &Stat) -> Metadata {
    let is_dir = FileType::from_raw_mode(stat.st_mode).is_dir();
    let size = if is_dir { 0 } else { stat.st_size.unsigned_abs() };
    // The types of these fields depend on the platform.
    let ms = i128::from(stat.st_mtime) * 1_000 + i128::from(stat.st_mtime_nsec) / 1_000_000;
    Metadata { is_dir, size, modified_ms: i64::try_from(ms.max(0)).unwrap_or(i64::MAX) }
}

#[derive(Debug)]
struct RealFile {
    path: PathBuf,
    file: Arc<File>,
    readahead: Readahead,
    cache: CacheReader,
    is_uncached: bool,
}

impl RealFile {
    fn failed(&self, operation: &'static str, error: impl Into<io::Error>) -> DiskError {
        DiskError::new(operation, &self.path, error.into())
    }

    /// Reads whole blocks into aligned memory, as direct I/O requires.
    fn read_aligned(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let skip = (position % DIRECT_ALIGNMENT as u64) as usize;
        let (start, len) = (position - skip as u64, skip + buffer.len());
        let mut memory = vec![0; len + 2 * DIRECT_ALIGNMENT];
        let padding = memory.as_ptr().align_offset(DIRECT_ALIGNMENT);
        let blocks = &mut memory[padding..][..len.next_multiple_of(DIRECT_ALIGNMENT)];
        let read = self.or_buffered(|| self.file.read_at(blocks, start))?.clamp(skip, len);
        buffer[..read - skip].copy_from_slice(&blocks[skip..read]);
        Ok(read - skip)
    }

    /// Some file systems accept direct I/O, but need a larger alignment.
    fn or_buffered<T>(&self, mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        attempt().or_else(|error| {
            if error.kind() != io::ErrorKind::InvalidInput {
                return Err(error);
            }
            rustix::fs::fcntl_setfl(&*self.file, OFlags::empty())?;
            attempt()
        })
    }
}

impl DiskFile for RealFile {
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
        self.readahead.set_disabled(&self.file, mode != ReadMode::Sequential);
        if mode == ReadMode::Cached {
            // Any failure counts as a miss. The blocking retry reports real errors.
            let read = self.cache.read(&self.file, buffer, position);
            return read.map_err(|error| self.failed(READ_CACHED, error));
        }
        loop {
            let read = if self.is_uncached {
                self.read_aligned(buffer, position)
            } else {
                self.file.read_at(buffer, position)
            };
            match read {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                result => return result.map_err(|error| self.failed("read", error)),
            }
        }
    }

    fn write_at(&self, slices: &[IoSlice<'_>], mut position: u64) -> Result<(), DiskError> {
        if let [only] = slices {
            let written = self.or_buffered(|| self.file.write_all_at(only, position));
            return written.map_err(|error| self.failed("write", error));
        }
        // A single batch needs no allocation.
        let (mut pair, mut many);
        let mut left = if let [head, payload] = slices {
            pair = [*head, *payload];
            pair.as_mut_slice()
        } else {
            many = slices.to_vec();
            many.as_mut_slice()
        };
        IoSlice::advance_slices(&mut left, 0);
        while !left.is_empty() {
            let chunk = &left[..left.len().min(SLICES_MAX)];
            match rustix::io::pwritev(&*self.file, chunk, position) {
                Ok(0) => return Err(self.failed("write", io::ErrorKind::WriteZero)),
                Ok(written) => {
                    position += written as u64;
                    IoSlice::advance_slices(&mut left, written);
                }
                Err(Errno::INTR) => {}
                Err(error) => return Err(self.failed("write", error)),
            }
        }
        Ok(())
    }

    fn size(&self) -> Result<u64, DiskError> {
        self.file.metadata().map(|stat| stat.len()).map_err(|error| self.failed("stat", error))
    }

    fn truncate(&self, size: u64) -> Result<(), DiskError> {
        self.file.set_len(size).map_err(|error| self.failed("truncate", error))
    }

    fn sync(&self) -> Result<(), DiskError> {
        self.file.sync_data().map_err(|error| self.failed("sync", error))
    }

    fn drop_cache(&self, position: u64) -> Result<(), DiskError> {
        page_cache::evict(&self.file, position).map_err(|error| self.failed("evict", error))
    }

    #[cfg(target_os = "linux")]
    fn allocate(&self, position: u64, len: u64) -> Result<(), DiskError> {
        let flags = rustix::fs::FallocateFlags::KEEP_SIZE;
        match rustix::fs::fallocate(&*self.file, flags, position, len) {
            // Preallocation is optional, and some network file systems do not support it.
            Ok(()) | Err(Errno::OPNOTSUPP) => Ok(()),
            Err(error) => Err(self.failed("allocate", error)),
        }
    }

    #[cfg(not(target_os = "linux"))]
    fn allocate(&self, _: u64, _: u64) -> Result<(), DiskError> {
        Ok(())
    }

    fn os_file(&self) -> Option<&Arc<File>> {
        Some(&self.file)
    }
}

#[derive(Debug)]
struct Flock {
    _file: File,
}

impl LockGuard for Flock {}
