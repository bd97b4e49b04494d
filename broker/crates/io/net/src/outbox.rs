//! Ordered queue of outgoing responses, made of in-memory bytes and file ranges.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use barnabas_bugs::invariant;
use barnabas_runtime::network::{FileSlice, Stream};
use barnabas_wire::{Frame, FramePart};
use bytes::{Buf, Bytes};

use crate::paged_file::PagedFile;

/// Per-item overhead: the queue slot and the encoder's spare capacity. Keeps the accounting
/// accurate for many tiny responses.
const ITEM_OVERHEAD: usize = 512;
/// Pieces given to one vectored write (`IOV_MAX`).
const MAX_SLICES: usize = 1024;
/// Bytes read at a time from a file that cannot be sent directly.
const COPY_CHUNK: usize = 64 << 10;

/// An encoded response and the file ranges to splice into it, in order.
#[derive(Debug)]
pub struct Outgoing {
    /// The encoded response, without the bytes that come from files.
    pub frame: Frame,
    /// One range per external part of the frame, with matching lengths.
    pub files: Vec<External>,
}

/// Records that are sent without being copied into their frame.
#[derive(Debug)]
pub enum External {
    /// A range of a file.
    File(FileSlice),
    /// Bytes in memory; not empty.
    Bytes(Bytes),
}

impl External {
    fn len(&self) -> usize {
        match self {
            Self::File(slice) => slice.len,
            Self::Bytes(bytes) => bytes.len(),
        }
    }
}

impl Outgoing {
    /// Memory held in bytes, measured as in [`Outbox::memory`].
    pub(crate) fn memory(&self) -> usize {
        let held = self.files.iter().filter(|part| matches!(part, External::Bytes(_)));
        let held: usize = held.map(External::len).sum();
        self.frame.bytes.len() + held + (1 + 2 * self.files.len()) * ITEM_OVERHEAD
    }
}

#[derive(Debug)]
enum Item {
    Bytes(Bytes),
    File(PagedFile),
}

#[derive(Debug, Default)]
pub(super) struct Outbox {
    items: VecDeque<Item>,
    /// Bytes of the items in memory.
    memory: usize,
    /// Bytes sent of the first item, which stay allocated until its rest is sent.
    spent: usize,
    /// Total bytes sent on the connection.
    sent: u64,
    /// Whether the stream may still hold bytes that were written to it, as TLS does.
    is_flushing: bool,
}

impl Outbox {
    /// Queues a response. Fails if a file range is missing, which closes the connection.
    pub(super) fn push(&mut self, outgoing: Outgoing) -> io::Result<()> {
        self.is_flushing = true;
        let Outgoing { frame, files } = outgoing;
        if frame.gaps.is_empty() {
            self.push_bytes(frame.bytes);
            return Ok(());
        }
        let mut files = files.into_iter();
        for part in frame.parts() {
            match part {
                FramePart::Bytes(bytes) => self.push_bytes(bytes),
                FramePart::External(len) => {
                    let slice = files.next().filter(|slice| slice.len() == len);
                    let is_whole = invariant!(
                        slice.is_some(),
                        "no records for an external part of {len} bytes"
                    );
                    let Some(slice) = slice.filter(|_| is_whole) else {
                        tracing::error!(
                            len,
                            "bug: response is missing records; closing the connection"
                        );
                        return Err(io::Error::other("a response lacks records"));
                    };
                    match slice {
                        External::File(it) => self.items.push_back(Item::File(PagedFile::new(it))),
                        External::Bytes(bytes) => self.push_bytes(bytes),
                    }
                }
            }
        }
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty() && !self.is_flushing
    }

    /// Memory held by unsent responses in bytes, including per-item overhead.
    pub(super) fn memory(&self) -> usize {
        self.memory + self.items.len() * ITEM_OVERHEAD
    }

    /// [`Self::memory`], and the sent bytes that cannot be freed yet.
    pub(super) fn allocated(&self) -> usize {
        self.memory() + self.spent
    }

    /// Whether the next bytes are being read from the disk.
    pub(super) fn waits_for_disk(&self) -> bool {
        matches!(self.items.front(), Some(Item::File(file)) if file.is_loading())
    }

    /// Total bytes sent on the connection.
    pub(super) fn sent(&self) -> u64 {
        self.sent
    }

    /// Writes until the queue is empty or the stream would block.
    pub(super) fn poll_write<S: Stream>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<io::Result<()>> {
        loop {
            match self.items.front_mut() {
                None if self.is_flushing => {
                    ready!(Pin::new(&mut *stream).poll_flush(cx))?;
                    self.is_flushing = false;
                }
                None => return Poll::Ready(Ok(())),
                Some(Item::Bytes(_)) => ready!(self.poll_write_bytes(cx, stream))?,
                Some(Item::File(_)) => ready!(self.poll_write_file(cx, stream))?,
            }
        }
    }

    fn push_bytes(&mut self, bytes: Bytes) {
        self.memory += bytes.len();
        self.items.push_back(Item::Bytes(bytes));
    }

    fn poll_write_bytes<S: Stream>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<io::Result<()>> {
        let mut pieces = self.items.iter().take(MAX_SLICES).map_while(|item| match item {
            Item::Bytes(bytes) => Some(IoSlice::new(bytes)),
            Item::File(_) => None,
        });
        let (one, many);
        let slices = if self.items.len() == 1 {
            one = pieces.next();
            one.as_slice()
        } else {
            many = Vec::from_iter(pieces);
            &many
        };
        let count = slices.len();
        let written = match self.items.get(count) {
            Some(Item::File(_)) => stream.poll_write_more(cx, slices),
            _ => Pin::new(stream).poll_write_vectored(cx, slices),
        };
        let written = ready!(written)?;
        if written == 0 {
            return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
        }
        self.advance(written);
        Poll::Ready(Ok(()))
    }

    fn advance(&mut self, mut written: usize) {
        self.memory -= written;
        self.sent += written as u64;
        while written > 0 {
            let Some(Item::Bytes(bytes)) = self.items.front_mut() else { return };
            let here = written.min(bytes.len());
            bytes.advance(here);
            written -= here;
            self.spent += here;
            if bytes.is_empty() {
                self.spent = 0;
                self.items.pop_front();
            }
        }
    }

    /// Sends a part of the first file range. If the stream cannot send files, reads a chunk into
    /// memory and queues it ahead of the remainder.
    fn poll_write_file<S: Stream>(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut S,
    ) -> Poll<io::Result<()>> {
        let Some(Item::File(file)) = self.items.front_mut() else { return Poll::Ready(Ok(())) };
        let Poll::Ready(window) = file.poll_window(cx) else {
            // Earlier responses in the stream's buffer must not wait for the disk.
            ready!(Pin::new(stream).poll_flush(cx))?;
            return Poll::Pending;
        };
        let (slice, skip) = window?;
        let (sent, chunk) = match ready!(stream.poll_send_file(cx, slice, skip))? {
            Some(sent) => (sent, Bytes::new()),
            None => (0, slice.read(skip, COPY_CHUNK)?),
        };
        self.sent += sent as u64;
        if file.advance(sent + chunk.len()) {
            self.items.pop_front();
        }
        if !chunk.is_empty() {
            self.memory += chunk.len();
            self.items.push_front(Item::Bytes(chunk));
        }
        Poll::Ready(Ok(()))
    }
}
