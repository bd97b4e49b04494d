//! Schedules fsyncs of the metadata log.

/// How long records without waiters, such as NoOp records, may stay unsynced.
const IDLE_MS: u64 = 5_000;

/// Batches syncs. One sync covers all earlier appends, so it runs after all queued events. The
/// driver reports [`Action::Flush`](crate::Action::Flush) with [`SyncSchedule::appended`] and syncs
/// when [`SyncSchedule::begin`] returns true.
#[derive(Debug, Default)]
pub struct SyncSchedule {
    has_unsynced: bool,
    is_awaited: bool,
    idle_until_ms: Option<u64>,
}

impl SyncSchedule {
    /// Records an unsynced append.
    pub fn appended(&mut self) {
        self.has_unsynced = true;
    }

    /// Records that the next sync has a waiter.
    pub fn awaited(&mut self) {
        self.is_awaited = true;
    }

    /// The deadline of a sync without waiters.
    #[must_use]
    pub fn deadline(&self) -> Option<u64> {
        self.idle_until_ms
    }

    /// Returns whether to sync now. If so, resets the schedule: later appends need another sync.
    #[must_use]
    pub fn begin(&mut self, now_ms: u64) -> bool {
        if !self.has_unsynced {
            return false;
        }
        if !self.is_awaited && *self.idle_until_ms.get_or_insert(now_ms + IDLE_MS) > now_ms {
            return false;
        }
        *self = Self::default();
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncs_immediately_with_a_waiter() {
        let mut schedule = SyncSchedule::default();
        schedule.awaited();
        assert!(!schedule.begin(0), "there is nothing to sync");
        schedule.appended();
        assert!(schedule.begin(0));
        assert!(!schedule.begin(0), "one sync is enough");
    }

    #[test]
    fn batches_syncs_without_waiters() {
        let mut schedule = SyncSchedule::default();
        schedule.appended();
        assert!(!schedule.begin(100));
        assert_eq!(schedule.deadline(), Some(100 + IDLE_MS));
        schedule.appended();
        assert!(!schedule.begin(100 + IDLE_MS - 1), "later records do not move the deadline");
        assert!(schedule.begin(100 + IDLE_MS));
        assert_eq!(schedule.deadline(), None);
    }

    #[test]
    fn awaited_sync_covers_earlier_records() {
        let mut schedule = SyncSchedule::default();
        schedule.appended();
        assert!(!schedule.begin(0));
        schedule.awaited();
        assert!(schedule.begin(1));
        assert_eq!(schedule.deadline(), None);
    }
}
