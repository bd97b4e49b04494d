//! Keeps record conversion from stalling a network thread.

use std::sync::Mutex;
use std::time::Duration;

use barnabas_http_api::ApiError;
use barnabas_runtime::{Unpoisoned, machine};
use tokio::time::Instant;

/// The largest input that is processed without moving the thread's other tasks away.
const INLINE_BYTES_MAX: usize = 64 << 10;
const TIME_SLICE: Duration = Duration::from_millis(1);
/// Beyond this, a request counts as expensive whatever its size.
const CHEAP_TIME_MAX: Duration = Duration::from_millis(10);
const CONVERSION_TIME_MAX: Duration = Duration::from_secs(10);

/// Runs `work`, whose duration grows with `input_bytes`.
pub(crate) fn compute<T>(input_bytes: usize, work: impl FnOnce() -> T) -> T {
    if input_bytes > INLINE_BYTES_MAX { machine::wait_for_disk(work) } else { work() }
}

/// The time that one request has spent converting keys and values. A schema can make even small
/// ones expensive, and its own limits apply to each separately.
#[derive(Debug, Default)]
pub(crate) struct ConversionTime(Mutex<Conversions>);

#[derive(Clone, Copy, Debug, Default)]
struct Conversions {
    total: Duration,
    /// Those that exceeded a time slice.
    slow: u32,
    count: u32,
}

impl Conversions {
    /// A few slow conversions among many are more likely due to preemption than to the schema.
    fn are_slow(self) -> bool {
        self.slow > self.count / 100
    }
}

impl ConversionTime {
    /// Like [`compute`], but also moves other tasks away if earlier conversions were slow.
    pub(crate) fn measure<T>(&self, input_bytes: usize, work: impl FnOnce() -> T) -> T {
        let timed = || {
            let start = Instant::now();
            let result = work();
            self.add(start.elapsed());
            result
        };
        if self.get().are_slow() {
            machine::wait_for_disk(timed)
        } else {
            compute(input_bytes, timed)
        }
    }

    pub(crate) fn is_expensive(&self) -> bool {
        self.get().total > CHEAP_TIME_MAX
    }

    pub(crate) fn check_limit(&self) -> Result<(), ApiError> {
        if self.get().total <= CONVERSION_TIME_MAX {
            return Ok(());
        }
        let message = format!(
            "Encoding the records takes more than {} s. Split the request, or simplify the schema.",
            CONVERSION_TIME_MAX.as_secs()
        );
        Err(ApiError::new(413, message))
    }

    fn get(&self) -> Conversions {
        *self.0.lock().unpoisoned()
    }

    fn add(&self, time: Duration) {
        let mut conversions = self.0.lock().unpoisoned();
        conversions.total += time;
        conversions.slow += u32::from(time > TIME_SLICE);
        conversions.count += 1;
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_the_sum_of_a_requests_conversions() {
        let time = ConversionTime::default();
        let state_after = |count, micros| {
            (0..count).for_each(|_| time.add(Duration::from_micros(micros)));
            [time.is_expensive(), time.get().are_slow(), time.check_limit().is_err()]
        };
        assert_eq!(state_after(1000, 1), [false, false, false]);
        assert_eq!(state_after(1, 50_000), [true, false, false]);
        assert_eq!(state_after(100, 50_000), [true, true, false]);
        assert_eq!(state_after(100, 50_000), [true, true, true]);
    }
}
