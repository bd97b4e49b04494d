//! Polls for a state that the broker reaches in the background.

use std::time::Duration;

use tokio::time::{sleep, timeout};

/// Shorter than the broker's default timeouts of 30 s, so that their expiry satisfies no wait.
pub(crate) const SOON: Duration = Duration::from_secs(20);

/// Waits up to [`SOON`] for the condition.
pub(crate) async fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    poll(SOON, what, async || condition().await.then_some(())).await;
}

/// Calls `observe` until it returns a value.
pub(crate) async fn poll<T>(
    limit: Duration,
    what: &str,
    mut observe: impl AsyncFnMut() -> Option<T>,
) -> T {
    let found = async {
        loop {
            match observe().await {
                Some(value) => return value,
                None => sleep(Duration::from_millis(2)).await,
            }
        }
    };
    timeout(limit, found).await.unwrap_or_else(|_| panic!("timed out waiting for {what}"))
}
