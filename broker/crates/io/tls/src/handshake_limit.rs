//! Limits the bytes that a client may send during the handshake.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use barnabas_runtime::network::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Maximum handshake input, all of which may have to be buffered. Java accepts handshake messages
/// of 32 KiB, so any certificate chain that Apache Kafka accepts fits.
const HANDSHAKE_BYTES_MAX: usize = 40 << 10;

pub(crate) struct HandshakeLimit {
    pub(crate) stream: Box<dyn Stream>,
    /// Bytes that the client may still send; none if there is no limit.
    remaining: Option<usize>,
    /// Whether a read was attempted at the limit.
    is_exceeded: bool,
}

impl HandshakeLimit {
    pub(crate) fn new(stream: Box<dyn Stream>) -> Self {
        Self { stream, remaining: Some(HANDSHAKE_BYTES_MAX), is_exceeded: false }
    }

    /// Removes the limit once the handshake is complete.
    pub(crate) fn remove_limit(&mut self) {
        self.remaining = None;
    }

    pub(crate) fn into_inner(self) -> Box<dyn Stream> {
        self.stream
    }

    /// The first read at the limit only yields, since the handshake may have just completed. A
    /// second read means that it has not, and fails.
    fn reject(&mut self, cx: &Context<'_>) -> Poll<io::Result<()>> {
        if !std::mem::replace(&mut self.is_exceeded, true) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let reason = format!(
            "the client sent {} KiB without completing the handshake: if its certificate chain \
             is long, shorten it",
            HANDSHAKE_BYTES_MAX >> 10
        );
        Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, reason)))
    }
}

impl AsyncRead for HandshakeLimit {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(remaining) = self.remaining else {
            return Pin::new(&mut self.stream).poll_read(cx, buf);
        };
        if remaining == 0 {
            return self.reject(cx);
        }
        let capacity = remaining.min(buf.remaining());
        let mut part = ReadBuf::new(buf.initialize_unfilled_to(capacity));
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut part))?;
        let read = part.filled().len();
        buf.advance(read);
        self.remaining = Some(remaining - read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for HandshakeLimit {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
