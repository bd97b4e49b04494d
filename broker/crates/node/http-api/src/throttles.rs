//! Throttled principals. HTTP clients open connections freely, so muting one would have no effect.

use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;
use tokio::time::Instant;

/// Maximum number of throttled principals.
const PRINCIPALS_MAX: usize = 10_000;

/// The time until which each principal's requests to one API are rejected.
#[derive(Debug, Default)]
pub struct Throttles(Mutex<HashMap<Principal, Instant>>);

impl Throttles {
    /// Throttles a principal for at least `time`.
    pub fn extend(&self, principal: &Principal, time: Duration) {
        let (mut throttles, now) = (self.0.lock().unpoisoned(), Instant::now());
        let Some(until) = now.checked_add(time) else { return };
        if let Some(existing) = throttles.get_mut(principal) {
            *existing = until.max(*existing);
            return;
        }
        if throttles.len() >= PRINCIPALS_MAX {
            throttles.retain(|_, until| *until > now);
        }
        if throttles.len() < PRINCIPALS_MAX {
            throttles.insert(principal.clone(), until);
        }
    }

    pub(crate) fn remaining(&self, principal: &Principal) -> Option<Duration> {
        let until = *self.0.lock().unpoisoned().get(principal)?;
        Some(until.saturating_duration_since(Instant::now())).filter(|time| !time.is_zero())
    }
}
