//! Counts the bytes of the connections to other members of the quorum.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use barnabas_metrics::ChannelMetrics;
use barnabas_runtime::network::{Dialer, PeerStream, PeerTimeouts, Reauthentication};
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Opens connections whose bytes are counted.
#[derive(Debug)]
pub(super) struct CountingDialer {
    pub(super) dialer: Arc<dyn Dialer>,
    pub(super) metrics: ChannelMetrics,
}

impl Dialer for CountingDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let dialed = self.dialer.dial(host, port);
        Box::pin(async move {
            let stream = dialed.await?;
            let counted = CountingStream { stream, metrics: self.metrics.clone() };
            Ok(Box::new(counted) as Box<dyn PeerStream>)
        })
    }

    fn timeouts(&self) -> PeerTimeouts {
        self.dialer.timeouts()
    }
}

struct CountingStream {
    stream: Box<dyn PeerStream>,
    metrics: ChannelMetrics,
}

impl PeerStream for CountingStream {
    fn reauthentication(&mut self) -> Option<Box<dyn Reauthentication>> {
        self.stream.reauthentication()
    }
}

impl AsyncRead for CountingStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        self.metrics.incoming_bytes.inc_by((buffer.filled().len() - before) as u64);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for CountingStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes))?;
        self.metrics.outgoing_bytes.inc_by(written as u64);
        Poll::Ready(Ok(written))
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
    use barnabas_metrics::Metrics;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn counts_bytes_per_direction() {
        let metrics = Metrics::new().controller.quorum.channels;
        let (stream, mut peer) = duplex(64);
        let mut counted = CountingStream { stream: Box::new(stream), metrics: metrics.clone() };
        counted.write_all(b"hello").await.unwrap();
        peer.write_all(b"hi").await.unwrap();
        counted.read_exact(&mut [0; 2]).await.unwrap();
        assert_eq!((metrics.outgoing_bytes.get(), metrics.incoming_bytes.get()), (5, 2));
    }
}
