//! Authentication and throttling metrics.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use barnabas_bugs::Unpoisoned;
use prometheus::{IntCounterVec, Opts, Registry};

use crate::register::register;

/// Maximum number of per-user series. Further users share a series with an empty name.
const USERS_MAX: usize = 1_000;

/// Counters of authentications and quotas.
#[derive(Debug)]
pub struct AccessMetrics {
    accepted: IntCounterVec,
    denied: IntCounterVec,
    throttled: IntCounterVec,
    users: Mutex<BTreeSet<String>>,
}

impl AccessMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let counter = |name: &str, help: &str, label: &str| {
            let name = format!("kafka_server_{name}_total");
            register(registry, IntCounterVec::new(Opts::new(name, help), &[label]))
        };
        Self {
            accepted: counter(
                "socket_server_metrics_successful_authentication",
                "Successful SASL authentications.",
                "listener",
            ),
            denied: counter(
                "socket_server_metrics_failed_authentication",
                "Failed SASL authentications.",
                "listener",
            ),
            throttled: counter(
                "request_throttle_time_ms",
                "Total quota throttle time per user in milliseconds.",
                "user",
            ),
            users: Mutex::default(),
        }
    }

    /// Records a successful or failed authentication.
    pub fn authenticated(&self, listener: &str, is_accepted: bool) {
        let counter = if is_accepted { &self.accepted } else { &self.denied };
        counter.with_label_values(&[listener]).inc();
    }

    /// Records throttle time for a user.
    pub fn throttled(&self, user: &str, time: Duration) {
        let mut users = self.users.lock().unpoisoned();
        if !users.contains(user) && users.len() < USERS_MAX {
            users.insert(user.to_owned());
        }
        let label = if users.contains(user) { user } else { "" };
        let ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        self.throttled.with_label_values(&[label]).inc_by(ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_above_the_cap_share_one_series() {
        let metrics = AccessMetrics::new(&Registry::new());
        for number in 0..USERS_MAX + 2 {
            metrics.throttled(&format!("u{number}"), Duration::from_millis(5));
        }
        metrics.throttled("u0", Duration::from_millis(2));
        let throttle_ms = |user: &str| metrics.throttled.with_label_values(&[user]).get();
        assert_eq!((throttle_ms("u0"), throttle_ms("")), (7, 10));
    }
}
