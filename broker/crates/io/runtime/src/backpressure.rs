//! Lets a request that waits for a disk or for CPU time pause its connection. Later requests then
//! stay in the socket, where they use no memory and cannot overtake it.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;

thread_local! {
    static IS_APPLIED: Cell<bool> = const { Cell::new(false) };
}

/// Pauses the connection that polls `future` for as long as the future is pending.
pub async fn apply<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|cx| {
        let poll = future.as_mut().poll(cx);
        IS_APPLIED.set(IS_APPLIED.get() || poll.is_pending());
        poll
    })
    .await
}

/// Calls `poll`, and also returns whether it left a future pending inside [`apply`].
pub fn detect<T>(poll: impl FnOnce() -> T) -> (T, bool) {
    IS_APPLIED.set(false);
    (poll(), IS_APPLIED.get())
}
