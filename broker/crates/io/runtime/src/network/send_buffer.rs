//! The kernel's send buffer of a TCP connection, which counts towards a container's memory limit.

use std::io;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec};
use socket2::SockRef;
use tokio::io::Interest;
use tokio::net::TcpStream;

/// The send buffer of one connection.
#[derive(Clone, Copy, Debug)]
pub struct SendBuffer<'a>(pub &'a TcpStream);

impl SendBuffer<'_> {
    /// Estimates the bytes that the buffer holds once its peer has stopped reading.
    #[must_use]
    pub fn capacity(self) -> usize {
        let socket = SockRef::from(self.0);
        #[cfg(target_os = "linux")]
        if let Ok(unsent @ 1..) = socket.tcp_notsent_lowat() {
            // The kernel checks that limit only before it starts a segment.
            return unsent as usize + (64 << 10);
        }
        socket.send_buffer_size().unwrap_or(0)
    }

    /// Waits until the buffer is mostly drained. A completed write does not imply that.
    ///
    /// # Errors
    ///
    /// Fails if the socket cannot be polled.
    pub fn poll_drained(self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let probe = || {
            let mut sockets = [PollFd::new(self.0, PollFlags::OUT)];
            let now = Timespec::default();
            match rustix::io::retry_on_intr(|| rustix::event::poll(&mut sockets, Some(&now)))? {
                0 => Err(io::ErrorKind::WouldBlock.into()),
                _ => Ok(()),
            }
        };
        loop {
            ready!(self.0.poll_write_ready(cx))?;
            match self.0.try_io(Interest::WRITABLE, probe) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                drained => return Poll::Ready(drained),
            }
        }
    }

    /// Makes closing reset the connection. Otherwise the buffer outlives the socket for minutes.
    pub fn discard_on_close(self) {
        // Fails only if the connection is already lost.
        let _ = SockRef::from(self.0).set_linger(Some(Duration::ZERO));
    }
}
