//! How far back use counts.

use std::time::Duration;

/// Samples of use (`quota.window.num`, `quota.window.size.seconds`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// How many there are, the current one included.
    pub samples: u32,
    /// What each covers.
    pub sample: Duration,
}

impl Window {
    pub(crate) fn sample_ms(self) -> i64 {
        i64::try_from(self.sample.as_millis()).unwrap_or(i64::MAX).max(1)
    }

    /// What is older does not count.
    pub(crate) fn length_ms(self) -> i64 {
        self.sample_ms().saturating_mul(i64::from(self.samples))
    }

    /// The most that can be used at once without being throttled for certain.
    #[must_use]
    pub fn most(self, limit: f64) -> f64 {
        limit * self.sample.as_secs_f64() * f64::from(self.samples.saturating_sub(1).max(1))
    }
}

/// A wait, limited to what a response can express.
pub(crate) fn wait(ms: f64) -> Duration {
    Duration::from_millis(ms.round().clamp(0.0, f64::from(i32::MAX)) as u64)
}
