//! Lets another task close a connection's socket, even if the connection's task is blocked.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::ListenerRole;

/// The sockets of a node's open connections.
#[derive(Default)]
pub(super) struct Sockets(Mutex<BTreeMap<u64, (ListenerRole, SharedState)>>);

/// A connection's socket. Dropping it closes it.
pub(super) struct Socket {
    id: u64,
    state: SharedState,
    sockets: Arc<Sockets>,
}

/// The stream and the waker of its connection; `None` once closed.
type SharedState = Arc<Mutex<Option<(Box<dyn Stream>, Waker)>>>;

impl Sockets {
    pub(super) fn add(self: &Arc<Self>, stream: Box<dyn Stream>, role: ListenerRole) -> Socket {
        let state = Arc::new(Mutex::new(Some((stream, Waker::noop().clone()))));
        let mut open = self.0.lock().unpoisoned();
        let id = open.last_key_value().map_or(0, |(last, _)| last + 1);
        open.insert(id, (role, Arc::clone(&state)));
        Socket { id, state, sockets: Arc::clone(self) }
    }

    /// Skips sockets that are in use, because `sendfile` can block on a disk, too.
    pub(super) fn close_all(&self, role: ListenerRole) {
        for (_, state) in self.0.lock().unpoisoned().values().filter(|it| it.0 == role) {
            if let Some((_stream, waker)) = state.try_lock().ok().and_then(|mut it| it.take()) {
                waker.wake();
            }
        }
    }
}

impl std::fmt::Debug for Sockets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sockets").finish_non_exhaustive()
    }
}

impl Socket {
    /// Polls a read or write. Fails if the socket was closed.
    pub(super) fn poll<T>(
        &self,
        cx: &mut Context<'_>,
        transfer: impl FnOnce(&mut Context<'_>, &mut Box<dyn Stream>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let mut state = self.state.lock().unpoisoned();
        let (stream, waker) = state.as_mut().ok_or(io::ErrorKind::ConnectionAborted)?;
        waker.clone_from(cx.waker());
        transfer(cx, stream)
    }

    /// See [`Stream::readable_bytes`].
    pub(super) fn readable_bytes(&self) -> usize {
        self.state.lock().unpoisoned().as_mut().map_or(0, |(stream, _)| stream.readable_bytes())
    }

    /// See [`SendBuffer::discard_on_close`](barnabas_runtime::network::SendBuffer).
    pub(super) fn discard_on_close(&self) {
        let state = self.state.lock().unpoisoned();
        if let Some(buffer) = state.as_ref().and_then(|(stream, _)| stream.send_buffer()) {
            buffer.discard_on_close();
        }
    }

    /// Ends the output, and discards the input until the peer closes. Closing with unread input
    /// would reset the connection, and the peer could lose responses.
    pub(super) async fn linger(&self) -> io::Result<()> {
        poll_fn(|cx| self.poll(cx, |cx, stream| Pin::new(stream).poll_shutdown(cx))).await?;
        let mut discarded = vec![0; 16 << 10];
        loop {
            let mut buffer = ReadBuf::new(&mut discarded);
            poll_fn(|cx| self.poll(cx, |cx, it| Pin::new(it).poll_read(cx, &mut buffer))).await?;
            if buffer.filled().is_empty() {
                return Ok(());
            }
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.sockets.0.lock().unpoisoned().remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn closes_sockets_of_one_role_without_their_tasks() {
        let sockets = Arc::new(Sockets::default());
        for (role, stays_open) in [(ListenerRole::Broker, false), (ListenerRole::Controller, true)]
        {
            let (mut peer, stream) = duplex(16);
            let socket = sockets.add(Box::new(stream), role);
            sockets.close_all(ListenerRole::Broker);
            assert_eq!(peer.write_u8(0).await.is_ok(), stays_open);
            let polled = poll_fn(|cx| socket.poll(cx, |_, _| Poll::Ready(Ok(())))).await;
            assert_eq!(polled.is_ok(), stays_open);
        }
        assert!(sockets.0.lock().unwrap().is_empty());
    }
}
