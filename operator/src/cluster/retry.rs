//! Backoff and status reporting for API server errors.

use std::collections::BTreeMap;
use std::iter::{Chain, Once, once};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use kube::core::Status;
use tokio::time::Instant;

use crate::condition::Health;
use crate::k8s::api_server::retry_after_delay;
use crate::key::ClusterKey;
use crate::poison::Unpoisoned;
use crate::reason::Reason;

/// The initial retry delay.
const MIN_DELAY: Duration = Duration::from_secs(2);
/// The maximum retry delay, since the brokers must still be polled.
const MAX_DELAY: Duration = super::REQUEUE_IDLE;
/// Grace period for the API server or a webhook to start.
const STARTING_MAX: Duration = Duration::from_secs(60);

/// Backoff state of the clusters that fail to reconcile.
#[derive(Debug, Default)]
pub(crate) struct Failures(Mutex<BTreeMap<ClusterKey, Failing>>);

#[derive(Debug)]
struct Failing {
    since: Instant,
    delays: Chain<Once<Duration>, ExponentialBackoff>,
    /// The earliest retry time according to `Retry-After`.
    retry_after: Option<Instant>,
    /// The time of the next retry, and the generation that it applies to.
    next: Option<(Instant, Option<i64>)>,
}

impl Failing {
    fn new(now: Instant) -> Self {
        let backoff = ExponentialBuilder::new()
            .with_min_delay(MIN_DELAY)
            .with_max_delay(MAX_DELAY)
            .without_max_times();
        // The first delay is used twice before it starts to double.
        let delays = once(MIN_DELAY).chain(backoff.build());
        Self { since: now, delays, retry_after: None, next: None }
    }
}

impl Failures {
    /// Records an API error. Returns how long reconciliations have been failing.
    pub(crate) fn record(&self, key: &ClusterKey, response: &Status) -> Duration {
        let now = Instant::now();
        let mut clusters = self.clusters();
        let failing = clusters.entry(key.clone()).or_insert_with(|| Failing::new(now));
        failing.retry_after =
            retry_after_delay(response).map(|delay| now + delay).max(failing.retry_after);
        now - failing.since
    }

    /// Returns the next retry delay: exponential backoff, or `Retry-After` if that is longer.
    pub(crate) fn next_delay(&self, key: &ClusterKey, generation: Option<i64>) -> Duration {
        let now = Instant::now();
        let mut clusters = self.clusters();
        let failing = clusters.entry(key.clone()).or_insert_with(|| Failing::new(now));
        let retry_after = failing.retry_after.take().map_or(Duration::ZERO, |until| until - now);
        let delay = failing.delays.next().unwrap_or(MAX_DELAY).max(retry_after);
        failing.next = Some((now + delay, generation));
        delay
    }

    /// Returns the remaining delay if a reconciliation was triggered early, for example by a status
    /// update. A changed spec does not wait.
    pub(crate) fn too_early(&self, key: &ClusterKey, generation: Option<i64>) -> Option<Duration> {
        let (due, failed_generation) = self.clusters().get(key)?.next?;
        let rest = due.saturating_duration_since(Instant::now());
        (failed_generation == generation && !rest.is_zero()).then_some(rest)
    }

    /// Resets the backoff after a success or deletion.
    pub(crate) fn reset(&self, key: &ClusterKey) {
        self.clusters().remove(key);
    }

    fn clusters(&self) -> MutexGuard<'_, BTreeMap<ClusterKey, Failing>> {
        self.0.lock().unpoisoned()
    }
}

/// Whether more than one reconciliation has failed.
#[must_use]
pub(super) fn repeats(failing_for: Duration) -> bool {
    failing_for >= MIN_DELAY
}

/// Maps an API error to the cluster's health.
#[must_use]
pub(super) fn health(response: &Status, message: &str, failing_for: Duration) -> Health {
    if is_final(response.code) || failing_for > STARTING_MAX {
        Health::stalled(Reason::Refused, message)
    } else {
        Health::reconciling(Reason::TryingAgain, format!("{message}; retrying"))
    }
}

/// Whether a status code is not retriable. Admission webhooks choose their own codes.
#[must_use]
pub(super) fn is_final(code: u16) -> bool {
    (400..500).contains(&code) && !matches!(code, 401 | 404 | 408 | 409 | 410 | 429)
}

/// Backs off while nothing changes. This adds at most 10% to a wait, and keeps a stuck broker from
/// loading the API server.
pub(super) fn with_backoff(pause: Duration, unchanged: Duration) -> Duration {
    if unchanged.is_zero() {
        super::REQUEUE_CHANGING
    } else {
        pause.max((unchanged / 10).min(super::REQUEUE_IDLE))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn response(code: u16) -> Status {
        Status { code, ..Status::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn delay_grows_with_repeated_failures() {
        let failures = Failures::default();
        let key = ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let mut pauses = Vec::new();
        for _ in 0..6 {
            let delay = failures.next_delay(&key, Some(1));
            pauses.push(delay.as_secs());
            assert_eq!(
                failures.too_early(&key, Some(1)),
                Some(delay),
                "triggered by a status update"
            );
            assert_eq!(failures.too_early(&key, Some(2)), None, "the spec was changed");
            tokio::time::advance(delay).await;
            assert_eq!(failures.too_early(&key, Some(1)), None);
        }
        assert_eq!(pauses, [2, 2, 4, 8, 10, 10]);
        failures.reset(&key);
        assert_eq!(failures.record(&key, &response(503)), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn honors_retry_after_once() {
        let failures = Failures::default();
        let key = ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let busy = json!({"code": 429, "details": {"retryAfterSeconds": 30}});
        failures.record(&key, &serde_json::from_value(busy).unwrap());
        // The status update is also rejected.
        failures.record(&key, &response(429));
        assert_eq!(failures.next_delay(&key, Some(1)), Duration::from_secs(30));
        assert_eq!(failures.next_delay(&key, Some(1)), MIN_DELAY);
    }

    #[test]
    fn denial_stalls_immediately_and_outage_after_grace_period() {
        let reported = |code: u16, seconds: u64| {
            let health = health(&response(code), "no", Duration::from_secs(seconds));
            (health.stalled.is_some(), health.message)
        };
        for code in [400, 403, 406, 422] {
            assert_eq!(reported(code, 0), (true, "no".to_owned()), "{code}");
        }
        for code in [401, 409, 429, 500, 503] {
            assert_eq!(reported(code, 10), (false, "no; retrying".to_owned()), "{code}");
            assert_eq!(reported(code, 61), (true, "no".to_owned()), "{code}");
        }
    }
}
