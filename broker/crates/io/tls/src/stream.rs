//! An encrypted connection of a client.

use std::cell::RefCell;
use std::io::{self, IoSlice, Write};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use barnabas_runtime::network::{FileSlice, SendBuffer, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::server;

use crate::handshake_limit::HandshakeLimit;
use crate::read_ahead::{RECORD_BYTES, ReadAhead, poll_plaintext};

/// File bytes read and encrypted at a time: sixteen maximum-size TLS records.
const CHUNK: usize = 256 << 10;
/// Maximum buffered ciphertext: one chunk and the bytes that precede it.
pub(crate) const BUFFER_MAX: usize = CHUNK + (16 << 10);

thread_local! {
    /// Scratch buffer for file data before encryption. A connection does not hold it while waiting
    /// for its peer.
    static PLAIN: RefCell<Vec<u8>> = RefCell::new(vec![0; CHUNK]);
}

pub(crate) struct TlsStream {
    inner: server::TlsStream<ReadAhead<HandshakeLimit>>,
}

impl TlsStream {
    pub(crate) fn new(inner: server::TlsStream<ReadAhead<HandshakeLimit>>) -> Self {
        Self { inner }
    }
}

impl Stream for TlsStream {
    /// Buffers a chunk of ciphertext before it writes, so that short ranges share a system call.
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        // rustls reports the size only here. Reads have already processed all input.
        let state = self.inner.get_mut().1.process_new_packets().map_err(io::Error::other)?;
        let mut buffered = state.tls_bytes_to_write();
        if buffered >= CHUNK {
            // Tokio yields after 128 writes of any size, so count one per 64 KiB.
            for _ in 1..CHUNK / (64 << 10) {
                ready!(tokio::task::coop::poll_proceed(cx)).made_progress();
            }
            // Flush first, to avoid reading data that cannot be sent yet.
            ready!(Pin::new(&mut self.inner).poll_flush(cx))?;
            buffered = 0;
        }
        PLAIN.with_borrow_mut(|plain| {
            let read = slice.read_into(skip, &mut plain[..CHUNK.min(BUFFER_MAX - buffered)])?;
            self.poll_write_more(cx, &[IoSlice::new(&plain[..read])]).map_ok(Some)
        })
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = self.inner.get_mut().1.writer().write_vectored(slices)?;
        if written == 0 {
            // The send buffer is full.
            return Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        }
        Poll::Ready(Ok(written))
    }

    /// Assumes that rustls holds most of an incomplete record, which it does not report.
    fn readable_bytes(&mut self) -> usize {
        let (ahead, session) = self.inner.get_mut();
        let decrypted = session.process_new_packets().map_or(0, |it| it.plaintext_bytes_to_read());
        ahead.stream.stream.readable_bytes() + ahead.buffered() + decrypted + RECORD_BYTES
    }

    fn buffered_bytes(&mut self) -> usize {
        self.inner.get_mut().1.process_new_packets().map_or(0, |it| it.tls_bytes_to_write())
    }

    fn send_buffer(&self) -> Option<SendBuffer<'_>> {
        self.inner.get_ref().0.stream.stream.send_buffer()
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        poll_plaintext(&mut self.inner, tokio_rustls::server::TlsStream::get_mut, cx, buf)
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
