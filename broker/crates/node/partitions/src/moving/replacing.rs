//! The state machine that replaces a log with its copy. The copy must have all records and be at
//! least as durable, and appends must be blocked.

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

/// External state, sampled after the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Conditions {
    /// The move must stop.
    pub(super) is_interrupted: bool,
    /// Each append is durable before it is acknowledged.
    pub(super) syncs_every_append: bool,
    /// The copy is durable below this offset.
    pub(super) copy_recovery_point: i64,
    /// The log is durable below this offset.
    pub(super) log_recovery_point: i64,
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

    pub(super) fn step(&mut self, event: Event, now: Conditions) -> Action {
        match event {
            Event::Synced if self.are_appends_held => Action::Replace,
            Event::Synced => Action::Copy,
            Event::Copied { caught_up: true } if !self.are_appends_held => Action::HoldAppends,
            Event::Copied { caught_up: true } => {
                // Records acknowledged as durable must stay durable, even if the log is being
                // synced now.
                let is_less_durable = now.copy_recovery_point < now.log_recovery_point;
                let must_sync = now.syncs_every_append || is_less_durable;
                if must_sync { Action::Sync } else { Action::Replace }
            }
            Event::Copied { caught_up: false } if self.are_appends_held => Action::Abort,
            Event::AppendsHeld => {
                self.are_appends_held = true;
                Self::copy_unless_interrupted(now)
            }
            Event::Copied { caught_up: false } => Self::copy_unless_interrupted(now),
        }
    }

    fn copy_unless_interrupted(now: Conditions) -> Action {
        if now.is_interrupted { Action::Abort } else { Action::Copy }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A model of a log and its copy that checks the replacement invariants.
    #[derive(Clone, Copy, Debug, Default)]
    struct Logs {
        log_end: i64,
        log_synced: i64,
        copy_end: i64,
        copy_synced: i64,
        are_appends_held: bool,
        syncs_every_append: bool,
    }

    impl Logs {
        fn conditions(&self, is_interrupted: bool) -> Conditions {
            Conditions {
                is_interrupted,
                syncs_every_append: self.syncs_every_append,
                copy_recovery_point: self.copy_synced,
                log_recovery_point: self.log_synced,
            }
        }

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
                    assert!(self.copy_synced >= self.log_synced, "{self:?}");
                    let all = !self.syncs_every_append || self.copy_synced == self.copy_end;
                    assert!(all, "{self:?}");
                    return None;
                }
                Action::Abort => return None,
            }
            Some(Event::Synced)
        }
    }

    /// Explores all interleavings with appends, log syncs and interruptions. Returns the number
    /// that replaced the log.
    fn explore(mut logs: Logs, replacing: Replacing, action: Action, steps: u32) -> u32 {
        if steps == 0 {
            return 0;
        }
        let Some(event) = logs.execute(action) else {
            return u32::from(action == Action::Replace);
        };
        let mut replaced = 0;
        for change in 0..4 {
            let (mut logs, mut replacing) = (logs, replacing);
            match change {
                1 if !logs.are_appends_held => logs.log_end += 1,
                2 => logs.log_synced = logs.log_end,
                _ => {}
            }
            let next = replacing.step(event, logs.conditions(change == 3));
            replaced += explore(logs, replacing, next, steps - 1);
        }
        replaced
    }

    #[test]
    fn replacement_preserves_records_and_durability() {
        for syncs_every_append in [false, true] {
            let logs = Logs { log_end: 2, syncs_every_append, ..Logs::default() };
            let replaced = explore(logs, Replacing::default(), Replacing::FIRST, 9);
            assert!(replaced > 0, "the log was never replaced");
        }
    }

    #[test]
    fn lagging_copy_does_not_block_appends() {
        let mut replacing = Replacing::default();
        let now = Logs::default().conditions(false);
        assert_eq!(replacing.step(Event::Synced, now), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: false }, now), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: true }, now), Action::HoldAppends);
        assert_eq!(replacing.step(Event::AppendsHeld, now), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: false }, now), Action::Abort);
    }
}
