//! Schedules metadata snapshots (`SnapshotGenerator`).

/// Tracks committed bytes and elapsed time since the last snapshot.
#[derive(Debug)]
pub struct SnapshotSchedule {
    /// `metadata.log.max.record.bytes.between.snapshots`.
    bytes_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`; 0 = only by size.
    interval_ms: u64,
    bytes: u64,
    last_ms: u64,
}

impl SnapshotSchedule {
    /// Creates a schedule as if the last snapshot was taken at `now_ms`.
    #[must_use]
    pub fn new(bytes_max: u64, interval_ms: u64, now_ms: u64) -> Self {
        Self { bytes_max, interval_ms, bytes: 0, last_ms: now_ms }
    }

    /// Adds newly committed bytes.
    pub fn committed(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Whether the size threshold is reached, or the interval has elapsed and there are new
    /// records.
    #[must_use]
    pub fn is_due(&self, now_ms: u64) -> bool {
        let is_old = self.interval_ms > 0 && now_ms >= self.last_ms + self.interval_ms;
        self.bytes >= self.bytes_max || (is_old && self.bytes > 0)
    }

    /// Resets the schedule when a snapshot starts.
    pub fn begin(&mut self, now_ms: u64) {
        self.bytes = 0;
        self.last_ms = now_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_is_due_at_size_threshold() {
        let mut schedule = SnapshotSchedule::new(100, 0, 0);
        schedule.committed(99);
        assert!(!schedule.is_due(u64::MAX), "the interval is disabled");
        schedule.committed(1);
        assert!(schedule.is_due(0));
        schedule.begin(0);
        assert!(!schedule.is_due(0));
    }

    #[test]
    fn snapshot_is_due_after_interval_with_new_records() {
        let mut schedule = SnapshotSchedule::new(100, 1_000, 500);
        assert!(!schedule.is_due(1_500), "nothing was committed");
        schedule.committed(1);
        assert!(!schedule.is_due(1_499));
        assert!(schedule.is_due(1_500));
        schedule.begin(1_500);
        schedule.committed(1);
        assert!(!schedule.is_due(2_499));
    }
}
