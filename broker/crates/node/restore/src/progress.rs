//! The pace and the current error of a task that works in rounds.

use std::fmt::Display;
use std::sync::Mutex;
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

/// The bytes after which a partition yields to the others until the next round.
pub(crate) const ROUND_BYTES: u64 = 256 << 20;
const POLL_PAUSE: Duration = Duration::from_millis(200);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Progress {
    state: Mutex<State>,
    metadata_changed: Notify,
    /// What the task has found that does not delay it.
    warning: Mutex<Option<String>>,
}

#[derive(Debug, Default)]
struct State {
    error: Option<String>,
    has_failed: bool,
    has_more: bool,
}

impl Progress {
    /// The first error of the latest round.
    pub(crate) fn error(&self) -> Option<String> {
        self.state.lock().unpoisoned().error.clone()
    }

    /// Records an error. The first of a round is logged unless it repeats.
    pub(crate) fn fail(&self, error: impl Display) {
        let (mut state, error) = (self.state.lock().unpoisoned(), error.to_string());
        if !state.has_failed && state.error.as_ref() != Some(&error) {
            tracing::warn!(%error, "the restore is delayed; retrying");
            state.error = Some(error);
        }
        state.has_failed = true;
    }

    pub(crate) fn warning(&self) -> Option<String> {
        self.warning.lock().unpoisoned().clone()
    }

    /// Replaces the retention warning, and logs it unless it repeats.
    pub(crate) fn set_warning(&self, new: Option<String>) {
        let mut current = self.warning.lock().unpoisoned();
        if *current != new
            && let Some(warning) = &new
        {
            tracing::warn!(%warning, "restored records are past their retention");
        }
        *current = new;
    }

    /// Starts the next round without a pause, unless this one fails.
    pub(crate) fn hurry(&self) {
        self.state.lock().unpoisoned().has_more = true;
    }

    /// Ends the current or the next [`idle`](Self::idle).
    pub(crate) fn wake(&self) {
        self.metadata_changed.notify_one();
    }

    /// Waits, without a timer, until the metadata changes.
    pub(crate) async fn idle(&self) {
        self.metadata_changed.notified().await;
    }

    /// Returns the pause before the next round.
    pub(crate) fn end_round(&self) -> Duration {
        let mut state = self.state.lock().unpoisoned();
        let ended = std::mem::take(&mut *state);
        if ended.has_failed {
            state.error = ended.error;
            return RETRY_PAUSE;
        }
        if ended.has_more { Duration::from_millis(1) } else { POLL_PAUSE }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn idles_until_woken_and_keeps_early_wakeup() {
        let progress = Progress::default();
        assert_eq!(progress.idle().now_or_never(), None);
        progress.wake();
        progress.wake();
        assert_eq!(progress.idle().now_or_never(), Some(()));
        assert_eq!(progress.idle().now_or_never(), None);
    }

    #[test]
    fn reports_error_until_round_succeeds() {
        let progress = Progress::default();
        progress.fail("first");
        progress.fail("second");
        progress.hurry();
        assert_eq!(progress.end_round(), RETRY_PAUSE);
        assert_eq!(progress.error().as_deref(), Some("first"));
        assert_eq!(progress.end_round(), POLL_PAUSE);
        assert_eq!(progress.error(), None);
    }
}
