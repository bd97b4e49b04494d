//! The retry policy for transient errors.

use std::time::Duration;

use backon::{ConstantBuilder, Retryable};
use tokio::time::{Instant, sleep};

/// The time that a cluster may need to recover, for example from a leader election.
pub(super) const RETRY_TIMEOUT: Duration = Duration::from_secs(15);
pub(super) const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Repeats `attempt` every 100 ms while it fails with a transient error, for up to 15 s. Returns
/// the last result.
pub async fn retry<T, E, F: Future<Output = Result<T, E>>>(
    is_transient: fn(&E) -> bool,
    attempt: impl FnMut() -> F,
) -> Result<T, E> {
    let deadline = Instant::now() + RETRY_TIMEOUT;
    attempt
        .retry(ConstantBuilder::new().with_delay(RETRY_BACKOFF).without_max_times())
        .sleep(sleep)
        .when(|error| is_transient(error) && Instant::now() < deadline)
        .await
}
