//! Quotas that limit nobody, and note who is charged for how much time.

use std::sync::Mutex;
use std::time::Duration;

use barnabas_server::access::{Quotas, Requester, Usage};

#[derive(Debug, Default)]
pub(super) struct Charges(Mutex<Vec<(String, Duration)>>);

impl Charges {
    /// The user of each charge.
    pub(super) fn users(&self) -> Vec<String> {
        self.0.lock().expect("no panic before").iter().map(|(user, _)| user.clone()).collect()
    }

    /// The request time of each charge.
    pub(super) fn times(&self) -> Vec<Duration> {
        self.0.lock().expect("no panic before").iter().map(|(_, time)| *time).collect()
    }
}

impl Quotas for Charges {
    fn charge(&self, requester: Requester<'_>, usage: Usage) -> Duration {
        let user = requester.principal.name().to_owned();
        self.0.lock().expect("no panic before").push((user, usage.busy));
        Duration::ZERO
    }
}
