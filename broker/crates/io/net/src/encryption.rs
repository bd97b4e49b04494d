//! Listener encryption, including detection of optional TLS.

use std::fmt::Display;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use barnabas_runtime::network::{FileSlice, Stream};
use barnabas_tls::TlsListener;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::time::timeout;

use crate::handshake::handshake;
use crate::{ConnectionContext, Connections};

/// First byte of a TLS handshake. A Kafka request starting with it would exceed 350 MiB.
const TLS_HANDSHAKE: u8 = 22;

/// How the connections of a listener are encrypted.
#[derive(Clone, Debug)]
pub struct Encryption {
    /// TLS acceptor of the listener.
    pub tls: Arc<TlsListener>,
    /// Whether plaintext connections are also accepted.
    pub is_optional: bool,
}

/// A connection that is ready for requests, with its context.
pub(super) type Ready = (Box<dyn Stream>, ConnectionContext);

impl Encryption {
    /// Performs the TLS handshake if TLS is required or the client starts one. Returns `None` on
    /// failure. `on_rejection` receives the reason if the client is rejected.
    pub async fn apply(
        &self,
        (stream, context): Ready,
        connections: &Connections,
        on_rejection: impl FnOnce(&ConnectionContext, &dyn Display),
    ) -> Option<Ready> {
        if !self.is_optional {
            return handshake(&self.tls, stream, context, connections, on_rejection).await;
        }
        let peeked = timeout(connections.limits.max_handshake, PeekedStream::read(stream)).await;
        let stream = peeked.ok()?.ok()?;
        if stream.first == Some(TLS_HANDSHAKE) {
            return handshake(&self.tls, Box::new(stream), context, connections, on_rejection)
                .await;
        }
        Some((Box::new(stream), context))
    }
}

/// A stream whose first byte has been peeked.
struct PeekedStream {
    first: Option<u8>,
    stream: Box<dyn Stream>,
}

impl PeekedStream {
    async fn read(mut stream: Box<dyn Stream>) -> io::Result<Self> {
        let first = Some(stream.read_u8().await?);
        Ok(Self { first, stream })
    }
}

impl AsyncRead for PeekedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if buf.remaining() > 0
            && let Some(first) = self.first.take()
        {
            buf.put_slice(&[first]);
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for PeekedStream {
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

impl Stream for PeekedStream {
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        self.stream.poll_send_file(cx, slice, skip)
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.stream.poll_write_more(cx, slices)
    }

    fn readable_bytes(&mut self) -> usize {
        self.stream.readable_bytes()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test]
    async fn peeked_byte_is_read_first() {
        let (mut client, server) = tokio::io::duplex(16);
        client.write_all(&[0, 1, 2]).await.unwrap();
        let mut peeked = PeekedStream::read(Box::new(server)).await.unwrap();
        assert_eq!(peeked.first, Some(0));
        let mut all = [9; 3];
        peeked.read_exact(&mut all).await.unwrap();
        assert_eq!(all, [0, 1, 2]);
    }
}
