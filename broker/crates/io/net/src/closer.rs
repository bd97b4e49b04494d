//! Lets another task end one connection.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use futures::task::AtomicWaker;

/// Ends a connection and cancels its requests. Shared by clones.
#[derive(Clone, Debug, Default)]
pub struct Closer(Arc<(AtomicBool, AtomicWaker)>);

impl Closer {
    /// Wakes the connection's task, which then closes it.
    pub fn close(&self) {
        self.0.0.store(true, Ordering::Release);
        self.0.1.wake();
    }

    /// Whether [`Closer::close`] was called.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.0.0.load(Ordering::Acquire)
    }

    /// Returns after [`Closer::close`]. Only the connection's task may wait.
    pub async fn closed(&self) {
        poll_fn(|cx| self.poll(cx)).await;
    }

    pub(super) fn poll(&self, cx: &Context<'_>) -> Poll<()> {
        self.0.1.register(cx.waker());
        if self.is_closed() { Poll::Ready(()) } else { Poll::Pending }
    }
}
