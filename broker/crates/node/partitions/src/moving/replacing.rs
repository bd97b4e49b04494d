//! The state machine that replaces a log with its copy. The copy must have all records and be
//! durable, and appends must be blocked.

/// One replacement attempt. Appends are blocked only in its last phase.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Replacing {
    are_appends_held: bool,
}

/// The result of the last action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// The copy was synced.
    Synced,
    /// A chunk was copied. `caught_up` refers to the log's end when the step started.
    Copied { caught_up: bool },
    /// Appends, truncation and cleaning are blocked until the attempt ends.
    AppendsHeld,
}

/// The next action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Make the copy durable.
    Sync,
    /// Copy the next chunk.
    Copy,
    /// Block appends.
    HoldAppends,
    /// Replace the log with the copy.
    Replace,
    /// Keep the current log.
    Abort,
}

impl Replacing {
    /// Most of the copy is made durable before appends have to wait.
    pub(super) const FIRST: Action = Action::Sync;

    /// `is_interrupted` says that the move must stop.
    pub(super) fn step(&mut self, event: Event, is_interrupted: bool) -> Action {
        match event {
            Event::Synced if self.are_appends_held => Action::Replace,
            Event::Synced => Action::Copy,
            Event::Copied { caught_up: true } if !self.are_appends_held => Action::HoldAppends,
            Event::Copied { caught_up: true } => Action::Sync,
            Event::Copied { caught_up: false } if self.are_appends_held => Action::Abort,
            Event::AppendsHeld => {
                self.are_appends_held = true;
                Self::copy_unless(is_interrupted)
            }
            Event::Copied { caught_up: false } => Self::copy_unless(is_interrupted),
        }
    }

    fn copy_unless(is_interrupted: bool) -> Action {
        if is_interrupted { Action::Abort } else { Action::Copy }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A model of a log and its copy that checks the replacement invariants.
    #[derive(Clone, Copy, Debug, Default)]
    struct Logs {
        log_end: i64,
        copy_end: i64,
        copy_synced: i64,
        are_appends_held: bool,
    }

    impl Logs {
        /// Executes the action; `None` if it was final.
        fn execute(&mut self, action: Action) -> Option<Event> {
            match action {
                Action::Sync => self.copy_synced = self.copy_end,
                Action::Copy => {
                    let seen = self.log_end;
                    self.copy_end = seen.min(self.copy_end + 1);
                    return Some(Event::Copied { caught_up: self.copy_end == seen });
                }
                Action::HoldAppends => {
                    self.are_appends_held = true;
                    return Some(Event::AppendsHeld);
                }
                Action::Replace => {
                    assert!(self.are_appends_held, "{self:?}");
                    assert_eq!(self.copy_end, self.log_end, "{self:?}");
                    assert_eq!(self.copy_synced, self.copy_end, "{self:?}");
                    return None;
                }
                Action::Abort => return None,
            }
            Some(Event::Synced)
        }
    }

    /// Explores all interleavings with appends and interruptions. Returns the number
    /// that replaced the log.
    fn explore(mut logs: Logs, replacing: Replacing, action: Action, steps: u32) -> u32 {
        if steps == 0 {
            return 0;
        }
        let Some(event) = logs.execute(action) else {
            return u32::from(action == Action::Replace);
        };
        let mut replaced = 0;
        for change in 0..3 {
            let (mut logs, mut replacing) = (logs, replacing);
            if change == 1 && !logs.are_appends_held {
                logs.log_end += 1;
            }
            let next = replacing.step(event, change == 2);
            replaced += explore(logs, replacing, next, steps - 1);
        }
        replaced
    }

    #[test]
    fn replacement_preserves_records_and_durability() {
        let logs = Logs { log_end: 2, ..Logs::default() };
        let replaced = explore(logs, Replacing::default(), Replacing::FIRST, 9);
        assert!(replaced > 0, "the log was never replaced");
    }

    #[test]
    fn lagging_copy_does_not_block_appends() {
        let mut replacing = Replacing::default();
        assert_eq!(replacing.step(Event::Synced, false), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: false }, false), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: true }, false), Action::HoldAppends);
        assert_eq!(replacing.step(Event::AppendsHeld, false), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: false }, false), Action::Abort);
    }
}
