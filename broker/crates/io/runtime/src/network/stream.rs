//! Transport abstraction for accepted connections.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, DuplexStream};
use tokio::net::TcpStream;
#[cfg(target_os = "linux")]
use {
    rustix::net::{SendAncillaryBuffer, SendFlags},
    std::task::ready,
    tokio::io::Interest,
};

use super::{FileSlice, SendBuffer};

/// A byte stream in both directions: TCP, TLS over it, or a connection of the simulator.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {
    /// Sends file data with zero copy, starting `skip` bytes into `slice`. Returns the number of
    /// bytes sent, or `None` if zero copy is unsupported and the caller must copy the data.
    ///
    /// # Errors
    ///
    /// Fails on a socket or file error.
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>>;

    /// Writes with the hint that more data follows (`MSG_MORE`), to avoid waking the peer early.
    ///
    /// # Errors
    ///
    /// Fails on a socket error.
    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>>;

    /// Estimates the bytes that can be read without waiting; 0 if unknown.
    fn readable_bytes(&mut self) -> usize {
        0
    }

    /// Bytes that were written, but have not reached the socket yet.
    fn buffered_bytes(&mut self) -> usize {
        0
    }

    /// The send buffer of the socket, if there is one.
    fn send_buffer(&self) -> Option<SendBuffer<'_>> {
        None
    }
}

impl Stream for Box<dyn Stream> {
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        (**self).poll_send_file(cx, slice, skip)
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        (**self).poll_write_more(cx, slices)
    }

    fn readable_bytes(&mut self) -> usize {
        (**self).readable_bytes()
    }

    fn buffered_bytes(&mut self) -> usize {
        (**self).buffered_bytes()
    }

    fn send_buffer(&self) -> Option<SendBuffer<'_>> {
        (**self).send_buffer()
    }
}

#[cfg(target_os = "linux")]
impl Stream for TcpStream {
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        loop {
            ready!(self.poll_write_ready(cx))?;
            let mut position = slice.position + skip as u64;
            let sent = self.try_io(Interest::WRITABLE, || {
                let count = slice.len - skip;
                // Probes of the page cache can be wrong, and `sendfile` has no `RWF_NOWAIT`.
                let send = || rustix::fs::sendfile(&*self, &slice.file, Some(&mut position), count);
                Ok(crate::handoff::if_stalled(send)?)
            });
            match sent {
                Ok(0) => return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
                Ok(count) => return Poll::Ready(Ok(Some(count))),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        loop {
            ready!(self.poll_write_ready(cx))?;
            let written = self.try_io(Interest::WRITABLE, || {
                let mut nothing = SendAncillaryBuffer::default();
                let flags = SendFlags::MORE | SendFlags::NOSIGNAL;
                Ok(rustix::net::sendmsg(&*self, slices, &mut nothing, flags)?)
            });
            match written {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                written => return Poll::Ready(written),
            }
        }
    }

    fn readable_bytes(&mut self) -> usize {
        rustix::io::ioctl_fionread(&*self).map_or(0, |bytes| bytes as usize)
    }

    fn send_buffer(&self) -> Option<SendBuffer<'_>> {
        Some(SendBuffer(self))
    }
}

/// Fallback for the CLI, which sends no files.
#[cfg(not(target_os = "linux"))]
impl Stream for TcpStream {
    fn poll_send_file(
        &mut self,
        _: &mut Context<'_>,
        _: &FileSlice,
        _: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        Poll::Ready(Ok(None))
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(self).poll_write_vectored(cx, slices)
    }
}

impl Stream for DuplexStream {
    fn poll_send_file(
        &mut self,
        _: &mut Context<'_>,
        _: &FileSlice,
        _: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        Poll::Ready(Ok(None))
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(self).poll_write_vectored(cx, slices)
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::fs::File;
    use std::future::poll_fn;
    use std::sync::Arc;
    use std::time::Duration;

    use rustix::fs::{MemfdFlags, memfd_create};
    use tokio::net::TcpListener;

    use super::*;
    use crate::machine;

    /// A blocking socket stands in for the disk. Its peer needs the only worker to drain it.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_sendfile_blocks() {
        const LEN: usize = 32 << 20;
        let file = File::from(memfd_create("records", MemfdFlags::CLOEXEC).unwrap());
        file.set_len(LEN as u64).unwrap();
        let slice = FileSlice { file: Arc::new(file), position: 0, len: LEN, pager: None };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut peer = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        let socket = socket2::SockRef::from(&stream);
        socket.set_nonblocking(false).unwrap();
        socket.set_write_timeout(Some(Duration::from_secs(30))).unwrap();
        machine::spawn(async move { tokio::io::copy(&mut peer, &mut tokio::io::sink()).await });
        let sent = machine::spawn(poll_fn(move |cx| stream.poll_send_file(cx, &slice, 0)));
        assert_eq!(sent.await.unwrap().unwrap(), Some(LEN));
    }
}
