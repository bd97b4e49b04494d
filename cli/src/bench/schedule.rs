//! When which record is to be sent. Pure; times are µs since the start.

/// What is still to be sent.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    /// Records a second; none for as fast as possible.
    pub rate: Option<u32>,
    /// How many there are.
    pub records: u64,
    /// When no more are sent.
    pub end_us: u64,
    /// How many were taken.
    pub taken: u64,
}

impl Schedule {
    /// Takes the next record, if it is due at `latest_us`, and says when it is due.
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
    fn records_come_at_their_rate_and_those_that_are_late_at_once() {
        let mut schedule = Schedule { rate: Some(1000), records: 4, end_us: 10_000, taken: 0 };
        assert_eq!(schedule.take(0, u64::MAX), Some(0));
        assert_eq!(schedule.take(500, 500), None);
        assert_eq!(schedule.take(2_500, 2_500), Some(1_000));
        assert_eq!(schedule.take(2_500, 2_500), Some(2_000));
        assert_eq!(schedule.take(2_500, u64::MAX), Some(3_000));
        assert_eq!(schedule.take(4_000, u64::MAX), None);
    }

    #[test]
    fn the_time_ends_it_too() {
        let mut schedule = Schedule { rate: None, records: u64::MAX, end_us: 10, taken: 0 };
        assert_eq!([schedule.take(9, 9), schedule.take(10, 10)], [Some(9), None]);
    }
}
