//! Rates from two samples of offsets.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::cluster::Partition;
use crate::error::Result;

/// Offsets by partition.
pub(crate) type Offsets = BTreeMap<Partition, i64>;

/// Takes two samples and returns them with the elapsed time, which includes sampling time.
pub(crate) async fn sample_twice<T>(
    interval: Duration,
    measure: impl AsyncFn() -> Result<T>,
) -> Result<(T, T, Duration)> {
    let before = measure().await?;
    let started = Instant::now();
    sleep(interval).await;
    let after = measure().await?;
    Ok((before, after, started.elapsed()))
}

pub(crate) fn per_second(count: i64, time: Duration) -> i64 {
    (count as f64 / time.as_secs_f64()) as i64
}

/// Returns how far an offset advanced since `before`, or 0 without an earlier sample.
pub(crate) fn progress(before: &Offsets, partition: &Partition, offset: i64) -> i64 {
    let before = before.get(partition).copied().unwrap_or(offset);
    offset.saturating_sub(before).max(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn rate_accounts_for_sampling_time() {
        let started = Instant::now();
        let found = sample_twice(Duration::from_secs(2), async || {
            let written = started.elapsed().as_millis() as i64;
            sleep(Duration::from_secs(3)).await;
            Ok(written)
        });
        let (before, after, time) = found.await.unwrap();
        let rate = per_second(after - before, time);
        assert!((990..=1010).contains(&rate), "expected 1000, got {rate}");
    }

    #[test]
    fn progress_ignores_rewinds_and_new_partitions() {
        let before = Offsets::from([(("orders".to_owned(), 0), 10)]);
        let progress = |index, offset| progress(&before, &("orders".to_owned(), index), offset);
        assert_eq!([progress(0, 15), progress(0, 3), progress(1, 7)], [5, 0, 0]);
    }
}
