//! Rate limiting of warnings about stalled fetchers.

/// Shorter interruptions are part of any fail-over and are not logged, in milliseconds.
const GRACE_MS: i64 = 5_000;
/// The shortest time between two warnings of one kind, in milliseconds.
const INTERVAL_MS: i64 = 30_000;
/// Consecutive failures of one partition that take about as long as the grace period.
const PARTITION_FAILURES: u32 = 10;

/// Limits the warnings of one fetcher.
#[derive(Debug, Default)]
pub(super) struct Stall {
    /// Send time of the first of the consecutive failed fetches.
    since_ms: Option<i64>,
    warned_ms: Option<i64>,
    warned_of_partition_ms: Option<i64>,
}

impl Stall {
    /// A fetch succeeded, or there is nothing to fetch.
    pub(super) fn end(&mut self) {
        self.since_ms = None;
    }

    /// Records a failed fetch. Returns the stall duration if a warning is due.
    pub(super) fn failed(&mut self, sent_ms: i64, now_ms: i64) -> Option<i64> {
        let stalled_ms = now_ms - *self.since_ms.get_or_insert(sent_ms);
        (stalled_ms >= GRACE_MS && is_due(&mut self.warned_ms, now_ms)).then_some(stalled_ms)
    }

    /// Returns whether a warning is due after `failures` consecutive failures of a partition.
    pub(super) fn partition_failed(&mut self, failures: u32, now_ms: i64) -> bool {
        failures >= PARTITION_FAILURES && is_due(&mut self.warned_of_partition_ms, now_ms)
    }
}

fn is_due(warned_ms: &mut Option<i64>, now_ms: i64) -> bool {
    let is_due = warned_ms.is_none_or(|warned_ms| now_ms - warned_ms >= INTERVAL_MS);
    if is_due {
        *warned_ms = Some(now_ms);
    }
    is_due
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warns_periodically_after_grace_period() {
        let mut stall = Stall::default();
        assert_eq!(stall.failed(0, 3_000), None);
        stall.end();
        let warnings = (10..80).filter_map(|second| stall.failed(second * 1_000, second * 1_000));
        assert_eq!(warnings.collect::<Vec<_>>(), [5_000, 35_000, 65_000]);
        let warnings = (0..50).filter(|n| stall.partition_failed(*n, i64::from(*n) * 1_000));
        assert_eq!(warnings.collect::<Vec<_>>(), [10, 40]);
    }
}
