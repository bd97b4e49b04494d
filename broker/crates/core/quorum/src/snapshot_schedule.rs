//! When a snapshot of the metadata is written (`SnapshotGenerator`).

/// Counts what was committed since the last snapshot.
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
    /// A schedule that takes `now_ms` for the time of the last snapshot.
    #[must_use]
    pub fn new(bytes_max: u64, interval_ms: u64, now_ms: u64) -> Self {
        Self { bytes_max, interval_ms, bytes: 0, last_ms: now_ms }
    }

    /// Records were committed.
    pub fn committed(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Whether there is enough for a snapshot, or the last one is old and there is anything new.
    #[must_use]
    pub fn is_due(&self, now_ms: u64) -> bool {
        let is_old = self.interval_ms > 0 && now_ms >= self.last_ms + self.interval_ms;
        self.bytes >= self.bytes_max || (is_old && self.bytes > 0)
    }

    /// A snapshot of all that was committed is being written.
    pub fn begin(&mut self, now_ms: u64) {
        self.bytes = 0;
        self.last_ms = now_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_is_due_after_so_many_bytes() {
        let mut schedule = SnapshotSchedule::new(100, 0, 0);
        schedule.committed(99);
        assert!(!schedule.is_due(u64::MAX), "time alone does not count without an interval");
        schedule.committed(1);
        assert!(schedule.is_due(0));
        schedule.begin(0);
        assert!(!schedule.is_due(0));
    }

    #[test]
    fn a_snapshot_is_due_after_so_much_time_if_there_is_anything_new() {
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
