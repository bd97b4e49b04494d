//! The quota measurement window.

use std::time::Duration;

/// A window of samples (`quota.window.num`, `quota.window.size.seconds`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// The number of samples, including the current sample.
    pub samples: u32,
    /// The length of each sample.
    pub sample: Duration,
}

impl Window {
    pub(crate) fn sample_ms(self) -> i64 {
        i64::try_from(self.sample.as_millis()).unwrap_or(i64::MAX).max(1)
    }

    pub(crate) fn length_ms(self) -> i64 {
        self.sample_ms().saturating_mul(i64::from(self.samples))
    }

    /// The largest burst that an otherwise idle client can use without being throttled.
    #[must_use]
    pub fn max_burst(self, limit: f64) -> f64 {
        limit * self.sample.as_secs_f64() * f64::from(self.samples.saturating_sub(1).max(1))
    }
}

/// Converts milliseconds to a throttle time, clamped to the range of the response field.
pub(crate) fn throttle_duration(ms: f64) -> Duration {
    Duration::from_millis(ms.round().clamp(0.0, f64::from(i32::MAX)) as u64)
}
