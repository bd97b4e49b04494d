//! The coordinators' clock.

use std::sync::Arc;

use barnabas_runtime::Clock;

/// A monotonic clock that starts at the wall-clock time of broker startup.
#[derive(Clone, Debug)]
pub(super) struct CoordinatorTime {
    pub(super) clock: Arc<dyn Clock>,
    offset_ms: i64,
}

impl CoordinatorTime {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Self {
        let offset_ms = clock.wall_ms() - clock.monotonic_ms();
        Self { clock, offset_ms }
    }

    pub(super) fn now_ms(&self) -> i64 {
        self.clock.monotonic_ms() + self.offset_ms
    }

    /// How far the wall clock has jumped ahead since startup.
    pub(super) fn wall_ahead_ms(&self) -> i64 {
        self.clock.wall_ms() - self.now_ms()
    }
}
