//! CPU time for TLS handshakes.

use std::future::poll_fn;
use std::num::NonZero;
use std::pin::pin;
use std::task::Poll;
use std::thread::available_parallelism;

use tokio::sync::Semaphore;

/// Limits the handshakes that compute at the same time to half of the cores. A client makes the
/// broker compute for a millisecond at no cost of its own: requests must not wait behind that.
#[derive(Debug)]
pub(super) struct HandshakeBudget(Semaphore);

impl Default for HandshakeBudget {
    fn default() -> Self {
        let cores = available_parallelism().map_or(1, NonZero::get);
        Self(Semaphore::new((cores / 2).max(1)))
    }
}

impl HandshakeBudget {
    /// Runs a future that has a permit while it computes, and none while it waits for its peer.
    pub(super) async fn run<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        loop {
            let permit = self.0.acquire().await;
            let polled = poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx))).await;
            drop(permit);
            if let Poll::Ready(output) = polled {
                return output;
            }
            woken().await;
        }
    }
}

/// Waits until something wakes this task.
async fn woken() {
    let mut has_waited = false;
    poll_fn(
        |_| if std::mem::replace(&mut has_waited, true) { Poll::Ready(()) } else { Poll::Pending },
    )
    .await;
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::Arc;

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn a_handshake_that_waits_for_its_peer_has_no_permit() {
        let budget = Arc::new(HandshakeBudget(Semaphore::new(1)));
        let (peer, answer) = oneshot::channel::<u8>();
        let waiting = tokio::spawn({
            let budget = Arc::clone(&budget);
            async move { budget.run(answer).await }
        });
        tokio::task::yield_now().await;
        assert_eq!(budget.run(async { 1 }).await, 1);
        peer.send(2).unwrap();
        assert_eq!(waiting.await.unwrap().unwrap(), 2);
    }

    #[tokio::test]
    async fn a_handshake_does_not_begin_to_compute_while_another_one_does() {
        let budget = HandshakeBudget(Semaphore::new(1));
        let has_begun = Cell::new(false);
        let mut second = pin!(budget.run(async { has_begun.set(true) }));
        // The first one has the thread until its closure ends. The second one is polled meanwhile,
        // as another thread would do it.
        let first = budget.run(poll_fn(|cx| {
            assert!(second.as_mut().poll(cx).is_pending());
            Poll::Ready(has_begun.get())
        }));
        assert!(!first.await, "both compute");
        second.await;
        assert!(has_begun.get());
    }
}
