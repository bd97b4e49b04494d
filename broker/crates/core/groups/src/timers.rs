//! Deadlines of the groups of one coordinator.

use std::collections::{BTreeMap, BTreeSet};

/// Identifies a timer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// The initial rebalance delay of a streams group.
    Assign { group: String },
    /// The end of a classic group's join phase.
    Join { group: String },
    /// The rebalance timeout of a consumer or streams group member, which is removed on expiry.
    Rebalance { group: String, member: String },
    /// The session timeout of a member or pending member.
    Session { group: String, member: String },
    /// The end of a classic group's sync phase. Members that have not synced are removed.
    Sync { group: String },
    /// The periodic expiry of offsets and empty groups.
    ExpireOffsets,
}

/// At most one deadline for each [`Timer`].
#[derive(Debug, Default)]
pub(crate) struct Timers {
    queue: BTreeSet<(i64, Timer)>,
    deadlines: BTreeMap<Timer, i64>,
}

impl Timers {
    /// Sets or moves a deadline.
    pub(crate) fn schedule(&mut self, timer: Timer, deadline_ms: i64) {
        self.cancel(&timer);
        self.queue.insert((deadline_ms, timer.clone()));
        self.deadlines.insert(timer, deadline_ms);
    }

    /// Sets a deadline, unless there is one.
    pub(crate) fn schedule_once(&mut self, timer: Timer, deadline_ms: i64) {
        if !self.deadlines.contains_key(&timer) {
            self.schedule(timer, deadline_ms);
        }
    }

    pub(crate) fn cancel(&mut self, timer: &Timer) {
        if let Some((timer, deadline)) = self.deadlines.remove_entry(timer) {
            self.queue.remove(&(deadline, timer));
        }
    }

    pub(crate) fn has(&self, timer: &Timer) -> bool {
        self.deadlines.contains_key(timer)
    }

    pub(crate) fn next(&self) -> Option<i64> {
        self.queue.first().map(|(deadline, _)| *deadline)
    }

    pub(crate) fn pop_due(&mut self, now_ms: i64) -> Option<Timer> {
        if self.next()? > now_ms {
            return None;
        }
        let (_, timer) = self.queue.pop_first()?;
        self.deadlines.remove(&timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests {
    use super::{Timer, Timers};

    #[test]
    fn reschedules_and_cancels_timers() {
        let mut timers = Timers::default();
        let join = Timer::Join { group: "a".into() };
        timers.schedule(join.clone(), 10);
        timers.schedule(join.clone(), 20);
        timers.schedule(Timer::ExpireOffsets, 15);
        timers.cancel(&Timer::ExpireOffsets);
        assert_eq!(timers.next(), Some(20));
        assert_eq!(timers.pop_due(19), None);
        assert_eq!(timers.pop_due(20), Some(join));
        assert_eq!(timers.pop_due(100), None);
    }
}
