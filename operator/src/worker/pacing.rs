//! The pause between resyncs. No I/O.

use std::time::Duration;

/// Minimum time between the end of a resync and the start of the next.
pub(super) const RESYNC_INTERVAL: Duration = Duration::from_secs(3);
/// The pause after a paced resync, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 20;

/// Keeps the resyncs of many resources to a small share of the operator's time.
#[derive(Default)]
pub(super) struct Pacing {
    last: Duration,
}

impl Pacing {
    /// Returns the pause after a successful resync. The shorter of the last two resyncs counts,
    /// because one that had to write thousands of statuses would stop drift correction for hours.
    pub(super) fn pause_after(&mut self, duration: Duration) -> Duration {
        let usual = std::mem::replace(&mut self.last, duration).min(duration);
        RESYNC_INTERVAL.max(usual * PAUSE_FACTOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_usual_duration_and_ignores_single_slow_resync() {
        let mut pacing = Pacing::default();
        let pauses = [90_000, 10, 10, 500, 500, 90_000, 500]
            .map(|ms| pacing.pause_after(Duration::from_millis(ms)).as_secs());
        assert_eq!(pauses, [3, 3, 3, 3, 10, 10, 10]);
    }
}
