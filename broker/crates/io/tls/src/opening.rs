//! A connection whose client may send only so much before its handshake has ended.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use barnabas_runtime::network::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// What a client may send before its handshake has ended: all of it may have to be kept. Java takes
/// handshake messages of 32 KiB, so chains of certificates that Apache Kafka accepts fit.
const OPENING_MAX: usize = 40 << 10;

pub(crate) struct Opening {
    stream: Box<dyn Stream>,
    /// Bytes that the client may still send; none if there is no limit.
    left: Option<usize>,
    /// Whether more was asked for than the client may send.
    is_exceeded: bool,
}

impl Opening {
    pub(crate) fn new(stream: Box<dyn Stream>) -> Self {
        Self { stream, left: Some(OPENING_MAX), is_exceeded: false }
    }

    /// The handshake has ended: there is no limit any more.
    pub(crate) fn end(&mut self) {
        self.left = None;
    }

    pub(crate) fn into_inner(self) -> Box<dyn Stream> {
        self.stream
    }

    /// Who reads at the limit for the first time may do so although the handshake has just ended.
    /// Only a handshake that goes on asks again.
    fn refuse(&mut self, cx: &Context<'_>) -> Poll<io::Result<()>> {
        if !std::mem::replace(&mut self.is_exceeded, true) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let reason = format!(
            "the client has sent {} KiB and its handshake has not ended: if it shows a long chain \
             of certificates, shorten that",
            OPENING_MAX >> 10
        );
        Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, reason)))
    }
}

impl AsyncRead for Opening {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(left) = self.left else { return Pin::new(&mut self.stream).poll_read(cx, buf) };
        if left == 0 {
            return self.refuse(cx);
        }
        let room = left.min(buf.remaining());
        let mut part = ReadBuf::new(buf.initialize_unfilled_to(room));
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut part))?;
        let read = part.filled().len();
        buf.advance(read);
        self.left = Some(left - read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Opening {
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
