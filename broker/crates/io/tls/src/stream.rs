//! An encrypted connection of a client.

use std::cell::RefCell;
use std::io::{self, IoSlice, Write};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use barnabas_runtime::network::{FileSlice, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::server;

use crate::opening::Opening;

/// Bytes of a file that are read and encrypted at a time: four records of the greatest size.
const CHUNK: usize = 64 << 10;
/// What may wait encrypted for the peer to take it: a chunk, and what goes before it.
pub(crate) const BUFFER_MAX: usize = CHUNK + (16 << 10);

thread_local! {
    /// Where bytes of files are on their way from the page cache to encryption. A connection that
    /// waits for its peer holds none of it.
    static PLAIN: RefCell<Vec<u8>> = RefCell::new(vec![0; CHUNK]);
}

pub(crate) struct TlsStream {
    inner: server::TlsStream<Opening>,
    /// Whether bytes were encrypted that have to leave together with the next ones.
    holds_back: bool,
}

impl TlsStream {
    pub(crate) fn new(inner: server::TlsStream<Opening>) -> Self {
        Self { inner, holds_back: false }
    }
}

impl Stream for TlsStream {
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        if !std::mem::take(&mut self.holds_back) {
            // Nothing is read that would have to wait.
            ready!(Pin::new(&mut self.inner).poll_flush(cx))?;
        }
        PLAIN.with_borrow_mut(|plain| {
            let read = slice.read_into(skip, plain)?;
            let written = ready!(Pin::new(&mut self.inner).poll_write(cx, &plain[..read]))?;
            Poll::Ready(Ok(Some(written)))
        })
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = self.inner.get_mut().1.writer().write_vectored(slices)?;
        if written == 0 {
            // What waits already is as much as may wait.
            return Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        }
        self.holds_back = true;
        Poll::Ready(Ok(written))
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_read(cx, buf)
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

impl Drop for TlsStream {
    /// Sends `close_notify` if the socket takes it at once: without it, some clients report the end
    /// of the connection as an error.
    fn drop(&mut self) {
        let _ = Pin::new(&mut self.inner).poll_shutdown(&mut Context::from_waker(Waker::noop()));
    }
}
