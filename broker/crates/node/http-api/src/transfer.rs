//! Tells an API whether its response was written to the client's socket.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::watch;
use tokio::time::timeout;

/// How long a failed connection stays open for an API to undo the effects of a response.
const UNDO_TIMEOUT: Duration = Duration::from_secs(5);

/// Publishes whether a response was written. Dropping it first counts as a failure.
type Outcome = watch::Sender<Option<bool>>;

/// The transfer of one response. The default always succeeds.
#[derive(Clone, Debug, Default)]
pub struct Transfer(Option<watch::Receiver<Option<bool>>>);

/// The responses that a connection has yet to flush.
#[derive(Clone, Default)]
pub(crate) struct Unsent(Arc<Mutex<Vec<Outcome>>>);

impl Transfer {
    pub(crate) fn start() -> (Outcome, Self) {
        let (outcome, receiver) = watch::channel(None);
        (outcome, Self(Some(receiver)))
    }

    /// Waits for the outcome, which follows the handler's return. After a failure, the listener
    /// closes the connection once `self` is dropped, so that the client does not retry earlier.
    pub async fn has_failed(&mut self) -> bool {
        let Some(outcome) = &mut self.0 else { return false };
        let _ = outcome.changed().await;
        *outcome.borrow() != Some(true)
    }
}

impl Unsent {
    pub(crate) fn push(&self, outcome: Outcome) {
        if !outcome.is_closed() {
            self.0.lock().unpoisoned().push(outcome);
        }
    }

    pub(crate) fn mark_written(&self) {
        for outcome in self.take() {
            outcome.send_replace(Some(true));
        }
    }

    pub(crate) async fn fail(&self) {
        for outcome in self.take() {
            outcome.send_replace(Some(false));
            let _ = timeout(UNDO_TIMEOUT, outcome.closed()).await;
        }
    }

    fn take(&self) -> Vec<Outcome> {
        std::mem::take(&mut *self.0.lock().unpoisoned())
    }
}
