//! Buffers ciphertext beneath rustls, which reads 4 to 18 KiB at a time.
//!
//! The buffer belongs to the thread. A connection reads only one record beyond what its caller has
//! room for, so it keeps little between reads, and nothing when idle.

use std::cell::Cell;
use std::io::{self, IoSlice};
use std::ops::{DerefMut, Range};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use rustls::ConnectionCommon;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const SCRATCH_BYTES: usize = 256 << 10;
/// A full TLS record, rounded up.
pub(crate) const RECORD_BYTES: usize = 17 << 10;

/// What rustls reads at a time until its buffer has grown.
const STEP_BYTES: usize = 4 << 10;

thread_local! {
    static SCRATCH: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

pub(crate) struct ReadAhead<S> {
    pub(crate) stream: S,
    /// The thread's buffer, or a shorter copy of what the last read left in it.
    buffer: Vec<u8>,
    unread: Range<usize>,
    /// Bytes that the caller still has room for. `None` during the handshake, which is unbuffered.
    wanted: Option<usize>,
}

/// Reads plaintext from a client's or server's stream, whose `get_mut` is `parts`.
pub(crate) fn poll_plaintext<T, S, C, D>(
    tls: &mut T,
    parts: fn(&mut T) -> (&mut ReadAhead<S>, &mut C),
    cx: &mut Context<'_>,
    buf: &mut ReadBuf<'_>,
) -> Poll<io::Result<()>>
where
    T: AsyncRead + Unpin,
    S: AsyncRead + Unpin,
    C: DerefMut<Target = ConnectionCommon<D>>,
{
    let (ahead, session) = parts(tls);
    ahead.start(buf.remaining());
    let read = match ahead.poll_feed(cx, session) {
        Poll::Ready(Ok(())) => Pin::new(&mut *tls).poll_read(cx, buf),
        unfed => unfed,
    };
    parts(tls).0.finish();
    read
}

impl<S> ReadAhead<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, buffer: Vec::new(), unread: 0..0, wanted: None }
    }

    /// Starts a read of up to `wanted` bytes of plaintext. Call [`Self::finish`] in the same poll.
    fn start(&mut self, wanted: usize) {
        self.wanted = Some(wanted);
    }

    pub(crate) fn buffered(&self) -> usize {
        self.unread.len()
    }

    /// Returns the buffer to the thread.
    fn finish(&mut self) {
        if self.buffer.len() == SCRATCH_BYTES {
            let rest = self.buffer[self.unread.clone()].to_vec();
            self.unread = 0..rest.len();
            SCRATCH.set(std::mem::replace(&mut self.buffer, rest));
        } else if self.unread.is_empty() {
            self.buffer = Vec::new();
        }
    }
}

impl<S: AsyncRead + Unpin> ReadAhead<S> {
    /// Gives `session` a whole record before it parses. Otherwise it parses after each step, and
    /// moves the incomplete record onto itself, which musl does one byte at a time.
    fn poll_feed<D>(
        &mut self,
        cx: &mut Context<'_>,
        session: &mut ConnectionCommon<D>,
    ) -> Poll<io::Result<()>> {
        if !session.wants_read() {
            return Poll::Ready(Ok(()));
        }
        ready!(self.poll_fill(cx))?;
        let mut rest = &self.buffer[self.unread.clone()];
        if rest.len() > STEP_BYTES {
            // Fails when the buffer of rustls is full.
            while !rest.is_empty() && matches!(session.read_tls(&mut rest), Ok(1..)) {}
            self.consume(self.unread.len() - rest.len());
            let processed = session.process_new_packets();
            processed.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_fill(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            if self.buffer.len() != SCRATCH_BYTES {
                self.buffer = SCRATCH.take();
            }
            if self.buffer.is_empty() {
                self.buffer = vec![0; SCRATCH_BYTES];
            }
            let len = SCRATCH_BYTES.min(self.wanted.unwrap_or(0) + RECORD_BYTES);
            let mut ahead = ReadBuf::new(&mut self.buffer[..len]);
            self.unread = 0..0;
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut ahead))?;
            self.unread = 0..ahead.filled().len();
        }
        Poll::Ready(Ok(()))
    }

    fn consume(&mut self, count: usize) {
        self.unread.start += count;
        self.wanted = self.wanted.map(|wanted| wanted.saturating_sub(count));
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for ReadAhead<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.wanted.is_none() {
            return Pin::new(&mut this.stream).poll_read(cx, buf);
        }
        ready!(this.poll_fill(cx))?;
        let count = this.unread.len().min(buf.remaining());
        buf.put_slice(&this.buffer[this.unread.start..][..count]);
        this.consume(count);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for ReadAhead<S> {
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

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;

    /// Reads `len` bytes in pieces, as rustls does. Also returns the number of underlying reads.
    async fn read(input: &mut ReadAhead<&[u8]>, len: usize) -> (Vec<u8>, usize) {
        let (mut bytes, mut reads) = (vec![0; len], 0);
        input.start(len);
        for piece in bytes.chunks_mut(4096) {
            let before = input.stream.len();
            input.read_exact(piece).await.unwrap();
            reads += usize::from(input.stream.len() != before);
        }
        input.finish();
        (bytes, reads)
    }

    #[tokio::test]
    async fn connections_share_the_buffer_and_keep_only_unread_bytes() {
        let content: Vec<u8> = (0..600_001_u32).map(|number| (number % 251) as u8).collect();
        let sources = [&content[..600_000], &content[1..]];
        let mut inputs = sources.map(ReadAhead::new);
        for (range, reads) in [(0..100, 1), (100..200, 0), (200..599_000, 3), (599_000..600_000, 0)]
        {
            for (input, source) in inputs.iter_mut().zip(sources) {
                let expected = source[range.clone()].to_vec();
                assert!(read(input, expected.len()).await == (expected, reads), "{range:?}");
                assert!(input.buffer.capacity() <= RECORD_BYTES);
            }
        }
        assert!(inputs.iter().all(|input| input.buffer.capacity() == 0));
    }
}
