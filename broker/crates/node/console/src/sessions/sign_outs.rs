//! Stores sign-outs, and retries those that fail.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_http_api::{ApiError, Revocations, SessionRef};
use barnabas_runtime::{Clock, Unpoisoned, machine};

const RETRY_INTERVAL: Duration = Duration::from_secs(10);
const UNSTORED_MAX: usize = 256;

pub(super) struct SignOuts {
    stored: Arc<dyn Revocations>,
    clock: Arc<dyn Clock>,
    /// The ids of the sessions whose sign-out is being retried.
    unstored: Mutex<BTreeSet<String>>,
}

impl SignOuts {
    pub(super) fn new(stored: Arc<dyn Revocations>, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { stored, clock, unstored: Mutex::default() })
    }

    /// Stale metadata could both accept an ended session and end a valid one.
    pub(super) fn check_current(&self) -> Result<(), ApiError> {
        let Some(reason) = self.stored.staleness() else { return Ok(()) };
        Err(ApiError::unavailable(format!("This broker is not ready ({reason}). Retry.")))
    }

    pub(super) fn contains(&self, session: &SessionRef) -> bool {
        self.unstored.lock().unpoisoned().contains(&session.id) || self.stored.is_revoked(session)
    }

    /// Returns the result of the first attempt.
    pub(super) async fn store(self: &Arc<Self>, session: SessionRef) -> Result<(), String> {
        let result = self.stored.revoke(&session).await;
        if result.is_err() {
            self.retry(session);
        }
        result
    }

    /// Retries until the session expires or the broker stops.
    fn retry(self: &Arc<Self>, session: SessionRef) {
        let mut unstored = self.unstored.lock().unpoisoned();
        if unstored.len() >= UNSTORED_MAX || !unstored.insert(session.id.clone()) {
            return;
        }
        let weak = Arc::downgrade(self);
        machine::spawn(async move {
            loop {
                tokio::time::sleep(RETRY_INTERVAL).await;
                let Some(this) = weak.upgrade() else { return };
                let has_expired = this.clock.wall_ms() >= session.expires_ms;
                if has_expired || this.stored.revoke(&session).await.is_ok() {
                    this.unstored.lock().unpoisoned().remove(&session.id);
                    return;
                }
            }
        });
    }
}
