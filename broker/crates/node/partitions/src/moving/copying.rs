//! The state machine of a replica move (`ReplicaAlterLogDirsThread.doWork`).

/// The state of one move.
#[derive(Debug, Default)]
pub(super) struct Copying {
    /// The controller has committed the new directory.
    is_assigned: bool,
}

/// The result of the last action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// The copy is open and may lack records.
    Opened,
    /// A chunk was copied.
    Copied { bytes: u64, caught_up: bool },
    /// The new directory has no space.
    Full,
    /// A pause is over.
    Waited,
    /// The controller has committed the new directory.
    Assigned,
    /// The assignment was superseded or the replica removed.
    NotAssigned,
    /// The copy replaced the log.
    Replaced,
    /// The copy fell behind before it could replace the log.
    FellBehind,
    /// Copying failed permanently.
    Failed,
}

/// External state, sampled after the event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Conditions {
    /// The move was cancelled or the replica removed.
    pub(super) is_cancelled: bool,
    /// The broker is shutting down.
    pub(super) is_stopping: bool,
    /// The old directory or the new one failed.
    pub(super) is_offline: bool,
    /// The metadata names the directory of each replica (KIP-858).
    pub(super) assigns_directories: bool,
}

/// The next action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Copy the next chunk, if there is space.
    Copy,
    /// Wait for the throttle after copying `bytes`.
    Throttle { bytes: u64 },
    /// Wait until there may be space.
    Pause,
    /// Have the controller commit the new directory.
    Assign,
    /// Replace the log with the copy.
    Replace,
    /// Finish the move.
    Finish(Completion),
}

/// The final state of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Completion {
    pub(super) result: MoveResult,
    /// The old directory must be reported to the controller again.
    pub(super) must_revert_assignment: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoveResult {
    /// The replica is in its new directory.
    Moved,
    /// The move was cancelled or failed. The copy is removed.
    Aborted,
    /// Shutdown or a directory failure interrupted the move. The copy is kept for the next start.
    Suspended,
}

impl Conditions {
    /// The result of the move, if it must stop now.
    pub(super) fn interruption(self) -> Option<MoveResult> {
        if self.is_cancelled {
            return Some(MoveResult::Aborted);
        }
        (self.is_stopping || self.is_offline).then_some(MoveResult::Suspended)
    }
}

impl Copying {
    pub(super) fn step(&mut self, event: Event, now: Conditions) -> Action {
        match event {
            Event::Replaced => self.end(MoveResult::Moved),
            Event::Failed if now.is_offline => self.end(MoveResult::Suspended),
            Event::Failed | Event::NotAssigned => self.end(MoveResult::Aborted),
            Event::Full => Action::Pause,
            Event::Copied { bytes, caught_up: false } => Action::Throttle { bytes },
            // The controller must commit the new directory before the log moves there.
            Event::Copied { .. } if now.assigns_directories && !self.is_assigned => Action::Assign,
            Event::Copied { .. } => Action::Replace,
            Event::Assigned => {
                self.is_assigned = true;
                self.proceed(now)
            }
            Event::Opened | Event::Waited | Event::FellBehind => self.proceed(now),
        }
    }

    fn proceed(&self, now: Conditions) -> Action {
        now.interruption().map_or(Action::Copy, |result| self.end(result))
    }

    fn end(&self, result: MoveResult) -> Action {
        let must_revert_assignment = self.is_assigned && result != MoveResult::Moved;
        Action::Finish(Completion { result, must_revert_assignment })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASSIGNS: Conditions = Conditions {
        is_cancelled: false,
        is_stopping: false,
        is_offline: false,
        assigns_directories: true,
    };
    const CAUGHT_UP: Event = Event::Copied { bytes: 0, caught_up: true };

    fn end(result: MoveResult, must_revert_assignment: bool) -> Action {
        Action::Finish(Completion { result, must_revert_assignment })
    }

    /// A move whose new directory the controller has committed.
    fn assigned() -> Copying {
        let mut copying = Copying::default();
        assert_eq!(copying.step(Event::Assigned, ASSIGNS), Action::Copy);
        copying
    }

    #[test]
    fn assigns_directory_before_replacing_log() {
        let mut copying = Copying::default();
        assert_eq!(copying.step(Event::Opened, ASSIGNS), Action::Copy);
        let some = Event::Copied { bytes: 7, caught_up: false };
        assert_eq!(copying.step(some, ASSIGNS), Action::Throttle { bytes: 7 });
        assert_eq!(copying.step(Event::Waited, ASSIGNS), Action::Copy);
        assert_eq!(copying.step(CAUGHT_UP, ASSIGNS), Action::Assign);
        assert_eq!(
            copying.step(Event::Assigned, ASSIGNS),
            Action::Copy,
            "records may have arrived"
        );
        assert_eq!(copying.step(CAUGHT_UP, ASSIGNS), Action::Replace);
        assert_eq!(copying.step(Event::FellBehind, ASSIGNS), Action::Copy);
        assert_eq!(copying.step(CAUGHT_UP, ASSIGNS), Action::Replace);
        assert_eq!(copying.step(Event::Replaced, ASSIGNS), end(MoveResult::Moved, false));
        let old_metadata = Conditions { assigns_directories: false, ..ASSIGNS };
        assert_eq!(Copying::default().step(CAUGHT_UP, old_metadata), Action::Replace);
    }

    #[test]
    fn pauses_while_target_is_full() {
        let mut copying = Copying::default();
        assert_eq!(copying.step(Event::Full, ASSIGNS), Action::Pause);
        assert_eq!(copying.step(Event::Waited, ASSIGNS), Action::Copy);
    }

    #[test]
    fn keeps_copy_only_if_move_can_resume() {
        let cancelled = Conditions { is_cancelled: true, ..ASSIGNS };
        let stopping = Conditions { is_stopping: true, ..ASSIGNS };
        let offline = Conditions { is_offline: true, ..ASSIGNS };
        let both = Conditions { is_stopping: true, ..cancelled };
        let end_of = |event, now| Copying::default().step(event, now);
        for event in [Event::Opened, Event::Waited, Event::FellBehind] {
            assert_eq!(end_of(event, cancelled), end(MoveResult::Aborted, false));
            assert_eq!(end_of(event, both), end(MoveResult::Aborted, false));
            assert_eq!(end_of(event, stopping), end(MoveResult::Suspended, false));
            assert_eq!(end_of(event, offline), end(MoveResult::Suspended, false));
        }
        assert_eq!(end_of(Event::Failed, ASSIGNS), end(MoveResult::Aborted, false));
        assert_eq!(end_of(Event::Failed, offline), end(MoveResult::Suspended, false));
        assert_eq!(end_of(Event::NotAssigned, ASSIGNS), end(MoveResult::Aborted, false));
    }

    #[test]
    fn reverts_assignment_after_failed_move() {
        assert_eq!(assigned().step(Event::Failed, ASSIGNS), end(MoveResult::Aborted, true));
        let stopping = Conditions { is_stopping: true, ..ASSIGNS };
        assert_eq!(assigned().step(Event::Waited, stopping), end(MoveResult::Suspended, true));
        assert_eq!(assigned().step(Event::Replaced, ASSIGNS), end(MoveResult::Moved, false));
    }
}
