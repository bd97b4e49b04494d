//! What a move does next (`ReplicaAlterLogDirsThread.doWork`).

/// A move, from the first byte of the copy until that is the log, or nothing.
#[derive(Debug, Default)]
pub(super) struct Copying {
    /// The controller believes that the replica is in its new directory.
    is_assigned: bool,
}

/// What was done last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// There is a copy, which may lack records.
    Opened,
    /// So many bytes were copied.
    Copied { bytes: u64, caught_up: bool },
    /// The new directory has no space.
    Full,
    /// A pause is over.
    Waited,
    /// The controller has committed the new directory.
    Assigned,
    /// It has not, and will not.
    NotAssigned,
    /// The copy is the log now.
    Replaced,
    /// The copy could not take the log's place, because records are missing.
    FellBehind,
    /// It cannot be gone on with the copy.
    Failed,
}

/// What else counts, read after the event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Conditions {
    /// Somebody decided otherwise, or the replica is gone.
    pub(super) is_cancelled: bool,
    /// The broker stops.
    pub(super) is_stopping: bool,
    /// The old directory or the new one failed.
    pub(super) is_offline: bool,
    /// The metadata names the directory of each replica (KIP-858).
    pub(super) assigns_directories: bool,
}

/// What to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Copy some more, if there is space.
    Copy,
    /// Wait as long as the throttle asks for after so many bytes.
    Rest { bytes: u64 },
    /// Wait until there may be space.
    Pause,
    /// Have the controller commit the new directory.
    Assign,
    /// Put the copy in the place of the log.
    Replace,
    /// That was all.
    End(End),
}

/// How a move ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct End {
    pub(super) result: MoveResult,
    /// The controller has to hear that the replica is in its old directory.
    pub(super) is_assigned_in_vain: bool,
}

/// What came of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoveResult {
    /// The replica is in its new directory.
    Moved,
    /// Somebody decided otherwise, or something failed: the copy goes.
    GivenUp,
    /// The broker stops, or a directory failed: the copy stays for the next start.
    Suspended,
}

impl Conditions {
    /// What ends a move that could go on.
    pub(super) fn interruption(self) -> Option<MoveResult> {
        if self.is_cancelled {
            return Some(MoveResult::GivenUp);
        }
        (self.is_stopping || self.is_offline).then_some(MoveResult::Suspended)
    }
}

impl Copying {
    pub(super) fn step(&mut self, event: Event, now: Conditions) -> Action {
        match event {
            Event::Replaced => self.end(MoveResult::Moved),
            Event::Failed if now.is_offline => self.end(MoveResult::Suspended),
            Event::Failed | Event::NotAssigned => self.end(MoveResult::GivenUp),
            Event::Full => Action::Pause,
            Event::Copied { bytes, caught_up: false } => Action::Rest { bytes },
            // The log must not lie where the controller does not look for it.
            Event::Copied { .. } if now.assigns_directories && !self.is_assigned => Action::Assign,
            Event::Copied { .. } => Action::Replace,
            Event::Assigned => {
                self.is_assigned = true;
                self.go_on(now)
            }
            Event::Opened | Event::Waited | Event::FellBehind => self.go_on(now),
        }
    }

    fn go_on(&self, now: Conditions) -> Action {
        now.interruption().map_or(Action::Copy, |result| self.end(result))
    }

    fn end(&self, result: MoveResult) -> Action {
        let is_assigned_in_vain = self.is_assigned && result != MoveResult::Moved;
        Action::End(End { result, is_assigned_in_vain })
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

    fn end(result: MoveResult, is_assigned_in_vain: bool) -> Action {
        Action::End(End { result, is_assigned_in_vain })
    }

    /// A move whose new directory the controller knows.
    fn assigned() -> Copying {
        let mut copying = Copying::default();
        assert_eq!(copying.step(Event::Assigned, ASSIGNS), Action::Copy);
        copying
    }

    #[test]
    fn the_controller_knows_before_the_copy_is_the_log() {
        let mut copying = Copying::default();
        assert_eq!(copying.step(Event::Opened, ASSIGNS), Action::Copy);
        let some = Event::Copied { bytes: 7, caught_up: false };
        assert_eq!(copying.step(some, ASSIGNS), Action::Rest { bytes: 7 });
        assert_eq!(copying.step(Event::Waited, ASSIGNS), Action::Copy);
        assert_eq!(copying.step(CAUGHT_UP, ASSIGNS), Action::Assign);
        assert_eq!(copying.step(Event::Assigned, ASSIGNS), Action::Copy, "records came meanwhile");
        assert_eq!(copying.step(CAUGHT_UP, ASSIGNS), Action::Replace);
        assert_eq!(copying.step(Event::FellBehind, ASSIGNS), Action::Copy);
        assert_eq!(copying.step(CAUGHT_UP, ASSIGNS), Action::Replace);
        assert_eq!(copying.step(Event::Replaced, ASSIGNS), end(MoveResult::Moved, false));
        let old_metadata = Conditions { assigns_directories: false, ..ASSIGNS };
        assert_eq!(Copying::default().step(CAUGHT_UP, old_metadata), Action::Replace);
    }

    #[test]
    fn a_full_directory_is_waited_for() {
        let mut copying = Copying::default();
        assert_eq!(copying.step(Event::Full, ASSIGNS), Action::Pause);
        assert_eq!(copying.step(Event::Waited, ASSIGNS), Action::Copy);
    }

    #[test]
    fn the_copy_stays_only_if_another_start_can_go_on_with_it() {
        let cancelled = Conditions { is_cancelled: true, ..ASSIGNS };
        let stopping = Conditions { is_stopping: true, ..ASSIGNS };
        let offline = Conditions { is_offline: true, ..ASSIGNS };
        let both = Conditions { is_stopping: true, ..cancelled };
        let end_of = |event, now| Copying::default().step(event, now);
        for event in [Event::Opened, Event::Waited, Event::FellBehind] {
            assert_eq!(end_of(event, cancelled), end(MoveResult::GivenUp, false));
            assert_eq!(end_of(event, both), end(MoveResult::GivenUp, false));
            assert_eq!(end_of(event, stopping), end(MoveResult::Suspended, false));
            assert_eq!(end_of(event, offline), end(MoveResult::Suspended, false));
        }
        assert_eq!(end_of(Event::Failed, ASSIGNS), end(MoveResult::GivenUp, false));
        assert_eq!(end_of(Event::Failed, offline), end(MoveResult::Suspended, false));
        assert_eq!(end_of(Event::NotAssigned, ASSIGNS), end(MoveResult::GivenUp, false));
    }

    #[test]
    fn the_controller_hears_of_a_move_that_it_knew_and_that_failed() {
        assert_eq!(assigned().step(Event::Failed, ASSIGNS), end(MoveResult::GivenUp, true));
        let stopping = Conditions { is_stopping: true, ..ASSIGNS };
        assert_eq!(assigned().step(Event::Waited, stopping), end(MoveResult::Suspended, true));
        assert_eq!(assigned().step(Event::Replaced, ASSIGNS), end(MoveResult::Moved, false));
    }
}
