//! Keeps record conversion from stalling a network thread.

use std::time::Duration;

use barnabas_runtime::machine;
use tokio::time::Instant;

/// The largest input that is processed without moving the thread's other tasks away.
const INLINE_BYTES_MAX: usize = 64 << 10;
const TIME_SLICE: Duration = Duration::from_millis(1);

/// Runs `work`, whose duration grows with `input_bytes`.
pub(crate) fn compute<T>(input_bytes: usize, work: impl FnOnce() -> T) -> T {
    if input_bytes > INLINE_BYTES_MAX { machine::wait_for_disk(work) } else { work() }
}

/// Divides a loop over many records into time slices.
pub(crate) struct TimeSlice(Instant);

impl TimeSlice {
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    pub(crate) async fn yield_if_used(&mut self) {
        if self.0.elapsed() >= TIME_SLICE {
            tokio::task::yield_now().await;
            *self = Self::start();
        }
    }
}
