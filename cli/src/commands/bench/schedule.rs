//! Paces the benchmark producer. Times are in µs since the start.

#[derive(Clone, Debug)]
pub(super) struct Schedule {
    /// Records per second; `None` is unlimited.
    pub rate: Option<u32>,
    /// Record limit.
    pub records: u64,
    /// Time limit.
    pub end_us: u64,
    /// Number of records scheduled so far.
    pub taken: u64,
}

impl Schedule {
    /// Claims the next record if it is due by `latest_us`, and returns its due time.
    pub(super) fn take(&mut self, now_us: u64, latest_us: u64) -> Option<u64> {
        let due_us = match self.rate {
            Some(rate) => self.taken.saturating_mul(1_000_000) / u64::from(rate),
            None => now_us,
        };
        let is_over = self.taken >= self.records || due_us.max(now_us) >= self.end_us;
        if is_over || due_us > latest_us {
            return None;
        }
        self.taken += 1;
        Some(due_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paces_records_and_catches_up_when_late() {
        let mut schedule = Schedule { rate: Some(1000), records: 4, end_us: 10_000, taken: 0 };
        assert_eq!(schedule.take(0, u64::MAX), Some(0));
        assert_eq!(schedule.take(500, 500), None);
        assert_eq!(schedule.take(2_500, 2_500), Some(1_000));
        assert_eq!(schedule.take(2_500, 2_500), Some(2_000));
        assert_eq!(schedule.take(2_500, u64::MAX), Some(3_000));
        assert_eq!(schedule.take(4_000, u64::MAX), None);
    }

    #[test]
    fn stops_at_time_limit() {
        let mut schedule = Schedule { rate: None, records: u64::MAX, end_us: 10, taken: 0 };
        assert_eq!([schedule.take(9, 9), schedule.take(10, 10)], [Some(9), None]);
    }
}
