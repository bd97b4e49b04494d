//! Whether a connection is encrypted, where its client decides.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use barnabas_runtime::network::{FileSlice, Stream};
use barnabas_tls::TlsListener;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::time::timeout;

use crate::handshake::handshake;
use crate::{ConnectionContext, Connections, Service};

/// The first byte of a client that begins with TLS. A request that begins with it is longer than
/// 350 MiB.
const TLS_HANDSHAKE: u8 = 22;

/// How the connections of a listener are encrypted.
#[derive(Clone, Debug)]
pub struct Encryption {
    /// What they are accepted with.
    pub tls: Arc<TlsListener>,
    /// Whether clients may do without.
    pub is_optional: bool,
}

/// A connection that is ready for requests, and what is known about it.
pub(super) type Ready = (Box<dyn Stream>, ConnectionContext);

impl Encryption {
    /// Encrypts a connection, if its client has to or wants to; none if that comes to nothing. The
    /// service is notified of clients that are refused.
    pub(super) async fn apply(
        &self,
        (stream, context): Ready,
        connections: &Connections,
        service: &dyn Service,
    ) -> Option<Ready> {
        if !self.is_optional {
            return handshake(&self.tls, (stream, context), connections, service).await;
        }
        let begun = timeout(connections.limits.max_handshake, Begun::read(stream)).await;
        let stream = begun.ok()?.ok()?;
        if stream.first == Some(TLS_HANDSHAKE) {
            let ready: Ready = (Box::new(stream), context);
            return handshake(&self.tls, ready, connections, service).await;
        }
        Some((Box::new(stream), context))
    }
}

/// A stream of which the first byte was looked at.
struct Begun {
    first: Option<u8>,
    stream: Box<dyn Stream>,
}

impl Begun {
    async fn read(mut stream: Box<dyn Stream>) -> io::Result<Self> {
        let first = Some(stream.read_u8().await?);
        Ok(Self { first, stream })
    }
}

impl AsyncRead for Begun {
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

impl AsyncWrite for Begun {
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

impl Stream for Begun {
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
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test]
    async fn what_was_looked_at_is_read_first() {
        let (mut client, server) = tokio::io::duplex(16);
        client.write_all(&[0, 1, 2]).await.unwrap();
        let mut begun = Begun::read(Box::new(server)).await.unwrap();
        assert_eq!(begun.first, Some(0));
        let mut all = [9; 3];
        begun.read_exact(&mut all).await.unwrap();
        assert_eq!(all, [0, 1, 2]);
    }
}
