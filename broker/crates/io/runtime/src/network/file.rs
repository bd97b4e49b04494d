//! File-backed response data.

use std::fmt::Debug;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;

use crate::handoff;

/// Brings the bytes of a [`FileSlice`] into the page cache, so that sending them does not block.
pub trait Pager: Debug + Send + Sync {
    /// Checks that the file still holds the slice's bytes. Makes no system call.
    ///
    /// # Errors
    ///
    /// Fails if the file may have been truncated and rewritten.
    fn check(&self) -> io::Result<()>;

    /// Whether the whole slice is assumed to be cached. Makes no system call.
    fn is_live(&self) -> bool;

    /// Completes when `len` bytes, starting `skip` bytes into the slice, are cached.
    fn page_in(self: Arc<Self>, skip: usize, len: usize) -> BoxFuture<'static, io::Result<()>>;
}

/// A range of an open file.
#[derive(Clone, Debug)]
pub struct FileSlice {
    /// The open file that holds the bytes, shared with its other readers.
    pub file: Arc<File>,
    /// File offset of the first byte.
    pub position: u64,
    /// Number of bytes; not 0.
    pub len: usize,
    /// `None` if the bytes are always cached.
    pub pager: Option<Arc<dyn Pager>>,
}

impl FileSlice {
    /// Reads up to `max` bytes, starting `skip` bytes into the slice.
    ///
    /// # Errors
    ///
    /// Fails on an I/O error, or with `UnexpectedEof` if the file was truncated.
    pub fn read(&self, skip: usize, max: usize) -> io::Result<Bytes> {
        let mut chunk = vec![0; max.min(self.len - skip)];
        let read = self.read_into(skip, &mut chunk)?;
        chunk.truncate(read);
        Ok(Bytes::from(chunk))
    }

    /// Reads into `buf`, starting `skip` bytes into the slice. Returns the number of bytes read.
    ///
    /// # Errors
    ///
    /// See [`FileSlice::read`].
    pub fn read_into(&self, skip: usize, buf: &mut [u8]) -> io::Result<usize> {
        let count = buf.len().min(self.len - skip);
        let position = self.position + skip as u64;
        // Probes of the page cache can be wrong.
        match handoff::if_stalled(|| self.file.read_at(&mut buf[..count], position))? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            read => Ok(read),
        }
    }
}
