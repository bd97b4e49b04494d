//! Bounded reads and atomic replacement of small files.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use barnabas_disk::thread_read_bytes;

use super::{Disk, DiskError, DiskFile, OpenMode, ReadMode};

/// The unit in which the kernel reads.
pub(crate) const PAGE: usize = 4096;
/// More unreadable pages in a row count as a failure of the device.
const UNREADABLE_PAGES_MAX: usize = 63;

/// Notices reads of this thread that reach a device. Even [`ReadMode::Cached`] succeeds if the
/// device returns a page before the system call ends.
pub(crate) struct DeviceReads(Option<u64>);

impl DeviceReads {
    pub(crate) fn watch(file: &dyn DiskFile) -> Self {
        Self(file.os_file().and_then(|_| thread_read_bytes()))
    }

    pub(crate) fn has_read(&self) -> bool {
        self.0.is_some_and(|before| thread_read_bytes() != Some(before))
    }
}

/// Reads a whole file of at most `limit` bytes; `None` if it does not exist.
pub fn read_file(disk: &dyn Disk, path: &Path, limit: u64) -> Result<Option<Vec<u8>>, DiskError> {
    let file = match disk.open(path, OpenMode::Read) {
        Ok(file) => file,
        Err(error) if error.is_not_found() => return Ok(None),
        Err(error) => return Err(error),
    };
    let size = file.size()?;
    if size > limit {
        let source = io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("file size of {size} bytes exceeds the limit of {limit}"),
        );
        return Err(DiskError::new("read", path, source));
    }
    let mut content = vec![0; usize::try_from(size).unwrap_or(0)];
    let read = read_full(file.as_ref(), &mut content, 0)?;
    content.truncate(read);
    Ok(Some(content))
}

/// Replaces a file by way of `<name>.tmp` and a rename, so that a crash leaves the old content or
/// the new. With `sync`, the new content is durable on return.
pub fn write_atomically(
    disk: &dyn Disk,
    path: &Path,
    content: &[u8],
    sync: bool,
) -> Result<(), DiskError> {
    let temporary = temporary_path(path);
    let written =
        write_new(disk, &temporary, content, sync).and_then(|()| disk.rename(&temporary, path));
    if let Err(error) = written {
        // Free the space in case the volume is full. If this fails, the next write replaces the
        // file.
        let _ = disk.remove_file(&temporary);
        return Err(error);
    }
    if sync && let Some(dir) = path.parent() {
        disk.sync_dir(dir)?;
    }
    Ok(())
}

/// Durably writes a replacement for `path` to a temporary file, for the caller to rename. Does not
/// conflict with a concurrent [`write_atomically`].
pub(crate) fn stage(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<PathBuf, DiskError> {
    let staged = temporary_path(&temporary_path(path));
    write_new(disk, &staged, content, true)?;
    Ok(staged)
}

/// Writes a file that does not exist yet, without syncing. Readers must detect a torn file.
pub(crate) fn create_file(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<(), DiskError> {
    write_new(disk, path, content, false).inspect_err(|_| {
        // If this fails, the next write replaces the file.
        let _ = disk.remove_file(path);
    })
}

fn write_new(disk: &dyn Disk, path: &Path, content: &[u8], sync: bool) -> Result<(), DiskError> {
    let file = disk.open(path, OpenMode::Truncate)?;
    file.write_at(&[IoSlice::new(content)], 0)?;
    if sync { file.sync() } else { Ok(()) }
}

/// Reads until the buffer is full or the file ends; returns the bytes read.
pub(crate) fn read_full(
    file: &dyn DiskFile,
    buffer: &mut [u8],
    position: u64,
) -> Result<usize, DiskError> {
    read_full_with(ReadMode::Sequential, file, buffer, position)
}

/// Like [`read_full`], in the given mode.
pub(crate) fn read_full_with(
    mode: ReadMode,
    file: &dyn DiskFile,
    buffer: &mut [u8],
    position: u64,
) -> Result<usize, DiskError> {
    let mut done = 0;
    while done < buffer.len() {
        match file.read_with(mode, &mut buffer[done..], position + done as u64)? {
            0 => break,
            read => done += read,
        }
    }
    Ok(done)
}

/// Like [`read_full_with`], but returns invalid bytes for unreadable pages, and whether it did.
pub(crate) fn read_salvaging(
    mode: ReadMode,
    file: &dyn DiskFile,
    buffer: &mut [u8],
    position: u64,
) -> Result<(usize, bool), DiskError> {
    match read_full_with(mode, file, buffer, position) {
        Err(error) if error.is_unreadable() => {}
        read => return read.map(|read| (read, false)),
    }
    // A file system that has shut down fails here.
    let left = usize::try_from(file.size()?.saturating_sub(position)).unwrap_or(usize::MAX);
    let (len, mut done, mut in_a_row, mut has_failed) = (buffer.len().min(left), 0, 0, false);
    while done < len {
        let at = position + done as u64;
        let page = &mut buffer[done..len.min(done + PAGE - (at % PAGE as u64) as usize)];
        match read_full_with(ReadMode::Exact, file, page, at) {
            Err(error) if error.is_unreadable() && in_a_row < UNREADABLE_PAGES_MAX => {
                // Zeros could be the right content.
                page.fill(0xa5);
                (in_a_row, has_failed) = (in_a_row + 1, true);
            }
            read => in_a_row = read.map(|_| 0)?,
        }
        done += page.len();
    }
    Ok((len, has_failed))
}

fn temporary_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    PathBuf::from(name)
}
