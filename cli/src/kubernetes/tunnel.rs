//! A port-forward stream combined with its error channel.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use barnabas_runtime::network::PeerStream;
use futures::FutureExt;
use futures::future::{BoxFuture, Fuse};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Surfaces the kubelet's error message instead of a bare EOF.
pub(super) struct Tunnel<S> {
    stream: S,
    failure: Fuse<BoxFuture<'static, Option<String>>>,
}

impl<S> Tunnel<S> {
    pub(super) fn new(stream: S, failure: BoxFuture<'static, Option<String>>) -> Self {
        Self { stream, failure: failure.fuse() }
    }
}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> PeerStream for Tunnel<S> {}

impl<S: AsyncRead + Unpin> AsyncRead for Tunnel<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        // Deliver pending data before the error.
        if buffer.filled().len() == before
            && let Poll::Ready(Some(text)) = self.failure.poll_unpin(context)
        {
            return Poll::Ready(Err(io::Error::other(text)));
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Tunnel<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::ready;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn delivers_data_before_error() {
        for failure in [None, Some("connection refused".to_owned())] {
            let (near, mut far) = duplex(8);
            far.write_all(b"hello").await.unwrap();
            drop(far);
            let mut tunnel = Tunnel::new(near, ready(failure.clone()).boxed());
            let mut read = Vec::new();
            let ended = tunnel.read_to_end(&mut read).await;
            assert_eq!(read, b"hello");
            assert_eq!(ended.err().map(|error| error.to_string()), failure);
        }
    }
}
