//! The pace and the current error of a task that works in rounds.

use std::fmt::Display;
use std::sync::Mutex;
use std::time::Duration;

use barnabas_runtime::Unpoisoned;

/// The bytes after which a partition yields to the others until the next round.
pub(crate) const ROUND_BYTES: u64 = 256 << 20;
const IDLE_PAUSE: Duration = Duration::from_millis(200);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Progress(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    error: Option<String>,
    has_failed: bool,
    has_more: bool,
}

impl Progress {
    /// The first error of the latest round.
    pub(crate) fn error(&self) -> Option<String> {
        self.0.lock().unpoisoned().error.clone()
    }

    /// Records an error. The first of a round is logged unless it repeats.
    pub(crate) fn fail(&self, error: impl Display) {
        let (mut state, error) = (self.0.lock().unpoisoned(), error.to_string());
        if !state.has_failed && state.error.as_ref() != Some(&error) {
            tracing::warn!(%error, "the restore is delayed; retrying");
            state.error = Some(error);
        }
        state.has_failed = true;
    }

    /// Starts the next round without a pause, unless this one fails.
    pub(crate) fn hurry(&self) {
        self.0.lock().unpoisoned().has_more = true;
    }

    /// Returns the pause before the next round.
    pub(crate) fn end_round(&self) -> Duration {
        let mut state = self.0.lock().unpoisoned();
        let ended = std::mem::take(&mut *state);
        if ended.has_failed {
            state.error = ended.error;
            return RETRY_PAUSE;
        }
        if ended.has_more { Duration::from_millis(1) } else { IDLE_PAUSE }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_error_until_round_succeeds() {
        let progress = Progress::default();
        progress.fail("first");
        progress.fail("second");
        progress.hurry();
        assert_eq!(progress.end_round(), RETRY_PAUSE);
        assert_eq!(progress.error().as_deref(), Some("first"));
        assert_eq!(progress.end_round(), IDLE_PAUSE);
        assert_eq!(progress.error(), None);
    }
}
