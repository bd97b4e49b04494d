//! Clock abstraction.

use std::fmt::Debug;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

/// Time source for I/O code. Sleeping uses tokio's timer, which tests can pause.
pub trait Clock: Debug + Send + Sync {
    /// Milliseconds since the Unix epoch, for record and file timestamps. May jump.
    fn wall_ms(&self) -> i64;

    /// Monotonic milliseconds since an arbitrary origin, for durations and deadlines.
    fn monotonic_ms(&self) -> i64;
}

/// The machine's clocks.
#[derive(Debug)]
pub struct SystemClock {
    start: Instant,
}

impl Default for SystemClock {
    fn default() -> Self {
        Self { start: Instant::now() }
    }
}

impl Clock for SystemClock {
    fn wall_ms(&self) -> i64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
    }

    fn monotonic_ms(&self) -> i64 {
        i64::try_from(self.start.elapsed().as_millis()).unwrap_or(i64::MAX)
    }
}
