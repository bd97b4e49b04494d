//! When the metadata log is synced.

/// How long records may stay unsynced that nobody waits for, such as the NoOp records of an idle
/// controller.
const IDLE_MS: u64 = 5_000;

/// One sync covers everything that was appended before it, so it comes after all events that are
/// there already. The driver reports [`Action::Flush`](crate::Action::Flush) as
/// [`SyncSchedule::appended`] and syncs when [`SyncSchedule::begin`] says so.
#[derive(Debug, Default)]
pub struct SyncSchedule {
    has_unsynced: bool,
    is_awaited: bool,
    idle_until_ms: Option<u64>,
}

impl SyncSchedule {
    /// Something was appended.
    pub fn appended(&mut self) {
        self.has_unsynced = true;
    }

    /// Somebody waits for the next sync.
    pub fn awaited(&mut self) {
        self.is_awaited = true;
    }

    /// When a sync is due that nobody waits for.
    #[must_use]
    pub fn deadline(&self) -> Option<u64> {
        self.idle_until_ms
    }

    /// Whether the log has to be synced now. The sync counts as done: what is appended from here on
    /// needs another.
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
    fn records_are_synced_at_once_if_somebody_waits_for_them() {
        let mut schedule = SyncSchedule::default();
        schedule.awaited();
        assert!(!schedule.begin(0), "there is nothing to sync");
        schedule.appended();
        assert!(schedule.begin(0));
        assert!(!schedule.begin(0), "one sync is enough");
    }

    #[test]
    fn records_that_nobody_waits_for_are_synced_together() {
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
    fn a_record_that_is_waited_for_takes_the_others_along() {
        let mut schedule = SyncSchedule::default();
        schedule.appended();
        assert!(!schedule.begin(0));
        schedule.awaited();
        assert!(schedule.begin(1));
        assert_eq!(schedule.deadline(), None);
    }
}
