//! When a copy may take the place of its log: it has all records, as durable as they were, and
//! nobody appends meanwhile.

/// An attempt. Appends wait for its last part only.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Replacing {
    are_appends_held: bool,
}

/// What was done last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// The copy is durable, as far as it goes.
    Synced,
    /// The copy had or had not all records of the log when this began.
    Copied { caught_up: bool },
    /// Nobody appends to the log, cuts or cleans it until the attempt ends.
    AppendsHeld,
}

/// What else counts, read after the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Conditions {
    /// The move is to end.
    pub(super) is_interrupted: bool,
    /// Each append is durable before it is acknowledged.
    pub(super) syncs_every_append: bool,
    /// The copy is durable below this offset,
    pub(super) copy_recovery_point: i64,
    /// and the log below this one.
    pub(super) log_recovery_point: i64,
}

/// What to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Make the copy durable.
    Sync,
    /// Copy some more.
    Copy,
    /// Hold appends back.
    HoldAppends,
    /// Put the copy in the place of the log.
    Replace,
    /// Leave the log in its place.
    GiveUp,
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
                // What was acknowledged as durable stays so, also if the log is being synced now.
                let is_less_durable = now.copy_recovery_point < now.log_recovery_point;
                let must_sync = now.syncs_every_append || is_less_durable;
                if must_sync { Action::Sync } else { Action::Replace }
            }
            Event::Copied { caught_up: false } if self.are_appends_held => Action::GiveUp,
            Event::AppendsHeld => {
                self.are_appends_held = true;
                Self::copy_unless_interrupted(now)
            }
            Event::Copied { caught_up: false } => Self::copy_unless_interrupted(now),
        }
    }

    fn copy_unless_interrupted(now: Conditions) -> Action {
        if now.is_interrupted { Action::GiveUp } else { Action::Copy }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A log with its copy, and what has to hold when they change places.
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

        /// Executes the action; `None` if that was the end.
        fn carry_out(&mut self, action: Action) -> Option<Event> {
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
                Action::GiveUp => return None,
            }
            Some(Event::Synced)
        }
    }

    /// Tries all that can happen beside the next steps: an append, a sync of the log, a reason to
    /// end. Returns how often the copy took the place of the log.
    fn explore(mut logs: Logs, replacing: Replacing, action: Action, steps: u32) -> u32 {
        if steps == 0 {
            return 0;
        }
        let Some(event) = logs.carry_out(action) else {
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
    fn a_copy_takes_the_place_of_its_log_only_with_all_that_the_log_had() {
        for syncs_every_append in [false, true] {
            let logs = Logs { log_end: 2, syncs_every_append, ..Logs::default() };
            let replaced = explore(logs, Replacing::default(), Replacing::FIRST, 9);
            assert!(replaced > 0, "it never does");
        }
    }

    #[test]
    fn appends_do_not_wait_for_a_copy_that_is_behind() {
        let mut replacing = Replacing::default();
        let now = Logs::default().conditions(false);
        assert_eq!(replacing.step(Event::Synced, now), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: false }, now), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: true }, now), Action::HoldAppends);
        assert_eq!(replacing.step(Event::AppendsHeld, now), Action::Copy);
        assert_eq!(replacing.step(Event::Copied { caught_up: false }, now), Action::GiveUp);
    }
}
